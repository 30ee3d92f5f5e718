package io.github.serfhandler.service.replication;

import static io.github.serfhandler.service.replication.RecordMessage.CURRENT_FORMAT;
import static io.github.serfhandler.service.replication.RecordMessage.FORMAT;
import static io.github.serfhandler.service.replication.RecordMessage.OTHERS;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.DiskAccess;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Trigger;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.service.replication.RecordResponses.IncomingRequest;
import io.github.serfhandler.util.Names;
import io.github.serfhandler.util.RateLimiter;
import java.lang.System.Logger.Level;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;

/**
 * Replicates the service records of all nodes through direct messages. Thread-safe; sends on its
 * own thread, except that in a small cluster, the thread that makes an isolated change sends it.
 *
 * <p>Each change of the {@link LocalRecord} is sent directly to its readers: the members with a
 * record tag, and those that have requested the record. A node that sees an unknown hash in another
 * node's tags, or a change that does not follow its copy, requests the record; see {@link
 * RecordRequests}. Lost messages are therefore harmless, and nodes that can neither send nor
 * receive direct messages fall back to the tags.
 *
 * <pre>{@code
 * {"node": "web1", "hash": …, "from": …, "secret": …, "next": …, "set": {…}, "remove": […]}
 * {"node": "web1", "hash": …}                  after a change that is too large, and at startup
 * {"node": "web1", "hash": …, "record": {…}}   a first record, valid once the tags confirm it
 * {"ask": "web1", "to": "web1", "by": "lb1", "id": …, "have": …}    a request
 * {"id": …, "node": "web1", "record": {…}}     its response; no record if the requester has it
 * }</pre>
 *
 * <p>A request can name further nodes in {@code others}. The response then has their records in a
 * field of the same name, and each must match the hash in its owner's tags. Requests, responses and
 * hashes have the field {@code format}, except with earlier releases, which ignore {@code others}
 * and have only the second kind of readers.
 *
 * <p>Where UDP packets do not arrive, messages use TCP; see {@link TcpFallback}.
 *
 * <p>Any member can send any of these messages, so their processing is rate-limited. Excess
 * messages are dropped or queued, which only delays replication.
 */
public final class RecordExchange implements SnapshotListener, AutoCloseable {
  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.record");

  /**
   * Delay before each change is sent a second time. Otherwise a lost packet would delay the change
   * until the tags have propagated.
   */
  private static final long REPEAT_NANOS = Duration.ofMillis(200).toNanos();

  /** A message of this length fits the smallest MTU of IPv4, 576 bytes, with all its headers. */
  private static final int SMALL_MESSAGE = 400;

  /** Packets to more members would delay the thread that makes the change for too long. */
  private static final int MAX_INLINE_MEMBERS = 64;

  /** The worker's delay while another thread is sending a change. */
  private static final long BUSY_NANOS = Duration.ofMillis(1).toNanos();

  /** How often requests in progress are reviewed, because a response may call for another one. */
  private static final Duration REVIEW_INTERVAL = Duration.ofSeconds(3);

  /**
   * Average send rate. With the burst below, it allows one change per second to 1,000 nodes, or
   * seven changes at once.
   */
  private static final int SENT_BYTES_PER_SECOND = 1 << 20;

  private static final Duration SEND_BURST = Duration.ofSeconds(8);

  /**
   * Average rate for processing received messages. The burst below covers the records of 1,000
   * nodes.
   */
  private static final int READ_BYTES_PER_SECOND = 8 << 20;

  private static final Duration READ_BURST = Duration.ofSeconds(4);

  /** Fixed cost of a message for rate limiting, in bytes, in addition to its length. */
  private static final int MESSAGE_OVERHEAD = 200;

  private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(2);

  /** The transport that delivers direct messages to members. */
  public interface Sender {
    /** Sends a message to members. Does not block, and does not report delivery. */
    void send(Collection<Member> members, byte[] message);

    /** Sends a latency-critical message, which the caller soon repeats with {@link #send}. */
    void sendFirst(Collection<Member> members, byte[] message);

    /** Sends a message over TCP. A member that also gets it from {@link #send} receives it once. */
    void sendOverTcp(Collection<Member> members, byte[] message);

