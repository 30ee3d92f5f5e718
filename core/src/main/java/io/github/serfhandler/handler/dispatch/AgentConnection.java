package io.github.serfhandler.handler.dispatch;

import io.github.serfhandler.client.EventFilter;
import io.github.serfhandler.client.EventStream;
import io.github.serfhandler.client.MemberEvent;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClosedException;
import io.github.serfhandler.client.SerfCommandException;
import io.github.serfhandler.client.SerfEvent;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.client.SerfInterruptedException;
import io.github.serfhandler.client.StreamGap;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.client.internal.StreamListener;
import io.github.serfhandler.handler.Messages;
import io.github.serfhandler.problem.legacy.ResponseToken;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.DaemonThreads;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Tracked;
import io.github.serfhandler.schedule.Trigger;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.service.replication.DirectMessages;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A connection to the Serf agent with its single event stream. Thread-safe.
 *
 * <p>The stream stays open while handlers are replaced, because a Serf agent can crash when a
 * stream's client disconnects (see {@link EventStream}). Events that arrive in the meantime are
 * buffered for the next handlers, and the record of handled events is kept for deduplication.
 *
 * <p>Direct messages and member events, which carry all changes of health, are passed on by the
 * thread that reads from the Serf agent while there is a {@link Reader}. All other events go to the
 * reader's tasks. So do the direct messages that arrived without a reader, and later ones until
 * those are passed on. Direct messages therefore reach their receiver one at a time, and in order.
 */
public final class AgentConnection implements AutoCloseable {
  private static final EventFilter FILTER =
      EventFilter.parse(
          "user,query,member-join,member-leave,member-failed,member-update,member-reap");
  private static final Duration CLOCK_CHECK_INTERVAL = Duration.ofSeconds(1);
  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(1);

  /**
   * How long an event waits for discovery to see this node's new tags. Discovery pauses for at most
   * 2 s, even under continuous change.
   */
  private static final Duration TAGS_TIMEOUT = Duration.ofSeconds(3);

  private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

  private final Scheduler scheduler;
  private final SerfClient client;
  private final Logger log;
  private final EventCounters counters = new EventCounters();
  private final EventDeduplicator deduplicator;

  private volatile Runnable memberAction = () -> {};
  private volatile Runnable reconnected = () -> {};
  private volatile Consumer<UserEvent> observer = event -> {};
  private volatile Runnable opened = () -> {};
  private volatile Consumer<byte[]> messages = payload -> {};

  private final AtomicReference<@Nullable EventStream> stream = new AtomicReference<>();

  /** The thread that closes the last stream. */
  private volatile @Nullable Thread streamCloser;

  private volatile boolean closed;
  private final EventBuffer buffered;

  /**
   * The last direct message that was left in the stream's queue; null once it has been passed on.
   * If the stream has dropped it, the next message takes its place.
   */
  private final AtomicReference<@Nullable SerfEvent> lastQueued = new AtomicReference<>();

  /** The running reader; null while handlers are being replaced. */
  private volatile @Nullable Reader reader;

  /** Creates a connection that owns the client and closes it in {@link #close}. */
  public AgentConnection(Scheduler scheduler, SerfClient client, Logger log) {
    this.scheduler = scheduler;
    this.client = client;
    this.log = log;
    this.buffered = new EventBuffer(counters, log);
    this.deduplicator = new EventDeduplicator(client::stats, scheduler::nanoTime, counters, log);
  }

  public SerfClient client() {
    return client;
  }

  /**
   * Sets the action that runs after each member event. It must not block. Serf delays these events
   * by a second or more, so handlers receive membership changes from discovery instead.
   */
  public void onMemberEvent(Runnable action) {
    memberAction = action;
  }

  /** Sets the action that runs when the event stream has reconnected. It must not block. */
  public void onReconnect(Runnable action) {
    reconnected = action;
  }

  /**
   * Sets an observer that receives each user event, including configuration events, before the
   * handlers do. It must not block.
   */
  public void onUserEvent(Consumer<UserEvent> action) {
    observer = action;
  }

