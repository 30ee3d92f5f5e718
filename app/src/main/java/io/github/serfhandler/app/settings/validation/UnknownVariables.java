package io.github.serfhandler.app.settings.validation;

import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.settings.legacy.FormerNames;
import io.github.serfhandler.app.settings.legacy.FormerNames.FormerName;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.util.advice.NameSuggestions;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/** Finds environment variables that look like settings but match none. Stateless. */
public final class UnknownVariables {
  private static final String PREFIX = "SERF_HANDLER_";

  /**
   * Valid variables that are not settings. The launcher reads the first two, the next three are
   * passed to scripts, and the image's entrypoint reads the others.
   */
  private static final List<String> NON_SETTING_VARIABLES =
      List.of(
          "JAVA_HOME",
          "HEAP",
          "PAYLOAD",
          "PAYLOAD_BASE64",
          "MEMBERS",
          "INIT",
          "JOIN_SECRET_FILE",
          "JOIN_SEEDS",
          "JOIN_TOKEN",
          "JOIN_TOKEN_FILE",
          "NODE_PRODUCTS",
          "NODE_NAME",
          "NODE_ZONE",
          "NODE_TRUST",
          "NODE_EPHEMERAL",
          "NODE_ADVERTISE");

  private UnknownVariables() {}

  /** Returns one line for each unknown variable. */
  public static List<String> all(Map<String, String> environment) {
    return find(environment, false);
  }

  /**
   * Returns one line for each variable that is probably a misspelt setting. Other unknown variables
   * are ignored, because Kubernetes sets some, such as {@code SERF_HANDLER_SERVICE_HOST}, for a
   * service named {@code serf-handler}.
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
      return List.of(); // This is the common case.
    }
    // Index the variables by the part after the prefix, including those like SERF_RPC_ADDR that
    // have a different prefix.
    Map<String, String> known = new HashMap<>();
    NON_SETTING_VARIABLES.forEach(name -> known.put(name, PREFIX + name));
    for (Setting<?> setting : SettingsTable.ALL) {
      known.put(setting.key().replace('.', '_').toUpperCase(Locale.ROOT), setting.variable());
    }
    Set<String> valid = new HashSet<>(known.values());
    FormerNames.all().stream().map(FormerName::name).forEach(valid::add);
    found.removeAll(valid);
    List<String> lines = new ArrayList<>();
    List<String> words = List.copyOf(new TreeSet<>(known.keySet()));
    for (String name : found) {
      Optional<String> meant =
          NameSuggestions.to(name.substring(PREFIX.length()), words).map(known::get);
      if (meant.isPresent() || !onlyMisspelt) {
        lines.add(
            "the variable %s has no effect%s"
                .formatted(
                    SafeText.escape(name), meant.map(NameSuggestions::suggestion).orElse("")));
      }
    }
    return lines;
  }
}