    /** Returns the maximum length of a message that fits into one UDP packet. */
    int maxPacket();

    /** Returns whether messages can currently be delivered. */
    boolean isAvailable();

    /**
     * Returns whether repeated self-tests show that messages have not been delivered for minutes.
     */
    boolean hasFailed();

    /** Returns whether the cluster is overloaded, so that responses are probably late. */
    boolean isOverloaded();
  }

  /** What this node knows about the releases that other nodes run. Methods must not block. */
  public interface Releases {
    /** Returns the members that have shown that they do not support service records. */
    Set<String> withoutRecords();

    /** Records that a node has sent a message, in the current format or in an earlier one. */
    void heard(String node, boolean isCurrent);
  }

  private final Scheduler scheduler;
  private final Sender sender;
  private final NodeRecords records;
  private final LocalRecord own;
  private final TcpFallback tcp;
  private final RecordRequests requests;
  private final RecordResponses responses;
  private final RecordSaver saver;
  private final Releases releases;
  private final RandomGenerator random;
  private final WorkerThread worker;
  private final Runnable listener = this::changed;
  private volatile Catalog catalog = Catalog.EMPTY;
  private volatile String self = "";

  /** The first record of each member, until its tags confirm it. Each arrived in one packet. */
  private final Map<String, byte[]> offered = new ConcurrentHashMap<>();

  /** Whether the last message of each member had the current format. */
  private final Map<String, Boolean> formats = new ConcurrentHashMap<>();

  /** Fires when a member turns out to need a subscription. */
  private final Trigger earlierFormats = new Trigger();

  /** Whether this process has sent its record, or at least its hash, to the readers. */
  private volatile boolean hasAnnounced;

  /** Confined to the thread that receives messages. */
  private final RateLimiter reading;

  /**
   * Whether a thread owns the following fields, the sending of responses, and the schedule of the
   * saver. No thread waits for that: a change leaves its work to the worker, which tries again.
   */
  private final AtomicBoolean isWorking = new AtomicBoolean();

  private final RateLimiter sending;
  private byte[] repeated = new byte[0];
  private long repeatAt;

  /**
   * Creates an exchange and loads the records that a previous process saved in a configuration
   * directory.
   */
  public RecordExchange(
      Scheduler scheduler,
      Sender sender,
      Releases releases,
      NodeRecords records,
      FileStore store,
      Path confDir) {
    this(
        scheduler,
        sender,
        releases,
        records,
        new RecordFiles(store, confDir, LOG),
        new SecureRandom());
  }

  RecordExchange(
      Scheduler scheduler,
      Sender sender,
      Releases releases,
      NodeRecords records,
      RecordFiles files,
      RandomGenerator random) {
    this.scheduler = scheduler;
    this.worker = scheduler.worker(Activity.RECORDS);
    this.sender = sender;
    this.records = records;
    this.random = random;
    long now = scheduler.nanoTime();
    this.releases = releases;

    this.reading = RateLimiter.perSecond(READ_BYTES_PER_SECOND, READ_BURST, now);
    this.sending = RateLimiter.perSecond(SENT_BYTES_PER_SECOND, SEND_BURST, now);
    this.own = files.restore(records, random);

    this.requests = new RecordRequests(records, this::sendsUnasked, random, now);
    this.tcp = new TcpFallback(random, () -> catalog.nodes().size());

    this.responses = new RecordResponses(records, sending, this::tag);
    this.saver = new RecordSaver(scheduler, this, records, own, files, now);
    List.of(responses, own, records).forEach(DiskAccess::forbidUnder);
    records.onChange(listener);
    own.addListener(same -> ownUpdated());
  }

  /** Sends an isolated change on the thread that has made it. */
  private void ownUpdated() {
    if (hasAnnounced
        && catalog.nodes().size() <= MAX_INLINE_MEMBERS
        && !isWorking.getAndSet(true)) {
      try {
        long now = scheduler.nanoTime();
        // The worker combines the further changes of a burst.
        if (repeated.length == 0 && sender.isAvailable() && sending.waitAt(now) == 0) {
          sendChange(now);
        }
      } finally {
        isWorking.set(false);
      }
    }
    if (!hasAnnounced || own.hasUnsentChange()) {
      worker.signal();
    }
  }

