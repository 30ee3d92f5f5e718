package io.github.serfhandler.app.settings;

import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Thrown if the settings, or a file that they name, are invalid. The message has one line for each
 * problem, with its origin and remedy and without secrets: {@code conf.yml:7: rpc.adr: unknown key;
 * did you mean rpc.addr?}. Retrying does not help.
 */
public final class SettingsException extends RuntimeException {
  private final List<String> problems;

  /** The valid remainder of the settings; not serialized. */
  private final transient @Nullable Settings validSettings;

  /** Creates an exception for one or more problems. */
  public SettingsException(List<String> problems) {
    this(problems, null);
  }

  SettingsException(List<String> problems, @Nullable Settings validSettings) {
    super(String.join("\n", problems));
    this.problems = List.copyOf(problems);
    this.validSettings = validSettings;
  }

  public SettingsException(String problem, Throwable cause) {
    super(problem, cause);
    this.problems = List.of(problem);
    this.validSettings = null;
  }

  /** Returns the problems, one line each. */
  public List<String> problems() {
    return problems;
  }

  /**
   * Returns the settings without the invalid parts, for read-only commands. Empty if a flag is
   * invalid or an explicitly named settings file cannot be read.
   */
  public Optional<Settings> validSettings() {
    return Optional.ofNullable(validSettings);
  }
}
