package io.github.serfhandler.handler.dispatch;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberEvent;
import io.github.serfhandler.client.SerfEvent;
import io.github.serfhandler.handler.ConfigHandler;
import io.github.serfhandler.handler.ConsumerHandler;
import io.github.serfhandler.handler.Handler;
import io.github.serfhandler.handler.HandlerCall;
import io.github.serfhandler.handler.HandlerCall.Outcome;
import io.github.serfhandler.handler.HandlerException;
import io.github.serfhandler.handler.LocalNode;
import io.github.serfhandler.handler.Messages;
import io.github.serfhandler.handler.ScriptHandler;
import io.github.serfhandler.handler.dispatch.AgentHandlers.HandlerLimits;
import io.github.serfhandler.schedule.DaemonThreads;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Tracked;
import io.github.serfhandler.schedule.Trigger;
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
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * Queues the events of one handler and calls the handler for one event at a time. Thread-safe.
 *
 * <p>User events and queries wait in a bounded queue; when it is full, the oldest is dropped.
 * Member events are not queued. Instead, the queue keeps the {@link KnownMembers members last
 * delivered to the handler} and the latest members, and delivers the difference. Member events
 * therefore cannot overflow, and changes that cancel each other out are not delivered. When both
 * kinds are pending, member events alternate with the others.
 *
 * <p>Each queue has one thread, which exits when idle. A call that exceeds its timeout is
 * interrupted. If it ignores the interrupt, only this handler is blocked. The lock guards the
 * queued events and the end of a call; the members are an immutable value.
 */
final class HandlerQueue {
  private static final long KEEP_SECONDS = 10;
  private static final Duration START_RETRY = Duration.ofSeconds(3);

  /** How long a call may run before {@link #delay} reports the handler as busy. */
  private static final Duration BUSY_THRESHOLD = Duration.ofSeconds(1);

  /**
   * The stack size of a handler thread. Every touched page costs memory, but users' libraries need
   * some depth.
   */
  private static final long STACK_BYTES = 512 * 1024;

  /**
   * The dependencies that all queues share.
   *
   * @param maxBytes the maximum total size of the payloads queued for one handler
   */
  record Context(HandlerLimits limits, long maxBytes, LocalNode node, Logger log) {}

  /** A running call. */
  private static final class Call {
    final SerfEvent event;
    final Thread thread = Thread.currentThread();
    final Instant begin;
    volatile boolean stuck;

    Call(SerfEvent event, Instant now) {
      this.event = event;
      this.begin = now.truncatedTo(ChronoUnit.MILLIS);
    }
  }

  private final Scheduler scheduler;
  private final Handler handler;
  private final Context context;
  final Trigger changes = new Trigger();
  private final Tracked<Boolean> lacksThread = new Tracked<>(false);

  /**
   * Runs the handler's thread. One pending task is enough, because {@link #work} drains the whole
   * queue.
   */
  private final ThreadPoolExecutor executor =
      new ThreadPoolExecutor(
          1,
          1,
          KEEP_SECONDS,
          TimeUnit.SECONDS,
          new ArrayBlockingQueue<>(1),
          this::newThread,
          new ThreadPoolExecutor.DiscardPolicy());

  private final AtomicReference<KnownMembers> members;

  /** Grows after the change that it counts, so that a thread which reads it first misses none. */
  private final AtomicLong revision = new AtomicLong();

  @GuardedBy("this")
  private final ArrayDeque<Delivery> waiting = new ArrayDeque<>();

  @GuardedBy("this")
  private long waitingBytes;

  @GuardedBy("this")
  private long dropped;

  @GuardedBy("this")
  private long added;

  @GuardedBy("this")
  private long processed;

  /** Whether an event has been dropped since the queue was last empty. */
  @GuardedBy("this")
  private boolean overflowed;

  private volatile boolean stopped;

  @GuardedBy("this")
  private boolean lastWasMemberEvent;

  /** The running call. It is cleared under the lock, so that no interrupt hits the next call. */
  private volatile @Nullable Call current;

  @GuardedBy("this")
  private CallHistory calls = CallHistory.EMPTY;

  /**
   * Creates a closed queue.
   *
   * @param known the members that an earlier process has delivered to the handler
   */
  HandlerQueue(Scheduler scheduler, Handler handler, Context context, Map<String, Member> known) {
    this.scheduler = scheduler;
    this.handler = handler;
    this.context = context;
    this.members = new AtomicReference<>(new KnownMembers(known, null, /* hasFailed= */ false));
    executor.allowCoreThreadTimeOut(true);
  }

