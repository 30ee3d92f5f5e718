package io.github.serfhandler.run;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The process of a program that has the standard streams and the terminal of this one, and the
 * processes that follow it. One thread starts, awaits and stops; any thread passes on signals.
 *
 * <p>Signals go to the program alone: a server ends its workers itself, in order. What it leaves
 * behind when it is stopped, as a shell does, is ended afterwards, so that the next process finds
 * its ports free.
 */
public final class Child {
  /** The signals that are passed on, and their numbers. Java keeps SIGQUIT for itself. */
  public static final Map<String, Integer> SIGNALS =
      Map.of("HUP", 1, "INT", 2, "USR1", 10, "USR2", 12, "TERM", 15, "WINCH", 28);

  private static final long POLL_MILLIS = 20;
  private static final Duration AFTER_KILL = Duration.ofSeconds(5);

  private final CommandLine command;
  private final Duration killTimeout;
  private final Consumer<String> log;

  /** The descendants, from before the end of their parent: afterwards nobody finds them. */
  private final Set<ProcessHandle> family = ConcurrentHashMap.newKeySet();

  private volatile @Nullable Process process;

  /** The number of the signal that has asked for the end; 0 before. */
  private volatile int endSignal;

  /**
   * Creates it without a process.
   *
   * @param killTimeout the time from SIGTERM to SIGKILL when it is stopped
   */
  public Child(CommandLine command, Duration killTimeout, Consumer<String> log) {
    this.command = command;
    this.killTimeout = killTimeout;
    this.log = log;
  }

  /** Runs the program once with more variables, and returns its exit status. */
  public int run(Map<String, String> variables) throws InterruptedException {
    start(command.builder(variables));
    while (isRunning()) {
      await(Duration.ofDays(1));
    }
    return finish();
  }

  CommandLine command() {
    return command;
  }

  /** Starts a process, unless a signal has asked for the end. */
  synchronized void start(ProcessBuilder builder) {
    try {
      process = isEnding() ? process : builder.start();
    } catch (IOException e) {
      throw command.failure(
          (e.getCause() == null ? e : e.getCause()).getMessage()
              + "; check the file, and the limits of this process (ulimit -a)");
    }
  }

  boolean isRunning() {
    Process now = process;
    return now != null && now.isAlive();
  }

  /** Returns whether a signal has asked for the end, so that nothing is started any more. */
  boolean isEnding() {
    return endSignal != 0;
  }

  /** Waits for this time, or until a running program ends. */
  void await(Duration time) throws InterruptedException {
    Process now = process;
    if (now != null && now.isAlive()) {
      boolean unused = now.waitFor(time.toNanos(), TimeUnit.NANOSECONDS);
    } else {
      TimeUnit.MILLISECONDS.sleep(Math.min(time.toMillis(), 100));
    }
  }

  /** Returns the exit status of the ended program; 128 and the number if a signal has ended it. */
  int status() {
    Process now = process;
    return now == null ? 128 + endSignal : now.exitValue();
  }

  /** Returns the same after the end of all that a signal should have ended. */
  int finish() throws InterruptedException {
    if (isEnding()) {
      stop();
    }
    return status();
  }

  /** Passes on one of the {@link #SIGNALS}, which this process has got. */
  public synchronized void received(String signal) {
    if (signal.equals("TERM")
        || signal.equals("INT")
        || (signal.equals("HUP") && process == null)) {
      endSignal = SIGNALS.getOrDefault(signal, 0);
      findFamily();
    }
    // The terminal has sent these to the program, too; a second Ctrl-C often means "at once".
    if (!((signal.equals("INT") || signal.equals("WINCH")) && isInForeground())) {
      send(signal);
    }
  }

  /** Sends a signal, named without SIG, if the program runs. */
  synchronized void send(String signal) {
    Process now = process;
    if (now == null || !now.isAlive()) {
      return;
    }
    if (signal.equals("TERM")) {
      now.toHandle().destroy();
      return;
    }
    try { // Java has no call for other signals.
      new ProcessBuilder("/bin/sh", "-c", "kill -s " + signal + " " + now.pid())
          .start()
          .onExit()
          .join();
    } catch (IOException e) {
      log.accept("cannot send SIG%s to %s: %s".formatted(signal, command, e.getMessage()));
    }
  }

  /** Ends the program and all that it has started, and waits until they are gone. */
  void stop() throws InterruptedException {
    long end = System.nanoTime() + killTimeout.toNanos();
    findFamily();
    send("TERM");
    while (isRunning() && System.nanoTime() - end < 0) {
      await(Duration.ofMillis(5 * POLL_MILLIS));
      findFamily();
    }
    if (!isRunning()) {
      family.forEach(ProcessHandle::destroy);
    }
    if (!awaitAll(end)) {
      log.accept(
          "%s, or what it has started, still runs %s s after SIGTERM; sending SIGKILL. If it needs longer, raise --kill-timeout"
              .formatted(command, killTimeout.toMillis() / 1000.0));
      findFamily();
      Optional.ofNullable(process).ifPresent(Process::destroyForcibly);
      family.forEach(ProcessHandle::destroyForcibly);
      boolean unused = awaitAll(System.nanoTime() + AFTER_KILL.toNanos());
    }
    Process now = process;
    if (now != null) {
      int unused = now.waitFor();
    }
  }

  private boolean awaitAll(long end) throws InterruptedException {
    while (true) {
      // A zombie counts as alive, and stays if the first process of a container does not reap it.
      family.removeIf(one -> !one.isAlive() || stat(Long.toString(one.pid())).indexOf("Z") == 0);
      if (family.isEmpty() && !isRunning()) {
        return true;
      } else if (System.nanoTime() - end >= 0) {
        return false;
      }
      TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
    }
  }

  private void findFamily() {
    Process now = process;
    if (now != null && now.isAlive()) {
      now.descendants().forEach(family::add);
    }
  }

  private static boolean isInForeground() {
    List<String> fields = stat("self");
    return fields.size() > 5 && fields.get(2).equals(fields.get(5)); // pgrp and tpgid, see proc(5).
  }

  /** Returns the fields of {@code /proc/PID/stat} from the state on; empty if there are none. */
  private static List<String> stat(String pid) {
    try {
      String line = Files.readString(Path.of("/proc", pid, "stat"), ISO_8859_1);
      return List.of(line.substring(line.lastIndexOf(')') + 1).strip().split(" "));
    } catch (IOException e) {
      return List.of();
    }
  }
}
