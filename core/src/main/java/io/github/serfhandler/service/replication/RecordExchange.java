package io.github.serfhandler.service.replication;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.util.RateLimiter;
import io.github.serfhandler.util.WorkerThread;
import java.lang.System.Logger.Level;
import java.net.InetAddress;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongSupplier;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Replicates the service records of all nodes through direct messages. Thread-safe; sends on its
 * own thread.
 *
 * <p>This node's record holds the services last passed to {@link #update}. Each change is sent
 * directly to all nodes that have requested the record before. A node that sees an unknown hash in
 * another node's tags, or a change that does not follow its copy, requests the record from that
 * node. Lost messages are therefore harmless, and nodes that can neither send nor receive direct
 * messages fall back to the tags.
 *
 * <pre>{@code
 * {"node": "web1", "hash": …, "from": …, "secret": …, "next": …, "set": {…}, "remove": […]}
 * {"node": "web1", "hash": …}                  after a change that is too large, and at startup
 * {"ask": "web1", "to": "web1", "by": "lb1", "id": …, "have": …}    a request
 * {"id": …, "node": "web1", "record": {…}}     its response; no record if the requester has it
 * }</pre>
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

  /** Maximum number of nodes listed in a problem. */
  private static final int NAMED_NODES = 3;

  /** Minimum interval between writes of the record files while changes continue. */
  private static final long SAVE_NANOS = Duration.ofMillis(500).toNanos();

  /**
   * Delay before an isolated change is written to the files that commands read, so that its
   * messages go out first.
   */
  private static final long FIRST_SAVE_NANOS = Duration.ofMillis(50).toNanos();

  /**
   * Maximum random delay of a request, per cluster node, so that nodes do not all request a record
   * at the same moment.
   */
  private static final long REQUEST_JITTER_NANOS_PER_NODE = Duration.ofMillis(1).toNanos();

  /** Maximum random delay, per cluster node, of a request that only verifies an existing copy. */
  private static final long VERIFY_JITTER_NANOS_PER_NODE = Duration.ofMillis(50).toNanos();

  /** Time after which all nodes have noticed that a node has started. */
  private static final long STARTUP_ANNOUNCE_NANOS = Duration.ofSeconds(1).toNanos();

  /** Delay after the first attempt of a request. Each further delay is longer by this amount. */
  private static final long PAUSE_NANOS = Duration.ofMillis(500).toNanos();

  /**
   * Number of requests to a record's owner before other nodes are asked too, because the owner may
   * not be running serf-handler.
   */
  private static final int REQUESTS_TO_OWNER = 3;

  /**
   * Number of unanswered requests, about 15 seconds, after which a restarted node is assumed to
   * have no service record.
   */
  private static final int MAX_VERIFY_ATTEMPTS = 8;

  /** Interval at which a restarted node announces its record while it cannot receive requests. */
  private static final long ANNOUNCE_NANOS = Duration.ofSeconds(5).toNanos();

  private static final int MAX_ANNOUNCEMENTS = 24;

  /**
   * Minimum time that another node is given to request this node's record before it is assumed to
   * run an older release.
   */
  private static final long SETTLE_NANOS = Duration.ofSeconds(5).toNanos();

  /**
   * Time allowed per cluster member for the first request. In a larger cluster, a node waits longer
   * for Serf's key.
   */
  private static final long SETTLE_NANOS_PER_NODE = Duration.ofSeconds(1).toNanos();

  /**
   * Maximum time allowed for the first request. It always applies to a node with a record tag,
   * which can run an older release only if the tag is left over.
   */
  private static final long MAX_SETTLE_NANOS = Duration.ofMinutes(6).toNanos();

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

  /** Compressing this many bytes takes as long as sending one byte. */
  private static final int TEXT_PER_BYTE = 8;

  private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(2);

  /** The transport that delivers direct messages to members. */
  public interface Sender {
    /** Sends a message to members. Does not block, and does not report delivery. */
    void send(Collection<Member> members, byte[] message);

    /** Sends a latency-critical message, which the caller soon repeats with {@link #send}. */
    default void sendFirst(Collection<Member> members, byte[] message) {
      send(members, message);
    }

    /** Sends a message over TCP. A member that also gets it from {@link #send} receives it once. */
    default void sendOverTcp(Collection<Member> members, byte[] message) {
      send(members, message);
    }

    /** Returns the maximum length of a message that fits into one UDP packet. */
    int maxPacket();

    /** Returns whether messages can currently be delivered. */
    boolean isAvailable();

    /**
     * Returns whether repeated self-tests show that messages have not been delivered for minutes.
     */
    boolean hasFailed();

    /** Returns whether incoming messages wait for a script of the local Serf agent. */
    default boolean isBlockedByScript() {
      return false;
    }
  }

  /**
   * An outstanding request for a record. It is kept until shortly after the copy arrives. Guarded
   * by the lock of the exchange.
   */
  private static final class OutgoingRequest {
    /**
     * The request ID. All attempts use the same ID, because a slow node's responses would otherwise
     * always be too late.
     */
    final String id;

    /** Whether the request verifies an existing copy, which only the record's owner can confirm. */
    final boolean isVerification;

    /**
     * The hash in the node's tags when the request was last sent. The response is at least as new.
     */
    String seen = "";

    int attempts;
    boolean isAnswered;

    /** When the request is sent again or discarded. */
    long due;

    OutgoingRequest(String id, boolean isVerification) {
      this.id = id;
      this.isVerification = isVerification;
    }
  }

  /**
   * A request from another node that awaits its response, with the hash of the requester's copy.
   */
  private record IncomingRequest(
      String node, String by, String id, String have, boolean needsTcp) {}

  private final Sender sender;
  private final NodeRecords records;
  private final RecordFiles files;
  private final LocalRecord own;
  private final TcpFallback tcp;
  private final LongSupplier nanoTime;
  private final RandomGenerator random;
  private final WorkerThread worker = new WorkerThread();
  private final Runnable listener = this::changed;
  private volatile Catalog catalog = Catalog.EMPTY;
  private volatile String self = "";
  private volatile LongSupplier source = () -> 0;

  /**
   * For each alive node that has not requested this node's record, since when it could have done
   * so.
   */
  private final Map<String, Long> unsubscribedSince = new ConcurrentHashMap<>();

  /**
   * When the first node in {@link #unsubscribedSince} is assumed to run an older release; null if
   * there is none.
   */
  private volatile @Nullable Long olderAt;

  @GuardedBy("this")
  private final Map<String, OutgoingRequest> pendingRequests = new HashMap<>();

  /** The latest unanswered request from each node. */
  @GuardedBy("this")
  private final Map<String, IncomingRequest> asked = new LinkedHashMap<>();

  /**
   * Whether the source may have changes. Polling the source takes time for each service, so it is
   * done only when this is set.
   */
  private final AtomicBoolean isWoken = new AtomicBoolean();

  /** Whether a file has to be written. */
  private volatile boolean isUnsaved;

  /** Confined to the thread that receives messages. */
  private final RateLimiter reading;

  // The following fields are confined to the worker thread.
  private byte[] repeated = new byte[0];
  private long repeatAt;
  private int announcementsLeft = MAX_ANNOUNCEMENTS;
  private long announceAt;
  private @Nullable Long saveAt;
  private long savedAt;
  private final RateLimiter sending;

  /**
   * Creates an exchange and loads the records that a previous process saved in a configuration
   * directory.
   */
  public RecordExchange(Sender sender, NodeRecords records, FileStore store, Path confDir) {
    this(
        sender,
        records,
        new RecordFiles(store, confDir, LOG),
        System::nanoTime,
        new SecureRandom());
  }

  RecordExchange(
      Sender sender,
      NodeRecords records,
      RecordFiles files,
      LongSupplier nanoTime,
      RandomGenerator random) {
    this.sender = sender;
    this.records = records;
    this.files = files;
    this.nanoTime = nanoTime;
    this.random = random;
    long now = nanoTime.getAsLong();
    this.savedAt = now;
    this.announceAt = now;
    this.reading = RateLimiter.perSecond(READ_BYTES_PER_SECOND, READ_BURST, now);
    this.sending = RateLimiter.perSecond(SENT_BYTES_PER_SECOND, SEND_BURST, now);
    this.own = files.own(random);
    this.tcp = new TcpFallback(random, () -> catalog.nodes().size());
    files.read(records);
    own.record().ifPresent(record -> records.restore(record, Instant.now()));
    records.onChange(listener);
  }

  private void changed() {
    isUnsaved = true;
    worker.signal();
  }

  /**
   * Sets the source callback, which calls {@link #update} if the services have changed. It runs on
   * the sending thread after each {@link #wake}. If it postpones its work, it returns the
   * nanoseconds after which it has to be called again, and otherwise 0.
   */
  public void setSource(LongSupplier action) {
    source = action;
    wake();
  }

  /**
   * Wakes the sending thread, because messages can be delivered again or the services may have
   * changed.
   */
  public void wake() {
    isWoken.set(true);
    worker.signal();
  }

  /**
   * Updates this node's service record. Does not block.
   *
   * @param services the services, keyed as in the tag {@code svc}
   * @return the value for the tag {@link Node#RECORD}; empty if this node has no service record, so
   *     that its tags apply
   */
  public String update(SortedMap<String, RecordedService> services) {
    if (self.isEmpty() || sender.hasFailed()) {
      return end();
    }
    Optional<NodeRecord> record = own.update(self, services);
    record.ifPresent(records::putOwn);
    return record.map(NodeRecord::hash).orElse("");
  }

  /** Discards this node's service record, so that its tags apply. Returns an empty hash. */
  public String end() {
    own.end();
    records.remove(self);
    return "";
  }

  /** Returns what the record of this node leaves out to stay within its limits. */
  public RecordLimits.Omitted omitted() {
    return own.omitted();
  }

  /** Returns whether this node has a record. */
  public boolean exists() {
    return own.record().isPresent();
  }

  /** Returns whether there is a record that this node should send or get. */
  public boolean isNeeded() {
    // After a failure of the sender, this node's record has been discarded.
    boolean hasOwn = exists() || sender.hasFailed();
    return catalog.nodes().stream()
        .filter(node -> node.status() == MemberStatus.ALIVE && !node.name().equals(self))
        .anyMatch(node -> hasOwn || node.tags().containsKey(Node.RECORD));
  }

  /** Returns a note if messages use TCP because UDP does not work. */
  public List<Problem> transportProblems() {
    List<String> nodes = tcp.nodesWithoutUdp().stream().filter(this::isAlive).toList();
    if (nodes.isEmpty()) {
      return List.of();
    }
    String names =
        String.join(", ", nodes.subList(0, Math.min(nodes.size(), NAMED_NODES)))
            + (nodes.size() > NAMED_NODES ? " and " + (nodes.size() - NAMED_NODES) + " more" : "");
    return List.of(
        Problem.of(
                Problem.Severity.NOTE,
                ProblemCode.UDP_BLOCKED,
                "service records arrive over TCP only")
            .because("requests over UDP to " + names + " get no response")
            .fix("allow UDP from any source port to Serf's port, in both directions"));
  }

  /** Returns whether a local service is new to the service record or is recorded as starting. */
  public boolean isStarting(String place) {
    return own.isStarting(place);
  }

  /** Returns this node with the services added that are in its record but not in its tags. */
  public Node withUntagged(Node node) {
    return records.withUntagged(self, node);
  }

  /** Returns a catalog with the services of all records. */
  public Catalog complete(Catalog members) {
    return records.complete(members);
  }

  /** Returns the address of this node; null while it is unknown. */
  public @Nullable InetAddress address() {
    return catalog.node(self).map(Node::addr).orElse(null);
  }

  @Override
  public void read(Snapshot snapshot) {
    updateMembers(snapshot.self(), snapshot.catalog());
    records.useProductsOf(snapshot);
    worker.start("records", this::work, LOG);
  }

  /** Updates the member list, and requests the records that are missing. */
  void updateMembers(String node, Catalog members) {
    self = node;
    catalog = members;
    Set<String> readers = own.readers();
    long now = nanoTime.getAsLong();
    long settle = members.nodes().size() * SETTLE_NANOS_PER_NODE;
    settle = Math.min(MAX_SETTLE_NANOS, Math.max(SETTLE_NANOS, settle));
    boolean hasRecord = own.record().isPresent();
    Set<String> awaited = new HashSet<>();
    long wait = Long.MAX_VALUE;
    for (Node one : members.nodes()) {
      if (one.name().equals(self)) {
        continue;
      }
      if (hasRecord && one.status() == MemberStatus.ALIVE && !readers.contains(one.name())) {
        awaited.add(one.name());
        long waited = now - unsubscribedSince.computeIfAbsent(one.name(), first -> now);
        boolean hasTag = one.tags().containsKey(Node.RECORD);
        wait = Math.min(wait, (hasTag ? MAX_SETTLE_NANOS : settle) - waited);
      }
      if (records.isMissing(one)) {
        ask(one.name(), one.tags().getOrDefault(Node.RECORD, ""), /* isVerification= */ false);
      }
    }
    unsubscribedSince.keySet().retainAll(awaited);
    olderAt = awaited.isEmpty() ? null : now + wait;
  }

  /**
   * Returns the nanoseconds until a node that has not requested this node's record is assumed to
   * run an older release without service records: 0 if there are such nodes already, and {@link
   * WorkerThread#NEVER} if there are none.
   */
  public long olderNodesIn() {
    Long at = olderAt;
    if (sender.hasFailed()) {
      return 0;
    } else if (at == null) {
      return own.record().isPresent() ? WorkerThread.NEVER : SETTLE_NANOS;
    }
    return Math.max(0, at - nanoTime.getAsLong());
  }

  /**
   * Notes that serf-handler has started on a node, which every release signals by querying the
   * state of all other nodes. The node may now run an older release that has no service records and
   * leaves the record tag unchanged. A node with records therefore announces its hash after it
   * starts, and the other nodes send it a request if no announcement arrives.
   */
  public void started(String node) {
    if (!tag(node).isEmpty()) {
      ask(node, /* hash= */ "", /* isVerification= */ true);
    }
  }

  /**
   * Schedules a request for a node's record, unless one is due soon or was already sent for the
   * same hash. At most two requests per second are sent, because any member can send changes that
   * do not follow the copy.
   *
   * @param hash the hash of the record; empty if only its node knows it
   */
  private void ask(String node, String hash, boolean isVerification) {
    synchronized (this) {
      long now = nanoTime.getAsLong();
      OutgoingRequest last = pendingRequests.get(node);
      boolean isOpen = last != null && !last.isAnswered;
      OutgoingRequest next = last;
      if (next == null
          || !isOpen
          || (next.isVerification && !isVerification && !next.seen.equals(hash))) {
        next = new OutgoingRequest(LocalRecord.secret(random), isVerification);
        pendingRequests.put(node, next);
      } else if (next.due - now <= PAUSE_NANOS || next.seen.equals(hash)) {
        return;
      }
      long spread =
          catalog.nodes().size()
              * (isVerification ? VERIFY_JITTER_NANOS_PER_NODE : REQUEST_JITTER_NANOS_PER_NODE);
      long wait = random.nextLong(spread + 1);
      next.attempts = 0;
      next.due =
          now
              + (node.equals(self)
                  ? STARTUP_ANNOUNCE_NANOS
                  : isVerification ? 2 * STARTUP_ANNOUNCE_NANOS + wait : wait);
      if (last != null && last.isAnswered && last.due - next.due > 0) {
        next.due = last.due;
      }
    }
    worker.signal();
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
        changed(message);
      }
    } catch (JsonException | IllegalArgumentException e) {
      LOG.log(Level.DEBUG, "ignoring a direct message: " + e.getMessage());
    }
  }

  /** Decompresses a message. Returns an empty array if the rate limit is exceeded. */
  private byte[] text(byte[] payload) {
    long now = nanoTime.getAsLong();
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
    if (!question.required("to").asText().equals(self)
        || !isAlive(by)
        || records.get(node).isEmpty()) {
      return;
    }
    String have = question.member("have").map(JsonValue::asText).orElse("");
    String id = question.required("id").asText();
    boolean needsTcp = tcp.requestReceived(by, id, nanoTime.getAsLong());
    synchronized (this) {
      asked.put(by, new IncomingRequest(node, by, id, have, needsTcp));
    }
    if (node.equals(self) && own.addReader(by)) {
      isUnsaved = true;
    }
    worker.signal();
  }

  private boolean isAlive(String node) {
    return catalog.node(node).map(Node::status).equals(Optional.of(MemberStatus.ALIVE));
  }

  private void onResponse(JsonObject answer, boolean overTcp) {
    String node = answer.required("node").asText();
    String id = answer.required("id").asText();
    OutgoingRequest question = question(node);
    if (tcp.probeAnswered(node, id) || question == null || !TcpFallback.matches(id, question.id)) {
      return;
    }
    NodeRecord record =
        answer
            .member("record")
            .map(json -> parse(node, json))
            .or(() -> records.get(node))
            .orElse(null);
    // A record from a third party must match the hash in its owner's tags.
    boolean isFromOwner = question.isVerification || question.attempts <= REQUESTS_TO_OWNER;
    if (record != null
        && record.node().equals(node)
        && (isFromOwner || record.hash().equals(tag(node)))
        && records.put(record, question.seen)) {
      end(question);
      if (overTcp) {
        tcp.startProbing(node, nanoTime.getAsLong());
        worker.signal();
      }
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

  private synchronized @Nullable OutgoingRequest question(String node) {
    return pendingRequests.get(node);
  }

  private synchronized void end(OutgoingRequest question) {
    question.isAnswered = true;
    question.due = nanoTime.getAsLong() + PAUSE_NANOS;
  }

  /** Returns the hash in the tags of a node; empty if it has none. */
  private String tag(String node) {
    return catalog.node(node).map(one -> one.tags().getOrDefault(Node.RECORD, "")).orElse("");
  }

  private void changed(JsonObject change) {
    String node = change.required("node").asText();
    String hash = change.required("hash").asText();
    NodeRecord copy = records.get(node).orElse(null);
    if (node.equals(self) || !isAlive(node)) {
      return;
    } else if (copy != null && copy.hash().equals(hash)) {
      OutgoingRequest question = question(node);
      if (question != null && question.isVerification) {
        end(question);
      }
    } else if (copy != null && copy.isFollowedBy(change)) {
      reading.add(copy.size(), nanoTime.getAsLong());
      records.put(copy.after(change));
    } else {
      ask(node, /* hash= */ "", /* isVerification= */ false);
    }
  }

  /** Does what is due, and returns the nanoseconds until the next call. */
  long work() {
    long now = nanoTime.getAsLong();
    long postponed = isWoken.getAndSet(false) ? source.getAsLong() : 0;
    long next = sender.isAvailable() ? sendAll(now) : WorkerThread.NEVER;
    if (postponed > 0) {
      isWoken.set(true);
      next = Math.min(next, postponed);
    }
    return Math.min(next, save(now)); // Save last, so that no message waits for the disk.
  }

  private long sendAll(long now) {
    long next = WorkerThread.NEVER;
    if (sending.waitAt(now) == 0) {
      sendChange(now);
      next = Math.min(repeat(now), sendRequests(now));
      sendResponses(now);
      next = Math.min(next, Math.min(sendProbes(now), announce(now)));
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

  /**
   * Announces the own record while a script blocks the local agent after a start. Other nodes would
   * otherwise take the silence for a release without records, and drop their copies.
   */
  private long announce(long now) {
    if (announcementsLeft == 0 || !sender.isBlockedByScript()) {
      return WorkerThread.NEVER;
    }
    if (announceAt - now <= 0) {
      announcementsLeft--;
      announceAt = now + ANNOUNCE_NANOS;
      sendHash(now);
    }
    return announceAt - now;
  }

  private void sendHash(long now) {
    own.record().ifPresent(record -> sendToReaders(RecordMessage.write(hash(record.hash())), now));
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
        JsonObject.builder().put("ask", node).put("to", to).put("by", self).put("id", id);
    records.get(node).ifPresent(copy -> message.put("have", copy.hash()));
    return message.build();
  }

  /** Sends a request. The length of its ID alone decides whether it uses TCP. */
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
    // Save now, so that a restart does not briefly announce stale states.
    files.keep(own, /* isUrgent= */ true);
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
    return JsonObject.builder().put("node", self).put("hash", hash).build();
  }

  private long repeat(long now) {
    if (repeated.length == 0) {
      return WorkerThread.NEVER;
    } else if (repeatAt - now > 0) {
      return repeatAt - now;
    }
    sendToReaders(repeated, now);
    if (repeated.length
        // If the network dropped the large message, the hash makes the reader request the record.
        > SMALL_MESSAGE) {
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

  private void sendResponses(long now) {
    NodeRecord last = null;
    JsonObject json = JsonObject.EMPTY;
    while (sending.waitAt(now) == 0) {
      IncomingRequest question = nextAsked();
      if (question == null) {
        return;
      }
      NodeRecord record = records.get(question.node()).orElse(null);
      if (record == null) {
        continue;
      }
      JsonObject.Builder answer =
          JsonObject.builder().put("id", question.id()).put("node", record.node());
      if (!record.hash().equals(question.have())) {
        // Many nodes request the same record.
        json = last != null && record.equals(last) ? json : record.json();
        last = record;
        answer.put("record", json);
        sending.add(record.size() / TEXT_PER_BYTE, now);
      }
      List<Member> requester = members(List.of(question.by()));
      byte[] message = RecordMessage.write(answer.build());
      send(requester, message, now);
      if (question.needsTcp()) {
        sendOverTcp(requester, message, now);
      }
    }
  }

  private synchronized @Nullable IncomingRequest nextAsked() {
    Iterator<IncomingRequest> all = asked.values().iterator();
    if (!all.hasNext()) {
      return null;
    }
    IncomingRequest next = all.next();
    all.remove();
    return next;
  }

  private long sendRequests(long now) {
    List<Map.Entry<String, JsonObject>> due = new ArrayList<>();
    boolean hasStarted = false;
    List<String> older = new ArrayList<>();
    long next = WorkerThread.NEVER;
    synchronized (this) {
      for (var all = pendingRequests.entrySet().iterator(); all.hasNext(); ) {
        Map.Entry<String, OutgoingRequest> one = all.next();
        String node = one.getKey();
        OutgoingRequest question = one.getValue();
        if (question.due - now <= 0) {
          if (node.equals(self)) {
            all.remove();
            hasStarted = true;
            continue;
          } else if (question.isAnswered
              || (question.isVerification
                  ? !isAlive(node)
                  : question.attempts > 0 && !isMissing(node))) {
            // The request was answered, the node is gone, or its tags match the copy again.
            all.remove();
            continue;
          } else if (question.isVerification && question.attempts == MAX_VERIFY_ATTEMPTS) {
            older.add(node);
          }
          boolean isForOther =
              !question.isVerification
                  && question.attempts > REQUESTS_TO_OWNER
                  && question.attempts % 2 == 0;
          question.attempts++;
          question.seen = tag(node);
          question.due = now + question.attempts * PAUSE_NANOS;
          String to = isForOther ? otherThan(node) : node;
          String id = tcp.requestId(to, question.id, question.attempts);
          due.add(Map.entry(to, request(node, to, id)));
        }
        next = Math.min(next, question.due - now);
      }
    }
    if (hasStarted) {
      announcementsLeft = 0;
      own.record()
          .ifPresent(record -> publishToReaders(RecordMessage.write(hash(record.hash())), now));
    }
    due.forEach(one -> sendRequest(one.getKey(), one.getValue(), now));
    for (String node : older) {
      records.remove(node);
      // A node that was never a reader may be starting for the first time and still waiting for
      // Serf's key.
      if (own.removeReader(node)) {
        unsubscribedSince.put(node, now - MAX_SETTLE_NANOS);
        isUnsaved = true;
      }
    }
    return next;
  }

  private boolean isMissing(String node) {
    return catalog.node(node).map(records::isMissing).orElse(false);
  }

  /** Returns a random other node that is known to keep service records; empty if there is none. */
  private String otherThan(String node) {
    List<String> others = new ArrayList<>(own.readers());
    records.all().forEach(record -> others.add(record.node()));
    others.removeIf(name -> name.equals(self) || name.equals(node) || !isAlive(name));
    return others.isEmpty() ? "" : others.get(random.nextInt(others.size()));
  }

  /**
   * Writes the record files after a delay that batches changes. Returns the nanoseconds until the
   * write is due.
   */
  private long save(long now) {
    if (!isUnsaved) {
      return WorkerThread.NEVER;
    }
    long pause = Math.max(FIRST_SAVE_NANOS, savedAt + SAVE_NANOS - now);
    Long due = saveAt == null ? (Long) (now + pause) : saveAt;
    saveAt = due;
    if (due - now > 0) {
      return due - now;
    }
    savedAt = now;
    save();
    return WorkerThread.NEVER;
  }

  private void save() {
    saveAt = null;
    isUnsaved = false;
    Set<String> present =
        catalog.nodes().stream().map(Node::name).collect(Collectors.toUnmodifiableSet());
    own.pruneReaders(present);
    tcp.retain(present);
    files.keep(own, /* isUrgent= */ false);
    files.write(records, present);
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
    if (isUnsaved && !worker.isAlive()) {
      save();
    }
  }
}
