package io.github.serfhandler.service.replication;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.replication.RecordedService.State;
import io.github.serfhandler.testing.HeardReleases;
import io.github.serfhandler.testing.VirtualTime;
import java.net.InetAddress;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.ToIntBiFunction;
import java.util.random.RandomGenerator;

/**
 * A simulated cluster for testing service record replication. The production code maintains the
 * records, while the Serf agents, network, clock and disks are simulated. Events run in time order
 * on one thread.
 *
 * <p>A view is the member list that Serf's gossip has delivered to a group of nodes. Tags reach a
 * view up to a second late. A network partition separates the odd-numbered nodes from the
 * even-numbered ones.
 */
final class RecordCluster extends VirtualTime {
  static final long MILLIS = 1_000_000;

  private static final int MAX_VIEWS = 8;

  /** Interval at which nodes read an unchanged member list, in nanoseconds. */
  private static final long LOOK = 10_000 * MILLIS;

  /** The number of services that fit in the tags. */
  private static final int NAMED = 2;

  private static final System.Logger LOG = System.getLogger("simulation");

  final Random random;
  final List<Peer> peers = new ArrayList<>();
  private final List<View> views = new ArrayList<>();

  /** The fraction of packets that are lost. */
  double loss;

  /** Maximum message delay, in nanoseconds. */
  long maxDelay = 2 * MILLIS;

  boolean isDivided;

  /** The size of the largest packet that gets from one node to another, or -1 if UDP is blocked. */
  ToIntBiFunction<Peer, Peer> pathMtu = (from, to) -> Integer.MAX_VALUE;

  boolean isTcpBlocked;

  /** TCP connections since the start. */
  long connections;

  /** Messages and bytes since the start. */
  long messages;

  long bytes;

  RecordCluster(int nodes, long seed) {
    now = 1; // The time 0 means that no work is scheduled.
    random = new Random(seed);
    for (int i = 0; i < Math.min(nodes, MAX_VIEWS); i++) {
      views.add(new View(i));
    }
    for (int i = 0; i < nodes; i++) {
      peers.add(new Peer(i));
    }
  }

  void later(long nanos, Runnable action) {
    at(now + nanos, action);
  }

  void divide(boolean divided) {
    isDivided = divided;
    peers.forEach(Peer::gossip);
  }

  private boolean isFar(int one, int other) {
    return isDivided && one % 2 != other % 2;
  }

  /** The member list as a group of nodes sees it. */
  private final class View {
    final int number;
    final Map<String, Member> members = new HashMap<>();
    Catalog catalog = Catalog.EMPTY;
    boolean isOld;

    View(int number) {
      this.number = number;
      later(LOOK, this::lookAgain);
    }

    private void lookAgain() {
      show();
      later(LOOK, this::lookAgain);
    }

    void hear(Peer peer) {
      Member last = members.get(peer.name);
      if (peer.status == null || (isFar(number, peer.number) && last == null)) {
        return;
      }
      // A node on the other side of a partition appears as failed, with its last known tags.
      Member next =
          isFar(number, peer.number)
              ? new Member(last.name(), last.addr(), last.port(), last.tags(), MemberStatus.FAILED)
              : peer.member();
      if (!next.equals(members.put(peer.name, next)) && !isOld) {
        isOld = true;
        later(250 * MILLIS, this::show);
      }
    }

    /** Updates the catalog and makes each node that uses this view read it. */
    private void show() {
      isOld = false;
      catalog = catalog.update(List.copyOf(members.values()));
      for (int i = number; i < peers.size(); i += views.size()) {
        peers.get(i).look();
      }
    }
  }

  /** An in-memory replacement for a node's service record files. */
  private static final class Disk extends RecordFiles {
    private String own = "{}";
    private int writes;
    private Runnable onWait = () -> {};
    private final Map<String, NodeRecord> copies = new HashMap<>();

    Disk() {
      super(new FileStore(Clock.systemUTC(), warning -> {}), Path.of("unused"), LOG);
    }

    Disk(Disk from) {
      this();
      own = from.own;
      copies.putAll(from.copies);
    }

    @Override
    LocalRecord restore(NodeRecords into, RandomGenerator random) {
      read(into);
      LocalRecord record = new LocalRecord(JsonValue.parse(own).asObject(), into, random);
      record.record().ifPresent(into::restoreOwn);
      return record;
    }

    @Override
    void keepAtStop(LocalRecord record, NodeRecords records) {
      own = record.text();
    }

    @Override
    void writeCopy(NodeRecords records, String node) {}

    @Override
    void keep(LocalRecord record, boolean isUrgent) {
      writes++;
      own = record.text();
      if (!isUrgent) {
        onWait.run();
      }
    }

    @Override
    void read(NodeRecords into) {
      copies.values().forEach(record -> into.restore(record, List.of(), Instant.now()));
    }

