package io.github.serfhandler.app.setup;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.dev.Executables;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsException;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.config.sync.PeerSecret;
import io.github.serfhandler.discovery.GuardStateFile;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.handler.dispatch.MembersFile;
import io.github.serfhandler.membership.Keyring;
import io.github.serfhandler.membership.NodeIdentity;
import io.github.serfhandler.schedule.Poller;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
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

  private final Machine machine;
  private final Optional<NodeSetup> saved;
  private final boolean isMember;
  private final boolean hasDocker;
  private final NodeInspector inspector;

  /** Reads what earlier commands have set up. */
  public NodeInstaller(Machine machine) throws IOException {
    this.machine = machine;
    this.saved = NodeSetup.read(machine.path(NodeFiles.SETUP));
    this.isMember =
        Files.exists(machine.path(NodeFiles.SERF_CONFIG))
            || Files.exists(machine.path(NodeFiles.KEYRING));
    this.hasDocker = Files.exists(machine.path(NodeFiles.DOCKER_UNIT_DROP_IN));
    this.inspector = new NodeInspector(saved, this::settings);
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

  /** Returns whether this machine was set up with a secret, and has never met another member. */
  public boolean isWaiting() {
    return setup().filter(one -> !one.isFounder() && !one.seeds().isEmpty()).isPresent()
        && inspector.identity().filter(NodeIdentity::hasJoined).isEmpty()
        && inspector.peers().isEmpty();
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

  /** Loads the settings of the service with the RPC key, and ignores those that are invalid. */
  public Settings validSettings() {
    try {
      return settings(List.of(SettingsTable.RPC_AUTH));
    } catch (SettingsException e) {
      return ofService(e.validSettings().orElseThrow(() -> e));
    }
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
    if (!settings.isDefault(SettingsTable.CONF_DIR)) {
      confDir = confDir.resolve(settings.confDir());
    }
    return settings.with(SettingsTable.CONF_DIR, confDir, NodeFiles.SETTINGS);
  }

  /** Returns the queries of this machine's Serf agent and daemon. */
  public NodeInspector inspector() {
    return inspector;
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
    Path unused = IncludedSerf.find(machine).orElseGet(NodeInstaller::installedSerf);
    Preflight.requireNoOverrides(settings());
    if (!isMember) {
      Preflight.requireNoSerfConfiguration(machine);
    }
  }

  private static Path installedSerf() {
    // Root's PATH may lack these directories, for example in cloud-init or under sudo.
    String path = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:" + System.getenv("PATH");
    return Executables.find("serf", Map.of("PATH", path))
        .orElseThrow(() ->
            new FailedException(
                "the program serf is not installed, and this build of serf-handler does not include it; see \"The included Serf\" on the page \"Install\" of the manual, or on Debian run: apt install serf"));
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
        transaction.keepEmptyOnRollback(settings().confDir());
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
      Path serf =
          IncludedSerf.prepare(machine, transaction.isDryRun())
              .orElseGet(NodeInstaller::installedSerf);
      isSerfChanged |= transaction.write(NodeFiles.serfUnit(serf));
    }
    isDaemonChanged |= transaction.write(NodeFiles.dropIn(setup));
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
    isSerfChanged |=
        isMember && inspector.self().filter(running -> !running.name().equals(name)).isPresent();
    transaction.start(NodeFiles.SERF_UNIT, isSerfChanged);
    if (!transaction.isDryRun()) {
      await(NodeFiles.SERF_UNIT, "start", SERF_TIMEOUT, () -> inspector.self().isPresent());
    }
    transaction.start(NodeFiles.DAEMON_UNIT, isDaemonChanged);
    if (!transaction.isDryRun()) {
      Settings settings = settings();
      await(
          NodeFiles.DAEMON_UNIT, "start", DAEMON_TIMEOUT, () -> inspector.isDaemonReady(settings));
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
    Path confDir = settings().confDir();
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

  /** Waits until the daemon has saved the address of another node, with which it can rejoin. */
  public void awaitRemembered(String node) throws InterruptedException {

    await(
        NodeFiles.DAEMON_UNIT,
        "save the list of nodes",
        DAEMON_TIMEOUT,
        () -> inspector.knownNodes().nodes().containsKey(node));
  }

  private void await(String unit, String action, Duration timeout, BooleanSupplier isDone)
      throws InterruptedException {
    Poller poller = new Poller(timeout, NodeInspector.POLL_INTERVAL);
    int restarts = machine.restarts(unit);
    while (!isDone.getAsBoolean()) {
      if (machine.restarts(unit) > restarts + 1 || !poller.awaitRetry()) {
        throw new FailedException(
            "%s did not %s%s; %s"
                .formatted(
                    machine.unitName(unit),
                    action,
                    poller.hasExpired() ? " within " + timeout.toSeconds() + " s" : "",
                    machine.isContainer()
                        ? "see the container's log"
                        : "its log ends with: " + machine.lastLog(unit)));
      }
    }
  }
}
