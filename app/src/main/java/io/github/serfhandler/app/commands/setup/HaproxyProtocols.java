package io.github.serfhandler.app.commands.setup;

import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.settings.ValueTypes;
import io.github.serfhandler.haproxy.Bind;
import io.github.serfhandler.haproxy.HaproxySettings.Mode;
import io.github.serfhandler.haproxy.HaproxySettings.ServiceSettings;
import io.github.serfhandler.render.ServiceName;
import io.github.serfhandler.util.Names;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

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
      Mode mode =
          UsageException.parse(
              "--protocol: ",
              () -> ValueTypes.oneOf(Mode.values()).parse(text.substring(equals + 1)));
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
    Set<String> unbound = new TreeSet<>(own.keySet());
    for (ServiceName name : binds.stream().map(Bind::service).toList()) {
      if (own.containsKey(name.service()) || own.containsKey(name.toString())) {
        unbound.removeAll(List.of(name.service(), name.toString()));
        services.put(
            name, new ServiceSettings(Optional.of(of(name)), Optional.empty(), Optional.empty()));
      }
    }
    if (!unbound.isEmpty()) {
      throw new UsageException(
          "--protocol: there is no --bind for "
              + Names.of(unbound)
              + "; correct the name, or add a bind");
    }
    return services;
  }
}