  private void changed() {
    saver.changed();
    worker.signalWithin(RecordSaver.FOLLOW_UP_NANOS);
  }

  /** Wakes the sending thread, because messages can be delivered again. */
  public void wake() {
    worker.signal();
  }

  /** Returns the record of this node, whose changes this exchange sends. */
  public LocalRecord local() {
    return own;
  }

  /** Returns whether there is a record that this node should send or get. */
  public boolean isNeeded() {
    // After a failure of the sender, this node's record has been discarded.
    boolean hasOwn = own.exists() || sender.hasFailed();
    return catalog.nodes().stream()
        .filter(node -> node.status() == MemberStatus.ALIVE && !node.name().equals(self))
        .anyMatch(node -> hasOwn || node.tags().containsKey(Node.RECORD));
  }

  /** Returns a note if messages use TCP because UDP does not work. */
  public List<Problem> transportProblems() {
    List<String> all = tcp.nodesWithoutUdp();
    if (!all.isEmpty()) {
      Reactions.pollIn(Duration.ofSeconds(1)); // A failed member may return.
    }
    List<String> nodes = all.stream().filter(this::isAlive).toList();
    if (nodes.isEmpty()) {
      return List.of();
    }
    return List.of(
        Problem.note(ProblemCode.UDP_BLOCKED, "service records arrive over TCP only")
            .because("requests over UDP to " + Names.of(nodes) + " get no response")
            .fix("allow UDP from any source port to Serf's port, in both directions"));
  }

  public Input transportChanges() {
    return tcp.tcpResponses;
  }

  @Override
  public void read(Snapshot snapshot) {
    updateMembers(snapshot.self(), snapshot.catalog());
    records.useProductsOf(snapshot);
    saver.start();
    worker.start(this::work, LOG);
  }

  /** Updates the member list, and requests the records that are missing. */
  void updateMembers(String node, Catalog members) {
    earlierFormats.track();
    self = node;
    Catalog before = catalog;
    catalog = members;
    records.forgetRemoved(before, members);
    own.setNode(node, !sender.hasFailed());
    Set<String> legacy = releases.withoutRecords();
    for (String downgraded : legacy) {
      records.remove(downgraded); // Its release leaves the record tag unchanged.
      if (own.removeReader(downgraded)) {
        changed();
      }
    }
    for (Node one : members.nodes()) {
      if (one.tags().containsKey(Node.RECORD)
          && !one.name().equals(node)
          && !legacy.contains(one.name())) {
        boolean unused = own.addReader(one.name()); // The next process finds these readers again.
        acceptOffer(one);
      }
    }
    if (requests.update(node, members, legacy, scheduler.nanoTime())) {
      Reactions.pollIn(REVIEW_INTERVAL);
      worker.signal();
    } else if (!hasAnnounced && own.exists()) {
      worker.signal();
    }
  }

  /** Stores the record that a member has sent in advance, if its tags name that record. */
  private void acceptOffer(Node node) {
    byte[] payload = offered.remove(node.name());
    if (payload == null || !records.lacksCopy(node)) {
      return;
    }
    try {
      NodeRecord record =
          NodeRecord.parse(
              RecordMessage.read(RecordMessage.text(payload)).required("record").asObject());
      if (record.node().equals(node.name()) && record.hash().equals(tag(node.name()))) {
        records.put(record);
        requests.cancel(node.name());
      }
    } catch (JsonException | IllegalArgumentException e) {
      LOG.log(Level.DEBUG, "ignoring the record of " + node.name() + ": " + e.getMessage());
    }
  }

  private void heard(String node, boolean isCurrent) {
    Boolean wasCurrent = formats.put(node, isCurrent);
    if (!isCurrent && (wasCurrent == null || wasCurrent)) {
      earlierFormats.fire();
    }
    releases.heard(node, isCurrent);
  }

  /**
   * A node with an earlier release shows that by requesting this node's record, unless it did so
   * before this node was upgraded.
   */
  private boolean sendsUnasked(String node) {
    return own.exists() && formats.getOrDefault(node, !own.isFromEarlierRelease());
  }

