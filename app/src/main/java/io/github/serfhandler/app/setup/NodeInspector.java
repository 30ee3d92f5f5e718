package io.github.serfhandler.app.setup;

import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsException;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.config.sync.PeerFetcher;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.membership.JoinEndpoint;
import io.github.serfhandler.membership.NodeIdentity;
import io.github.serfhandler.schedule.Poller;
import io.github.serfhandler.service.registry.ServiceMonitor;
import io.github.serfhandler.util.ConnectProbe;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;

/**
 * Reads the current state of this machine's Serf agent and daemon, and changes nothing. Confined to
 * one thread.
 */
public final class NodeInspector {
  static final Duration POLL_INTERVAL = Duration.ofMillis(200);
  private static final Duration ANNOUNCE_TIMEOUT = Duration.ofSeconds(10);

  private final Optional<NodeSetup> saved;

  /**
   * Loads the settings with the given secrets. Each query does so, because a setup changes them.
   */
  private final Function<List<Setting<?>>, Settings> loader;

  NodeInspector(Optional<NodeSetup> saved, Function<List<Setting<?>>, Settings> loader) {
    this.saved = saved;
    this.loader = loader;
  }

  private Settings settings() {
    return loader.apply(List.of());
  }

  /** Creates a client for the Serf agent, which must have been set up. */
  public SerfClient client() {
    return Factories.client(loader.apply(List.of(SettingsTable.RPC_AUTH)));
  }

  /**
   * Returns whether the Serf agent runs and sees another alive member. An agent that has lost its
   * address still lists the others as alive for a while, which does not count.
   */
  public boolean hasPeers() throws IOException {
    NetworkInterfaces interfaces = NetworkInterfaces.local();
    boolean isStranded =
        saved.flatMap(setup -> setup.advertise().last()).isPresent()
            && self().map(Member::addr).flatMap(interfaces::find).isEmpty();
    return !isStranded && !peers().isEmpty();
  }

  /** Returns the other alive members in random order; none if the Serf agent cannot be queried. */
  public List<Member> peers() {
    try (SerfClient client = client()) {
      String name = client.stats().agentName();
      List<Member> peers = new ArrayList<>(client.members());
      peers.removeIf(one -> one.status() != MemberStatus.ALIVE || one.name().equals(name));
      Collections.shuffle(peers);
      return peers;
    } catch (SerfException | SettingsException e) {
      return List.of();
    }
  }

  /** Returns the other nodes as the daemon has saved them. */
  public KnownNodes knownNodes() {
    return new AgentClient(settings()).knownNodes();
  }

  /** Returns the identity that the daemon has saved. */
  public Optional<NodeIdentity> identity() {
    return identity(settings());
  }

  /** Returns the identity that the daemon with these settings has saved. */
  public static Optional<NodeIdentity> identity(Settings settings) {
    return new AgentClient(settings)
        .saved(NodeIdentity.FILE, Optional.empty(), json -> Optional.of(NodeIdentity.parse(json)));
  }

  /** Returns this node as its Serf agent lists it; empty if the agent cannot be queried. */
  public Optional<Member> self() {
    try (SerfClient client = client()) {
      String name = client.stats().agentName();
      return client.members().stream().filter(member -> member.name().equals(name)).findAny();
    } catch (SerfException | SettingsException e) {
      return Optional.empty();
    }
  }

  boolean isDaemonReady(Settings settings) {
    if (!new AgentClient(settings).isRunning()) {
      return false;
    }
    if (!settings.value(SettingsTable.EVENTS) || !settings.value(SettingsTable.CONFIG_SYNC)) {
      return true; // With these settings, the daemon has no peer port.
    }
    // The daemon announces its peer port after it has read the members for the first time.
    // A firewall may drop the connection, which the member's check of the ports reports better.
    return self()
        .map(PeerFetcher::address)
        .map(port -> ConnectProbe.failures(Map.of("", port), POLL_INTERVAL))
        .filter(failures -> !failures.containsValue(ConnectProbe.REFUSED))
        .isPresent();
  }

  /**
   * Waits briefly until the daemon has announced its services to a new Serf agent. A timeout is no
   * error, because a service is announced only after its first check.
   */
  public void awaitAnnounced() throws InterruptedException {
    Poller poller = new Poller(ANNOUNCE_TIMEOUT, POLL_INTERVAL);
    long registered =
        new AgentClient(settings())
            .status(ServiceMonitor.STATUS_FILE, 0L, NodeInspector::countServices);
    poller.await(() -> registered == 0 || announced() >= registered);
  }

  /** Counts the endpoints. The entry for the checks of the node has no product. */
  private static long countServices(JsonValue checks) {
    return checks.required("services").asArray().elements().stream()
        .map(one -> one.required("service").asText())
        .filter(endpoint -> endpoint.contains("/"))
        .distinct()
        .count();
  }

  /** Returns the number of instances in this node's tags and service record. */
  public int announced() {
    return self()
        .map(self ->
            JoinEndpoint.servicesOf(self.name(), Factories.catalog(settings(), List.of(self))))
        .orElse(0);
  }
}
