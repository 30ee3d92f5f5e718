package io.github.serfhandler.app.cli;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.app.settings.ConfigStoreSettings;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.text.LineDiff;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.config.ConfigStore;
import java.io.PrintStream;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** One call of a command: what it was given, where it prints, and its store. Thread-safe. */
public final class Invocation {
  private final Settings settings;
  private final Map<Setting<?>, Object> options;
  private final List<String> arguments;
  private final PrintStream out;
  private final PrintStream err;

  @GuardedBy("this")
  private @Nullable ConfigStore configStore;

  Invocation(
      Settings settings,
      Map<Setting<?>, Object> options,
      List<String> arguments,
      PrintStream out,
      PrintStream err) {
    this.settings = settings;
    this.options = options;
    this.arguments = arguments;
    this.out = out;
    this.err = err;
  }

  /** Returns the settings of this run. */
  public Settings settings() {
    return settings;
  }

  /** Returns what is not a flag. */
  public List<String> arguments() {
    return arguments;
  }

  /** Returns standard output, for results. */
  public PrintStream out() {
    return out;
  }

  /** Returns standard error, for everything else. */
  public PrintStream err() {
    return err;
  }

  /** Returns this node's configuration, always the same object. Its notices are warnings. */
  public synchronized ConfigStore configStore() {
    if (configStore == null) {
      configStore = ConfigStoreSettings.open(settings, this::warn);
    }
    return configStore;
  }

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
