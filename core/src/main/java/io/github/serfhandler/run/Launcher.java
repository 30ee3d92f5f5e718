package io.github.serfhandler.run;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.github.serfhandler.schedule.DaemonThreads;
import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * The shell script that started this JVM and waits for it; see {@code scripts/runtime/program.sh}.
 * If Java was started directly, this process stands in for the launcher. Stateless.
 *
 * <p>The launcher has the process ID and the original environment that the caller gave to {@code
 * run} or {@code once}. It either replaces itself with the program or relays signals.
 */
public final class Launcher {
  private static final String PROPERTY = "serf-handler.launcher.";
  private static final long POLL_MILLIS = 50;

  private Launcher() {}

  private static Optional<String> property(String name) {
    return Optional.ofNullable(System.getProperty(PROPERTY + name));
  }

  /** Returns the launcher's process ID, as {@code /proc} names it. */
  static long pid() {
    return property("pid").map(Long::parseLong).orElseGet(() -> ProcessHandle.current().pid());
  }

  /** Returns the caller's umask in octal, if the launcher has changed it. */
  static Optional<String> umask() {
    return property("umask");
  }

  /** Returns the caller's environment. Each character of a name or value represents one byte. */
  static Map<String, String> environment() throws IOException {
    Path file = Path.of("/proc", property("pid").orElse("self"), "environ");
    Map<String, String> environment = new LinkedHashMap<>();
    for (String entry : Files.readString(file, ISO_8859_1).split("\0", -1)) {
      int equals = entry.indexOf('=');
      if (equals > 0) {
        environment.putIfAbsent(entry.substring(0, equals), entry.substring(equals + 1));
      }
    }
    return environment;
  }

  /** Returns whether the launcher waits for commands that replace it with the program. */
  public static boolean canExec() {
    return property("commands").isPresent();
  }

  /** Sends shell commands, one character per byte, which the launcher runs if Java exits with 0. */
  static void exec(String commands) throws IOException {
    try (OutputStream pipe = new FileOutputStream(property("commands").orElseThrow())) {
      pipe.write(commands.getBytes(ISO_8859_1));
    }
  }

  /**
   * Starts a thread that reports each signal that the launcher receives, and halts the JVM if the
   * launcher is killed.
   *
   * @param receiver receives the signal's name without SIG, or the number of a real-time signal
   * @return false if no launcher relays signals
   */
  public static boolean relaySignals(Consumer<String> receiver) throws IOException {
    Optional<String> pipe = property("signals");
    if (pipe.isPresent()) {
      InputStream in = new FileInputStream(pipe.get());
      DaemonThreads.create("signal-relay", () -> relay(in, receiver)).start();
    }
    return pipe.isPresent();
  }

  private static void relay(InputStream pipe, Consumer<String> receiver) {
    StringBuilder name = new StringBuilder();
    try (pipe) {
      while (true) {
        int next = pipe.read();
        if (next < 0) {
          if (ProcessStat.of("self").filter(self -> self.parent() != pid()).isPresent()) {
            // Without its launcher, the supervisor could not be stopped.
            Runtime.getRuntime().halt(1);
          }
          // Poll, because bash before 5.1 provides a file instead of a pipe.
          Thread.sleep(POLL_MILLIS);
        } else if (Character.isLetterOrDigit(next)) {
          name.append((char) next);
        } else if (!name.isEmpty()) {
          try {
            receiver.accept(name.toString());
          } catch (RuntimeException | Error e) { // Later signals must still arrive.
            Thread.currentThread().getThreadGroup().uncaughtException(Thread.currentThread(), e);
          }
          name.setLength(0);
        }
      }
    } catch (IOException | InterruptedException e) {
      throw new IllegalStateException("cannot read signals from the launcher", e);
    }
  }
}
