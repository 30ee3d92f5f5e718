package io.github.serfhandler.handler.dispatch;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberEvent;
import io.github.serfhandler.client.SerfEvent;
import io.github.serfhandler.handler.ConsumerHandler;
import io.github.serfhandler.handler.Handler;
import io.github.serfhandler.handler.HandlerCall;
import io.github.serfhandler.handler.HandlerCall.Outcome;
import io.github.serfhandler.handler.HandlerException;
import io.github.serfhandler.handler.LocalNode;
import io.github.serfhandler.handler.Messages;
import io.github.serfhandler.handler.ScriptHandler;
import io.github.serfhandler.handler.dispatch.AgentHandlers.HandlerLimits;
import io.github.serfhandler.util.MetricSink;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The events of one handler, and its calls, one at a time. Thread-safe.
 *
 * <p>User events and queries wait in a bounded queue; when it is full, the oldest is dropped.
 * Members do not wait: the queue keeps the {@link KnownMembers members that its handler knows} and
 * the newest ones, and delivers the difference. So nothing can overflow, and changes that cancel
 * each other out are not delivered. Member events and others take turns.
 *
 * <p>Each queue has one thread, which ends when it is idle. A call that takes too long is
 * interrupted. If it ignores that, only this handler waits.
 */
final class HandlerQueue {
  private static final long KEEP_SECONDS = 10;

  /** How long a call may take before others are told that they wait for it. */
  private static final Duration PATIENCE = Duration.ofSeconds(1);

  /** Each used page costs memory, but libraries of users need some depth. */
  private static final long STACK_BYTES = 512 * 1024;

  /**
   * What all queues share.
   *
   * @param maxBytes of the payloads that wait for one handler
   */
  record Context(HandlerLimits limits, long maxBytes, LocalNode node, Logger log) {}

  /** A running call; {@code stuck} is guarded by the queue. */
  private static final class Call {
    final SerfEvent event;
    final Thread thread = Thread.currentThread();
    final Instant begin = Instant.now().truncatedTo(ChronoUnit.MILLIS);
    boolean stuck;

    Call(SerfEvent event) {
      this.event = event;
    }
  }

  private final Handler handler;
  private final Context context;

  /** One waiting task is enough, since {@link #work} makes all calls. */
  private final ThreadPoolExecutor executor =
      new ThreadPoolExecutor(
          1,
          1,
          KEEP_SECONDS,
          TimeUnit.SECONDS,
          new ArrayBlockingQueue<>(1),
          this::newThread,
          new ThreadPoolExecutor.DiscardPolicy());

  @GuardedBy("this")
  private final KnownMembers members;

  @GuardedBy("this")
  private final ArrayDeque<Delivery> waiting = new ArrayDeque<>();

  @GuardedBy("this")
  private long waitingBytes;

  @GuardedBy("this")
  private long dropped;

  /** Whether an event was dropped since the queue was empty. */
  @GuardedBy("this")
  private boolean overflowed;

  @GuardedBy("this")
  private boolean stopped;

  @GuardedBy("this")
  private boolean membersHadTurn;

  @GuardedBy("this")
  private @Nullable Call current;

  @GuardedBy("this")
  private CallHistory calls = CallHistory.EMPTY;

  /**
   * Creates a closed queue.
   *
   * @param known the members that an earlier process has delivered to the handler
   */
  HandlerQueue(Handler handler, Context context, Map<String, Member> known) {
    this.handler = handler;
    this.context = context;
    this.members = new KnownMembers(known, handler instanceof ScriptHandler);
    executor.allowCoreThreadTimeOut(true);
  }

  Handler handler() {
    return handler;
  }

  private Thread newThread(Runnable task) {
    Thread thread = new Thread(null, task, "handler-" + handler.name(), STACK_BYTES);
    thread.setDaemon(true);
    // Libraries in a user's jar look for their classes here.
    thread.setContextClassLoader(handler.getClass().getClassLoader());
    return thread;
  }

  /** Starts the thread, if it is not running; after a failure, the next event or pass does it. */
  private void start() {
    try {
      executor.execute(this::work);
    } catch (OutOfMemoryError e) { // Also if the process may have no more threads.
      log(Level.ERROR, " cannot start and gets its events later: " + e.getMessage());
    }
  }

  /** Returns whether the node has the role of the handler. */
  synchronized boolean isOpen() {
    return members.areFollowed();
  }

  /** Repeats the last member event if it failed; otherwise only the next change would. */
  void repeatFailed() {
    synchronized (this) {
      if (current != null || !members.repeatFailed()) {
        return;
      }
    }
    start();
  }

  /** Returns whether the handler has handled the change to these members, without a failure. */
  synchronized boolean knows(Map<String, Member> newest) {
    return members.are(newest);
  }

