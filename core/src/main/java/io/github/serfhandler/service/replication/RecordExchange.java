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
 * Keeps the records of all nodes equal everywhere. Thread-safe; sends on a thread of its own.
 *
 * <p>The record of this node has what {@link #update} was given last. Each change goes straight to
 * all nodes that have asked for the record before. Who sees a hash in a node's tags that it does
 * not know, or a change that does not follow its copy, asks the node. So a message may get lost,
 * and nodes that can neither send nor receive any use the tags.
 *
 * <pre>{@code
 * {"node": "web1", "hash": …, "from": …, "secret": …, "next": …, "set": {…}, "remove": […]}
 * {"node": "web1", "hash": …}                     after a change that is too long, and a start
 * {"ask": "web1", "to": "web1", "by": "lb1", "id": …, "have": …}    a question
 * {"id": …, "node": "web1", "record": {…}}        its answer; no record if the asker has it
 * }</pre>
 *
 * <p>Where UDP packets do not arrive, messages use TCP; see {@link TcpFallback}.
 *
 * <p>Any member can send any of these. So the work for them is limited: what is too much is dropped
 * or waits, and costs no more than time.
 */
public final class RecordExchange implements SnapshotListener, AutoCloseable {
  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.record");

  /** A lost packet would otherwise cost the time that tags need. */
  private static final long REPEAT_NANOS = Duration.ofMillis(200).toNanos();

  /** A message of this length fits the smallest MTU of IPv4, 576 bytes, with all its headers. */
  private static final int SMALL_MESSAGE = 400;

  /** How many nodes a problem names. */
  private static final int NAMED_NODES = 3;

  /** From one write of the files to the next, while changes go on. */
  private static final long SAVE_NANOS = Duration.ofMillis(500).toNanos();

  /** From a single change to the files, which commands read: after its messages are out. */
  private static final long FIRST_SAVE_NANOS = Duration.ofMillis(50).toNanos();

  /** For each node of the cluster, so that they do not all ask one at the same moment. */
  private static final long ASK_NANOS_PER_NODE = Duration.ofMillis(1).toNanos();

  /** The same if nothing is known to be missing. */
  private static final long CHECK_NANOS_PER_NODE = Duration.ofMillis(50).toNanos();

  /** After so long, all nodes have seen that one has started. */
  private static final long TELL_NANOS = Duration.ofSeconds(1).toNanos();

  /** After the first attempt of a question; each pause is so much longer than the one before. */
  private static final long PAUSE_NANOS = Duration.ofMillis(500).toNanos();

  /**
   * The node itself may not run serf-handler now; after so many questions others are asked, too.
   */
  private static final int QUESTIONS_TO_OWNER = 3;

  /** A node that has started and is silent for so many questions, 15 seconds, has no record. */
  private static final int CHECKS = 8;

  /** Between announcements of a node that has started and cannot receive those questions. */
  private static final long ANNOUNCE_NANOS = Duration.ofSeconds(5).toNanos();

  private static final int MAX_ANNOUNCEMENTS = 24;

  /** How long a node may need to ask for the first record. */
  private static final long SETTLE_NANOS = Duration.ofSeconds(5).toNanos();

  /** The same for each member of a larger cluster, where it waits longer for Serf's key. */
  private static final long SETTLE_NANOS_PER_NODE = Duration.ofSeconds(1).toNanos();

  /** The same at most, and for a node with a record: an older one can only have kept the tag. */
  private static final long MAX_SETTLE_NANOS = Duration.ofMinutes(6).toNanos();

  /** What is sent on average and at once: for 1,000 nodes a change a second, and seven at once. */
  private static final int SENT_BYTES_PER_SECOND = 1 << 20;

  private static final Duration SENT_AT_ONCE = Duration.ofSeconds(8);

  /** What is read on average, and at once: the records of 1,000 nodes. */
  private static final int READ_BYTES_PER_SECOND = 8 << 20;

  private static final Duration READ_AT_ONCE = Duration.ofSeconds(4);

  /** What a message costs beyond its length, in bytes. */
  private static final int MESSAGE = 200;

  /** To compress so many bytes takes as long as to send one. */
  private static final int TEXT_PER_BYTE = 8;

  private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(2);

  /** What brings messages to members. */
  public interface Sender {
    /** Sends a message to members; does not wait, and does not tell whether it arrives. */
    void send(Collection<Member> members, byte[] message);

    /** The same for a message that cannot wait, and that {@link #send} repeats soon. */
    default void sendFirst(Collection<Member> members, byte[] message) {
      send(members, message);
    }

    /** Sends a message over TCP. A member that also gets it from {@link #send} receives it once. */
    default void sendOverTcp(Collection<Member> members, byte[] message) {
      send(members, message);
    }

    /** Returns the longest message that needs no connection. */
    int maxPacket();

    /** Returns whether messages arrive now. */
    boolean works();

    /** Returns whether messages have not arrived for minutes, as several tests have shown. */
    boolean hasFailed();

    /** Returns whether incoming messages wait for a script of the local Serf agent. */
    default boolean isBlockedByScript() {
      return false;
    }
  }

  /** A question that is open until the copy is there, and a moment longer. Guarded. */
  private static final class Question {
    /** The same for all attempts: else slow nodes would always answer too late. */
    final String id;

    /** Whether there was a copy that may be right, and only the node itself can tell. */
    final boolean isCheck;

    /** The hash in the tags of the node when it was sent last. An answer is not older. */
    String seen = "";

    int attempts;
    boolean isAnswered;

    /** When it is sent again, or forgotten. */
    long due;

    Question(String id, boolean isCheck) {
      this.id = id;
      this.isCheck = isCheck;
    }
  }

  /** A question of another node that waits for its answer, and the hash that it has. */
  private record Asked(String node, String by, String id, String have, boolean needsTcp) {}

  private final Sender sender;
  private final NodeRecords records;
  private final RecordFiles files;
  private final OwnRecord own;
  private final TcpFallback tcp;
  private final LongSupplier nanoTime;
  private final RandomGenerator random;
  private final WorkerThread worker = new WorkerThread();
  private final Runnable listener = this::changed;
  private volatile Catalog catalog = Catalog.EMPTY;
  private volatile String self = "";
  private volatile Runnable source = () -> {};

  /** Since when alive nodes could have asked for the record of this one, and have not. */
  private final Map<String, Long> unread = new ConcurrentHashMap<>();

  /** When the first of them counts as an older node; null if there is none. */
  private volatile @Nullable Long olderAt;

  @GuardedBy("this")
  private final Map<String, Question> questions = new HashMap<>();

  /** The last question of each node. */
  @GuardedBy("this")
  private final Map<String, Asked> asked = new LinkedHashMap<>();

  /** Whether the source may have something new. To ask it takes time for each service. */
  private final AtomicBoolean isWoken = new AtomicBoolean();

  /** Whether a file has to be written. */
  private volatile boolean isUnsaved;

  /** Of the thread that reads messages. */
  private final RateLimiter reading;

  // Of the worker.
  private byte[] repeated = new byte[0];
  private long repeatAt;
  private int announcementsLeft = MAX_ANNOUNCEMENTS;
  private long announceAt;
  private @Nullable Long saveAt;
  private long savedAt;
  private final RateLimiter sending;

  /** Reads what an earlier process has kept in a configuration directory. */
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
    this.reading = RateLimiter.perSecond(READ_BYTES_PER_SECOND, READ_AT_ONCE, now);
    this.sending = RateLimiter.perSecond(SENT_BYTES_PER_SECOND, SENT_AT_ONCE, now);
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
   * Sets who calls {@link #update} if there is something new, after each {@link #wake}, on the
   * thread that sends the messages.
   */
  public void follow(Runnable action) {
    source = action;
    wake();
  }

  /** Sends what waits: messages arrive now, or there may be something new. */
  public void wake() {
    isWoken.set(true);
    worker.signal();
  }

  /**
   * Takes what this node runs now. Does not wait.
   *
   * @param services as in the tag {@code svc}
   * @return the value of the tag {@link Node#RECORD}; empty if this node has no record, so that its
   *     tags count
   */
  public String update(SortedMap<String, RecordedService> services) {
    if (self.isEmpty() || sender.hasFailed()) {
      return end();
    }
    Optional<NodeRecord> record = own.update(self, services);
    record.ifPresent(records::putOwn);
    return record.map(NodeRecord::hash).orElse("");
  }

  /** Ends the record of this node, so that its tags count. Returns no hash. */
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
    boolean hasOwn = exists() || sender.hasFailed(); // Then its record has ended.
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

  /** Returns whether a service of this node has not worked yet, as far as others know. */
  public boolean isStarting(String place) {
    return own.isStarting(place);
  }

  /** Returns this node with those services of its record that its tags do not name. */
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
    see(snapshot.self(), snapshot.catalog());
    worker.start("records", this::work, LOG);
  }

  /** Takes the present members, and finds out whose records are missing. */
  void see(String node, Catalog members) {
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
        long waited = now - unread.computeIfAbsent(one.name(), first -> now);
        boolean hasTag = one.tags().containsKey(Node.RECORD);
        wait = Math.min(wait, (hasTag ? MAX_SETTLE_NANOS : settle) - waited);
      }
      if (records.isMissing(one)) {
        ask(one.name(), one.tags().getOrDefault(Node.RECORD, ""), /* isCheck= */ false);
      }
    }
    unread.keySet().retainAll(awaited);
    olderAt = awaited.isEmpty() ? null : now + wait;
  }

  /**
   * Returns the nanoseconds until nodes count as older ones, which know no records, since they have
   * not asked for that of this node; 0 if there are some, {@link WorkerThread#NEVER} if there are
   * none.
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
   * Notes that serf-handler runs on a node: it has asked all others for their state, as all
   * versions do when they start. It may be an older version that does not know of records, and
   * leaves the tag with the hash as it was. So this node tells the others that it is none, and asks
   * who does not.
   */
  public void started(String node) {
    if (!tag(node).isEmpty()) {
      ask(node, /* hash= */ "", /* isCheck= */ true);
    }
  }

  /**
   * Asks for the record of a node soon, unless that is due soon, or was done for the same hash. At
   * most twice a second: any member can send changes that do not follow.
   *
   * @param hash that of the record; empty if only the node knows it
   */
  private void ask(String node, String hash, boolean isCheck) {
    synchronized (this) {
      long now = nanoTime.getAsLong();
      Question last = questions.get(node);
      boolean isOpen = last != null && !last.isAnswered;
      Question next = last;
      if (next == null || !isOpen || (next.isCheck && !isCheck && !next.seen.equals(hash))) {
        next = new Question(OwnRecord.secret(random), isCheck);
        questions.put(node, next);
      } else if (next.due - now <= PAUSE_NANOS || next.seen.equals(hash)) {
        return;
      }
      long spread = catalog.nodes().size() * (isCheck ? CHECK_NANOS_PER_NODE : ASK_NANOS_PER_NODE);
      long wait = random.nextLong(spread + 1);
      next.attempts = 0;
      next.due = now + (node.equals(self) ? TELL_NANOS : isCheck ? 2 * TELL_NANOS + wait : wait);
      if (last != null && last.isAnswered && last.due - next.due > 0) {
        next.due = last.due;
      }
    }
    worker.signal();
  }

  /** Takes a message, which any member can have sent. Does not wait. */
  public void received(byte[] payload) {
    try {
      byte[] text = text(payload);
      JsonObject message = text.length == 0 ? JsonObject.EMPTY : RecordMessage.read(text);
      if (message.member("ask").isPresent()) {
        asked(message);
      } else if (message.member("id").isPresent()) {
        answered(message, /* overTcp= */ payload.length > sender.maxPacket());
      } else if (message.member("hash").isPresent()) {
        changed(message);
      }
    } catch (JsonException | IllegalArgumentException e) {
      LOG.log(Level.DEBUG, "ignoring a direct message: " + e.getMessage());
    }
  }

  /** Returns the text of a message; empty if there have been too many. */
  private byte[] text(byte[] payload) {
    long now = nanoTime.getAsLong();
    if (reading.waitAt(now) > 0) {
      return new byte[0];
    }
    byte[] text = RecordMessage.text(payload);
    reading.add(text.length + MESSAGE, now);
    return text;
  }

  private void asked(JsonObject question) {
    String node = question.required("ask").asText();
    String by = question.required("by").asText();
    // Somebody may have sent it to all nodes, so that they all answer.
    if (!question.required("to").asText().equals(self)
        || !isAlive(by)
        || records.get(node).isEmpty()) {
      return;
    }
    String have = question.member("have").map(JsonValue::asText).orElse("");
    String id = question.required("id").asText();
    boolean needsTcp = tcp.requestReceived(by, id, nanoTime.getAsLong());
    synchronized (this) {
      asked.put(by, new Asked(node, by, id, have, needsTcp));
    }
    if (node.equals(self) && own.addReader(by)) {
      isUnsaved = true;
    }
    worker.signal();
  }

  private boolean isAlive(String node) {
    return catalog.node(node).map(Node::status).equals(Optional.of(MemberStatus.ALIVE));
  }

  private void answered(JsonObject answer, boolean overTcp) {
    String node = answer.required("node").asText();
    String id = answer.required("id").asText();
    Question question = question(node);
    if (tcp.probeAnswered(node, id) || question == null || !TcpFallback.matches(id, question.id)) {
      return;
    }
    NodeRecord record =
        answer
            .member("record")
            .map(json -> parse(node, json))
            .or(() -> records.get(node))
            .orElse(null);
    // What others say of a node must be what it says in its tags.
    boolean isFromOwner = question.isCheck || question.attempts <= QUESTIONS_TO_OWNER;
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

  private synchronized @Nullable Question question(String node) {
    return questions.get(node);
  }

  private synchronized void end(Question question) {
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
      Question question = question(node);
      if (question != null && question.isCheck) {
        end(question);
      }
    } else if (copy != null && copy.isFollowedBy(change)) {
      reading.add(copy.size(), nanoTime.getAsLong());
      records.put(copy.after(change));
    } else {
      ask(node, /* hash= */ "", /* isCheck= */ false);
    }
  }

  /** Does what is due, and returns the nanoseconds until the next call. */
  long work() {
    long now = nanoTime.getAsLong();
    if (isWoken.getAndSet(false)) {
      source.run();
    }
    long next = sender.works() ? sendAll(now) : WorkerThread.NEVER;
    return Math.min(next, save(now)); // Last: no message waits for the disk.
  }

  private long sendAll(long now) {
    long next = WorkerThread.NEVER;
    if (sending.waitAt(now) == 0) {
      sendChange(now);
      next = Math.min(repeat(now), sendQuestions(now));
      sendAnswers(now);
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

  /** The length of its ID alone decides whether a request uses TCP. */
  private void sendRequest(String to, JsonObject request, long now) {
    send(members(List.of(to)), RecordMessage.write(request), now);
  }

  private void count(List<Member> members, byte[] message, long now) {
    sending.add((long) members.size() * (message.length + MESSAGE), now);
  }

  private void sendChange(long now) {
    Optional<JsonObject> change = own.change();
    if (change.isEmpty()) {
      return;
    }
    byte[] message = RecordMessage.write(change.get());
    if (message.length > sender.maxPacket()) {
      message = RecordMessage.write(hash(change.get().required("hash").asText()));
    }
    tell(message, now);
    files.keep(own, /* isUrgent= */ true); // A restart must not announce other states for a moment.
  }

  /** Sends a message to all who want to know of the own record, and again soon. */
  private void tell(byte[] message, long now) {
    List<Member> readers = members(own.readers());
    sender.sendFirst(readers, message);
    count(readers, message, now);
    sendOverTcp(readers, message, now);
    repeated = message;
    repeatAt = now + REPEAT_NANOS;
  }

  /** Returns a message that says which record this node has. */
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
        > SMALL_MESSAGE) { // If the path dropped it, the reader requests the record.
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

  private void sendAnswers(long now) {
    NodeRecord last = null;
    JsonObject json = JsonObject.EMPTY;
    while (sending.waitAt(now) == 0) {
      Asked question = nextAsked();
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
        json = last != null && record.equals(last) ? json : record.json(); // Many ask for the same.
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

  private synchronized @Nullable Asked nextAsked() {
    Iterator<Asked> all = asked.values().iterator();
    if (!all.hasNext()) {
      return null;
    }
    Asked next = all.next();
    all.remove();
    return next;
  }

  private long sendQuestions(long now) {
    List<Map.Entry<String, JsonObject>> due = new ArrayList<>();
    boolean hasStarted = false;
    List<String> older = new ArrayList<>();
    long next = WorkerThread.NEVER;
    synchronized (this) {
      for (var all = questions.entrySet().iterator(); all.hasNext(); ) {
        Map.Entry<String, Question> one = all.next();
        String node = one.getKey();
        Question question = one.getValue();
        if (question.due - now <= 0) {
          if (node.equals(self)) {
            all.remove();
            hasStarted = true;
            continue;
          } else if (question.isAnswered
              || (question.isCheck ? !isAlive(node) : question.attempts > 0 && !isMissing(node))) {
            all.remove(); // It has gone, or its tags have changed back.
            continue;
          } else if (question.isCheck && question.attempts == CHECKS) {
            older.add(node);
          }
          boolean isForOther =
              !question.isCheck
                  && question.attempts > QUESTIONS_TO_OWNER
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
      own.record().ifPresent(record -> tell(RecordMessage.write(hash(record.hash())), now));
    }
    due.forEach(one -> sendRequest(one.getKey(), one.getValue(), now));
    for (String node : older) {
      records.remove(node);
      if (own.removeReader(node)) { // Else it may still wait for Serf's key, at its first start.
        unread.put(node, now - MAX_SETTLE_NANOS);
        isUnsaved = true;
      }
    }
    return next;
  }

  private boolean isMissing(String node) {
    return catalog.node(node).map(records::isMissing).orElse(false);
  }

  /** Returns any other node that keeps records; empty if none is known. */
  private String otherThan(String node) {
    List<String> others = new ArrayList<>(own.readers());
    records.all().forEach(record -> others.add(record.node()));
    others.removeIf(name -> name.equals(self) || name.equals(node) || !isAlive(name));
    return others.isEmpty() ? "" : others.get(random.nextInt(others.size()));
  }

  /** Writes the files some time after a change, as more changes may follow. */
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
    own.keepReaders(present);
    tcp.retain(present);
    files.keep(own, /* isUrgent= */ false);
    files.write(records, present);
  }

  /** Ends the thread, and writes what has changed. */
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
