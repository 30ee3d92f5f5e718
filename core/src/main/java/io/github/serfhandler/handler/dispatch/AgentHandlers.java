package io.github.serfhandler.handler.dispatch;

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
import io.github.serfhandler.cluster.status.NodeStatus;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Replica;
import io.github.serfhandler.config.publish.ConfigMessage;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.handler.BalancedConsumerHandler;
import io.github.serfhandler.handler.ConfigHandler;
import io.github.serfhandler.handler.ConsumerHandler;
import io.github.serfhandler.handler.Handler;
import io.github.serfhandler.handler.LocalNode;
import io.github.serfhandler.handler.Messages;
import io.github.serfhandler.handler.ScriptHandler;
import io.github.serfhandler.handler.Self;
import io.github.serfhandler.handler.SerfHandlerProxy;
import io.github.serfhandler.handler.dispatch.AgentConnection.EventCounters;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.service.DownReasons;
import io.github.serfhandler.service.DrainAckQuery;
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
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The handlers of {@code agent}, each with a {@link HandlerQueue}. The queues of the handlers for
 * the roles of the node are open; the tag {@code role} may change at any time. Confined to the
 * thread that follows the Serf agent, except {@link #deliver} and where noted.
 *
 * <p>From the first pass of discovery on, user events and queries come from the stream of the
 * connection, and member events from comparing the members. The files of a pass are written before
 * its member events.
 */
public final class AgentHandlers implements SnapshotListener, AutoCloseable {
  private static final long STATUS_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** The payloads that wait for all handlers together; the heap of {@code agent} has 64 MiB. */
  private static final long MAX_BYTES = 8 << 20;

  /** Enough for 256 events of the longest payload that Serf sends by default. */
  private static final long MIN_QUEUE_BYTES = 128 * 1024;

  /** A script ends within three seconds after its interrupt, with everything that it started. */
  private static final Duration AFTER_INTERRUPT = Duration.ofMillis(3500);

  /** Enough for files. Commands may take longer; scripts do not wait for them. */
  private static final Duration PUBLICATION_TIMEOUT = Duration.ofSeconds(2);

  /** Enough for a script that changes the role. Events do not wait longer for a slow one. */
  private static final Duration ROLE_TIMEOUT = Duration.ofSeconds(3);

  private static final Delivery.Wait NO_WAIT = (delivery, queue) -> true;

  private final SerfHandlerProxy proxy;
  private final LiveNode node = new LiveNode();
  private final Path confDir;
  private final Replica replica;
  private final EventCounters counters;
  private final AgentConnection.Reader reader;
  private final StateFile statusFile;
  private final MembersFile membersFile;
  private final Logger log;
  private final Duration stopLimit;

  /** All queues in the order of registration; of equal names the later ones have a number. */
  private final Map<String, HandlerQueue> queues = new LinkedHashMap<>();

  /** The members of the last pass; the same object if neither they nor the view have changed. */
  private volatile Map<String, Member> newest = new HashMap<>();

  /** The last members that these handlers get, once they {@link #finish}; null before. */
  private @Nullable Map<String, Member> finalMembers;

  /** Whether these handlers are the last ones, and had nothing to do at a moment. */
  private boolean ending;

  /** When a stop no longer waits for handlers, as of {@link System#nanoTime}; null before it. */
  private @Nullable Long stopTime;

  /** See {@link #answerQueries}. */
  private final NodeQueries queries = new NodeQueries();

  /** The last user event with a script, which may change the role; null before the first. */
  private volatile @Nullable Delivery lastScript;

  private volatile boolean agentAnswers;
  private long nextStatus = System.nanoTime();
  private boolean closed;

  /**
   * Creates the queues, which wait for the first pass.
   *
   * @param agent the connection; the caller closes it after this
   * @param proxy the handlers; none may be registered any more
   * @param replica this node's copy of the configuration
   * @param confDir the configuration directory
   */
  public AgentHandlers(
      AgentConnection agent,
      SerfHandlerProxy proxy,
      HandlerLimits limits,
      Replica replica,
      Path confDir,
      FileStore store,
      Logger log) {
    this.proxy = proxy;
    this.confDir = confDir;
    this.replica = replica;
    this.counters = agent.counters();
    this.reader = agent.new Reader(this, limits.answerDelay());
    this.statusFile = new StateFile(store, confDir, "handlers.json", log);
    this.membersFile = new MembersFile(store, confDir, log);
    this.log = log;
    this.stopLimit = limits.stop();
    long maxBytes = Math.max(MIN_QUEUE_BYTES, MAX_BYTES / Math.max(1, proxy.handlers().size()));
    HandlerQueue.Context context = new HandlerQueue.Context(limits, maxBytes, node, log);
    Map<String, Map<String, Member>> known = membersFile.read();
    for (Handler handler : proxy.handlers()) {
      String name = handler.name();
      for (int i = 2; queues.containsKey(name); i++) {
        name = handler.name() + " #" + i;
      }
      HandlerQueue queue = new HandlerQueue(handler, context, known.getOrDefault(name, Map.of()));
      queues.put(name, queue);
    }
  }

  @Override
  public void passed(PassResult result) {
    agentAnswers = true;
    update(result);
    reader.start();
  }

  /** Opens the queues for the roles of the node, closes the others, and updates the members. */
  void update(PassResult result) {
    Map<String, Member> members = new HashMap<>(result.members().size() * 2);
    for (Member member : result.members()) {
      members.put(member.name(), member);
    }
    // If nothing has changed, a queue gets the same map as before and compares nothing.
    boolean same = members.equals(newest) && result.view().equals(node.pass.view());
    newest = same ? newest : Collections.unmodifiableMap(members);
    synchronized (node) {
      node.pass = result; // Afterwards: see pending().
      node.notifyAll();
    }
    List<Handler> handlers = proxy.handlersFor(node.self().roles());
    Map<String, Member> last = finalMembers == null ? newest : finalMembers;
    for (HandlerQueue queue : queues.values()) {
      if (handlers.contains(queue.handler())) {
        queue.update(last);
      } else {
        queue.close();
      }
    }
  }

  /**
   * Answers queries about services from now on.
   *
   * @param pending returns why a file or program does not do yet what a query asks for; empty if
   *     all do
   * @param reasons returns the answer to {@link DownReasons#QUERY}; empty for none
   * @param status returns the answer to the {@link NodeStatus#QUERY} of another node
   * @param reach returns the answer to a query about what this node sees of others
   */
  public void answerQueries(
      Function<DrainAckQuery, String> pending,
      Supplier<byte[]> reasons,
      Function<String, byte[]> status,
      Function<QueryEvent, byte[]> reach) {
    queries.register(
        Queries.DRAIN_ACK,
        (query, pass) -> {
          String response = query.answer(pass.snapshot(), () -> pending(pass, query, pending));
          return Payload.ofText(SafeText.shorten(response, DrainAckQuery.MAX_RESPONSE)).bytes();
        });
    queries.register(Queries.DOWN_REASONS, (none, pass) -> reasons.get());
    queries.register(Queries.STATUS, (asker, pass) -> status.apply(asker));
    queries.forward(reach, Queries.DEPENDENCIES, Queries.REACHABILITY, Queries.HANDLER_NODES);
  }

  private String pending(
      PassResult pass, DrainAckQuery query, Function<DrainAckQuery, String> files) {
    if (!pass.failures().isEmpty()) {
      return pass.failures().get(0);
    }
    List<Handler> handlers = proxy.handlersFor(node.self().roles());
    for (HandlerQueue queue : queues.values()) {
      if (queue.handler() instanceof BalancedConsumerHandler handler
          && handlers.contains(handler)
          && !queue.knows(newest)) {
        String delay = queue.delay();
        queue.repeatFailed();
        return delay.isEmpty()
            ? "the handler " + handler.name() + " is running or has failed; see the log"
            : delay;
      }
    }
    return files.apply(query);
  }

  /**
   * Waits until the last pass has found these tags of this node, and returns whether it has.
   *
   * @param timeout the longest time to wait
   */
  boolean awaitTags(Map<String, String> tags, Duration timeout) throws InterruptedException {
    long end = System.nanoTime() + timeout.toNanos();
    synchronized (node) {
      while (!node.self().tags().equals(tags)) {
        long left = end - System.nanoTime();
        if (left <= 0) {
          return false;
        }
        node.wait(left / 1_000_000 + 1);
      }
      return true;
    }
  }

  /** Adds a user event or a query to the queues of the handlers that want it. */
  void deliver(SerfEvent event, Delivery.Responder responder) {
    if (event instanceof QueryEvent query && NodeQueries.contains(query)) {
      Payload answer = queries.answer(query, node.pass, log);
      if (!answer.isEmpty()) {
        responder.send(query, answer, "agent");
      }
      return;
    }
    Self self = node.self();
    List<HandlerQueue> wanting = wanting(event);
    if (wanting.isEmpty()) {
      boolean none = proxy.handlersFor(self.roles()).isEmpty();
      (none ? counters.noHandler : counters.notHandled).incrementAndGet();
      String reason = none ? Messages.noHandler(self.roles()) : Messages.NOT_HANDLED;
      log.log(Level.INFO, Messages.of(event) + ": " + reason);
      return;
    }
    if (Messages.isPublication(event)) {
      publish(event, wanting, self.name(), responder);
      return;
    }
    String delay = event instanceof QueryEvent && Messages.isRoutine(event) ? delay(wanting) : "";
    if (!delay.isEmpty()) {
      responder.send(
          (QueryEvent) event, Payload.ofText(ConfigMessage.BUSY + ": " + delay), "agent");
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

  /** Returns the queues of the handlers that the node has now and that want an event. */
  private List<HandlerQueue> wanting(SerfEvent event) {
    List<Handler> handlers = proxy.handlersFor(node.self().roles());
    return queues.values().stream()
        .filter(queue -> handlers.contains(queue.handler()) && queue.wants(event))
        .toList();
  }

  /**
   * Serf itself calls one script after the other, so an event that is sent after one which changes
   * the role is for the new role. If the node loses the role of a handler meanwhile, those of the
   * new role get the event, if they want it.
   *
   * @param first who has got the event when it came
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

  /** Returns why nobody can tell the status of the configuration now; empty if somebody can. */
  private static String delay(List<HandlerQueue> wanting) {
    return wanting.stream()
        .filter(queue -> queue.handler() instanceof ConfigHandler)
        .map(HandlerQueue::delay)
        .filter(delay -> !delay.isEmpty())
        .findFirst()
        .orElse("");
  }

  /** Delivers published configuration: it is stored before scripts look at the files. */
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
        "Lost connections and overflows of the event stream, where events may be missing.",
        counters.gaps.get());
    long rejected = 0;
    for (HandlerQueue queue : queues.values()) {
      rejected += queue.handler() instanceof ConfigHandler handler ? handler.rejected() : 0;
    }
    sink.counter(
        "serf_handler_config_rejected_total",
        "Messages about configuration that this node rejected.",
        rejected);
    queues.forEach((name, queue) -> queue.collect(name, sink));
  }

  /** Writes the status files if something has changed, at most once per second. */
  public void writeStatus() {
    long now = System.nanoTime();
    if (now - nextStatus >= 0) {
      nextStatus = now + STATUS_INTERVAL_NANOS;
      writeFiles(/* last= */ false);
    }
  }

  private void writeFiles(boolean last) {
    statusFile.writeStatus(
        JsonObject.builder()
            .put("userEvents", counters.userEvents.get())
            .put("queries", counters.queries.get())
            .put("duplicates", counters.duplicates.get())
            .put("gaps", counters.gaps.get())
            .put("missed", counters.missed.get())
            .put("unknown", counters.unknown.get())
            .put("notHandled", counters.notHandled.get())
            .put("noHandler", counters.noHandler.get())
            .put("handlers", JsonArray.of(statuses().stream().map(HandlerStatus::json).toList())));
    membersFile.write(known(), last);
  }

  /**
   * Returns the status of each handler that this node has, or that is still running. Thread-safe.
   */
  public List<HandlerStatus> statuses() {
    List<HandlerStatus> statuses = new ArrayList<>();
    queues.values().forEach(queue -> queue.status().ifPresent(statuses::add));
    return statuses;
  }

  /**
   * Returns which handlers fail, and whether events arrive. Thread-safe.
   *
   * @return nothing about events while the Serf agent does not answer at all
   */
  public List<Problem> problems() {
    List<Problem> found = new ArrayList<>();
    statuses().forEach(handler -> found.addAll(handler.problems()));
    String reason = reader.problem();
    if (!reason.isEmpty() && agentAnswers) {
      found.add(
          Problem.critical(ProblemCode.EVENT_STREAM_DOWN, "no user events and queries arrive")
              .because(reason));
    }
    return found;
  }

  @Override
  public void lost(SerfException reason, boolean wasReachable) {
    agentAnswers = false;
  }

  /** Returns the members that each handler knows, by its unique name. */
  private Map<String, Map<String, Member>> known() {
    Map<String, Map<String, Member>> known = new HashMap<>();
    queues.forEach((name, queue) -> known.put(name, queue.known()));
    known.values().removeIf(Map::isEmpty);
    return known;
  }

  /**
   * Finishes the work, and returns whether that is done; to be called until then. Files, and
   * answers to other nodes, go on meanwhile. Handlers that ignore their interrupt are not waited
   * for.
   *
   * <p>If others follow with new settings, they get all later events and changes of the members.
   * Otherwise these handlers get them, as long as one of them still works: a slow one must not make
   * the others miss events.
   *
   * @param last whether no other handlers follow
   */
  public boolean finish(boolean last) throws InterruptedException {
    reader.keepForOthers(!last);
    // In this order: an event goes from the reader to the queues.
    if (last && !ending && !(reader.hasDeliveredAll() && isIdle())) {
      return false;
    }
    ending = last;
    finalMembers = finalMembers == null ? newest : finalMembers;
    // Two readers at once would open two streams.
    return isIdle() && reader.stop() && isIdle();
  }

  /** Lets {@link #close} interrupt the handlers that still work at this time. */
  public void stopAt(long nanoTime) {
    stopTime = nanoTime;
  }

  /** Returns whether no handler runs or has an event, except those that ignore their interrupt. */
  boolean isIdle() {
    return queues.values().stream().allMatch(HandlerQueue::isIdle);
  }

  /**
   * Stops taking events and lets the handlers finish within {@link HandlerLimits#stop}, or until
   * {@link #stopAt}. Then drops the rest, with a warning, interrupts the calls, and writes the last
   * status. Idempotent.
   */
  @Override
  public void close() {
    if (closed) {
      return;
    }
    closed = true;
    try {
      boolean unused = reader.stop();
      stopQueues();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    for (HandlerQueue queue : queues.values()) {
      // The next process would not notice that the files have changed.
      if (queue.handler() instanceof ConsumerHandler handler
          && queue.isOpen()
          && !queue.knows(newest)) {
        handler.repeatAfterRestart(node);
      }
    }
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
      log.log(Level.WARNING, lost + " events that waited for a handler are lost by the stop");
    }
    if (!finished) {
      queues.values().forEach(HandlerQueue::interrupt);
      if (!awaitIdle(AFTER_INTERRUPT)) {
        log.log(Level.WARNING, "stopping though a handler still runs");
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

  /** The node as the latest pass of discovery has found it. Thread-safe. */
  private final class LiveNode implements LocalNode {
    private volatile PassResult pass = PassResult.NONE;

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
      return replica;
    }

    @Override
    public void log(Level level, String text) {
      log.log(level, text);
    }
  }

  /**
   * The limits of handlers in {@code agent}. Immutable.
   *
   * @param timeout maximum duration of a call, after which it is interrupted
   * @param stuckAfter time from the interrupt until the call counts as stuck
   * @param queue maximum number of user events and queries that wait for one handler; the oldest is
   *     dropped when it is full
   * @param answerDelay how long answers wait, so that another process of this node can answer
   *     first: Serf accepts one answer of a node
   * @param stop how long a stop waits for running calls and waiting events
   */
  public record HandlerLimits(
      Duration timeout, Duration stuckAfter, int queue, Duration answerDelay, Duration stop) {
    private static final Duration STUCK_AFTER = Duration.ofSeconds(5);

    /** Creates limits where a stop may take as long as one call. */
    public static HandlerLimits of(Duration timeout, int queue, Duration answerDelay) {
      return new HandlerLimits(timeout, STUCK_AFTER, queue, answerDelay, timeout);
    }
  }
}
