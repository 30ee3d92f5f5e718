package io.github.serfhandler.app.setup;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.dev.Executables;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Origin;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsException;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.config.sync.PeerFetcher;
import io.github.serfhandler.config.sync.PeerSecret;
import io.github.serfhandler.discovery.GuardStateFile;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.handler.dispatch.MembersFile;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.membership.JoinEndpoint;
import io.github.serfhandler.membership.Keyring;
import io.github.serfhandler.membership.NodeIdentity;
import io.github.serfhandler.service.registry.ServiceMonitor;
import io.github.serfhandler.util.ConnectProbe;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BooleanSupplier;

/**
 * This machine as a node that {@code init} or {@code join} sets up: its Serf agent, its daemon and
 * their {@link NodeFiles}. Confined to one thread.
 */
public final class NodeInstaller {
  /** The name of the transactions that set up or remove a node. */
  public static final String TRANSACTION = "node";

  private static final Duration SERF_TIMEOUT = Duration.ofSeconds(30);
  private static final Duration DAEMON_TIMEOUT = Duration.ofSeconds(90);
  private static final Duration POLL_INTERVAL = Duration.ofMillis(200);
  private static final Duration ANNOUNCE_TIMEOUT = Duration.ofSeconds(10);

  private final Machine machine;
  private final Optional<NodeSetup> saved;
  private final boolean isMember;
  private final boolean hasDocker;

  /** Reads what earlier commands have set up. */
  public NodeInstaller(Machine machine) throws IOException {
    this.machine = machine;
    this.saved = NodeSetup.read(machine.path(NodeFiles.SETUP));
    this.isMember =
        Files.exists(machine.path(NodeFiles.SERF_CONFIG))
            || Files.exists(machine.path(NodeFiles.KEYRING));
    this.hasDocker = Files.exists(machine.path(NodeFiles.DOCKER_UNIT_DROP_IN));
  }

  /** Returns whether an earlier command has given the service access to the Docker socket. */
  public boolean hasDocker() {
    return hasDocker;
  }

  /** Finds the Docker socket, and fails if there is none that the service could use. */
  public DockerSocket dockerSocket() throws IOException {
    return DockerSocket.find(machine, settings().get(SettingsTable.DOCKER_SOCKET));
  }

  /** Returns whether this machine was set up, at least in part, and has not left since. */
  public boolean isMember() {
    return isMember;
  }

  /** Returns the choices of the last setup, even if the machine has left that cluster. */
  public Optional<NodeSetup> lastSetup() {
    return saved;
  }

  /** Returns the choices with which this machine is a member; empty if it is none. */
  public Optional<NodeSetup> setup() {
    return saved.filter(any -> isMember);
  }

  /** Returns the keys of this machine; empty if it has none or the file is damaged. */
  public Optional<Keyring> keyring() throws IOException {
    try {
      return machine.read(NodeFiles.KEYRING).map(Keyring::parse);
    } catch (IllegalArgumentException e) {
      return Optional.empty();
    }
  }

  /** Returns the name that Serf uses for a choice, which is empty for the host name. */
  public String nodeName(String choice) throws IOException {
    return choice.isEmpty() ? machine.read("/proc/sys/kernel/hostname").orElse("").strip() : choice;
  }

  /** Returns the choice of a name to save. A container keeps its first host name when replaced. */
  public String nameToSave(String choice) throws IOException {
    return machine.isContainer() ? nodeName(choice) : choice;
  }

  /** Loads the settings of the service, without reading any secret. */
  public Settings settings() {
    return settings(List.of());
  }

  private Settings settings(List<Setting<?>> used) {
    return ofService(
        SettingsLoader.load(
            // In a container, the daemon has the same environment as this process.
            machine.isContainer() ? System.getenv() : Map.of(),
            Map.of(),
            machine.path(NodeFiles.SETTINGS),
            used,
            /* acceptsInsecureFile= */ false));
  }

