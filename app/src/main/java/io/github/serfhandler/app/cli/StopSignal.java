package io.github.serfhandler.app.cli;

import java.io.IOException;
import java.io.InputStream;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Signal handling for long-running commands: a graceful shutdown on SIGTERM and SIGINT, and a
 * reload on SIGHUP. Thread-safe.
 *
 * <p>The JVM runs its shutdown hooks on these signals. This class's hook wakes the main thread and
 * waits for it to halt the process with its own status ({@link Runtime#halt}). After a timeout, the
 * hook halts the process with {@link ExitStatus#FAILED}. It never interrupts a thread, because that
 * could close a file in the middle of a write. A second signal makes {@link #isUrgent} true.
 *
 * <p>SIGHUP also stops the command if {@link #reloadOnHangup} has not been called or if the
 * terminal has been closed.
 */
public final class StopSignal {
  private static final long GRACE_MILLIS = 1000;

  /**
   * Time without a return from {@link #await} after which the main thread is considered stuck. It
   * exceeds the default timeout for the Serf agent's responses.
   */
  private static final long STUCK_NANOS = TimeUnit.SECONDS.toNanos(15);

  /** Base shutdown timeout, for closing the event stream and stopping background work. */
  private static final Duration SHUTDOWN_TIMEOUT = Duration.ofSeconds(20);

  private final Semaphore wakeUps = new Semaphore(0);
  private volatile boolean requested;
  private volatile boolean noticed;
  private volatile long awaitedAt;
  private volatile boolean urgent;
  private final AtomicBoolean reload = new AtomicBoolean();
  private volatile Runnable overdue = () -> {};
  private volatile Runnable beforeHalt = () -> {};
  private volatile Duration limit = SHUTDOWN_TIMEOUT;
  private boolean hadTerminal;
  final Thread hook;

  private StopSignal(Thread main) {
    hook = new Thread(() -> runShutdownHook(main), "stop-signal");
  }

  /** Installs the signal handling for a command that runs on the current thread. */
  static StopSignal install() {
    StopSignal signal = new StopSignal(Thread.currentThread());
    Runtime.getRuntime().addShutdownHook(signal.hook);
    return signal;
  }

  /** Removes the shutdown hook, which would otherwise delay a normal exit and change its status. */
  void uninstall() {
    removeHook(hook);
  }

  /** Removes a shutdown hook, unless the process is already ending. */
  public static void removeHook(Thread hook) {
    try {
      var unused = Runtime.getRuntime().removeShutdownHook(hook);
    } catch (IllegalStateException e) {
      // The hook is already running.
    }
  }

  /** Makes SIGHUP request a reload. Requires the Java module {@code jdk.unsupported}. */
  public void reloadOnHangup() {
    hadTerminal = hasTerminal();
    if (!handle("HUP", this::hangup)) {
      warn(
          "SIGHUP is ignored, so it cannot reload the settings: start serf-handler with setsid"
              + " instead of nohup, or restart it after a change");
    }
  }

  /**
   * Ignores Ctrl-C, for use while another program controls the terminal and also receives the
   * signal.
   *
   * @return an action that restores the previous handler
   */
  public static Runnable ignoreInterrupt() {
    return intercept("INT", () -> {});
  }

  /**
   * Replaces the JVM's handling of the named signal with an action.
   *
   * @return an action that restores the previous handler
   */
  public static Runnable intercept(String name, Runnable action) {
    try {
      Object before = replace(name, handler(action));
      return () -> {
        try {
          Object unused = replace(name, before);
        } catch (ReflectiveOperationException e) {
          warn("this Java runtime cannot handle SIG" + name + ": " + e);
        }
      };
    } catch (ReflectiveOperationException e) {
      warn("this Java runtime cannot handle SIG" + name + ": " + e);
      return () -> {};
    }
  }

  // Uses reflection because javac warns about every use of sun.misc.Signal, and there is no
  // alternative API.

  private static Object handler(Runnable action) throws ReflectiveOperationException {
    return Proxy.newProxyInstance(
        StopSignal.class.getClassLoader(),
        new Class<?>[] {Class.forName("sun.misc.SignalHandler")},
        (self, call, args) -> {
          action.run();
          return null;
        });
  }

  /** Sets the handler of a signal and returns the previous handler. */
  private static Object replace(String name, Object handler) throws ReflectiveOperationException {
    Class<?> signal = Class.forName("sun.misc.Signal");
    return signal
        .getMethod("handle", signal, Class.forName("sun.misc.SignalHandler"))
        .invoke(null, signal.getConstructor(String.class).newInstance(name), handler);
  }

  /**
   * Installs a signal handler. Returns false if the signal is ignored, a disposition inherited from
   * the parent process.
   */
  private static boolean handle(String name, Runnable action) {
    try {
      Object before = replace(name, handler(action));
      Class<?> type = Class.forName("sun.misc.SignalHandler");
      return !type.getField("SIG_IGN").get(null).equals(before);
    } catch (ReflectiveOperationException e) {
      warn("this Java runtime cannot handle SIG" + name + ": " + e);
      return true;
    }
  }

  private void markUrgent() {
    urgent = true;
    wake();
  }

  private static void warn(String text) {
    System.getLogger(StopSignal.class.getPackageName()).log(System.Logger.Level.WARNING, text);
  }

  private void hangup() {
    if (terminalClosed()) {
      // Do what the JVM does by default: exit, which runs the shutdown hook.
      Runtime.getRuntime().exit(ExitStatus.FAILED);
    }
    reload.set(true);
    wake();
  }

  /**
   * Returns whether SIGHUP has requested a reload since the last call. If the terminal has been
   * closed in the meantime, this requests a stop instead, because the kernel may send SIGHUP just
   * before it closes the terminal.
   */
  public boolean takeReload() {
    if (!reload.getAndSet(false)) {
      return false;
    }
    if (terminalClosed()) {
      request();
      return false;
    }
    return true;
  }

  private boolean terminalClosed() {
    return hadTerminal && !hasTerminal();
  }

  private static boolean hasTerminal() {
    try (InputStream terminal = Files.newInputStream(Path.of("/dev/tty"))) {
      return terminal != null;
    } catch (IOException e) {
      return false;
    }
  }

  /**
   * Waits until a signal arrives, the time elapses, or {@link #wake} is called.
   *
   * @return whether a stop has been requested
   */
  public boolean await(Duration time) throws InterruptedException {
    if (wakeUps.tryAcquire(time.toNanos(), TimeUnit.NANOSECONDS)) {
      int ignored = wakeUps.drainPermits();
    }
    awaitedAt = System.nanoTime();
    noticed = requested;
    return noticed;
  }

  /** Makes the current or the next {@link #await} return. */
  public void wake() {
    wakeUps.release();
  }

  public void request() {
    requested = true;
    wake();
  }

  public boolean requested() {
    return requested;
  }

  /**
   * Returns whether a second signal arrived at least one second after the first. The delay is
   * needed because some programs send each signal twice.
   */
  public boolean isUrgent() {
    return urgent;
  }

  /**
   * Sets the action that unblocks the main thread if it does not notice a signal within a second,
   * or hangs afterwards.
   */
  public void whenOverdue(Runnable action) {
    overdue = action;
  }

  /** Sets the last action before the shutdown timeout ends the process. It may wait briefly. */
  public void beforeHalt(Runnable action) {
    beforeHalt = action;
  }

  /** Sets how long work in progress may take to finish. The shutdown timeout is 20 s longer. */
  public void allowToFinish(Duration time) {
    limit = SHUTDOWN_TIMEOUT.plus(time);
  }

  private void runShutdownHook(Thread main) {
    request();
    try {
      main.join(GRACE_MILLIS);
      handle("TERM", this::markUrgent);
      handle("INT", this::markUrgent);
      if (!noticed) {
        overdue.run();
      }
      long begin = System.nanoTime();
      while (main.isAlive() && System.nanoTime() - begin < limit.toNanos()) {
        main.join(GRACE_MILLIS);
        if (System.nanoTime() - awaitedAt > STUCK_NANOS) {
          overdue.run();
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    beforeHalt.run();
    Runtime.getRuntime().halt(ExitStatus.FAILED);
  }
}