  /**
   * Processes a direct message. The message is untrusted, because any member can send it. Does not
   * block.
   */
  public void received(byte[] payload) {
    try {
      byte[] text = text(payload);
      JsonObject message = text.length == 0 ? JsonObject.EMPTY : RecordMessage.read(text);

      if (message.member("ask").isPresent()) {
        asked(message);
      } else if (message.member("id").isPresent()) {
        onResponse(message, /* overTcp= */ payload.length > sender.maxPacket());
      } else if (message.member("hash").isPresent()) {
        changed(message, payload);
      }
    } catch (JsonException | IllegalArgumentException e) {
      LOG.log(Level.DEBUG, "ignoring a direct message: " + e.getMessage());
    }
  }

  /** Decompresses a message. Returns an empty array if the rate limit is exceeded. */
  private byte[] text(byte[] payload) {
    long now = scheduler.nanoTime();
    if (reading.waitAt(now) > 0) {
      return new byte[0];
    }
    byte[] text = RecordMessage.text(payload);
    reading.add(text.length + MESSAGE_OVERHEAD, now);
    return text;
  }

  private void asked(JsonObject question) {
    String node = question.required("ask").asText();
    String by = question.required("by").asText();
    // Check the addressee, because a request may have been sent to all nodes to make them all
    // respond.
    if (!question.required("to").asText().equals(self) || !isAlive(by)) {
      return;
    }
    boolean isCurrent = question.member(FORMAT).isPresent();
    heard(by, isCurrent);
    if (records.get(node).isEmpty()) {
      return;
    }
    String have = Json.text(question, "have");
    String id = question.required("id").asText();
    List<String> others =
        others(question).stream()
            .limit(RecordRequests.MAX_OTHERS)
            .flatMap(name -> catalog.node(name.asText()).stream())
            .map(Node::name)
            .toList();
    boolean needsTcp = tcp.requestReceived(by, id, scheduler.nanoTime());
    responses.add(new IncomingRequest(node, by, id, have, needsTcp, isCurrent, others));
    if (node.equals(self) && own.addReader(by)) {
      saver.changed();
    }
    worker.signal();
  }

  private static List<JsonValue> others(JsonObject message) {
    return Json.array(message, OTHERS).elements();
  }

  private boolean isAlive(String node) {
    return catalog.node(node).map(Node::status).equals(Optional.of(MemberStatus.ALIVE));
  }

  private void onResponse(JsonObject answer, boolean overTcp) {
    String node = answer.required("node").asText();
    String id = answer.required("id").asText();
    RecordRequests.Request request = requests.find(node, id).orElse(null);
    if (tcp.probeAnswered(node, id) || request == null) {
      return;
    }
    if (request.isForOwner()) {
      heard(node, answer.member(FORMAT).isPresent());
    }
    others(answer).forEach(json -> acceptCopy(NodeRecord.parse(json.asObject()), request));
    NodeRecord record =
        answer
            .member("record")
            .map(json -> parse(node, json))
            .or(() -> records.get(node))
            .orElse(null);
    // A record from a third party must match the hash in its owner's tags.
    if (record != null
        && record.node().equals(node)
        && (request.isForOwner() || record.hash().equals(tag(node)))
        && records.put(record, request.seen(), request.isForOwner())) {
      requests.answered(request, scheduler.nanoTime());
      if (overTcp && others(answer).isEmpty()) {
        tcp.startProbing(node, scheduler.nanoTime());
      }
      worker.signal();
    }
  }

  /** Stores an additional record from a response, if its owner's tags confirm it. */
  private void acceptCopy(NodeRecord record, RecordRequests.Request request) {
    String node = record.node();
    if (request.others().contains(node)
        && record.hash().equals(tag(node))
        && catalog.node(node).filter(records::lacksCopy).isPresent()) {
      records.put(record);
      requests.cancel(node);
    }
  }

  private NodeRecord parse(String node, JsonValue json) {
    try {
      return NodeRecord.parse(json.asObject());
    } catch (JsonException | IllegalArgumentException e) {
      records.reject(node);
      throw e;
    }
  }

