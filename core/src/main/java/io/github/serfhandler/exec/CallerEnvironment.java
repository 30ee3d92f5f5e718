package io.github.serfhandler.exec;

import java.util.HashMap;
import java.util.Map;

/**
 * The variables that the script {@code serf-handler} has changed or removed for the sake of its
 * JVM, and has saved under another name. Stateless.
 */
public final class CallerEnvironment {
  private static final String PREFIX = "_SERF_HANDLER_CALLER_";

  private CallerEnvironment() {}

  /** Returns the caller's values. An empty {@code LC_ALL} has the same effect as none. */
  public static Map<String, String> variables() {
    Map<String, String> variables = new HashMap<>();
    for (Map.Entry<String, String> saved : System.getenv().entrySet()) {
      if (saved.getKey().startsWith(PREFIX)) {
        variables.put(saved.getKey().substring(PREFIX.length()), saved.getValue());
      }
    }
    return variables;
  }

  /**
   * Restores the caller's values in the environment of a program. It keeps the UTF-8 locale,
   * because handlers and checks read UTF-8 text, even under cron or systemd.
   */
  public static void restoreExceptLocale(Map<String, String> environment) {
    if (environment.keySet().removeIf(name -> name.startsWith(PREFIX))) {
      Map<String, String> variables = variables();
      variables.remove("LC_ALL");
      environment.putAll(variables);
    }
  }
}
