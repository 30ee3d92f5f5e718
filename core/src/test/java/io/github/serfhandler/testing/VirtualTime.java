package io.github.serfhandler.testing;

import io.github.serfhandler.cluster.ProgressWait;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Timer;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.PriorityQueue;
import java.util.Queue;
import org.jspecify.annotations.Nullable;

/**
 * The event queue of all simulations, which also runs the workers and loops of its {@link
 * #scheduler}. Events run on the thread that lets time pass, and those with the same time run in
 * the order of their scheduling. Any thread may schedule one.
 */
public class VirtualTime implements Timer, ProgressWait.Time {
  /** The current time in nanoseconds. Events that an assignment skips run late. */
  public long now;

  public final Clock clock =
      ((InstantSource) () -> Instant.EPOCH.plusNanos(now)).withZone(ZoneOffset.UTC);

  @SuppressWarnings("this-escape") // The scheduler only stores the reference.
  public final Scheduler scheduler = new Scheduler(clock, this);

  private final Queue<Event> events = new PriorityQueue<>();
  private long order;

  private static final class Event implements Comparable<Event> {
    final long time;
    final long order;
    volatile @Nullable Runnable action;

    Event(long time, long order, Runnable action) {
      this.time = time;
      this.order = order;
      this.action = action;
    }

    @Override
    public int compareTo(Event other) {
      return time != other.time ? Long.compare(time, other.time) : Long.compare(order, other.order);
    }
  }

  /** Schedules an action. */
  public final void at(long time, Runnable action) {
    Event unused = add(time, action);
  }

  @Override
  public final Runnable schedule(Runnable step, long nanos) {
    Event event = add(now + nanos, step);
    return () -> event.action = null;
  }

  private synchronized Event add(long time, Runnable action) {
    Event event = new Event(time, order++, action);
    events.add(event);
    return event;
  }

  private synchronized @Nullable Event next(long end) {
    return events.isEmpty() || events.element().time > end ? null : events.remove();
  }

  /** Runs the events up to a time. An event may let time pass too, as a blocking call does. */
  public final void runTo(long end) {
    for (Event event = next(end); event != null; event = next(Math.max(end, now))) {
      Runnable action = event.action;
      if (action != null) {
        now = Math.max(now, event.time);
        action.run();
      }
    }
    now = Math.max(now, end);
  }

  public final void pass(Duration time) {
    runTo(now + time.toNanos());
  }

  @Override
  public final void sleep(Duration time) {
    pass(time);
  }

  @Override
  public final void runDue() {
    runTo(now);
  }

  @Override
  public final long nanoTime() {
    return now;
  }
}