  /** Returns the hash in the tags of a node; empty if it has none. */
  private String tag(String node) {
    return catalog.node(node).map(one -> one.tags().getOrDefault(Node.RECORD, "")).orElse("");
  }

  private void changed(JsonObject change, byte[] payload) {
    String node = change.required("node").asText();
    String hash = change.required("hash").asText();
    NodeRecord copy = records.get(node).orElse(null);
    if (node.equals(self) || !isAlive(node)) {
      return;
    }
    if (change.member("from").isEmpty()) {
      heard(node, change.member(FORMAT).isPresent());
    }
    if (copy != null && copy.hash().equals(hash)) {
      return;
    }
    if (copy != null && copy.isFollowedBy(change)) {
      reading.add(copy.size(), scheduler.nanoTime());
      records.put(copy.after(change));
    } else if (copy == null
        && change.member("record").isPresent()
        && payload.length <= sender.maxPacket()
        && (tag(node).isEmpty() || tag(node).equals(hash))) {
      offered.put(node, payload);
      catalog.node(node).filter(records::lacksCopy).ifPresent(this::acceptOffer);
    } else {
      offered.remove(node);
      requests.ask(node, /* hash= */ "", scheduler.nanoTime());
      worker.signal();
    }
  }

  /** Does what is due, and returns the nanoseconds until the next call. */
  long work() {
    if (isWorking.getAndSet(true)) {
      return BUSY_NANOS;
    }
    try {
      long now = scheduler.nanoTime();

      long next = sender.isAvailable() ? sendAll(now) : WorkerThread.NEVER;

      return Math.min(next, Math.min(saver.saveChange(now), saver.save(now)));
    } finally {
      isWorking.set(false);
    }
  }

  private long sendAll(long now) {
    long next = WorkerThread.NEVER;
    if (sending.waitAt(now) == 0) {
      sendChange(now);
      if (!hasAnnounced && !self.isEmpty() && !own.isRestored()) {
        own.record().ifPresent(record -> announce(record, now));
      }
      next = Math.min(repeat(now), sendRequests(now));
      if (!own.isRestored()) {
        responses.send(now, (request, message) -> respond(request, message, now));
      }
      next = Math.min(next, sendProbes(now));
    }
    long wait = sending.waitAt(now);
    return wait > 0 ? Math.min(next, wait) : next;
  }

  private void send(List<Member> members, byte[] message, long now) {
    sender.send(members, message);
    count(members, message, now);
  }

  private void sendToReaders(byte[] message, long now) {
    List<Member> readers = members(own.readers());
    send(readers, message, now);
    sendOverTcp(readers, message, now);
  }

  /** Sends a message that fits a packet over TCP as well, to the members that need it. */
  private void sendOverTcp(List<Member> members, byte[] message, long now) {
    List<Member> some = members.stream().filter(one -> tcp.needsTcp(one.name(), now)).toList();
    if (!some.isEmpty() && message.length <= sender.maxPacket()) {
      sender.sendOverTcp(some, message);
      count(some, message, now);
    }
  }

  private void sendHash(long now) {
    own.record().ifPresent(record -> sendToReaders(RecordMessage.write(hash(record.hash())), now));
  }

  /** Tells the readers that serf-handler has started, and saves them a request if possible. */
  private void announce(NodeRecord record, long now) {
    hasAnnounced = true;
    byte[] whole = RecordMessage.write(hash(record.hash()).with("record", record.json()));
    if (whole.length <= sender.maxPacket()) {
      sendToReaders(whole, now);
    } else {
      sendHash(now);
    }
  }

  private long sendProbes(long now) {
    for (TcpFallback.Request probe : tcp.dueProbes(now)) {
      String node = probe.node();
      if (isAlive(node) && records.get(node).isPresent()) {
        sendRequest(node, request(node, node, probe.id()), now);
      } else {
        tcp.stopProbing(node);
      }
    }
    return tcp.nextProbeIn(now);
  }

  private JsonObject request(String node, String to, String id) {
    JsonObject.Builder message =
        JsonObject.builder()
            .put("ask", node)
            .put("to", to)
            .put("by", self)
            .put("id", id)
            .put(FORMAT, CURRENT_FORMAT);
    records.get(node).ifPresent(copy -> message.put("have", copy.hash()));
    return message.build();
  }

