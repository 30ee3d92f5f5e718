package io.github.serfhandler.app.doctor;

import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.membership.MemberChecks;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.config.sync.PeerFetcher;
import io.github.serfhandler.membership.JoinClient;
import io.github.serfhandler.membership.JoinException;
import io.github.serfhandler.membership.Keyring;
import io.github.serfhandler.membership.KeyringFile;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.ConnectProbe;
import io.github.serfhandler.util.Names;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Asks other members to connect to the gossip port and the peer port of this node, as {@code join}
 * does. Stateless.
 *
 * <p>A blocked port is a failure if no member reaches all ports, and otherwise a warning, because
 * the cause may then be at the member. A firewall usually still allows outgoing connections, so
 * members that seem to have failed are asked too.
 */
final class InboundPortCheck {
  static final String SUBJECT = "ports";

  /** The number of members that are asked, because one member's view is not the cluster's. */
  private static final int WITNESSES = 3;

  /** The number of members among which those that accept a connection are chosen. */
  private static final int CANDIDATES = 20;

  private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(2);

  /** Longer than a member needs to find all ports blocked. */
  private static final long TIMEOUT_SECONDS = 10;

  private InboundPortCheck() {}

  static void run(Settings settings, Optional<AgentChecks.Report> agent, Findings found) {
    Optional<Path> file = settings.get(SettingsTable.KEYRING_FILE);
    if (file.isEmpty()) {
      notTested("the setting keyring_file, which init and join set, is missing", found);
      return;
    }
    Keyring keyring;
    try {
      keyring = KeyringFile.open(file.get()).current();
    } catch (IOException e) {
      notTested("cannot read " + e.getMessage() + "; the test needs root", found);
      return;
    }
    List<Member> members = agent.map(AgentChecks.Report::members).orElse(List.of());
    Member self = agent.flatMap(AgentChecks.Report::self).orElse(null);
    if (self == null || found.isReported("", ProblemCode.NODE_ADDRESS_LOST)) {
      notTested("the Serf agent is unavailable or has lost its address", found);
      return;
    }
    Map<String, InetSocketAddress> candidates = candidates(settings, members, self.name());
    if (candidates.isEmpty()) {
      notTested("this node knows no other member with a peer port", found);
      return;
    }
    Map<String, InetSocketAddress> witnesses = new LinkedHashMap<>(candidates);
    witnesses.keySet().removeAll(ConnectProbe.failures(candidates, CONNECT_TIMEOUT).keySet());
    InetSocketAddress serf = new InetSocketAddress(self.addr(), self.port());
    int peerPort = listeningPeerPort(self);
    Map<String, List<String>> blocked = ask(witnesses, keyring, serf, peerPort);
    if (blocked.isEmpty()) {
      notTested(
          "the request to %s failed; a member must be reachable, and run a current serf-handler with the same gossip key and time"
              .formatted(Names.of(candidates.keySet())),
          found);
    } else {
      report(blocked, serf, peerPort, found);
    }
  }

  private static void notTested(String reason, Findings found) {
    found.skip(SUBJECT, "not tested from other machines: " + reason);
  }

  /** Returns the peer ports of other nodes: alive ones, then those that failed last. */
  private static Map<String, InetSocketAddress> candidates(
      Settings settings, List<Member> members, String self) {
    KnownNodes known = new AgentClient(settings).knownNodes();
    long now = System.currentTimeMillis();
    List<Member> sorted = new ArrayList<>(members);
    Collections.shuffle(sorted);
    sorted.sort(
        Comparator.comparing((Member one) -> one.status() != MemberStatus.ALIVE)
            .thenComparing(one -> known.failedFor(one.name(), now)));
    Map<String, InetSocketAddress> unlisted = new TreeMap<>(known.addressesOfMembers());
    Map<String, InetSocketAddress> ports = new LinkedHashMap<>();
    for (Member one : sorted) {
      unlisted.remove(one.name());
      InetSocketAddress port = PeerFetcher.address(one);
      if (port != null && one.status() != MemberStatus.LEFT && !one.name().equals(self)) {
        ports.put(one.name(), port);
      }
    }
    // A restarted Serf agent has forgotten the tags, but nodes usually have the same peer port.
    settings
        .get(SettingsTable.PEER_LISTEN)
        .ifPresent(own ->
            unlisted.forEach((name, serf) ->
                ports.put(name, new InetSocketAddress(serf.getAddress(), own.getPort()))));
    ports.keySet().retainAll(ports.keySet().stream().limit(CANDIDATES).toList());
    return ports;
  }

  /** Returns this node's peer port; 0 if nothing listens there, which is no firewall's fault. */
  private static int listeningPeerPort(Member self) {
    InetSocketAddress port = PeerFetcher.address(self);
    return port == null
            || ConnectProbe.failures(Map.of("", port), CONNECT_TIMEOUT)
                .containsValue(ConnectProbe.REFUSED)
        ? 0
        : port.getPort();
  }

  /** Asks members concurrently, and returns the blocked ports for each member that responds. */
  private static Map<String, List<String>> ask(
      Map<String, InetSocketAddress> members,
      Keyring keyring,
      InetSocketAddress serf,
      int peerPort) {
    JoinClient client = MemberChecks.client(keyring);
    Map<String, CompletableFuture<Optional<List<String>>>> responses = new TreeMap<>();
    for (var member : members.entrySet().stream().limit(WITNESSES).toList()) {
      responses.put(
          member.getKey(),
          CompletableFuture.supplyAsync(
                  () -> blockedFrom(client, member.getValue(), serf, peerPort),
                  task -> new Thread(task, "port-check").start())
              .completeOnTimeout(Optional.empty(), TIMEOUT_SECONDS, TimeUnit.SECONDS));
    }
    Map<String, List<String>> blocked = new TreeMap<>();
    responses.forEach((name, one) -> one.join().ifPresent(ports -> blocked.put(name, ports)));
    return blocked;
  }

  private static Optional<List<String>> blockedFrom(
      JoinClient client, InetSocketAddress member, InetSocketAddress serf, int peerPort) {
    try {
      return Optional.of(client.blockedFrom(member, serf, peerPort));
    } catch (JoinException e) {
      return Optional.empty(); // Its advice is about join tokens, and another member is enough.
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return Optional.empty();
    }
  }

  /** Reports one finding for each group of members with the same result. */
  static void report(
      Map<String, List<String>> blocked, InetSocketAddress serf, int peerPort, Findings found) {
    Map<String, List<String>> byPorts = new TreeMap<>();
    blocked.forEach((name, ports) ->
        byPorts.computeIfAbsent(String.join(", ", ports), same -> new ArrayList<>()).add(name));
    String host = Addresses.text(serf.getAddress());
    List<String> reaching = byPorts.remove("");
    if (reaching != null) {
      found.ok(
          SUBJECT,
          "%s can reach this machine at %s on %d/tcp, %d/udp%s"
              .formatted(
                  Names.of(reaching),
                  host,
                  serf.getPort(),
                  serf.getPort(),
                  peerPort == 0 ? "" : ", " + peerPort + "/tcp"));
    }
    byPorts.forEach((ports, names) ->
        found.add(
            new Findings.Check(
                reaching == null ? Findings.Result.FAIL : Findings.Result.WARN,
                SUBJECT,
                "%s cannot reach this machine at %s on %s".formatted(Names.of(names), host, ports),
                "allow this traffic in the firewalls between all nodes",
                "")));
    if (peerPort == 0) {
      found.skip(SUBJECT, "the peer port was not tested, because no daemon is listening on it");
    }
  }
}