  private KnownMembers members() {
    return Objects.requireNonNull(members.get());
  }

  Handler handler() {
    return handler;
  }

  /** Returns whether the handler is one of the defaults, which ignore the members of an event. */
  boolean isBuiltIn() {
    return handler.getClass() == ConsumerHandler.class || handler.getClass() == ConfigHandler.class;
  }

  /** Counts the changes of the status, except successful member events of a built-in handler. */
  long revision() {
    changes.track();
    return revision.get();
  }

  private Thread newThread(Runnable task) {
    Thread thread = DaemonThreads.create("handler-" + handler.name(), task, STACK_BYTES);
    // Libraries in a user's jar look for their classes here.
    thread.setContextClassLoader(handler.getClass().getClassLoader());
    return thread;
  }

  /** Starts the thread if the last attempt has failed. */
  void retryStart() {
    if (lacksThread.get()) {
      Reactions.pollIn(START_RETRY);
      start();
    }
  }

  /** Starts the thread unless it is running. */
  private void start() {
    try {
      executor.execute(this::work);
      lacksThread.set(false);
      // This error also means that the process has reached its thread limit.
    } catch (OutOfMemoryError e) {
      lacksThread.set(true);
      context.log().log(Level.DEBUG, "", e); // The logger passes it on to status.
      log(Level.ERROR, " cannot be started and will receive its events later: " + e.getMessage());
    }
  }

  /** Returns whether the node has the role of the handler. */
  boolean isOpen() {
    return members().isActive();
  }

  /**
   * Retries the last member event if it failed. Otherwise it would be retried only with the next
   * change.
   */
  void retryFailed() {
    if (current == null && members.getAndUpdate(KnownMembers::withRetry).hasFailed()) {
      start();
    }
  }

  /** Returns whether the handler has successfully processed the change to the given members. */
  boolean hasProcessed(Map<String, Member> newest) {
    return members().hasProcessed(newest);
  }

  /** Returns the members as of the handler's last member event; empty if the queue is closed. */
  Map<String, Member> known() {
    changes.track();
    KnownMembers now = members();
    return now.isActive() ? now.known() : Map.of();
  }

  /**
   * Opens the queue if it is closed, and schedules member events for any changes in the given
   * members.
   */
  @SuppressWarnings("ReferenceEquality") // See KnownMembers.
  void update(Map<String, Member> newest) {
    KnownMembers before =
        members.getAndUpdate(now -> now.withNewest(newest, handler instanceof ScriptHandler));
    if (!before.isActive()) {
      revision.incrementAndGet();
      changes.fire();
    }
    if (newest != before.newest()) {
      start();
    }
  }

  /**
   * Closes the queue because the node has lost the handler's role. Events that are already queued
   * are still delivered. When the queue reopens, the handler receives all members as joined.
   */
  void close() {
    if (members.getAndUpdate(KnownMembers::withoutRole).isActive()) {
      revision.incrementAndGet();
      changes.fire();
    }
  }