  /** Sends a request. Its length alone decides whether it uses TCP. */
  private void sendRequest(String to, JsonObject request, long now) {
    send(members(List.of(to)), RecordMessage.write(request), now);
  }

  private void count(List<Member> members, byte[] message, long now) {
    sending.add((long) members.size() * (message.length + MESSAGE_OVERHEAD), now);
  }

  private void sendChange(long now) {
    Optional<JsonObject> change = own.takeUnsentChange();
    if (change.isEmpty()) {
      return;
    }
    byte[] message = RecordMessage.write(change.get());
    if (message.length > sender.maxPacket()) {
      message = RecordMessage.write(hash(change.get().required("hash").asText()));
    }
    publishToReaders(message, now);
    saver.changeSent();
  }

  /** Sends a message to all readers of this node's record, and schedules one repetition. */
  private void publishToReaders(byte[] message, long now) {
    List<Member> readers = members(own.readers());
    sender.sendFirst(readers, message);
    count(readers, message, now);
    sendOverTcp(readers, message, now);
    repeated = message;
    repeatAt = now + REPEAT_NANOS;
  }

  /** Returns a message that announces the hash of this node's record. */
  private JsonObject hash(String hash) {
    return JsonObject.builder()
        .put("node", self)
        .put("hash", hash)
        .put(FORMAT, CURRENT_FORMAT)
        .build();
  }

  private long repeat(long now) {
    if (repeated.length == 0) {
      return WorkerThread.NEVER;
    } else if (repeatAt - now > 0) {
      return repeatAt - now;
    }
    sendToReaders(repeated, now);
    // If the network dropped the large message, the hash makes the reader request the record.
    if (repeated.length > SMALL_MESSAGE) {
      sendHash(now);
    }
    repeated = new byte[0];
    return WorkerThread.NEVER;
  }

  private List<Member> members(Collection<String> names) {
    List<Member> members = new ArrayList<>();
    for (String name : names) {
      catalog
          .node(name)
          .filter(node -> node.status() == MemberStatus.ALIVE)
          .ifPresent(node -> members.add(node.member()));
    }
    return members;
  }

  private void respond(IncomingRequest request, byte[] message, long now) {
    List<Member> requester = members(List.of(request.by()));
    send(requester, message, now);
    if (request.needsTcp()) {
      sendOverTcp(requester, message, now);
    }
  }

  private long sendRequests(long now) {
    for (RecordRequests.Request one : requests.takeDue(now, sender.isOverloaded())) {
      String to = one.isForOwner() ? one.node() : otherThan(one.node());
      JsonObject message = request(one.node(), to, tcp.requestId(to, one.id(), one.attempt()));

      sendRequest(
          to,
          one.others().isEmpty() ? message : message.with(OTHERS, JsonArray.ofTexts(one.others())),
          now);
    }
    return requests.nextIn(now);
  }

  /** Returns a random other node that is known to keep service records; empty if there is none. */
  private String otherThan(String node) {
    List<String> others = new ArrayList<>(own.readers());
    records.all().forEach(record -> others.add(record.node()));
    others.removeIf(name -> name.equals(self) || name.equals(node) || !isAlive(name));
    return others.isEmpty() ? "" : others.get(random.nextInt(others.size()));
  }

  /** Discards what is known about nodes that are no longer members. */
  void forgetFormerMembers() {
    Set<String> present = memberNames();
    own.pruneReaders(present);
    tcp.retain(present);
    formats.keySet().retainAll(present);
    offered.keySet().retainAll(present);
  }

  String self() {
    return self;
  }

  Set<String> memberNames() {
    return catalog.nodes().stream().map(Node::name).collect(Collectors.toUnmodifiableSet());
  }

  /** Stops the worker thread and saves pending changes. */
  @Override
  public void close() {
    worker.close();
    try {
      worker.join(CLOSE_TIMEOUT);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    records.removeListener(listener);
    saver.close(/* isWorkerStopped= */ !worker.isAlive());
  }
}
