package io.github.serfhandler.app.commands.setup;

import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.settings.ValueTypes;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.haproxy.Bind;
import io.github.serfhandler.haproxy.HaproxySettings.Mode;
import io.github.serfhandler.haproxy.HaproxySettings.ServiceSettings;
import io.github.serfhandler.render.ServiceName;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The {@code --protocol} values of {@code haproxy setup}. Immutable.
 *
 * @param usual the protocol of the services that have none of their own
 * @param own the protocols by {@code SERVICE} or {@code PRODUCT/SERVICE}, as the user typed it
 */
record HaproxyProtocols(Mode usual, Map<String, Mode> own) {
  static HaproxyProtocols parse(List<String> texts) {
    Mode usual = Mode.HTTP;
    Map<String, Mode> own = new HashMap<>();
    for (String text : texts) {
      int equals = text.indexOf('=');
      Mode mode;
      try {
        mode = ValueTypes.oneOf(Mode.values()).parse(text.substring(equals + 1));
      } catch (IllegalArgumentException e) {
        throw new UsageException("--protocol: " + e.getMessage());
      }
      if (equals < 0) {
        usual = mode;
      } else {
        own.put(text.substring(0, equals), mode);
      }
    }
    return new HaproxyProtocols(usual, Map.copyOf(own));
  }

  Mode of(ServiceName name) {
    return own.getOrDefault(name.toString(), own.getOrDefault(name.service(), usual));
  }

  /** Returns the settings of the services with their own protocol, each of which needs a bind. */
  Map<ServiceName, ServiceSettings> services(List<Bind> binds) {
    Map<ServiceName, ServiceSettings> services = new HashMap<>();
    for (String typed : own.keySet()) {
      List<ServiceName> names =
          binds.stream()
              .map(Bind::service)
              .filter(name -> typed.equals(name.service()) || typed.equals(name.toString()))
              .toList();
      if (names.isEmpty()) {
        throw new UsageException(
            "--protocol names the service %s, which has no --bind; correct the name, or add a bind"
                .formatted(SafeText.quote(typed)));
      }
      for (ServiceName name : names) {
        services.put(
            name, new ServiceSettings(Optional.of(of(name)), Optional.empty(), Optional.empty()));
      }
    }
    return services;
  }
}
