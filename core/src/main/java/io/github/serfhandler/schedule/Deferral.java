package io.github.serfhandler.schedule;

import java.util.LinkedHashSet;
import java.util.Set;

/**
 * Postpones log lines and signals while a thread holds a lock that guards files. Confined to that
 * thread.
 *
 * <p>The code that reads and writes files reports damage, but cannot know the locks of its callers.
 * It therefore reports through {@link #run}, and the owner of a lock encloses it in a deferral:
 *
 * <pre>{@code
 * try (Deferral unused = Deferral.begin()) {
 *   synchronized (this) {
 *     file.write(text);
 *   }
 * }
 * }</pre>
 */
public final class Deferral implements AutoCloseable {
  private static final ThreadLocal<Deferral> OUTERMOST = new ThreadLocal<>();

  private final Set<Runnable> actions = new LinkedHashSet<>();

  private Deferral() {}

  /** Begins a deferral. If one is in progress, the actions wait for the end of that one. */
  public static Deferral begin() {
    Deferral deferral = new Deferral();
    if (!isInProgress()) {
      OUTERMOST.set(deferral);
    }
    return deferral;
  }

  static boolean isInProgress() {
    return OUTERMOST.get() != null;
  }

  /** Runs an action at once, or else one time at the end of this thread's deferral. */
  public static void run(Runnable action) {
    Deferral deferral = OUTERMOST.get();
    if (deferral == null) {
      action.run();
    } else {
      deferral.actions.add(action);
    }
  }

  /** Logs a message as {@link #run} runs an action. */
  public static void log(System.Logger log, System.Logger.Level level, Object message) {
    run(() -> log.log(level, message));
  }

  @Override
  public void close() {
    if (equals(OUTERMOST.get())) {
      OUTERMOST.remove();
      for (Runnable action : actions) {
        action.run();
      }
    }
  }
}
