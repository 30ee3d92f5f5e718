package io.github.serfhandler.run;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * A supervised child process, which inherits this process's standard streams and terminal, and its
 * successors after restarts. One thread starts, awaits and stops the process; any thread may
 * forward signals. A signal that arrives during a start goes to the new process.
 *
 * <p>Signals go only to the program itself, because a server shuts down its own workers gracefully.
 * Descendants that remain after it is stopped, as with a shell, are terminated afterwards, so that
 * the next process finds its ports free.
 */
public final class Child {
  /** The signals that Java handles itself. All others arrive only through the {@link Launcher}. */
  public static final List<String> SIGNALS = List.of("HUP", "INT", "USR1", "USR2", "TERM", "WINCH");

  /** The signals that usually terminate a program, and their numbers. */
  private static final Map<String, Integer> ENDING =
      Map.of("HUP", 1, "INT", 2, "QUIT", 3, "TERM", 15);

  /** The time within which a signal for the process group reaches both Java and the launcher. */
  private static final Duration SAME_SIGNAL = Duration.ofMillis(250);

  private static final long POLL_MILLIS = 20;
  private static final Duration AFTER_KILL = Duration.ofSeconds(5);

  private final CommandLine command;
  private final Duration killTimeout;
  private final Consumer<String> log;

  /**
   * The program's descendants, collected before their parent exits because they cannot be found
   * afterwards.
   */
  private final Set<ProcessHandle> knownDescendants = ConcurrentHashMap.newKeySet();

  private volatile @Nullable Process process;

  /** Completes when the latest start has succeeded or failed. */
  private volatile CompletableFuture<Boolean> lastStart = CompletableFuture.completedFuture(true);

  /** The number of the signal that requested shutdown; 0 if none has. */
  private volatile int endSignal;

  /** Whether {@link #stop} has been called for the current process. */
  private volatile boolean isStopped;

  /** When Java last received SIGINT directly, by {@link System#nanoTime}. */
  private volatile long interruptedAt = System.nanoTime() - 2 * SAME_SIGNAL.toNanos();

  /**
   * Creates a supervisor for a command without starting it.
   *
   * @param killTimeout the time between SIGTERM and SIGKILL when the process is stopped
   */
  public Child(CommandLine command, Duration killTimeout, Consumer<String> log) {
    this.command = command;
    this.killTimeout = killTimeout;
    this.log = log;
  }

  /**
   * Runs the program once with additional environment variables, and returns its exit status. If
   * the launcher can exec the program, this returns 0 immediately, and the program starts when the
   * JVM has exited.
   *
   * @param started receives the program's process ID
   */
  public int run(Map<String, String> variables, LongConsumer started)
      throws IOException, InterruptedException {
    command.warnOfLimits(variables, log);
    if (Launcher.canExec()) {
      command.exec(variables);
      started.accept(Launcher.pid());
      return 0;
    }
    start(command.builder(variables));
    Optional.ofNullable(process).ifPresent(now -> started.accept(now.pid()));
    while (isRunning()) {
      await(Duration.ofDays(1));
    }
    return finish();
  }

  public CommandLine command() {
    return command;
  }

  /** Starts a process, unless a signal has requested shutdown. */
  void start(ProcessBuilder builder) {
    synchronized (this) {
      if (isShuttingDown()) {
        return;
      }
      lastStart = new CompletableFuture<>();
    }
    try {
      process = builder.start();
      isStopped = false;
    } catch (IOException e) {
      throw command.failure(
          (e.getCause() == null ? e : e.getCause()).getMessage()
              + "; check the file and the resource limits of this process (ulimit -a)");
    } finally {
      lastStart.complete(true);
    }
  }

  boolean isRunning() {
    Process now = process;
    return now != null && now.isAlive();
  }

  /** Returns whether a signal has requested shutdown, after which no process is started. */
  boolean isShuttingDown() {
    return endSignal != 0;
  }

  /**
   * Waits for the given time or until the program exits. If no program is running, waits at most
   * 100 ms.
   */
  void await(Duration time) throws InterruptedException {
    Process now = process;
    if (now != null && now.isAlive()) {
      boolean unused = now.waitFor(time.toNanos(), TimeUnit.NANOSECONDS);
    } else {
      TimeUnit.MILLISECONDS.sleep(Math.min(time.toMillis(), 100));
    }
  }

  /** Returns the program's exit status, or 128 plus the signal number if a signal terminated it. */
  int status() {
    Process now = process;
    return now == null ? 128 + endSignal : now.exitValue();
  }

