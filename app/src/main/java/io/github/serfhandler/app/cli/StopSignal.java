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
 * Stops a resident command in order on SIGTERM and SIGINT, and reloads it on SIGHUP. Thread-safe.
 *
 * <p>The JVM runs its shutdown hooks on these signals. The hook of this class wakes the main thread
 * and waits until it has ended the process with its own status ({@link Runtime#halt}). After a
 * limit the hook ends the process with {@link ExitStatus#FAILED}. It interrupts no thread: that
 * would close a file in the middle of a write. A second signal makes the stop {@link #isUrgent}.
 *
 * <p>SIGHUP stops the command too until {@link #reloadOnHangup} is called, and again when its
 * terminal is closed.
 */
public final class StopSignal {
  private static final long GRACE_MILLIS = 1000;

  /** Longer than the Serf agent may take to answer, by default. */
  private static final long STUCK_NANOS = TimeUnit.SECONDS.toNanos(15);

  /** For the end of an event stream, and of what runs in the background. */
  private static final Duration LIMIT = Duration.ofSeconds(20);

  private final Semaphore wakeUps = new Semaphore(0);
  private volatile boolean requested;
  private volatile boolean noticed;
  private volatile long awaitedAt;
  private volatile boolean urgent;
  private final AtomicBoolean reload = new AtomicBoolean();
  private volatile Runnable overdue = () -> {};
  private volatile Duration limit = LIMIT;
  private boolean hadTerminal;

  private StopSignal() {}

  /** Handles the signals from now on. Called once, on the main thread. */
  public static StopSignal install() {
    StopSignal signal = new StopSignal();
    Thread main = Thread.currentThread();
    Thread hook = new Thread(() -> signal.end(main), "stop-signal");
    Runtime.getRuntime().addShutdownHook(hook);
    return signal;
  }

  /** Lets SIGHUP request a reload from now on, if Java has the module {@code jdk.unsupported}. */
  public void reloadOnHangup() {
    hadTerminal = hasTerminal();
    if (!handle("HUP", this::hangup)) {
      warn(
          "SIGHUP is ignored, so it cannot reload the settings: start serf-handler with setsid"
              + " instead of nohup, or restart it after a change");
    }
  }

  /**
   * Ignores Ctrl-C while another program has the terminal, which gets it, too.
   *
   * @return what ends that
   */
  public static Runnable ignoreInterrupt() {
    return intercept("INT", () -> {});
  }

  /**
   * Runs an action for each signal with a name, instead of what Java does.
   *
   * @return what ends that
   */
  public static Runnable intercept(String name, Runnable action) {
    try {
      Object before = replace(name, handler(action));
      return () -> {
        try {
          Object unused = replace(name, before);
        } catch (ReflectiveOperationException e) {
          warn("this Java cannot handle SIG" + name + ": " + e);
        }
      };
    } catch (ReflectiveOperationException e) {
      warn("this Java cannot handle SIG" + name + ": " + e);
      return () -> {};
    }
  }

  // By reflection, since javac warns of each use of these classes, and there are no others.

  private static Object handler(Runnable action) throws ReflectiveOperationException {
    return Proxy.newProxyInstance(
        StopSignal.class.getClassLoader(),
        new Class<?>[] {Class.forName("sun.misc.SignalHandler")},
        (self, call, args) -> {
          action.run();
          return null;
        });
  }

  /** Sets the handler of a signal, and returns the one before. */
  private static Object replace(String name, Object handler) throws ReflectiveOperationException {
    Class<?> signal = Class.forName("sun.misc.Signal");
    return signal
        .getMethod("handle", signal, Class.forName("sun.misc.SignalHandler"))
        .invoke(null, signal.getConstructor(String.class).newInstance(name), handler);
  }

  /** Handles a signal; returns false if this process ignores it, as its parent did. */
  private static boolean handle(String name, Runnable action) {
    try {
      Object before = replace(name, handler(action));
      Class<?> type = Class.forName("sun.misc.SignalHandler");
      return !type.getField("SIG_IGN").get(null).equals(before);
    } catch (ReflectiveOperationException e) {
      warn("this Java cannot handle SIG" + name + ": " + e);
      return true;
    }
  }

  private void hurry() {
    urgent = true;
    wake();
  }

  private static void warn(String text) {
    System.getLogger(StopSignal.class.getPackageName()).log(System.Logger.Level.WARNING, text);
  }

  private void hangup() {
    if (terminalClosed()) {
      // The JVM's own reaction: it runs the hook.
      Runtime.getRuntime().exit(ExitStatus.FAILED);
    }
    reload.set(true);
    wake();
  }

  /**
   * Returns whether SIGHUP has requested a reload since the last call. If the terminal is closed by
   * now, that is a request to stop: the kernel may send SIGHUP a moment earlier.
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
   * Waits until a signal has come, the time is over, or {@link #wake} is called.
   *
   * @return whether a signal has come
   */
  public boolean await(Duration time) throws InterruptedException {
    if (wakeUps.tryAcquire(time.toNanos(), TimeUnit.NANOSECONDS)) {
      int ignored = wakeUps.drainPermits();
    }
    awaitedAt = System.nanoTime();
    noticed = requested;
    return noticed;
  }

  /** Ends the present wait, or the next one. */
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
   * Returns whether a second signal has come, at least a second after the first: some programs send
   * each signal twice.
   */
  public boolean isUrgent() {
    return urgent;
  }

  /**
   * Sets what unblocks the main thread if it does not notice a signal within a second, or hangs
   * afterwards.
   */
  public void whenOverdue(Runnable action) {
    overdue = action;
  }

  /** Sets how long running work may take to finish. Stopping may take 20 s longer. */
  public void allowToFinish(Duration time) {
    limit = LIMIT.plus(time);
  }

  private void end(Thread main) {
    request();
    try {
      main.join(GRACE_MILLIS);
      handle("TERM", this::hurry);
      handle("INT", this::hurry);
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
    Runtime.getRuntime().halt(ExitStatus.FAILED);
  }
}