  /** Resolves a relative {@code conf_dir} as the service does, against its working directory. */
  Settings ofService(Settings settings) {
    Path confDir = machine.path(NodeFiles.CONF_DIR);
    if (settings.origin(SettingsTable.CONF_DIR).source() != Origin.Source.DEFAULT) {
      confDir = confDir.resolve(settings.value(SettingsTable.CONF_DIR));
    }
    return settings.with(SettingsTable.CONF_DIR, confDir, NodeFiles.SETTINGS);
  }

  /** Creates a client for the Serf agent, which must have been set up. */
  public SerfClient client() {
    return Factories.client(settings(List.of(SettingsTable.RPC_AUTH)));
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
    return new AgentClient(settings()).saved(KnownNodes.FILE, KnownNodes.NONE, KnownNodes::parse);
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

  /**
   * Returns whether this is a container that is a member under this name and is about to start its
   * services. It will reconnect to the nodes that it remembers.
   */
  public boolean isRestartingContainer(String name) throws InterruptedException {
    return machine.isContainer()
        && setup().map(NodeSetup::name).equals(Optional.of(name))
        && machine.isEnabled(NodeFiles.DAEMON_UNIT)
        && !machine.isActive(NodeFiles.SERF_UNIT);
  }

  /** Makes the checks that need no address, so that they can precede any request to a member. */
  public void requireUsable() throws IOException {
    Path unused = serfProgram();
    Preflight.requireNoOverrides(settings());
    if (!isMember) {
      Preflight.requireNoSerfConfiguration(machine);
    }
  }

  private Path serfProgram() {
    // Root's PATH may lack these directories, for example in cloud-init or under sudo.
    String path = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:" + System.getenv("PATH");
    return Executables.find("serf", Map.of("PATH", path))
        .orElseThrow(
            () ->
                new FailedException(
                    "the program serf is not installed; see \"Other systems\" on the page \"Install\" of the manual, or on Debian run: apt install serf"));
  }

  /**
   * Writes the files, and starts or restarts the services that have to read them.
   *
   * @param docker the socket for container discovery; empty to leave that as it is
   */
  public void install(
      Transaction transaction, NodeSetup setup, Keyring keyring, Optional<DockerSocket> docker)
      throws IOException, InterruptedException {
    if (!isMember) {
      Preflight.requireNoCluster(
          machine, settings().value(SettingsTable.RPC_ADDR), setup.advertise().address().ip());
      transaction.stop(NodeFiles.DAEMON_UNIT);
      if (!transaction.isDryRun()) {
        int peerPort =
            settings()
                .get(SettingsTable.PEER_LISTEN)
                .map(InetSocketAddress::getPort)
                .orElse(NodeFiles.PEER_PORT);
        Preflight.requireFreeTcp(setup.advertise().address().ip(), peerPort);
        forgetNodes();
        transaction.keepEmptyOnRollback(settings().value(SettingsTable.CONF_DIR));
      }
    }

    String rpcKey =
        machine
            .read(NodeFiles.RPC_KEY)
            .map(String::strip)
            .filter(key -> !key.isEmpty())
            .orElseGet(PeerSecret::generate);
    // The order lets the same command continue after an interruption at any point.
    transaction.write(NodeFiles.setup(setup));
    boolean isKeyringChanged = !keyring().equals(Optional.of(keyring));
    boolean isSerfChanged = transaction.write(keyringFile(keyring, isKeyringChanged));
    boolean isDaemonChanged = transaction.write(NodeFiles.rpcKey(rpcKey));
    isSerfChanged |= transaction.write(NodeFiles.serfConfig(setup, rpcKey));
    if (!machine.isContainer()) {
      isSerfChanged |= transaction.write(NodeFiles.serfUnit(serfProgram()));
    }
    isDaemonChanged |= transaction.write(NodeFiles.dropIn());
    if (docker.isPresent()) {
      isDaemonChanged |= transaction.write(NodeFiles.dockerUnitDropIn(docker.get()));
      isDaemonChanged |= transaction.write(NodeFiles.dockerDropIn(docker.get()));
    }
    if (machine.read(NodeFiles.SETTINGS).orElse("").isEmpty()) {
      // The unit does not start without this file.
      transaction.write(SystemFile.of(NodeFiles.SETTINGS, "# Settings of serf-handler.\n"));
    }
    // The agent may predate its configuration, for example after a change of the host name.
    String name = nodeName(setup.name());
    isSerfChanged |= isMember && self().filter(running -> !running.name().equals(name)).isPresent();
    transaction.start(NodeFiles.SERF_UNIT, isSerfChanged);
    if (!transaction.isDryRun()) {
      await(NodeFiles.SERF_UNIT, "start", SERF_TIMEOUT, () -> self().isPresent());
    }
    transaction.start(NodeFiles.DAEMON_UNIT, isDaemonChanged);
    if (!transaction.isDryRun()) {
      Settings settings = settings();
      await(NodeFiles.DAEMON_UNIT, "start", DAEMON_TIMEOUT, () -> isDaemonReady(settings));
    }
  }

  /** Returns the keyring file. Unchanged keys keep their text, which Serf may have reformatted. */
  private SystemFile keyringFile(Keyring keyring, boolean isChanged) throws IOException {
    return NodeFiles.keyring(
        isChanged ? keyring.json() : machine.read(NodeFiles.KEYRING).orElseThrow());
  }

  /** Makes both services start at boot. */
  public void enable(Transaction transaction) throws IOException, InterruptedException {
    transaction.enable(NodeFiles.SERF_UNIT);
    transaction.enable(NodeFiles.DAEMON_UNIT);
  }

  /**
   * Deletes the nodes and instances that the stopped daemon remembers. In another cluster, it would
   * miss those nodes and keep their instances in rotation.
   */
  public void forgetNodes() {
    Path confDir = settings().value(SettingsTable.CONF_DIR);
    System.Logger log = System.getLogger(NodeInstaller.class.getPackageName());
    for (String name :
        List.of(
            KnownNodes.FILE,
            GuardStateFile.NAME,
            MembersFile.NAME,
            NodeIdentity.FILE,
            NodeAddress.FILE)) {
      new StateFile(Factories.store(notice -> {}), confDir, name, log).remove();
    }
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

  private boolean isDaemonReady(Settings settings) {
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

  /** Waits until the daemon has saved the address of another node, with which it can rejoin. */
  public void awaitRemembered(String node) throws InterruptedException {

    await(
        NodeFiles.DAEMON_UNIT,
        "save the list of nodes",
        DAEMON_TIMEOUT,
        () -> knownNodes().nodes().containsKey(node));
  }

  /**
   * Waits briefly until the daemon has announced its services to a new Serf agent. A timeout is no
   * error, because a service is announced only after its first check.
   */
  public void awaitAnnounced() throws InterruptedException {
    long end = System.nanoTime() + ANNOUNCE_TIMEOUT.toNanos();
    long registered =
        new AgentClient(settings())
            .status(ServiceMonitor.STATUS_FILE, 0L, NodeInstaller::countServices);
    while (registered > 0 && announced() < registered && end - System.nanoTime() > 0) {
      Thread.sleep(POLL_INTERVAL.toMillis());
    }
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
        .map(
            self ->
                JoinEndpoint.servicesOf(
                    self.name(), Factories.records(settings()).apply(Catalog.of(List.of(self)))))
        .orElse(0);
  }

  private void await(String unit, String action, Duration timeout, BooleanSupplier isDone)
      throws InterruptedException {
    long begin = System.nanoTime();
    int restarts = machine.restarts(unit);
    while (!isDone.getAsBoolean()) {
      boolean isLate = System.nanoTime() - begin > timeout.toNanos();
      if (isLate || machine.restarts(unit) > restarts + 1) {
        throw new FailedException(
            "%s did not %s%s; %s"
                .formatted(
                    machine.unitName(unit),
                    action,
                    isLate ? " within " + timeout.toSeconds() + " s" : "",
                    machine.isContainer()
                        ? "see the container's log"
                        : "its log ends with: " + machine.lastLog(unit)));
      }
      Thread.sleep(POLL_INTERVAL.toMillis());
    }
  }
}