  /**
   * Returns the exit status. If a signal has requested shutdown, first stops the program and its
   * descendants.
   */
  int finish() throws InterruptedException {
    if (isShuttingDown()) {
      stop();
    }
    return status();
  }

  /** Forwards a signal that the launcher has received. */
  public void relayed(String signal) {
    boolean isFromTerminal = false;
    if (signal.equals("INT") && isInForeground()) {
      noteShutdownSignal(signal);
      pause();
      isFromTerminal = System.nanoTime() - interruptedAt < 2 * SAME_SIGNAL.toNanos();
    }
    forward(signal, isFromTerminal);
  }

  /**
   * Handles one of the {@link #SIGNALS} that Java has received although a launcher relays signals.
   * Usually the whole process group has received it, so the launcher relays it too.
   */
  public void receivedBesideLauncher(String signal) {
    if (signal.equals("INT")) {
      interruptedAt = System.nanoTime();
    }
    if (signal.equals("INT") || signal.equals("TERM")) {
      pause();
      if (!isShuttingDown()) {
        forward(signal, /* isFromTerminal= */ false);
      }
    }
  }

  /** Forwards one of the {@link #SIGNALS}, which Java has received without a launcher. */
  public void received(String signal) {
    forward(signal, signal.equals("INT") && isInForeground());
  }

  private void forward(String signal, boolean isFromTerminal) {
    noteShutdownSignal(signal);
    // The terminal has already sent the signal to the program, and a second Ctrl-C often means
    // "exit immediately".
    if (!isFromTerminal) {
      send(signal);
    }
  }

  /** Records whether a signal requests shutdown, and waits for a start that is in progress. */
  private void noteShutdownSignal(String signal) {
    boolean isEnding = signal.equals("TERM") || signal.equals("INT");
    synchronized (this) {
      if (lastStart.isDone()) {
        // A program that is starting or running decides what SIGHUP and SIGQUIT mean.
        isEnding |=
            (signal.equals("HUP") && process == null)
                || (signal.equals("QUIT") && (isStopped || !isRunning()));
      }
      if (isEnding) {
        endSignal = ENDING.getOrDefault(signal, 0);
      }
    }
    lastStart.join();
    if (isEnding) {
      collectDescendants();
    }
  }

  private static void pause() {
    try {
      TimeUnit.NANOSECONDS.sleep(SAME_SIGNAL.toNanos());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Sends a signal, given by number or by name without SIG, if the program is running. */
  void send(String signal) {
    Process now = process;
    if (now == null || !now.isAlive()) {
      return;
    }
    if (signal.equals("TERM")) {
      now.toHandle().destroy();
      return;
    }
    try { // Java has no call for other signals.
      new ProcessBuilder("/bin/sh", "-c", "kill -" + signal + " " + now.pid())
          .start()
          .onExit()
          .join();
    } catch (IOException e) {
      log.accept("cannot send SIG%s to %s: %s".formatted(signal, command, e.getMessage()));
    }
  }

  /** Stops the program and all its descendants, and waits until they have exited. */
  void stop() throws InterruptedException {
    isStopped = true;
    long end = System.nanoTime() + killTimeout.toNanos();
    collectDescendants();
    send("TERM");
    while (isRunning() && System.nanoTime() - end < 0) {
      await(Duration.ofMillis(5 * POLL_MILLIS));
      collectDescendants();
    }
    if (!isRunning()) {
      knownDescendants.forEach(ProcessHandle::destroy);
    }
    if (!awaitAll(end)) {
      log.accept(
          "%s or one of its child processes is still running %s s after SIGTERM; sending SIGKILL. If it needs more time, increase --kill-timeout"
              .formatted(command, killTimeout.toMillis() / 1000.0));
      collectDescendants();
      Optional.ofNullable(process).ifPresent(Process::destroyForcibly);
      knownDescendants.forEach(ProcessHandle::destroyForcibly);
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
      knownDescendants.removeIf(one -> !one.isAlive() || isZombie(one));
      if (knownDescendants.isEmpty() && !isRunning()) {
        return true;
      } else if (System.nanoTime() - end >= 0) {
        return false;
      }
      TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
    }
  }

  private void collectDescendants() {
    Process now = process;
    if (now != null && now.isAlive()) {
      now.descendants().forEach(knownDescendants::add);
    }
  }

  private static boolean isZombie(ProcessHandle process) {
    return ProcessStat.of(Long.toString(process.pid())).filter(ProcessStat::isZombie).isPresent();
  }

  private static boolean isInForeground() {
    return ProcessStat.of("self").filter(ProcessStat::isInForeground).isPresent();
  }
}
