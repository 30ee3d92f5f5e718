package io.github.serfhandler.service.replication;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.memberlist.SerfMessage;
import io.github.serfhandler.schedule.Trigger;
import io.github.serfhandler.schedule.WorkerThread;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.IntSupplier;
import java.util.random.RandomGenerator;

/**
 * Decides which messages about records use TCP although they fit a UDP packet. Thread-safe. All
 * times are those of {@link System#nanoTime}.
 *
 * <ul>
 *   <li>After two unanswered requests, a node sends its request over TCP. Every third request still
 *       uses UDP, in case TCP is what fails.
 *   <li>A request for TCP has an ID that is longer than a packet. The response repeats the ID, so
 *       it uses TCP too, even if it comes from a release without this class.
 *   <li>A node that receives such a request, or the same request three times, also sends its
 *       changes to the requester over TCP, for four probe intervals.
 *   <li>A response over TCP does not show whether UDP works. The requester therefore probes the
 *       node with small requests, by the same rules, until one is answered over UDP.
 * </ul>
 *
 * <p>Example: a firewall drops UDP between lb1 and web1. The third request of lb1 gets the record.
 * From then on, lb1 probes web1 every 30 seconds, so web1 keeps sending its changes over TCP. When
 * the firewall is opened, the next probe is answered over UDP, and both nodes return to UDP.
 */
final class TcpFallback {
  private static final int UDP_ATTEMPTS = 2;

  /** Interval between the requests of one probe. */
  private static final long PAUSE_NANOS = Duration.ofMillis(500).toNanos();

  private static final long MIN_INTERVAL_NANOS = Duration.ofSeconds(30).toNanos();

  /** Limits a node to about one probe a second in a large cluster. */
  private static final long INTERVAL_NANOS_PER_NODE = Duration.ofSeconds(1).toNanos();

  /** Spreads the first probes of all nodes that have just received the same record. */
  private static final long SPREAD_NANOS_PER_NODE = Duration.ofMillis(20).toNanos();

  private static final int INTERVALS_ON_TCP = 4;

  /** After this many probes in a row that only TCP answered, UDP is reported as blocked. */
  private static final int PROBES_TO_REPORT = 2;

  /** A request that is due. */
  record Request(String node, String id) {}

  /** The probes of one node. */
  private static final class Probe {
    String id = "";
    int attempts;
    long due;

    /** How many probes in a row were answered only over TCP. */
    int tcpResponses;

    boolean isAnswered;
  }

  /** The latest request of a node, and how often it has arrived. */
  private record Received(String id, int times) {}

  private final RandomGenerator random;
  private final IntSupplier clusterSize;
  final Trigger tcpResponses = new Trigger();

  @GuardedBy("this")
  private String padding = "";

  @GuardedBy("this")
  private final Map<String, Probe> probes = new TreeMap<>();

  /** Only the thread that receives messages adds entries. */
  private final Map<String, Received> received = new ConcurrentHashMap<>();

  /** Until when each node gets changes over TCP. */
  private final Map<String, Long> tcpUntil = new ConcurrentHashMap<>();

  TcpFallback(RandomGenerator random, IntSupplier clusterSize) {
    this.random = random;
    this.clusterSize = clusterSize;
  }

  /**
   * Returns the ID to send in a request to a node, padded if the request has to use TCP.
   *
   * @param attempt 1 for the first request
   */
  synchronized String requestId(String node, String id, int attempt) {
    Probe probe = probes.get(node);
    boolean usesTcp = attempt > UDP_ATTEMPTS || (probe != null && probe.tcpResponses > 0);
    return usesTcp && attempt % 3 != UDP_ATTEMPTS ? padded(id) : id;
  }

  @GuardedBy("this")
  private String padded(String id) {
    if (padding.isEmpty()) {
      byte[] incompressible = new byte[SerfMessage.MAX_PACKET];
      random.nextBytes(incompressible);
      padding = Base64.getUrlEncoder().withoutPadding().encodeToString(incompressible);
    }
    return id + padding;
  }