    @Override
    void write(NodeRecords records, Set<String> present) {
      copies.clear();
      records.all().forEach(record -> copies.put(record.node(), record));
    }
  }

  /** A simulated node with a Serf agent and, most of the time, a running serf-handler. */
  final class Peer implements SimpleSender {
    final int number;
    String name;

    /** Receives the node's messages while serf-handler is not running. */
    Consumer<JsonObject> other = message -> {};

    /** The services that are registered with the node's serf-handler. */
    final SortedMap<String, RecordedService> services = new TreeMap<>();

    /** The current tags of the Serf agent. */
    final Map<String, String> tags = new TreeMap<>();

    /** The Serf member status, or null before the node joins. */
    MemberStatus status;

    /** The services that serf-handler last put into its service record. */
    SortedMap<String, RecordedService> told = new TreeMap<>();

    NodeRecords records = new NodeRecords(() -> now);

    /** The small messages that the node has sent, unless the cluster is large. */
    final Deque<JsonObject> sent = new ArrayDeque<>();

    final HeardReleases releases = new HeardReleases();
    private Disk disk = new Disk();
    private RecordExchange exchange;
    private long workAt;
    private long nextTag;

    /** Whether the node runs an older release. */
    boolean isOlder;

    /** Whether a script blocks the event stream of the node's Serf agent. */
    boolean runsScript;

    /** Whether the node behaves like the release that sends short messages only over UDP. */
    boolean lacksTcpFallback;

    /**
     * The longest time for which a slow node waits for the CPU, in nanoseconds; 0 if it is not
     * slow.
     */
    long maxPause;

    /** Until this time, serf-handler neither reads messages nor sends any. */
    long suspendedUntil;

    /** Whether the node's gossip budget reports overload. */
    boolean isOverloaded;

    private long startedAt;

    Peer(int number) {
      this.number = number;
      this.name = "n" + number;
    }

    Member member() {
      return new Member(name, InetAddress.getLoopbackAddress(), 1 + number, tags, status);
    }

    boolean needsMessages() {
      return exchange.isNeeded();
    }

    boolean runs() {
      return exchange != null;
    }

    void gossip() {
      for (View view : views) {
        later(random.nextLong(1_000 * MILLIS), () -> view.hear(this));
      }
    }

    /** Joins the Serf agent without any tags, and starts serf-handler. */
    void join() {
      status = MemberStatus.ALIVE;
      tags.clear();
      gossip();
      start();
    }

    void leave() {
      stop();
      status = MemberStatus.LEFT;
      gossip();
    }

    void start() {
      records = new NodeRecords(() -> now);
      exchange =
          new RecordExchange(
              new Scheduler(Clock.systemUTC(), () -> now), this, releases, records, disk, random);
      nextTag = now;
      startedAt = now;
      later(random.nextLong(300 * MILLIS), this::look);
      isOlder = false;
    }

    /**
     * Downgrades the node to a release that supports neither service record messages nor the {@code
     * record} tag.
     */
    void goBack() {
      stop();
      isOlder = true;
      later(10_000 * MILLIS, () -> peers.forEach(this::tellRelease));
    }

    /** Stands in for the member survey. */
    private void tellRelease(Peer other) {
      if (isOlder && other != this && !isFar(number, other.number)) {
        other.releases.withoutRecords().add(name);
        other.look();
      }
    }

    /**
     * Returns whether other nodes have had time to learn that serf-handler has started, and which
     * release it is.
     */
    boolean isKnown() {
      return now - startedAt > 60_000 * MILLIS;
    }

    /** Stops serf-handler abruptly, as a crash would. */
    void stop() {
      exchange = null;
    }

    RecordExchange exchange() {
      return exchange;
    }

    /** Sets an action that runs whenever the node waits for its disk. */
    void onDisk(Runnable action) {
      disk.onWait = action;
    }

    int recordWrites() {
      return disk.writes;
    }

    void loseFiles() {
      disk = new Disk();
    }

    /** Replaces the node's disk with a copy of another node's disk. */
    void clone(Peer from) {
      disk = new Disk(from.disk);
    }

    /** Sets a tag as a user would do manually. */
    void set(String tag, List<String> entries) {
      tags.put(tag, String.join(",", entries));
      gossip();
      update();
    }

    List<String> entries(String tag) {
      return ServiceRegistration.entries(tags.getOrDefault(tag, ""));
    }

    private void look() {
      if (exchange != null) {
        exchange.updateMembers(name, view().catalog);
        update();
      }
    }

    private View view() {
      return views.get(number % views.size());
    }

    Catalog shown() {
      return records.apply(view().catalog);
    }

    void register(String endpoint, RecordedService service) {
      services.put(endpoint, service);
      update();
    }

