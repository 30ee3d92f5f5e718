package io.github.serfhandler.membership;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.Release;
import io.github.serfhandler.config.sync.PeerFetcher;
import io.github.serfhandler.gossip.PeerMessages;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.util.Addresses;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Finds an absent member that has the name of a joining machine. Thread-safe.
 *
 * <p>A Serf agent never learns of members that failed before it started. So a join consults this
 * node's {@link KnownNodes}, and those of up to {@value #MAX_ASKED} random peers, through direct
 * messages. All joins within five seconds share one round of requests. A name from an earlier round
 * is confirmed with the peer that reported it, so that it is free as soon as it has been removed.
 */
public final class NamesakeFinder {
  /** How long a join waits for peers. Earlier releases never respond. */
  public static final Duration TIMEOUT = Duration.ofMillis(500);

  private static final int MAX_ASKED = 100;
  private static final long ROUND_NANOS = Duration.ofSeconds(5).toNanos();
  private static final String REQUEST = "absent_request";
  private static final String RESPONSE = "absent";

  private record Report(String peer, String address) {}

  private final Supplier<KnownNodes> known;
  private final PeerMessages messages;
  private final Duration timeout;
  private final LongSupplier nanoTime;

  @GuardedBy("this")
  private final Map<String, Report> reports = new HashMap<>();

  @GuardedBy("this")
  private final Set<String> awaited = new HashSet<>();

  @GuardedBy("this")
  private long nextRound;

  @GuardedBy("this")
  private long deadline;

  /**
   * Creates a finder, which also responds to those of other nodes.
   *
   * @param responder sends the responses, because the thread that receives messages must not block
   */
  public NamesakeFinder(
      Supplier<KnownNodes> known,
      PeerMessages messages,
      Executor responder,
      Duration timeout,
      LongSupplier nanoTime) {
    this.known = known;
    this.messages = messages;
    this.timeout = timeout;
    this.nanoTime = nanoTime;
    this.nextRound = nanoTime.getAsLong();
    messages.subscribe(REQUEST, (peer, none) -> responder.execute(() -> respond(peer)));
    messages.subscribe(RESPONSE, this::accept);
  }

  /**
   * Returns the absent member with a name, as failed.
   *
   * @param members the members that may be asked; empty to use only this node's memory
   */
  public Optional<Member> find(String name, List<Member> members) {
    KnownNodes nodes = known.get();
    Optional<String> address = Optional.ofNullable(MembershipReport.absent(nodes).get(name));
    if (address.isEmpty() && !members.isEmpty()) {
      Set<String> peers = new HashSet<>();
      messages.peers().forEach(peer -> peers.add(peer.name()));
      // A node that has just joined does not know the releases of the others yet.
      members.stream()
          .filter(one -> one.status() == MemberStatus.ALIVE && PeerFetcher.address(one) != null)
          .map(Member::name)
          .filter(one -> nodes.release(one) == Release.UNKNOWN && !one.equals(nodes.self()))
          .forEach(peers::add);
      choose(name, peers).forEach(peer -> send(peer, REQUEST, JsonObject.builder()));
      address = await(name);
    }
    return address.flatMap(found -> failedMember(name, found));
  }

  /** Returns the peers to ask now. */
  private synchronized Set<String> choose(String name, Set<String> peers) {
    long now = nanoTime.getAsLong();
    reports.values().removeIf(report -> !peers.contains(report.peer()));
    Set<String> chosen = new HashSet<>();
    if (now - nextRound >= 0 && !peers.isEmpty()) {
      nextRound = now + ROUND_NANOS;
      List<String> shuffled = new ArrayList<>(peers);
      Collections.shuffle(shuffled);
      shuffled.stream().limit(MAX_ASKED).forEach(chosen::add);
    }
    Optional.ofNullable(reports.get(name)).ifPresent(report -> chosen.add(report.peer()));
    if (now - deadline >= 0) {
      awaited.clear();
    }
    chosen.removeAll(awaited);
    if (awaited.addAll(chosen)) {
      deadline = now + timeout.toNanos();
    }
    return chosen;
  }

  private synchronized Optional<String> await(String name) {
    long end = deadline;
    try {
      while (!awaited.isEmpty() && end - nanoTime.getAsLong() > 0) {
        TimeUnit.NANOSECONDS.timedWait(this, end - nanoTime.getAsLong());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    return Optional.ofNullable(reports.get(name)).map(Report::address);
  }

  private void respond(String peer) {
    JsonObject absent = Json.toObject(MembershipReport.absent(known.get()), JsonValue::of);
    send(peer, RESPONSE, JsonObject.builder().put("nodes", absent));
  }

  private void send(String peer, String topic, JsonObject.Builder body) {
    // A message that equals the previous one would be dropped as a retransmission.
    messages.send(peer, topic, body.put("nonce", nanoTime.getAsLong()).build());
  }

  private synchronized void accept(String peer, JsonValue body) {
    reports.values().removeIf(report -> report.peer().equals(peer));
    for (Map.Entry<String, JsonValue> node :
        body.required("nodes").asObject().members().entrySet()) {
      if (reports.size() < KnownNodes.MAX_NODES) {
        reports.put(node.getKey(), new Report(peer, node.getValue().asText()));
      }
    }
    awaited.remove(peer);
    notifyAll();
  }

  private static Optional<Member> failedMember(String name, String address) {
    return Optional.ofNullable(Addresses.parseWithPort(address))
        .filter(at -> at.getPort() > 0)
        .map(at -> new Member(name, at.getAddress(), at.getPort(), Map.of(), MemberStatus.FAILED));
  }
}
