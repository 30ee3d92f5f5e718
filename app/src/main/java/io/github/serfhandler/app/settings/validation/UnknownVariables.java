package io.github.serfhandler.app.settings.validation;

import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.settings.legacy.FormerNames;
import io.github.serfhandler.app.settings.legacy.FormerNames.FormerName;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.util.advice.Nearest;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/** Finds environment variables that are named like settings, and are none. Stateless. */
public final class UnknownVariables {
  private static final String PREFIX = "SERF_HANDLER_";

  /** The launcher reads the first two; scripts get the others. */
  private static final List<String> OTHERS =
      List.of("JAVA_HOME", "HEAP", "PAYLOAD", "PAYLOAD_BASE64", "MEMBERS");

  private UnknownVariables() {}

  /** Returns one line for each. */
  public static List<String> all(Map<String, String> environment) {
    return find(environment, false);
  }

  /**
   * Returns one line for each that somebody has probably misspelt. Kubernetes sets others, such as
   * {@code SERF_HANDLER_SERVICE_HOST}, if a service has the name {@code serf-handler}.
   */
  public static List<String> misspelt(Map<String, String> environment) {
    return find(environment, true);
  }

  private static List<String> find(Map<String, String> environment, boolean onlyMisspelt) {
    Set<String> found = new TreeSet<>();
    for (String name : environment.keySet()) {
      if (name.startsWith(PREFIX)) {
        found.add(name);
      }
    }
    if (found.isEmpty()) {
      return List.of(); // As at most starts.
    }
    // By what people write after the prefix, also for SERF_RPC_ADDR.
    Map<String, String> known = new HashMap<>();
    OTHERS.forEach(name -> known.put(name, PREFIX + name));
    for (Setting<?> setting : SettingsTable.ALL) {
      known.put(setting.key().replace('.', '_').toUpperCase(Locale.ROOT), setting.variable());
    }
    Set<String> valid = new HashSet<>(known.values());
    FormerNames.all().stream().map(FormerName::name).forEach(valid::add);
    found.removeAll(valid);
    List<String> lines = new ArrayList<>();
    List<String> words = List.copyOf(new TreeSet<>(known.keySet()));
    for (String name : found) {
      Optional<String> meant = Nearest.to(name.substring(PREFIX.length()), words).map(known::get);
      if (meant.isPresent() || !onlyMisspelt) {
        lines.add(
            "the variable %s has no effect%s"
                .formatted(SafeText.escape(name), meant.map(Nearest::ask).orElse("")));
      }
    }
    return lines;
  }
}