  private static boolean isPadded(String id) {
    return id.length() > SerfMessage.MAX_PACKET;
  }

  /** Returns whether a response belongs to the request with this unpadded ID. */
  static boolean matches(String responseId, String requestId) {
    return responseId.startsWith(requestId);
  }

  /**
   * Records a request from another node, and returns whether its response needs TCP. Any other
   * response must use only UDP if it fits a packet, because it may answer a probe.
   */
  boolean requestReceived(String node, String id, long now) {
    boolean needsTcp = isPadded(id);
    if (!needsTcp) {
      Received last = received.get(node);
      int times = last != null && last.id.equals(id) ? last.times + 1 : 1;
      received.put(node, new Received(id, times));
      needsTcp = times > UDP_ATTEMPTS;
    }
    if (needsTcp) {
      tcpUntil.put(node, now + INTERVALS_ON_TCP * interval());
    }
    return needsTcp;
  }

  /** Returns whether changes for a node have to be sent over TCP, in addition to UDP. */
  boolean needsTcp(String node, long now) {
    Long until = tcpUntil.get(node);
    return until != null && until - now > 0;
  }

  /** Starts to probe a node whose response arrived over TCP, unless it is probed already. */
  synchronized void startProbing(String node, long now) {
    if (!probes.containsKey(node)) {
      Probe probe = new Probe();
      probe.id = LocalRecord.secret(random);
      probe.due =
          now + PAUSE_NANOS + random.nextLong(clusterSize.getAsInt() * SPREAD_NANOS_PER_NODE + 1);
      probes.put(node, probe);
    }
  }

  /** Records a response if it belongs to a probe, and returns whether it does. */
  boolean probeAnswered(String node, String id) {
    synchronized (this) {
      Probe probe = probes.get(node);
      if (probe == null || !matches(id, probe.id)) {
        return false;
      }
      if (!isPadded(id)) {
        probes.remove(node);
      } else if (!probe.isAnswered) {
        probe.isAnswered = true;
        probe.tcpResponses++;
      }
    }
    tcpResponses.fire();
    return true;
  }

  /** Ends the probes of a node. */
  synchronized void stopProbing(String node) {
    probes.remove(node);
  }

  /** Returns the probe requests to send now. */
  synchronized List<Request> dueProbes(long now) {
    List<Request> due = new ArrayList<>();
    for (Map.Entry<String, Probe> entry : probes.entrySet()) {
      Probe probe = entry.getValue();
      if (probe.due - now > 0) {
        continue;
      }
      if (probe.attempts > UDP_ATTEMPTS) {
        probe.tcpResponses = probe.isAnswered ? probe.tcpResponses : 0;
        probe.isAnswered = false;
        probe.attempts = 0;
        probe.id = LocalRecord.secret(random);
      }
      boolean usesTcp = ++probe.attempts > UDP_ATTEMPTS;
      probe.due = now + (usesTcp ? interval() : PAUSE_NANOS);
      due.add(new Request(entry.getKey(), usesTcp ? padded(probe.id) : probe.id));
    }
    return due;
  }

  /** Returns the nanoseconds until the next probe request, or {@link WorkerThread#NEVER}. */
  synchronized long nextProbeIn(long now) {
    long next = WorkerThread.NEVER;
    for (Probe probe : probes.values()) {
      next = Math.min(next, Math.max(0, probe.due - now));
    }
    return next;
  }

  private long interval() {
    return Math.max(MIN_INTERVAL_NANOS, clusterSize.getAsInt() * INTERVAL_NANOS_PER_NODE);
  }

  /** Returns the nodes that respond over TCP but not over UDP, sorted by name. */
  synchronized List<String> nodesWithoutUdp() {
    return probes.entrySet().stream()
        .filter(entry -> entry.getValue().tcpResponses >= PROBES_TO_REPORT)
        .map(Map.Entry::getKey)
        .toList();
  }

  /** Forgets the requests of nodes that are no longer members. */
  void retain(Set<String> members) {
    received.keySet().retainAll(members);
    tcpUntil.keySet().retainAll(members);
  }
}
