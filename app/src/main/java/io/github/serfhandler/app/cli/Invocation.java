package io.github.serfhandler.app.cli;

import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.text.LineDiff;
import io.github.serfhandler.client.SafeText;
import java.io.PrintStream;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * One call of a command. Immutable.
 *
 * @param settings the settings of this run
 * @param options the values of the options that are given
 * @param arguments what is not a flag
 * @param out standard output, for results
 * @param err standard error, for everything else
 */
public record Invocation(
    Settings settings,
    Map<Setting<?>, Object> options,
    List<String> arguments,
    PrintStream out,
    PrintStream err) {

  /** Returns the value of an option, or its default. */
  public <T> T value(Setting<T> option) {
    return given(option).orElseGet(() -> option.type().parse(String.valueOf(option.defaultText())));
  }

  /** Returns the value of an option; empty if it is not given. */
  public <T> Optional<T> given(Setting<T> option) {
    // Each value was made by the type of its option.
    @SuppressWarnings("unchecked")
    @Nullable T value = (@Nullable T) options.get(option);
    return Optional.ofNullable(value);
  }

  /** Returns an argument; empty if it is not given. */
  public Optional<String> argument(int index) {
    return index < arguments.size() ? Optional.of(arguments.get(index)) : Optional.empty();
  }

  /** Returns who has typed the command, also through sudo. */
  public static String user() {
    return System.getenv().getOrDefault("SUDO_USER", System.getProperty("user.name"));
  }

  /** Prints a line. Unsafe characters are escaped: names of members can have them. */
  public void print(String line) {
    out.println(SafeText.escape(line));
  }

  /** Prints JSON, contents, or lines in colours as they are. */
  public void printData(String text) {
    out.println(text);
  }

  /** Prints lines on standard error, escaped as those of {@link #print}. */
  public void note(String lines) {
    lines.lines().forEach(line -> err.println(SafeText.escape(line)));
    err.flush(); // It may be about what the command waits for.
  }

  /** Prints a message of the program on standard error, at once. Unsafe characters are escaped. */
  public void report(String text) {
    err.println("serf-handler: " + SafeText.escape(text));
    err.flush();
  }

  public void warn(String text) {
    report("warning: " + text);
  }

  /** Prints the lines of a difference, in colours on a terminal. */
  public void printDiff(List<String> diff) {
    boolean isColoured = StandardStreams.outWantsColour(System.getenv());
    (isColoured ? LineDiff.coloured(diff) : diff).forEach(out::println);
  }

  /** Returns only the arguments: options may be secret. */
  @Override
  public String toString() {
    return arguments.toString();
  }
}