  /**
   * Returns the members after the last member event of the handler; empty if the queue is closed.
   */
  synchronized Map<String, Member> known() {
    return members.known();
  }

  /** Opens the queue if it is closed, and delivers what has changed in these members. */
  void update(Map<String, Member> newest) {
    synchronized (this) {
      if (!members.follow(newest) && isIdle()) { // Otherwise its thread may have failed to start.
        return;
      }
    }
    start();
  }

  /**
   * Closes the queue because the node no longer has the role; the handler still gets what waits.
   * When the queue opens again, its handler gets all members as joined.
   */
  synchronized void close() {
    members.forget();
  }

  /** Drops everything that waits, at the end of the process, and returns the number of events. */
  synchronized int stop() {
    int count = waiting.size();
    waiting.clear();
    waitingBytes = 0;
    stopped = true;
    return count;
  }

  /** Adds an event. If the queue is full, the oldest are dropped on the calling thread. */
  void add(Delivery delivery) {
    List<Delivery> removed = new ArrayList<>(0);
    synchronized (this) {
      while (!waiting.isEmpty()
          && (waiting.size() >= context.limits().queue()
              || waitingBytes + delivery.bytes() > context.maxBytes())) {
        if (!overflowed) {
          overflowed = true;
          log(
              Level.WARNING,
              " is too slow: %d events wait for it, and the oldest are dropped (handlers.queue)"
                  .formatted(waiting.size()));
        }
        removed.add(next());
        dropped++;
      }
      waiting.add(delivery);
      waitingBytes += delivery.bytes();
    }
    start();
    removed.forEach(one -> one.dropped(handler.name()));
  }

  @GuardedBy("this")
  private Delivery next() {
    Delivery next = waiting.remove();
    waitingBytes -= next.bytes();
    return next;
  }

  /** Returns whether the handler handles such events. */
  boolean wants(SerfEvent event) {
    try {
      return handler.wants(event);
    } catch (RuntimeException | Error e) {
      return true; // The call will report the bug, on the handler's own thread.
    }
  }

  /** Returns its state; empty if the node does not have the role and no call is running. */
  synchronized Optional<HandlerStatus> status() {
    Call call = current;
    if (!isOpen() && call == null) {
      return Optional.empty();
    }
    HandlerStatus.State state =
        call == null
            ? HandlerStatus.State.IDLE
            : call.stuck ? HandlerStatus.State.STUCK : HandlerStatus.State.RUNNING;
    return Optional.of(
        new HandlerStatus(
            handler.name(),
            state,
            call == null ? "" : call.begin.toString(),
            waiting.size(),
            calls.count(Outcome.HANDLED),
            calls.count(Outcome.NOT_HANDLED),
            calls.count(Outcome.FAILED),
            calls.count(Outcome.TIMED_OUT),
            calls.failedInRow(),
            dropped,
            calls.answers(),
            calls.lastMillis(),
            calls.lastOutcome(),
            calls.lastFailure(),
            overflowed));
  }

  /** Adds the metrics of this handler, if the node has its role. */
  synchronized void collect(String name, MetricSink sink) {
    if (!isOpen() && current == null) {
      return;
    }
    sink.gauge(
        "serf_handler_handler_queue_length",
        "Events that wait for a handler.",
        waiting.size(),
        "handler",
        name);
    sink.gauge(
        "serf_handler_handler_stuck",
        "Whether a handler ignores its timeout (1) or not (0).",
        current != null && current.stuck ? 1 : 0,
        "handler",
        name);
    sink.counter(
        "serf_handler_handler_events_dropped_total",
        "Events dropped because the queue of a handler was full.",
        dropped,
        "handler",
        name);
    for (Outcome outcome : Outcome.values()) {
      sink.counter(
          "serf_handler_handler_calls_total",
          "Calls of a handler by outcome.",
          calls.count(outcome),
          "handler",
          name,
          "outcome",
          outcome.name().toLowerCase(Locale.ROOT));
    }
  }

  /**
   * Returns what keeps the handler from other events for more than a second; empty if nothing does.
   * Equal on all nodes with the same fault, so without times.
   */
  synchronized String delay() {
    Call call = current;
    if (call == null || (!call.stuck && Instant.now().minus(PATIENCE).isBefore(call.begin))) {
      return "";
    }
    return "the handler %s %s %s"
        .formatted(
            handler.name(), call.stuck ? "hangs in" : "still works on", Messages.of(call.event));
  }

  /** Returns whether nothing runs or waits, or the running call ignores its interrupt. */
  synchronized boolean isIdle() {
    return current == null ? waiting.isEmpty() && newMembers() == null : current.stuck;
  }

  @GuardedBy("this")
  private KnownMembers.@Nullable Change newMembers() {
    return stopped ? null : members.change();
  }

