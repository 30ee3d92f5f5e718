package io.github.serfhandler.template;

import io.github.serfhandler.render.RenderException;
import io.github.serfhandler.util.CpuTimeLimit;
import java.time.Duration;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/**
 * Limits the time of one rendering. Confined to its thread, which calls {@link #check} often.
 *
 * <p>Quick templates run at once. One that needs more than {@link #QUICK} takes turns with all
 * other slow ones: together they use one processor, whatever their number, and quick ones do not
 * wait for them. Waiting for a turn or for a processor does not count, since a busy machine is no
 * fault of the template.
 */
final class RenderTime implements AutoCloseable {
  private static final long QUICK = CpuTimeLimit.QUICK_NANOS;
  private static final long TURN = TimeUnit.MILLISECONDS.toNanos(50);

  /** A rendering that waits for a disk during its turn must not hold up the others. */
  private static final long MAX_WAIT = TimeUnit.SECONDS.toNanos(1);

  private static final Semaphore TURNS = new Semaphore(1, /* fair= */ true);

  private final Duration limit;
  private final CpuTimeLimit processor;
  private final long begin = System.nanoTime();
  private long waited;
  private long turnBegan;
  private boolean hasTurn;
  private int calls;

  /** Begins now. */
  RenderTime(Duration limit) {
    this.limit = limit;
    this.processor = new CpuTimeLimit(limit);
  }

  /** For calls that take less time than reading the clock. */
  void checkNowAndThen() {
    if (++calls % 64 == 0) {
      check();
    }
  }

  /**
   * Waits for a turn, if the rendering is slow.
   *
   * @throws RenderException after the limit, or when the thread is interrupted
   */
  void check() {
    long now = System.nanoTime();
    long used = now - begin - waited;
    if (processor.isReachedAfter(used)) {
      throw new RenderException(
          "rendering takes longer than "
              + limit.toSeconds()
              + " s; look for loops inside loops, or for a macro that calls itself");
    }
    if (used > QUICK && (!hasTurn || now - turnBegan > TURN)) {
      waitForTurn();
      turnBegan = System.nanoTime();
      waited += turnBegan - now;
    }
  }

  private void waitForTurn() {
    close();
    try {
      hasTurn = TURNS.tryAcquire(MAX_WAIT, TimeUnit.NANOSECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new RenderException("rendering was ended", e);
    }
  }

  /** Ends the turn. */
  @Override
  public void close() {
    if (hasTurn) {
      hasTurn = false;
      TURNS.release();
    }
  }
}
