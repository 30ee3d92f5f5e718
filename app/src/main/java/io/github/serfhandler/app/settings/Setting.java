package io.github.serfhandler.app.settings;

import org.jspecify.annotations.Nullable;

/**
 * A setting declared in {@link SettingsTable}, or an option of a single command. Two settings are
 * equal if their keys are equal. Immutable.
 *
 * @param <T> the type of its value
 * @param key its dotted key in the YAML file; for an option, its flag
 * @param flag its flag, with the leading {@code --}
 * @param variable its environment variable; empty for an option
 * @param type parses its value
 * @param defaultText its default as a user would write it; null for none
 * @param summary one line of help, without a full stop
 */
public record Setting<T>(
    String key,
    String flag,
    String variable,
    ValueType<T> type,
    @Nullable String defaultText,
    String summary) {

  public static <T> Setting<T> option(
      String flag, ValueType<T> type, @Nullable String defaultText, String summary) {
    return new Setting<>(flag, flag, "", type, defaultText, summary);
  }

  /** Creates a boolean option that takes no value and is true when given. */
  public static Setting<Boolean> ofSwitch(String flag, String summary) {
    return option(flag, ValueTypes.flagSwitch(), "off", summary);
  }

  /** Whether a value follows the flag. */
  public boolean takesValue() {
    return !type.placeholder().isEmpty();
  }

  /** Returns the flag with the placeholder of its value, as {@code --conf-dir=DIR}. */
  public String usage() {
    return takesValue() ? flag + "=" + type.placeholder() : flag;
  }

  /** Returns whether this setting may appear in the YAML file. */
  public boolean inFile() {
    return !variable.isEmpty() && !key.equals("config");
  }

  @Override
  public String toString() {
    return key;
  }

  // Written by hand, because a record's generated methods add milliseconds to startup.
  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof Setting<?> setting && setting.key.equals(key);
  }

  @Override
  public int hashCode() {
    return key.hashCode();
  }
}
