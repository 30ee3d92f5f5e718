package io.github.serfhandler.service.registry;

import static java.util.Objects.requireNonNull;

import java.lang.System.Logger.Level;
import java.util.Queue;
import org.jspecify.annotations.Nullable;

/**
 * The log lines, signals and listener calls of a transaction of {@link LocalServices}. They run in
 * order on the transaction's thread, after it has released the lock and before it returns, even if
 * it fails. The effects of two threads can interleave, so an effect must not carry state that a
 * later transaction replaces. Used under that lock.
 */
final class Effects {
  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.health");

  /** The effects of the transaction in progress; null if there is none. */
  @Nullable Queue<Runnable> pending;

  void add(Runnable effect) {
    requireNonNull(pending, "no transaction is in progress").add(effect);
  }

  void log(Level level, Object message) {
    add(() -> LOG.log(level, message));
  }

  /** Runs all effects, even if one fails, because a lost signal would leave a change unsaved. */
  static void run(Queue<Runnable> effects) {
    try {
      while (!effects.isEmpty()) {
        effects.remove().run();
      }
    } finally {
      if (!effects.isEmpty()) {
        run(effects);
      }
    }
  }
}