  /** Drops all queued events at shutdown, and returns their number. */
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
    int queued;
    boolean beginsToOverflow;
    synchronized (this) {
      queued = waiting.size();
      while (!waiting.isEmpty()
          && (waiting.size() >= context.limits().queue()
              || waitingBytes + delivery.bytes() > context.maxBytes())) {
        removed.add(next());
        dropped++;
      }
      beginsToOverflow = !overflowed && !removed.isEmpty();
      overflowed |= beginsToOverflow;
      waiting.add(delivery);
      added++;
      waitingBytes += delivery.bytes();
      revision.incrementAndGet();
    }
    if (beginsToOverflow) {
      log(
          Level.WARNING,
          " is too slow: %d events are queued for it, and the oldest are dropped (handlers.queue)"
              .formatted(queued));
    }
    changes.fire();
    start();
    removed.forEach(one -> one.dropped(handler.name()));
  }

  @GuardedBy("this")
  private Delivery next() {
    Delivery next = waiting.remove();
    waitingBytes -= next.bytes();
    revision.incrementAndGet();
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

  /**
   * Returns the handler's status; empty if the node does not have the role and no call is running.
   */
  Optional<HandlerStatus> status() {
    changes.track();
    return untrackedStatus();
  }

  private synchronized Optional<HandlerStatus> untrackedStatus() {
    Call call = current;
    if (!isOpen() && call == null) {
      return Optional.empty();
    }
    HandlerStatus.State state =
        call == null
            ? HandlerStatus.State.IDLE
            : call.stuck ? HandlerStatus.State.STUCK : HandlerStatus.State.RUNNING;
    String since = call == null ? "" : call.begin.toString();
    return Optional.of(
        new HandlerStatus(
            handler.name(), state, since, waiting.size(), dropped, calls, overflowed));
  }

  /** Adds the metrics of this handler, if the node has its role. */
  void collect(String name, MetricSink sink) {
    HandlerStatus status = untrackedStatus().orElse(null);
    if (status == null) {
      return;
    }
    sink.gauge(
        "serf_handler_handler_queue_length",
        "Events queued for a handler.",
        status.waiting(),
        "handler",
        name);
    sink.gauge(
        "serf_handler_handler_stuck",
        "Whether a handler ignores its timeout (1) or not (0).",
        status.state() == HandlerStatus.State.STUCK ? 1 : 0,
        "handler",
        name);
    sink.counter(
        "serf_handler_handler_events_dropped_total",
        "Events dropped because the queue of a handler was full.",
        status.dropped(),
        "handler",
        name);
    for (Outcome outcome : Outcome.values()) {
      sink.counter(
          "serf_handler_handler_calls_total",
          "Calls of a handler by outcome.",
          status.calls().count(outcome),
          "handler",
          name,
          "outcome",
          outcome.name().toLowerCase(Locale.ROOT));
    }
  }

  /** Returns the event that the handler is processing. */
  Optional<SerfEvent> running() {
    return Optional.ofNullable(current).map(call -> call.event);
  }

  /**
   * Describes the call that has been blocking the handler for more than a second; empty if there is
   * none. The text contains no times, so that it is identical on all nodes with the same fault.
   */
  String delay() {
    Call call = current;
    if (call == null
        || (!call.stuck
            && scheduler.clock().instant().minus(BUSY_THRESHOLD).isBefore(call.begin))) {
      return "";
    }
    return "the handler %s %s %s"
        .formatted(
            handler.name(),
            call.stuck ? "is stuck on" : "is still processing",
            describe(call.event));
  }

  /**
   * Returns whether nothing is running or pending. A stuck call, which ignores its interrupt, also
   * counts as idle.
   */
  synchronized boolean isIdle() {
    return current == null ? waiting.isEmpty() && newMembers() == null : current.stuck;
  }

  private KnownMembers.@Nullable Change newMembers() {
    return stopped ? null : members().change();
  }

  /**
   * Waits until nothing is running or pending.
   *
   * @return false after the timeout, or immediately if the running call ignores its interrupt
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

  /**
   * Waits for the events that are queued or running now, and returns false at the deadline. It does
   * not wait for a user's method, which may itself be waiting for the caller.
   */
  synchronized boolean awaitQueued(long deadline) throws InterruptedException {
    long wanted = added;
    while (processed + dropped < wanted
        && (current == null || isBuiltIn() || Messages.isInternal(current.event))) {
      long left = deadline - System.nanoTime();
      if (left <= 0) {
        return false;
      }
      TimeUnit.NANOSECONDS.timedWait(this, left);
    }
    return true;
  }

  /** Interrupts the running call, if any. */
  void interrupt() {
    interrupt(current);
  }

  private synchronized void interrupt(@Nullable Call call) {
    if (call != null && call == current) {
      call.thread.interrupt();
    }
  }

  /** Calls the handler until no events are pending. */
  private void work() {
    while (true) {
      Delivery delivery;
      KnownMembers.Change change;
      synchronized (this) {
        change = newMembers();
        delivery = waiting.isEmpty() || (change != null && !lastWasMemberEvent) ? null : next();
        lastWasMemberEvent = delivery == null;
      }
      if (delivery != null) {
        changes.fire();
        deliver(delivery);
      } else if (change != null) {
        deliverMembers(change);
      } else {
        return;
      }
    }
  }

  private void deliver(Delivery delivery) {
    try {
      boolean unused = prepare(delivery) && call(delivery.event(), delivery);
    } finally {
      finished(/* queuedEvents= */ 1);
    }
  }

  private synchronized void finished(int queuedEvents) {
    processed += queuedEvents;
    notifyAll();
  }

  private boolean prepare(Delivery delivery) {
    try {
      return delivery.awaitPrecondition(this);
    } catch (InterruptedException e) {
      // With the interrupt flag set, the call ends immediately too.
      Thread.currentThread().interrupt();
      return true;
    }
  }

  private void deliverMembers(KnownMembers.Change change) {
    List<MemberEvent> events = MemberDifference.between(change.before(), change.after());
    if (events.isEmpty() && handler instanceof ConsumerHandler) {
      // The view can change without a membership change, when the mass-loss guard releases an
      // instance.
      events = List.of(new MemberEvent(MemberEvent.Type.UPDATE, List.of()));
    }
    boolean failed = false;
    for (MemberEvent event : events) {
      if (stopped) {
        return;
      }
      // Only the last result matters, because each member event retries what failed before.
      failed = call(event, null);
    }
    boolean hasFailed = failed;
    members.updateAndGet(now -> now.afterDelivery(change, hasFailed));
    revision.addAndGet(isBuiltIn() ? 0 : 1);
    finished(/* queuedEvents= */ 0);
    changes.fire();
  }

  /**
   * Calls the handler and returns whether the call failed. For a member event, {@code delivery} is
   * null.
   */
  private boolean call(SerfEvent event, @Nullable Delivery delivery) {
    Call call = new Call(event, scheduler.clock().instant());
    boolean isRoutine = delivery == null && isBuiltIn();
    current = call;
    revision.addAndGet(isRoutine ? 0 : 1);
    changes.fire();
    Duration timeout = handler.timeout().orElse(context.limits().timeout());
    Future<?> deadline = after(timeout, () -> expire(call, timeout));
    HandlerCall result = HandlerCall.run(handler, event, context.node());
    boolean unused = deadline.cancel(false);
    synchronized (this) {
      current = null;
      overflowed &= !waiting.isEmpty();
      revision.addAndGet(isRoutine && !result.failed() && calls.failedInRow() == 0 ? 0 : 1);
      calls = calls.with(result);
      notifyAll();
    }
    // Clear an interrupt that may have arrived just as the call ended.
    unused = Thread.interrupted();
    changes.fire();
    log(event, result);
    if (delivery != null) {
      delivery.called(handler.name(), result.answer(), result.answersFailure(handler));
    }
    return result.failed();
  }

  /** Runs a short task after a delay, unless the returned future is cancelled first. */
  private static Future<?> after(Duration delay, Runnable task) {
    CompletableFuture<Void> end =
        new CompletableFuture<Void>()
            .completeOnTimeout(null, TimeUnit.NANOSECONDS.convert(delay), TimeUnit.NANOSECONDS);
    Future<?> unused = end.thenRun(task);
    return end;
  }

  private static String describe(SerfEvent event) {
    return ConfigCallbacks.isTrigger(event) ? "a configuration change" : Messages.of(event);
  }

  private void log(SerfEvent event, HandlerCall call) {
    Level level = Level.DEBUG;
    if (call.failed()) {
      level = Level.WARNING;
    } else if (!(event instanceof MemberEvent)
        && !Messages.isRoutine(event)
        && !ConfigCallbacks.isTrigger(event)) {
      level = Level.INFO; // A user sent this event and will look for its result in the log.
    }
    context.log().log(level, describe(event) + ": " + Messages.of(call));
    Throwable failure = call.failure().orElse(null);
    if (failure != null && !(failure instanceof HandlerException)) {
      context.log().log(Level.DEBUG, "", failure);
    }
  }

  /** Interrupts a call at its timeout. */
  private void expire(Call call, Duration timeout) {
    if (current != call) {
      return;
    }
    log(
        Level.WARNING,
        " exceeded its timeout of %d ms (handlers.timeout, or its own) on %s and is being interrupted"
            .formatted(timeout.toMillis(), describe(call.event)));
    interrupt(call);
    Future<?> unused = after(context.limits().stuckAfter(), () -> markStuck(call));
  }

  private void markStuck(Call call) {
    synchronized (this) {
      if (current != call) {
        return;
      }
      call.stuck = true;
      revision.incrementAndGet();
      notifyAll();
    }
    changes.fire();
    log(
        Level.ERROR,
        " is stuck: it ignored its interrupt and is still processing "
            + describe(call.event)
            + ", and receives no further events until it returns; fix the handler and restart serf-handler");
  }

  private void log(Level level, String text) {
    context.log().log(level, handler.name() + text);
  }
}