  /**
   * Sets the receiver of {@link DirectMessages#NAME} payloads, which bypass the buffered events.
   * Neither callback may block.
   *
   * @param connected runs when the event stream is opened, including after a reconnection
   */
  public void onDirectMessage(Runnable connected, Consumer<byte[]> action) {
    messages = action;
    opened = connected;
  }

  /** Returns the counters of all handlers that used this connection. */
  EventCounters counters() {
    return counters;
  }

  /** Returns the event stream, opening one if necessary. Called by one thread at a time. */
  private EventStream stream() {
    EventStream open = stream.get();
    if (open != null) {
      return open;
    } else if (closed) {
      throw new SerfClosedException("the connection to the Serf agent is closed", true, null);
    }
    EventStream next = client.stream(FILTER, new Listener());
    stream.set(next);
    deduplicator.opened();
    log.log(Level.DEBUG, "listening to user events and queries");
    return next;
  }

  /** Discards a stream that has failed. */
  private void drop() {
    EventStream ended = stream.getAndSet(null);
    if (ended != null) {
      ended.close();
    }
  }

  /**
   * Starts closing the stream, if there is one, and returns whether closing has finished. Does not
   * block. Closing takes seconds while the Serf agent is running a script; see {@link
   * EventStream#close}. The next reader opens a new stream.
   */
  public synchronized boolean finish() {
    EventStream open = stream.getAndSet(null);
    if (open != null) {
      Thread end = DaemonThreads.create("event-stream-end", open::close);
      end.start();
      streamCloser = end;
    }
    return streamCloser == null || !streamCloser.isAlive();
  }

