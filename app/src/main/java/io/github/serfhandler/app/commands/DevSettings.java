package io.github.serfhandler.app.commands;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.dev.DevCluster;
import io.github.serfhandler.app.settings.LocalPorts;
import io.github.serfhandler.app.settings.Secret;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.setup.NodeFiles;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.config.sync.PeerSecret;
import io.github.serfhandler.files.StateFile;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalInt;
import java.util.Set;

/** Derives the settings of a development node from those that the user has given. Stateless. */
final class DevSettings {
  private static final int DNS_PORT = 8600;

  /** The default port of Consul's HTTP API, where Consul clients expect it. */
  private static final int API_PORT = 8500;

  private static final int PEER_PORT = 18946;

  /** The variables that the launcher applies. */
  private static final Set<String> LAUNCHER = Set.of("SERF_HANDLER_HEAP", "SERF_HANDLER_JAVA_HOME");

  private DevSettings() {}

  /**
   * Returns settings that point to the first private Serf agent, and enable the DNS server, the
   * HTTP API and its keys. With several nodes, they also enable the peer port.
   */
  static Settings of(Settings settings, DevCluster cluster) throws IOException {
    InetSocketAddress agent = cluster.nodes().get(0).rpcAddr();
    // Derive the ports from the RPC address, so that clusters that start concurrently try different
    // ports.
    InetSocketAddress usual =
        new InetSocketAddress(InetAddress.getLoopbackAddress(), DevCluster.FIRST_RPC_PORT);
    int offset = Math.floorMod(agent.hashCode() - usual.hashCode(), DNS_PORT - API_PORT);
    if (offset == 0 && hasInstalledNode()) {
      // Local applications must not reach this node while the installed daemon is stopped.
      offset = 1;
    }
    Settings own = settings.withRpcAddr(agent, "--dev");
    // The example services have no listeners, so disable reachability checks.
    if (own.get(SettingsTable.USES).isEmpty()) {
      own = own.with(SettingsTable.USES, List.of(), "--dev");
    }
    if (own.isDefault(SettingsTable.API_KV)) {
      own = own.with(SettingsTable.API_KV, true, "--dev");
    }
    if (isThrowaway(own, !cluster.hasExamples())) {
      own =
          own.with(SettingsTable.CONF_DIR, cluster.directory().resolve(DevCluster.FIRST), "--dev");
    }
    if (cluster.nodes().size() > 1) {
      Secret secret = own.get(SettingsTable.PEER_SECRET).orElse(new Secret(PeerSecret.generate()));
      own = own.with(SettingsTable.PEER_SECRET, secret, "--dev");
      own = withPort(own, SettingsTable.PEER_LISTEN, PEER_PORT + offset);
    }
    own = withPort(own, SettingsTable.DNS_LISTEN, DNS_PORT + offset);
    return withPort(own, SettingsTable.API_LISTEN, API_PORT + offset);
  }

  /**
   * Returns the port at which the other nodes serve the HTTP API, so that applications can register
   * there. They serve no API if the user has moved or restricted that of the first node.
   */
  static OptionalInt otherApiPort(Settings given, Settings derived) {
    return given.get(SettingsTable.API_LISTEN).isEmpty()
            && given.get(SettingsTable.API_TOKEN).isEmpty()
            && derived.value(SettingsTable.API_KV)
        ? OptionalInt.of(derived.value(SettingsTable.API_LISTEN).getPort())
        : OptionalInt.empty();
  }

  private static boolean hasInstalledNode() {
    return Files.exists(Path.of(NodeFiles.SETUP))
        || Files.exists(Path.of(NodeFiles.CONF_DIR, StateFile.FOLDER, KnownNodes.FILE));
  }

  /** Sets a listen address to a free loopback port, unless it is already configured. */
  private static Settings withPort(Settings own, Setting<InetSocketAddress> listen, int port)
      throws IOException {
    return own.get(listen).isPresent()
        ? own
        : own.with(listen, DevCluster.freeAddress(port), "--dev");
  }

  /** Returns the products of an empty node. The default is Consul's default datacenter. */
  static List<String> products(Settings settings) {
    List<String> named = new ArrayList<>(settings.get(SettingsTable.PRODUCTS).orElse(List.of()));
    named.remove("*");
    return named.isEmpty() ? List.of("dc1") : named;
  }

  /** Returns whether the node's data is deleted when it stops. */
  static boolean isThrowaway(Settings settings, boolean isEmpty) {
    return isEmpty && settings.isDefault(SettingsTable.CONF_DIR);
  }

  /**
   * Fails if a real node keeps its data in the directory, even if that node is stopped. The parent
   * directory is checked too, because a real node takes each of its subdirectories for a product.
   */
  static void requireOwnDirectory(Settings settings) {
    Path own = settings.confDir().toAbsolutePath().normalize();
    for (Path directory : List.of(own, Objects.requireNonNullElse(own.getParent(), own))) {
      String owner =
          new AgentClient(settings.with(SettingsTable.CONF_DIR, directory, "--dev"))
              .knownNodes()
              .self();
      if (!owner.isEmpty() && !owner.equals(DevCluster.FIRST)) {
        throw new FailedException(
            "cannot start a development node in %s: %s holds the data of the node %s; choose another directory with --conf-dir"
                .formatted(own, directory, SafeText.quote(owner)));
      }
    }
  }

  /** Returns the warnings about ignored variables, unknown products, and an API on the network. */
  static List<String> warnings(
      Settings settings, DevCluster cluster, Map<String, String> environment) {
    List<String> warnings = new ArrayList<>();
    List<String> ignored =
        environment.entrySet().stream()
            .filter(one -> !one.getValue().isEmpty() && !LAUNCHER.contains(one.getKey()))
            .map(Map.Entry::getKey)
            .filter(name -> name.startsWith("SERF_HANDLER_") || name.startsWith("SERF_RPC_"))
            .sorted()
            .toList();
    if (!ignored.isEmpty()) {
      warnings.add(
          "--dev ignores %s, because the environment may describe a real node; use the corresponding options instead"
              .formatted(SafeText.escape(String.join(", ", ignored))));
    }
    List<String> products = settings.get(SettingsTable.PRODUCTS).orElse(List.of());
    if (cluster.hasExamples() && !Set.of("shop", "blog", "*").containsAll(products)) {
      warnings.add(
          "the example nodes belong only to shop and blog; for other products, add --empty");
    }
    InetSocketAddress api = settings.value(SettingsTable.API_LISTEN);

    if (settings.get(SettingsTable.API_TOKEN).isEmpty() && !LocalPorts.isLoopback(api)) {
      warnings.add(
          "everyone who can reach %s can change this development node; to restrict that, add --api-token-file"
              .formatted(settings.text(SettingsTable.API_LISTEN)));
    }
    return warnings;
  }
}