    /**
     * Announces all services to the other nodes, and sets the tags at most once every five seconds.
     */
    void update() {
      if (exchange == null) {
        return;
      }
      told = new TreeMap<>();
      List<String> named = new ArrayList<>();
      List<String> down = new ArrayList<>();
      for (String entry : entries("svc")) { // Entries that serf-handler did not create are kept.
        if (!services.containsKey(entry) && !entry.startsWith("shop/")) {
          boolean isDown = entries("down").contains(entry);
          named.add(entry);
          down.addAll(isDown ? List.of(entry) : List.of());
          told.put(entry, service(isDown ? State.FAILS : State.WORKS, true, "", List.of()));
        }
      }
      int left = NAMED;
      for (Map.Entry<String, RecordedService> one : services.entrySet()) {
        RecordedService service = one.getValue();
        boolean isNamed = left-- > 0;
        if (isNamed) {
          named.add(one.getKey());
          down.addAll(service.state().isDown() ? List.of(one.getKey()) : List.of());
        }
        told.put(
            one.getKey(),
            new RecordedService(
                service.state(), isNamed, service.reason(), service.since(), service.metadata()));
      }
      String hash = exchange.local().update(told, /* hasRoomForTag= */ true, Runnable::run);
      Map<String, String> next = new TreeMap<>();
      next.put("svc", String.join(",", named));
      next.put("down", String.join(",", down));
      next.put(Node.RECORD, hash);
      next.values().removeIf(String::isEmpty);
      if (!next.equals(tags)) {
        if (now >= nextTag) {
          nextTag = now + 5_000 * MILLIS;
          tags.clear();
          tags.putAll(next);
          gossip();
        } else {
          later(nextTag - now, this::update);
        }
      }
      wake(0);
    }

    /** Runs an action as soon as the node gets the CPU. */
    private void whenRunning(Runnable action) {
      if (maxPause > 0 && suspendedUntil < now) {
        suspendedUntil = now + random.nextLong(maxPause);
      }
      if (suspendedUntil > now) {
        later(suspendedUntil - now, action);
      } else {
        action.run();
      }
    }

    private void wake(long nanos) {
      long at = now + Math.max(nanos, MILLIS / 20);
      boolean isWaitingForCpu = workAt != 0 && workAt < now && now <= suspendedUntil;
      if (nanos < Duration.ofDays(1).toNanos()
          && (workAt <= now || at < workAt)
          && !isWaitingForCpu) {
        workAt = at;
        later(at - now, () -> whenRunning(() -> work(at)));
      }
    }

    private void work(long scheduledAt) {
      if (workAt == scheduledAt) {
        workAt = 0;
        if (exchange != null) {
          wake(exchange.work());
        }
      }
    }

    @Override
    public void send(Collection<Member> members, byte[] message) {
      if (peers.size() < 100 && message.length < 10_000) {
        sent.add(message(message));
      }
      send(members, message, message.length <= maxPacket());
    }

    @Override
    public void sendOverTcp(Collection<Member> members, byte[] message) {
      if (!lacksTcpFallback) {
        send(members, message, /* isPacket= */ false);
      }
    }

    private void send(Collection<Member> members, byte[] message, boolean isPacket) {
      for (Member member : members) {
        Peer to = peers.get(member.port() - 1);
        connections += isPacket ? 0 : 1;
        messages++;
        bytes += message.length + (isPacket ? 150 : 500);
        boolean arrives =
            isPacket
                ? random.nextDouble() >= loss && message.length <= pathMtu.applyAsInt(this, to)
                : !isTcpBlocked;
        if (arrives && !isFar(number, to.number)) {
          later(
              random.nextLong(maxDelay) + MILLIS / 5,
              () -> to.whenRunning(() -> to.receive(message)));
        }
      }
    }

    /** Delivers a message to this node. */
    void receive(JsonObject message) {
      receive(RecordMessage.write(message));
    }

    private void receive(byte[] message) {
      if (exchange == null) {
        other.accept(message(message));
      } else if (status == MemberStatus.ALIVE && !runsScript) {
        exchange.received(message);
        wake(0);
      }
    }

    @Override
    public int maxPacket() {
      return 1_200;
    }

    @Override
    public boolean isAvailable() {
      return status == MemberStatus.ALIVE;
    }

    @Override
    public boolean isOverloaded() {
      return isOverloaded;
    }

    @Override
    public boolean hasFailed() {
      return false;
    }
  }

  static RecordedService service(State state, boolean isInTags, String reason, List<String> tags) {
    return new RecordedService(
        state, isInTags, reason, 0, new InstanceMetadata(new ServiceMetadata(tags, Map.of())));
  }

  private static JsonObject message(byte[] sent) {
    return RecordMessage.read(RecordMessage.text(sent));
  }
}