  /** Closes the stream, as {@link #finish} does, and the client. Idempotent. */
  @Override
  public void close() {
    closed = true; // The reader may still be running if the Serf agent hangs.
    boolean unused = finish();
    Thread end = streamCloser;
    try {
      if (end != null) {
        end.join(); // Closing the stream has its own timeout.
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    client.close();
  }

  /** Passes on a direct message or a member event, and returns false for any other event. */
  private boolean passOn(SerfEvent event) {
    try {
      if (event instanceof QueryEvent query && isDirectMessage(query)) {
        messages.accept(query.payload().bytes());
      } else if (event instanceof MemberEvent) {
        memberAction.run();
      } else {
        return false;
      }
      // An error that reached the client's thread would end the stream.
    } catch (RuntimeException | Error e) {
      log.log(Level.ERROR, "internal error; " + Messages.of(event) + " is lost", e);
    }
    lastQueued.compareAndSet(event, null);
    return true;
  }

  private static boolean isDirectMessage(SerfEvent event) {
    return event instanceof QueryEvent query && query.name().equals(DirectMessages.NAME);
  }

  /** Runs on the thread that reads from the Serf agent. Without a reader, events stay queued. */
  private final class Listener implements StreamListener<SerfEvent> {
    @Override
    public boolean intercept(SerfEvent event) {
      boolean hasReader = reader != null;
      if (isDirectMessage(event) && (!hasReader || lastQueued.get() != null)) {
        lastQueued.set(event);
        return false;
      }
      return hasReader && passOn(event);
    }

    @Override
    public void readable() {
      Reader running = reader;
      if (running != null) {
        running.reading.signal();
      }
    }
  }

  /**
   * Moves events from the stream to the handler queues. One task empties the stream and responds to
   * the queries of other nodes; it never waits for a handler. A second task waits until this node
   * is ready for an event and delivers it. If the Serf agent rejects the stream, for example
   * because its auth key has changed, a new stream is opened after a delay.
   */
  final class Reader {
    private final AgentHandlers handlers;
    private final Duration answerDelay;
    private final WorkerThread reading = scheduler.worker(Activity.HANDLER_EVENTS);
    private final WorkerThread delivering = scheduler.worker(Activity.HANDLER_DELIVERY);
    private final AtomicBoolean isNew = new AtomicBoolean(true);
    private volatile boolean holding;
    private String lastReason = "";
    private long nextClockCheck = scheduler.nanoTime();

    /**
     * The number of buffered events that {@link #areFilesCurrent} applies to. If each event waited
     * on its own, a cluster that keeps changing would get only one event per write.
     */
    private int batch;

    private BooleanSupplier areFilesCurrent = () -> true;

    /** The stream being read; null before the first is opened. */
    private @Nullable EventStream current;

    /** Why there is no stream; empty if there is one. */
    private final Tracked<String> problem = new Tracked<>("");

    private volatile boolean hasUncheckedClocks;

    Reader(AgentHandlers handlers, Duration answerDelay) {
      this.handlers = handlers;
      this.answerDelay = answerDelay;
    }

    /** Starts reading, and continues with the events that wait for the files. Idempotent. */
    void start() {
      if (isNew.getAndSet(false)) {
        reader = this;
      }
      reading.startInterruptible(this::read, log);
      delivering.startInterruptible(this::deliver, log);
      if (hasUncheckedClocks) {
        reading.signal();
      }
      deliverSoon();
    }

    private void deliverSoon() {
      if (reader == this && !holding && !buffered.isEmpty()) {
        delivering.signal();
      }
    }

    /**
     * Sets whether user events and queries are buffered for the next set of handlers instead of
     * being delivered.
     */
    void holdForNextHandlers(boolean keep) {
      holding = keep;
      deliverSoon();
    }

    /** Returns why the event stream is unavailable; empty if it is open. Thread-safe. */
    String problem() {
      return problem.get();
    }

    Input problemChanges() {
      return problem;
    }

    /** Returns whether the event buffer is empty. */
    boolean hasDeliveredAll() {
      return buffered.isEmpty();
    }

    /**
     * Stops reading and delivering events. Later events wait in the stream.
     *
     * @return false if a task is still blocked on an unresponsive Serf agent
     */
    boolean stop() throws InterruptedException {
      isNew.set(false);
      if (reader == this) {
        reader = null;
      }
      reading.close();
      delivering.close();
      reading.join(STOP_TIMEOUT);
      delivering.join(STOP_TIMEOUT);
      return !reading.isAlive() && !delivering.isAlive();
    }

    /** Reads the next event, and returns the nanoseconds until the next call. */
    private long read() {
      try {
        EventStream open = stream();
        problem.set("");
        if (open != current) {
          current = open;
          opened.run();
        }
        Optional<SerfEvent> event = open.poll(Duration.ZERO);
        if (event.isPresent()) {
          take(event.get(), open);
          return 0;
        }
        return checkClocks();
      } catch (SerfInterruptedException | SerfClosedException e) {
        return WorkerThread.NEVER; // This process is stopping; the stream stays open.
      } catch (SerfException e) {
        drop();
        String reason = String.valueOf(e.getMessage());
        log.log(
            reason.equals(lastReason) ? Level.DEBUG : Level.WARNING,
            reason + " (not receiving user events or queries; retrying)");
        lastReason = reason;
        problem.set(reason);
        return RETRY_NANOS;
      }
    }

    /**
     * Checks the Lamport clocks if that is due, and returns the nanoseconds until the next check.
     */
    private long checkClocks() {
      if (scheduler.nanoTime() - nextClockCheck >= 0) {
        boolean unused = deduplicator.checkClocks();
        nextClockCheck = scheduler.nanoTime() + CLOCK_CHECK_INTERVAL.toNanos();
      }
      hasUncheckedClocks = !deduplicator.hasCheckedClocks();
      // The clocks of a node that is alone prove nothing, so it waits for the next pass.
      return !hasUncheckedClocks || handlers.isAlone()
          ? WorkerThread.NEVER
          : Math.max(0, nextClockCheck - scheduler.nanoTime());
    }

    private void take(SerfEvent event, EventStream open) {
      if (event instanceof StreamGap gap && gap.reason() == StreamGap.Reason.RECONNECTED) {
        opened.run();
        reconnected.run();
      }
      if (!passOn(event) && deduplicator.accept(event, handlers.isAlone())) {
        if (event instanceof UserEvent user) {
          observer.accept(user);
        }
        if (NodeQueries.contains(event)) {
          handle(event, open);
        } else {
          buffered.add(event);
          deliverSoon();
        }
      }
    }

    /** Delivers the oldest buffered event, and returns the nanoseconds until the next call. */
    private long deliver() {
      SerfEvent event = holding ? null : buffered.peek();
      if (event == null) {
        return WorkerThread.NEVER;
      }
      EventStream open = stream.get();
      if (open == null) {
        return RETRY_NANOS; // Handlers need an open stream to send responses.
      }
      if (batch == 0) {
        batch = buffered.count();
        areFilesCurrent = handlers.whenFilesAreCurrent();
      }
      if (!Messages.isInternal(event) && handlers.wants(event) && !areFilesCurrent.getAsBoolean()) {
        return WorkerThread.NEVER;
      }
      batch--;
      try {
        if (!Messages.isInternal(event)) {
          awaitOwnTags();
        }
        handle(event, open);
      } finally {
        // Remove the event last, so that hasDeliveredAll() stays false until it is queued.
        buffered.remove();
      }
      return 0;
    }

    private void handle(SerfEvent event, EventStream open) {
      try {
        handlers.deliver(event, (query, answer, handler) -> answer(open, query, answer, handler));
      } catch (RuntimeException e) {
        log.log(Level.ERROR, "internal error; " + Messages.of(event) + " is lost", e);
      }
    }

    /**
     * Waits until discovery has seen this node's current tags. The next event may be meant for a
     * new role, and scripts read the tags.
     */
    void awaitOwnTags() {
      try {
        Map<String, String> tags = client.stats().tags();
        if (!handlers.awaitTags(tags, Duration.ZERO)) {
          memberAction.run();
          boolean unused = handlers.awaitTags(tags, TAGS_TIMEOUT);
        }
      } catch (SerfException e) {
        log.log(Level.DEBUG, "cannot read the tags of this node: " + e.getMessage());
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }

    /** Sends the response to a query on the stream that delivered the query. */
    private void answer(EventStream open, QueryEvent query, Payload answer, String handler) {
      String what = "the response of " + handler + " to the " + Messages.of(query);
      try {
        TimeUnit.MILLISECONDS.sleep(answerDelay.toMillis());
        try {
          open.respond(query, answer);
        } catch (SerfCommandException | IllegalArgumentException e) {
          // IllegalArgumentException means that the client itself rejected a response that exceeds
          // the maximum request size.
          if (e instanceof SerfCommandException command
              && command.reason() != SerfCommandException.Reason.TOO_LARGE) {
            throw e;
          }
          log.log(Level.WARNING, what + ": " + e.getMessage());
          open.respond(query, Payload.ofText(ResponseToken.ERROR.write(Messages.tooLong(answer))));
        }
      } catch (SerfException e) {
        // A failure is expected with an answer delay, because Serf rejects this node's second
        // response if another process responded first. Node-to-node queries are retried by their
        // senders.
        boolean isExpected = !answerDelay.isZero() || NodeQueries.contains(query);
        log.log(
            isExpected ? Level.DEBUG : Level.WARNING,
            what + " did not reach the sender: " + e.getMessage());
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }
  }

  /** Counts events since the start. Thread-safe. */
  static final class EventCounters {
    /** Received user events without duplicates. */
    final Counter userEvents = new Counter();

    /** Received queries without duplicates. */
    final Counter queries = new Counter();

    /** User events and queries that were received again and ignored. */
    final Counter duplicates = new Counter();

    /** Lost connections and overflows, during which events may have been missed. */
    final Counter gaps = new Counter();

    /** Events lost by an overflow. */
    final Counter missed = new Counter();

    /** Events of a type unknown to this version. */
    final Counter unknown = new Counter();

    /** User events and queries that no handler of this node handles. */
    final Counter notHandled = new Counter();

    /** User events and queries that arrived when this node had no handler. */
    final Counter noHandler = new Counter();
  }

  /** A number that only grows, and is an input of the tasks that read it. Thread-safe. */
  static final class Counter {
    private final AtomicLong value = new AtomicLong();
    private final Trigger changes = new Trigger();

    void add(long count) {
      value.addAndGet(count);
      changes.fire();
    }

    long get() {
      changes.track();
      return value.get();
    }
  }
}