  /**
   * Waits until nothing runs or waits.
   *
   * @return false after the timeout, and at once if the running call ignores its interrupt
   */
  synchronized boolean awaitIdle(Duration timeout) throws InterruptedException {
    long end = System.nanoTime() + timeout.toNanos();
    while (!isIdle()) {
      long left = end - System.nanoTime();
      if (left <= 0) {
        return false;
      }
      wait(left / 1_000_000 + 1);
    }
    return current == null;
  }

  /** Interrupts the running call, if any. */
  synchronized void interrupt() {
    if (current != null) {
      current.thread.interrupt();
    }
  }

  /** Makes calls until nothing waits. */
  private void work() {
    while (true) {
      Delivery delivery;
      KnownMembers.Change change;
      synchronized (this) {
        change = newMembers();
        delivery = waiting.isEmpty() || (change != null && !membersHadTurn) ? null : next();
        membersHadTurn = delivery == null;
      }
      if (delivery != null) {
        boolean unused = prepare(delivery) && call(delivery.event(), delivery);
      } else if (change != null) {
        deliverMembers(change);
      } else {
        return;
      }
    }
  }

  private boolean prepare(Delivery delivery) {
    try {
      return delivery.prepare(this);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // The call ends at once, too.
      return true;
    }
  }

  private void deliverMembers(KnownMembers.Change change) {
    List<MemberEvent> events = MemberDifference.between(change.before(), change.after());
    if (events.isEmpty() && handler instanceof ConsumerHandler) {
      // The view may have changed alone, when the mass-loss guard stops to retain an instance.
      events = List.of(new MemberEvent(MemberEvent.Type.UPDATE, List.of()));
    }
    boolean failed = false;
    for (MemberEvent event : events) {
      synchronized (this) {
        if (stopped) {
          return;
        }
      }
      failed = call(event, null); // The next member event repeats what failed.
    }
    synchronized (this) {
      members.delivered(change, failed);
      notifyAll();
    }
  }

  /** Calls the handler, without a delivery for a member event; returns whether it failed. */
  private boolean call(SerfEvent event, @Nullable Delivery delivery) {
    Call call = new Call(event);
    synchronized (this) {
      current = call;
    }
    Duration timeout = handler.timeout().orElse(context.limits().timeout());
    Future<?> deadline = after(timeout, () -> expire(call, timeout));
    HandlerCall result = HandlerCall.run(handler, event, context.node());
    boolean unused = deadline.cancel(false);
    synchronized (this) {
      current = null;
      overflowed &= !waiting.isEmpty();
      calls = calls.with(result);
      notifyAll();
    }
    unused = Thread.interrupted(); // The call may have ended at the moment of its interrupt.
    log(event, result);
    if (delivery != null) {
      delivery.called(handler.name(), result.answer(), result.answersFailure(handler));
    }
    return result.failed();
  }

  /** Runs a short task after a delay, unless the result is cancelled before. */
  private static Future<?> after(Duration delay, Runnable task) {
    CompletableFuture<Void> end =
        new CompletableFuture<Void>()
            .completeOnTimeout(null, TimeUnit.NANOSECONDS.convert(delay), TimeUnit.NANOSECONDS);
    Future<?> unused = end.thenRun(task);
    return end;
  }

  private void log(SerfEvent event, HandlerCall call) {
    Level level = Level.DEBUG;
    if (call.failed()) {
      level = Level.WARNING;
    } else if (!(event instanceof MemberEvent) && !Messages.isRoutine(event)) {
      level = Level.INFO; // Somebody sent this event and looks for its result.
    }
    context.log().log(level, Messages.of(event) + ": " + Messages.of(call));
    Throwable failure = call.failure().orElse(null);
    if (failure != null && !(failure instanceof HandlerException)) {
      context.log().log(Level.DEBUG, "", failure);
    }
  }

  /** Interrupts a call at its timeout. */
  private synchronized void expire(Call call, Duration timeout) {
    if (current != call) {
      return;
    }
    log(
        Level.WARNING,
        " takes longer than %d ms (handlers.timeout, or its own) for %s and is interrupted"
            .formatted(timeout.toMillis(), Messages.of(call.event)));
    call.thread.interrupt();
    Future<?> unused = after(context.limits().stuckAfter(), () -> markStuck(call));
  }

  private synchronized void markStuck(Call call) {
    if (current != call) {
      return;
    }
    call.stuck = true;
    notifyAll();
    log(
        Level.ERROR,
        " is stuck: it ignored its interrupt and still handles "
            + Messages.of(call.event)
            + ", and gets no other event until it ends; fix the handler and restart serf-handler");
  }

  private void log(Level level, String text) {
    context.log().log(level, handler.name() + text);
  }
}
