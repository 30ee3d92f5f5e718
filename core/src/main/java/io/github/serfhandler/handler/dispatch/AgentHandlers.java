package io.github.serfhandler.handler.dispatch;

import static io.github.serfhandler.problem.legacy.ResponseToken.NOT_YET;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.client.SerfEvent;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.cluster.Queries;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Replica;
import io.github.serfhandler.config.publish.ConfigMessage;
import io.github.serfhandler.discovery.FailedMembers;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.handler.BalancedConsumerHandler;
import io.github.serfhandler.handler.ConfigHandler;
import io.github.serfhandler.handler.Handler;
import io.github.serfhandler.handler.LocalNode;
import io.github.serfhandler.handler.Messages;
import io.github.serfhandler.handler.ScriptHandler;
import io.github.serfhandler.handler.Self;
import io.github.serfhandler.handler.SerfHandlerProxy;
import io.github.serfhandler.handler.dispatch.AgentConnection.EventCounters;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.legacy.ResponseToken;
import io.github.serfhandler.schedule.DiskAccess;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Tracked;
import io.github.serfhandler.service.DrainAckQuery;
import io.github.serfhandler.service.OpenConnections;
import io.github.serfhandler.util.MetricSink;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Dispatches events to the handlers of {@code agent}, each of which has a {@link HandlerQueue}.
 * Only the queues of handlers for the node's current roles are open; the tag {@code role} may
 * change at any time. Confined to the thread that polls the Serf agent, except for {@link #deliver}
 * and where noted.
 *
 * <p>Delivery starts with the first discovery pass. User events and queries come from the
 * connection's event stream, and member events are derived by comparing member lists. The files of
 * a pass are written before its member events are delivered. Likewise, a user event or query waits
 * until the files have the changes that this node knew when it arrived.
 */
public final class AgentHandlers implements SnapshotListener, AutoCloseable {
  /**
   * The minimum interval of status files that differ only in calls for member events of built-in
   * handlers.
   */
  private static final long ROUTINE_STATUS_NANOS = TimeUnit.SECONDS.toNanos(30);

  /** The maximum total size of the payloads in all queues. The heap of {@code agent} is 64 MiB. */
  private static final long MAX_BYTES = 8 << 20;

  /**
   * The minimum byte limit of one queue: enough for 256 events with the largest payload that Serf
   * allows by default.
   */
  private static final long MIN_QUEUE_BYTES = 128 * 1024;

  /**
   * How long to wait for interrupted handlers. A script and its child processes are terminated
   * within three seconds.
   */
  private static final Duration AFTER_INTERRUPT = Duration.ofMillis(3500);

  /**
   * How long a script waits for published configuration to be applied. This suffices for files;
   * scripts do not wait for slower commands.
   */
  private static final Duration PUBLICATION_TIMEOUT = Duration.ofSeconds(2);

  /** How long an event waits for an earlier script that may change the node's role. */
  private static final Duration ROLE_TIMEOUT = Duration.ofSeconds(3);

  private static final Delivery.Wait NO_WAIT = (delivery, queue) -> true;

  private final Scheduler scheduler;
  private final SerfHandlerProxy proxy;
  private final LiveNode node = new LiveNode();
  private final Path confDir;
  private final LocalReplica replica;
  private final RolloutBypass bypass;
  private final EventCounters counters;
  private final AgentConnection.Reader reader;
  private final StateFile statusFile;
  private final MembersFile membersFile;
  private final Logger log;
  private final Duration stopLimit;

  /** All queues by handler name, in order of registration. Duplicate names get a numeric suffix. */
  private final Map<String, HandlerQueue> queues = new LinkedHashMap<>();

  /**
   * The members of the last pass. The object is reused if neither the members nor the view have
   * changed.
   */
  private volatile Map<String, Member> newest = new HashMap<>();

  /**
   * The members as of {@link #finish}, after which these handlers receive no further changes; null
   * before that.
   */
  private @Nullable Map<String, Member> finalMembers;

  /**
   * Whether these are the last handlers of the process and have been idle at least once during
   * shutdown.
   */
  private boolean ending;

  /**
   * The {@link System#nanoTime} at which shutdown stops waiting for handlers; null until {@link
   * #stopAt} is called.
   */
  private @Nullable Long stopTime;

  private final NodeQueries queries = new NodeQueries();

  /**
   * The last user event that was delivered to a script, which may change the role; null before the
   * first.
   */
  private volatile @Nullable Delivery lastScript;

  /** The latest snapshot, which may not be written yet; null before the first. */
  private volatile @Nullable Snapshot served;

  private final AtomicLong passes = new AtomicLong();
  private final Tracked<Boolean> isAgentReachable = new Tracked<>(false);

  /** The roles of this node; empty before the first pass. */
  private final Tracked<Optional<Set<String>>> roles = new Tracked<>(Optional.empty());

  /** Whether these handlers are stopping; their successors then make the remaining callbacks. */
  private volatile boolean isFinishing;

  /** The counters and revisions in the status file; empty if its next change must not wait. */
  private List<?> savedRevision = List.of();

  private long nextRoutineStatus;
  private boolean closed;

  /**
   * Creates the queues, which stay closed until the first pass.
   *
   * @param agent the connection; the caller closes it after closing this object
   * @param proxy the handlers; no more may be registered afterwards
   * @param replica this node's replica of the configuration
   * @param confDir the configuration directory
   */
  public AgentHandlers(
      Scheduler scheduler,
      AgentConnection agent,
      SerfHandlerProxy proxy,
      HandlerLimits limits,
      LocalReplica replica,
      Path confDir,
      FileStore store,
      Logger log) {
    this.scheduler = scheduler;
    this.proxy = proxy;
    this.confDir = confDir;
    this.replica = replica;
    this.bypass = new RolloutBypass(scheduler, replica, node);
    this.counters = agent.counters();
    this.reader = agent.new Reader(this, limits.answerDelay());
    this.statusFile = new StateFile(store, confDir, "handlers.json", log);
    this.membersFile = new MembersFile(scheduler, store, confDir, log);
    this.log = log;
    this.stopLimit = limits.stop();
    queries.register(
        Queries.FAILED_MEMBERS, none -> FailedMembers.of(node.pass.snapshot().catalog()).payload());
    long maxBytes = Math.max(MIN_QUEUE_BYTES, MAX_BYTES / Math.max(1, proxy.handlers().size()));
    HandlerQueue.Context context = new HandlerQueue.Context(limits, maxBytes, node, log);
    Map<String, Map<String, Member>> known = membersFile.read();
    for (Handler handler : proxy.handlers()) {
      String name = handler.name();
      for (int i = 2; queues.containsKey(name); i++) {
        name = handler.name() + " #" + i;
      }
      HandlerQueue queue =
          new HandlerQueue(scheduler, handler, context, known.getOrDefault(name, Map.of()));
      queues.put(name, queue);
      if (handler instanceof ConfigCallbacks callbacks) {
        callbacks.watch(replica, queue::isOpen, () -> triggerCallbacks(queue));
      }
    }
  }

  /** Runs a queue's {@link ConfigCallbacks} if they have work. Thread-safe. */
  private void triggerCallbacks(HandlerQueue queue) {
    if (queue.handler() instanceof ConfigCallbacks callbacks
        && !isFinishing
        && queue.isOpen()
        && callbacks.schedule(node.subscription().products())) {
      queue.add(new Delivery(ConfigCallbacks.TRIGGER, 1, "", (query, answer, by) -> {}, NO_WAIT));
    }
  }

  @Override
  public void read(Snapshot snapshot) {
    served = snapshot;
  }

  @Override
  public void passed(PassResult result) {
    isAgentReachable.set(true);
    update(result);
    passes.incrementAndGet();
    reader.start();
  }

  /** Opens the queues for the roles of the node, closes the others, and updates the members. */
  void update(PassResult result) {
    Map<String, Member> members = new HashMap<>(result.members().size() * 2);
    for (Member member : result.members()) {
      members.put(member.name(), member);
    }
    // If nothing has changed, reuse the map, so that the queues need not compare members.
    boolean same = members.equals(newest) && result.view().equals(node.pass.view());
    newest = same ? newest : Collections.unmodifiableMap(members);
    // Publish the pass after updating newest, because pending() relies on this order.
    node.update(result);
    List<Handler> handlers = proxy.handlersFor(node.self().roles());
    Map<String, Member> last = finalMembers == null ? newest : finalMembers;
    for (HandlerQueue queue : queues.values()) {
      if (handlers.contains(queue.handler())) {
        queue.update(last);
        triggerCallbacks(queue);
      } else {
        queue.close();
      }
    }
    roles.set(Optional.of(Set.copyOf(node.self().roles())));
  }

  /** Returns the responders to the queries of other nodes. */
  public NodeQueries queries() {
    return queries;
  }

  /**
   * Starts responding to drain queries.
   *
   * @param pending returns why a file or program does not yet reflect the state that a query asks
   *     about; empty if all do
   * @param connections counts the connections that remain to drained instances
   */
  public void answerDrainQueries(
      Function<DrainAckQuery, Reason> pending,
      Function<List<Instance>, OpenConnections> connections) {
    queries.register(
        Queries.DRAIN_ACK,
        query -> {
          PassResult pass = node.pass;
          String response = query.answer(pass.snapshot(), () -> pending(pass, query, pending));
          if (NOT_YET.read(response).isPresent() && DiskAccess.stalled().isPresent()) {
            response = NOT_YET.write("its files are out of date, because its disk is stalled");
          } else if (query.countsConnections() && response.equals(ResponseToken.OK)) {
            response = connections.apply(query.instances(pass.snapshot())).response();
          }
          return Payload.ofText(SafeText.shorten(response, DrainAckQuery.MAX_RESPONSE)).bytes();
        });
  }

  private Reason pending(
      PassResult pass, DrainAckQuery query, Function<DrainAckQuery, Reason> files) {
    if (!pass.failures().isEmpty()) {
      return Reason.other(pass.failures().get(0));
    }
    List<Handler> handlers = proxy.handlersFor(node.self().roles());
    for (HandlerQueue queue : queues.values()) {
      if (queue.handler() instanceof BalancedConsumerHandler handler
          && handlers.contains(handler)
          && !queue.hasProcessed(newest)) {
        String delay = queue.delay();
        queue.retryFailed();
        return Reason.other(
            delay.isEmpty()
                ? "the handler " + handler.name() + " is running or has failed; see the log"
                : delay);
      }
    }
    return files.apply(query);
  }

  /**
   * Waits until a discovery pass has seen the given tags on this node, and returns false on a
   * timeout.
   *
   * @param timeout the longest time to wait
   */
  boolean awaitTags(Map<String, String> tags, Duration timeout) throws InterruptedException {
    return node.awaitTags(tags, timeout);
  }

  /** Returns a test of whether the files have all changes from before this call. Thread-safe. */
  @SuppressWarnings("ReferenceEquality") // An unchanged snapshot is the same object.
  BooleanSupplier whenFilesAreCurrent() {
    long enough = passes.get() + 2; // The pass in progress may have begun earlier.
    return () -> served == null || served == node.pass.snapshot() || passes.get() >= enough;
  }

  /**
   * Waits for the queued configuration messages, and returns false at the deadline. Thread-safe.
   */
  public boolean awaitConfigMessages(long deadline) throws InterruptedException {
    for (HandlerQueue queue : queues.values()) {
      if (queue.handler() instanceof ConfigHandler && !queue.awaitQueued(deadline)) {
        return false;
      }
    }
    return true;
  }

  /** Returns whether any handler of this node wants an event. Thread-safe. */
  boolean wants(SerfEvent event) {
    return !wanting(event).isEmpty();
  }

  /** Adds a user event or a query to the queues of the handlers that want it. */
  void deliver(SerfEvent event, Delivery.Responder responder) {
    if (event instanceof QueryEvent query && NodeQueries.contains(query)) {
      Payload answer = queries.answer(query, log);
      if (!answer.isEmpty()) {
        responder.send(query, answer, "agent");
      }
      return;
    }
    Self self = node.self();
    List<HandlerQueue> wanting = wanting(event);
    if (wanting.isEmpty()) {
      boolean none = proxy.handlersFor(self.roles()).isEmpty();
      (none ? counters.noHandler : counters.notHandled).add(1);
      String reason = none ? Messages.noHandler(self.roles()) : Messages.NOT_HANDLED;
      log.log(Level.INFO, Messages.of(event) + ": " + reason);
      if (event instanceof QueryEvent query) {
        Payload response = MissingConfigHandler.response(proxy, query, node);
        if (!response.isEmpty()) {
          responder.send(query, response, "agent");
        }
      }
      return;
    }
    if (Messages.isPublication(event)) {
      publish(event, wanting, self.name(), responder);
      return;
    }
    String delay = event instanceof QueryEvent && Messages.isRoutine(event) ? delay(wanting) : "";
    if (!delay.isEmpty() && event instanceof QueryEvent query) {
      List<SerfEvent> running = wanting.stream().flatMap(one -> one.running().stream()).toList();
      if (!bypass.offer(query, running, answer -> responder.send(query, answer, "agent"))) {
        responder.send(query, Payload.ofText(ResponseToken.BUSY.write(delay)), "agent");
      }
      return;
    }
    Delivery earlier = lastScript;
    Delivery delivery =
        new Delivery(
            event,
            wanting.size(),
            self.name(),
            responder,
            event instanceof UserEvent && earlier != null && !earlier.isDone()
                ? afterScript(earlier, wanting)
                : NO_WAIT);
    boolean hasRoles = !Set.of(SerfHandlerProxy.DEFAULT).containsAll(proxy.roles());
    if (event instanceof UserEvent
        && hasRoles
        && wanting.stream().anyMatch(queue -> queue.handler() instanceof ScriptHandler)) {
      lastScript = delivery;
    }
    wanting.forEach(queue -> queue.add(delivery));
  }

  /** Returns the queues of the handlers that match the node's current roles and want the event. */
  private List<HandlerQueue> wanting(SerfEvent event) {
    List<Handler> handlers = proxy.handlersFor(node.self().roles());
    return queues.values().stream()
        .filter(queue -> handlers.contains(queue.handler()) && queue.wants(event))
        .toList();
  }

  /**
   * Returns a precondition that delays an event until an earlier script has finished. Serf runs
   * scripts sequentially, so an event sent after one that changes the role is meant for the new
   * role. If the node loses a handler's role during the wait, the event moves to the handlers of
   * the new role that want it.
   *
   * @param first the queues that received the event when it arrived
   */
  private Delivery.Wait afterScript(Delivery earlier, List<HandlerQueue> first) {
    Set<HandlerQueue> later = ConcurrentHashMap.newKeySet();
    return (delivery, queue) -> {
      earlier.awaitSinceBegin(ROLE_TIMEOUT);
      reader.awaitOwnTags();
      List<HandlerQueue> now = wanting(delivery.event());
      List<HandlerQueue> others = now.stream().filter(one -> !first.contains(one)).toList();
      if (now.contains(queue) || others.isEmpty()) {
        return true;
      }
      List<HandlerQueue> added = others.stream().filter(later::add).toList();
      delivery.moved(added.size());
      added.forEach(one -> one.add(delivery));
      return false;
    };
  }

  /**
   * Returns why the configuration handler is too busy to report the configuration status; empty if
   * it is available.
   */
  private static String delay(List<HandlerQueue> wanting) {
    return wanting.stream()
        .filter(queue -> queue.handler() instanceof ConfigHandler)
        .map(HandlerQueue::delay)
        .filter(delay -> !delay.isEmpty())
        .findFirst()
        .orElse("");
  }

  /**
   * Delivers a configuration update so that it is stored, and the files are written, before other
   * handlers run.
   */
  private void publish(
      SerfEvent event, List<HandlerQueue> wanting, String self, Delivery.Responder responder) {
    List<HandlerQueue> stores =
        wanting.stream().filter(queue -> queue.handler() instanceof ConfigHandler).toList();
    List<HandlerQueue> others = wanting.stream().filter(queue -> !stores.contains(queue)).toList();
    Delivery stored = new Delivery(event, stores.size(), self, responder, NO_WAIT);
    stores.forEach(queue -> queue.add(stored));
    if (!others.isEmpty()) {
      Delivery.Wait untilShown =
          (delivery, queue) -> {
            stored.await(PUBLICATION_TIMEOUT);
            awaitFiles(event);
            return true;
          };
      Delivery delivery = new Delivery(event, others.size(), self, responder, untilShown);
      others.forEach(queue -> queue.add(delivery));
    }
  }

  private void awaitFiles(SerfEvent event) throws InterruptedException {
    Payload payload =
        event instanceof QueryEvent query ? query.payload() : ((UserEvent) event).payload();
    try {
      Key key = ConfigMessage.parse(payload.bytes()).key();
      String unused = replica.pending(key, PUBLICATION_TIMEOUT);
    } catch (RejectedException e) {
      log.log(Level.DEBUG, "no files for an invalid message: " + e.getMessage());
    }
  }

  /** Returns whether this node is the only known member. Thread-safe. */
  boolean isAlone() {
    return node.members().size() == 1;
  }

  /** Adds the metrics of events and handlers. Thread-safe. */
  public void collect(MetricSink sink) {
    String help = "User events and queries received from the Serf agent.";
    sink.counter("serf_handler_events_total", help, counters.userEvents.get(), "type", "user");
    sink.counter("serf_handler_events_total", help, counters.queries.get(), "type", "query");
    sink.counter(
        "serf_handler_event_gaps_total",
        "Lost connections and overflows of the event stream, during which events may have been missed.",
        counters.gaps.get());
    long rejected = 0;
    for (HandlerQueue queue : queues.values()) {
      rejected += queue.handler() instanceof ConfigHandler handler ? handler.rejected() : 0;
    }
    sink.counter(
        "serf_handler_config_rejected_total",
        "Configuration messages that this node rejected.",
        rejected);
    queues.forEach((name, queue) -> queue.collect(name, sink));
  }

  /** Retries the failed configuration callbacks that are due, and failed starts of threads. */
  public void retryCallbacks() {
    for (HandlerQueue queue : queues.values()) {
      queue.retryStart();
      if (queue.handler() instanceof ConfigCallbacks callbacks && callbacks.isRetryDue()) {
        triggerCallbacks(queue);
      }
    }
  }

  /** Returns the problem of a node whose handlers ignore configuration, if any. Thread-safe. */
  public List<Problem> configurationProblems() {
    return roles.get().isEmpty() ? List.of() : MissingConfigHandler.problems(proxy, node);
  }

  /** Writes the status files if something has changed. */
  public void writeStatus() {
    if (roles.get().isPresent()) {
      writeFiles(/* last= */ false);
    }
  }

  private void writeFiles(boolean last) {
    JsonObject.Builder status =
        JsonObject.builder()
            .put("userEvents", counters.userEvents.get())
            .put("queries", counters.queries.get())
            .put("duplicates", counters.duplicates.get())
            .put("gaps", counters.gaps.get())
            .put("missed", counters.missed.get())
            .put("unknown", counters.unknown.get())
            .put("notHandled", counters.notHandled.get())
            .put("noHandler", counters.noHandler.get());
    List<?> revision =
        List.of(status.build(), queues.values().stream().map(HandlerQueue::revision).toList());
    if (last
        || !revision.equals(savedRevision)
        || Reactions.isDue(nextRoutineStatus - scheduler.nanoTime())) {
      List<HandlerStatus> all = statuses();
      String before = statusFile.latest();
      statusFile.writeStatus(status.put("handlers", Json.toArray(all, HandlerStatus::json)));
      boolean isIdle = all.stream().allMatch(one -> one.state() == HandlerStatus.State.IDLE);
      savedRevision = isIdle && statusFile.isWritten() ? revision : List.of();
      if (!before.equals(statusFile.latest())) {
        nextRoutineStatus = scheduler.nanoTime() + ROUTINE_STATUS_NANOS;
      }
    }
    if (last || !queues.values().stream().allMatch(HandlerQueue::isBuiltIn)) {
      membersFile.write(known(), last);
    }
  }

  /**
   * Returns the status of each handler that matches the node's roles or is still running.
   * Thread-safe.
   */
  public List<HandlerStatus> statuses() {
    List<HandlerStatus> statuses = new ArrayList<>();
    queues.values().forEach(queue -> queue.status().ifPresent(statuses::add));
    return statuses;
  }

  /**
   * Returns problems with failing handlers and with the event stream. Thread-safe.
   *
   * @return the problems; the event stream is omitted while the Serf agent does not respond at all
   */
  public List<Problem> problems() {
    List<Problem> found = new ArrayList<>();
    for (HandlerQueue queue : queues.values()) {
      List<Problem> own = new ArrayList<>();
      queue.status().ifPresent(status -> own.addAll(status.problems()));
      if (queue.handler() instanceof ConfigCallbacks callbacks && queue.isOpen()) {
        // The callbacks report failures by key, because a call for another key proves nothing.
        own.removeIf(problem -> problem.code() == ProblemCode.HANDLER_FAILING);
        own.addAll(callbacks.problems(System.nanoTime()));
      }
      found.addAll(own);
    }
    String reason = reader.problem();
    if (!reason.isEmpty() && isAgentReachable.get()) {
      found.add(
          Problem.critical(
                  ProblemCode.EVENT_STREAM_DOWN, "user events and queries are not being received")
              .because(reason));
    }
    return found;
  }

  public Input problemChanges() {
    List<Input> inputs = new ArrayList<>(List.of(roles, isAgentReachable, reader.problemChanges()));
    for (HandlerQueue queue : queues.values()) {
      inputs.add(queue.changes);
      if (queue.handler() instanceof ConfigCallbacks callbacks) {
        inputs.add(callbacks.changes);
      }
    }
    return Input.anyOf(inputs);
  }

  @Override
  public void lost(SerfException reason, boolean wasReachable) {
    isAgentReachable.set(false);
  }

  /** Returns the members last delivered to each handler, keyed by its unique name. */
  private Map<String, Map<String, Member>> known() {
    Map<String, Map<String, Member>> known = new HashMap<>();
    queues.forEach((name, queue) -> known.put(name, queue.known()));
    known.values().removeIf(Map::isEmpty);
    return known;
  }

  /**
   * Drains the handlers and returns whether they are done; call it repeatedly until it returns
   * true. File updates and responses to other nodes continue in the meantime. Handlers that ignore
   * their interrupt are not waited for.
   *
   * <p>If new handlers with new settings take over, they receive all later events and membership
   * changes. Otherwise these handlers keep receiving them while any of them is busy, so that a slow
   * handler does not make the others miss events.
   *
   * @param last whether no new handlers take over
   */
  public boolean finish(boolean last) throws InterruptedException {
    isFinishing = true;
    reader.holdForNextHandlers(!last);
    // Check in this order, because an event moves from the reader to the queues.
    if (last && !ending && !(reader.hasDeliveredAll() && isIdle())) {
      return false;
    }
    ending = last;
    finalMembers = finalMembers == null ? newest : finalMembers;
    // Stop this reader before the next one starts, because two readers would open two streams.
    return isIdle() && reader.stop() && isIdle();
  }

  /** Sets the deadline at which {@link #close} interrupts handlers that are still running. */
  public void stopAt(long nanoTime) {
    stopTime = nanoTime;
  }

  /**
   * Returns whether no handler is running or has a queued event, not counting handlers that ignore
   * their interrupt.
   */
  boolean isIdle() {
    return queues.values().stream().allMatch(HandlerQueue::isIdle);
  }

  /**
   * Stops reading events and lets the handlers finish within {@link HandlerLimits#stop}, or until
   * the deadline set by {@link #stopAt}. Then drops the remaining events with a warning, interrupts
   * running calls, and writes the final status. Idempotent.
   */
  @Override
  public void close() {
    if (closed) {
      return;
    }
    closed = true;
    isFinishing = true;
    try {
      boolean unused = reader.stop();
      stopQueues();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    bypass.close();
    writeFiles(/* last= */ true);
  }

  private void stopQueues() throws InterruptedException {
    Duration left =
        stopTime == null ? stopLimit : Duration.ofNanos(Math.max(0, stopTime - System.nanoTime()));
    boolean finished = awaitIdle(left);
    int lost = 0;
    for (HandlerQueue queue : queues.values()) {
      lost += queue.stop();
    }
    if (lost > 0) {
      log.log(Level.WARNING, lost + " queued events were discarded at shutdown");
    }
    if (!finished) {
      queues.values().forEach(HandlerQueue::interrupt);
      if (!awaitIdle(AFTER_INTERRUPT)) {
        log.log(Level.WARNING, "stopping although a handler is still running");
      }
    }
  }

  private boolean awaitIdle(Duration timeout) throws InterruptedException {
    long end = System.nanoTime() + timeout.toNanos();
    boolean idle = true;
    for (HandlerQueue queue : queues.values()) {
      idle &= queue.awaitIdle(Duration.ofNanos(Math.max(0, end - System.nanoTime())));
    }
    return idle;
  }

  /** The local node as of the latest discovery pass. Thread-safe. */
  private final class LiveNode implements LocalNode {
    private volatile PassResult pass = PassResult.NONE;
    private volatile CountDownLatch nextPass = new CountDownLatch(1);

    /** Confined to the thread that polls the Serf agent. */
    void update(PassResult next) {
      CountDownLatch awaited = nextPass;
      pass = next;
      nextPass = new CountDownLatch(1);
      awaited.countDown();
    }

    boolean awaitTags(Map<String, String> tags, Duration timeout) throws InterruptedException {
      long end = System.nanoTime() + timeout.toNanos();
      for (CountDownLatch next = nextPass; !self().tags().equals(tags); next = nextPass) {
        if (!next.await(end - System.nanoTime(), TimeUnit.NANOSECONDS)) {
          return false;
        }
      }
      return true;
    }

    @Override
    public Self self() {
      Snapshot snapshot = pass.snapshot();
      return Self.of(
          snapshot.self(), snapshot.node(snapshot.self()).map(Node::tags).orElse(Map.of()));
    }

    @Override
    public List<Member> members() {
      return pass.members();
    }

    @Override
    public PassResult refreshFiles() {
      return pass;
    }

    @Override
    public Path confDir() {
      return confDir;
    }

    @Override
    public ProductSubscription subscription() {
      return pass.snapshot().subscription();
    }

    @Override
    public Replica replica() {
      return replica.facade();
    }

    @Override
    public void log(Level level, String text) {
      log.log(level, text);
    }
  }

  /**
   * The limits for handlers in {@code agent}. Immutable.
   *
   * @param timeout the maximum duration of a call, after which it is interrupted
   * @param stuckAfter the time after the interrupt at which a call counts as stuck
   * @param queue the maximum number of user events and queries queued for one handler; when the
   *     queue is full, the oldest is dropped
   * @param answerDelay how long responses are delayed so that another process on this node can
   *     respond first, since Serf accepts only one response per node
   * @param stop how long shutdown waits for running calls and queued events
   */
  public record HandlerLimits(
      Duration timeout, Duration stuckAfter, int queue, Duration answerDelay, Duration stop) {
    private static final Duration STUCK_AFTER = Duration.ofSeconds(5);

    /** Creates limits whose shutdown timeout equals the timeout of one call. */
    public static HandlerLimits of(Duration timeout, int queue, Duration answerDelay) {
      return new HandlerLimits(timeout, STUCK_AFTER, queue, answerDelay, timeout);
    }
  }
}
