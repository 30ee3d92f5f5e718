package io.github.serfhandler.app.cli;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.app.settings.ConfigStoreSettings;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.text.LineDiff;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.config.LocalStore;
import java.io.PrintStream;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * One run of a command: its settings, options, arguments, timing, output streams and configuration
 * store. Thread-safe.
 */
public final class Invocation {
  private final Settings settings;
  private final Arguments arguments;
  private final Timing timing;
  private final PrintStream out;
  private final PrintStream err;
  private final Set<String> warned = ConcurrentHashMap.newKeySet();
  private final AtomicReference<@Nullable StopSignal> stopSignal;

  @GuardedBy("this")
  private @Nullable LocalStore configStore;

  Invocation(
      Settings settings, Arguments arguments, Timing timing, PrintStream out, PrintStream err) {
    this(settings, arguments, timing, out, err, new AtomicReference<>());
  }

  private Invocation(
      Settings settings,
      Arguments arguments,
      Timing timing,
      PrintStream out,
      PrintStream err,
      AtomicReference<@Nullable StopSignal> stopSignal) {
    this.stopSignal = stopSignal;
    this.settings = settings;
    this.arguments = arguments;
    this.timing = timing;
    this.out = out;
    this.err = err;
  }

  public Settings settings() {
    return settings;
  }

  public Timing timing() {
    return timing;
  }

  /** Returns this run with other settings, for a command that loads those of the service. */
  public Invocation with(Settings other) {
    return new Invocation(other, arguments, timing, out, err, stopSignal);
  }

  /**
   * Returns the signal handling of this run. It applies from the first call, which must be made on
   * the command's thread, until the command returns.
   */
  public StopSignal stopSignal() {
    StopSignal signal = stopSignal.get();
    if (signal == null) {
      signal = StopSignal.install();
      stopSignal.set(signal);
    }
    return signal;
  }

  /** Ends the signal handling of this run. */
  void end() {
    StopSignal signal = stopSignal.getAndSet(null);
    if (signal != null) {
      signal.uninstall();
    }
  }

  /** Returns the positional arguments. */
  public List<String> arguments() {
    return arguments.rest;
  }

  /** Returns standard output, for results. */
  public PrintStream out() {
    return out;
  }

  /** Returns standard error, for all output other than results. */
  public PrintStream err() {
    return err;
  }

  /**
   * Returns this node's configuration store, opening it on first use. Its notices are printed as
   * warnings.
   */
  public synchronized LocalStore configStore() {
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
    // The cast is safe because each value was parsed by its option's type.
    @SuppressWarnings("unchecked")
    @Nullable T value = (@Nullable T) arguments.options.get(option);
    return Optional.ofNullable(value);
  }

  /** Returns an argument; empty if it is not given. */
  public Optional<String> argument(int index) {
    return index < arguments().size() ? Optional.of(arguments().get(index)) : Optional.empty();
  }

  /** Returns the name of the user who ran the command; under sudo, the original user. */
  public static String user() {
    return System.getenv().getOrDefault("SUDO_USER", System.getProperty("user.name"));
  }

  /**
   * Prints a line on standard output. Unsafe characters, which member names can contain, are
   * escaped.
   */
  public void print(String line) {
    out.println(SafeText.escape(line));
  }

  /**
   * Prints a line as {@link #print} does and flushes it, because the next step may take a while.
   */
  public void progress(String line) {
    print(line);
    out.flush();
  }

  /** Prints text without escaping, for JSON, file contents and coloured lines. */
  public void printData(String text) {
    out.println(text);
  }

  /** Prints a line on standard error, with unsafe characters escaped as in {@link #print}. */
  public void note(String line) {
    err.println(SafeText.escape(line));
    err.flush(); // Flush immediately, because the note may say what the command is waiting for.
  }

  /**
   * Prints a message prefixed with the program name on standard error, and flushes it. Unsafe
   * characters are escaped.
   */
  public void report(String text) {
    err.println("serf-handler: " + SafeText.escape(text));
    err.flush();
  }

  public void warn(String text) {
    report("warning: " + text);
  }

  /**
   * Prints a warning unless this method has already printed it, as for another key of an import.
   */
  public void warnOnce(String text) {
    if (warned.add(text)) {
      warn(text);
    }
  }

  /** Prints a diff, in colour if standard output is a terminal. */
  public void printDiff(List<String> diff) {
    boolean isColoured = StandardStreams.outWantsColour(System.getenv());
    (isColoured ? LineDiff.coloured(diff) : diff).forEach(out::println);
  }

  /** Returns only the arguments, because options may contain secrets. */
  @Override
  public String toString() {
    return arguments().toString();
  }
}
