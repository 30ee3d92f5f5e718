package io.github.serfhandler.app.settings;

import io.github.serfhandler.client.SafeText;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Finds valid fields of a settings file that have no effect, or another one than they seem to have.
 * It reads the YAML, because the parsed values no longer show what was written. Avoids lambdas,
 * which would slow the startup of every command. Immutable.
 *
 * @param warnings receives one line for each finding
 */
record MisreadFields(String file, List<String> warnings) {
  /** The mappings whose keys users choose. */
  private static final Set<String> FREE_FORM = Set.of("meta", "header");

  private static final Set<String> COMMANDS = Set.of("run", "check", "reload");
  private static final Set<String> SHELL_OPERATORS = Set.of("|", "||", "&&", ">", ">>", "2>&1");

  /** Checks the fields of a mapping, and of the mappings in it. */
  void check(Map<String, YamlNode> fields) {
    for (Map.Entry<String, YamlNode> field : fields.entrySet()) {
      String key = field.getKey();
      YamlNode value = field.getValue();
      String finding = finding(key, value, fields.keySet());
      if (!finding.isEmpty()) {
        warnings.add(file + ":" + value.line() + ": " + SafeText.escape(key) + ": " + finding);
      }
      for (YamlNode item : value.items() == null ? List.of(value) : value.items()) {
        if (item.fields() != null && !FREE_FORM.contains(key)) {
          check(item.fields());
        }
      }
    }
  }

  private static String finding(String key, YamlNode value, Set<String> siblings) {
    if ((key.equals("interval") || key.equals("timeout")) && siblings.contains("ttl")) {
      return "has no effect, because a ttl check only waits for reports; remove it";
    }
    if ((key.equals("quiet") || key.equals("spread"))
        && siblings.contains("match")
        && !siblings.contains("run")) {
      return "has no effect, because the rule has no run; add run, or remove it";
    }
    if (COMMANDS.contains(key) && value.items() != null) {
      for (YamlNode argument : value.items()) {
        if (argument.text() != null && SHELL_OPERATORS.contains(argument.text())) {
          return "the program gets %s as an argument, because no shell runs it; for a shell, write: [sh, -c, \"COMMAND\"]"
              .formatted(argument.text());
        }
      }
    }
    boolean isMode = key.equals("mode") || key.equals("config.mode");
    if (isMode && value.text() != null && seemsDecimal(value.text())) {
      return "%s is read as an octal mode, which gives others more than the owner; if a tool has converted it to decimal, write it in quotes, as in \"0640\""
          .formatted(value.text());
    }
    return "";
  }

  /** Programs that read and write YAML 1.1 turn 0640 into 416, and 0644 into 420. */
  private static boolean seemsDecimal(String mode) {
    return mode.matches("[1-7][0-7]{2}")
        && ((mode.charAt(1) | mode.charAt(2)) & ~mode.charAt(0)) != 0;
  }
}
