package io.github.serfhandler.app.setup;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Problem;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Reads and writes the files of {@code init} and {@code join} in {@code compat/setup}. */
class FrozenNodeFilesTest {
  private static final Path FROZEN = Path.of("..", "compat", "setup", "fifth");
  private static final long CLUSTER_ID = 0xfbccfb71daa18b85L;

  @TempDir Path root;
  private boolean hasDockerGroup = true;

  /** Copies the files that a command wrote, with their permissions. */
  private Machine machineAfter(String command) throws IOException {
    Machine machine =
        new Machine(
            root,
            /* isRoot= */ true,
            argv -> {
              assertThat(String.join(" ", argv))
                  .isIn("systemctl daemon-reload", "getent group 990");
              return Machine.local()
                  .programs()
                  .run(List.of(String.valueOf(hasDockerGroup || !argv.contains("getent"))));
            });
    for (String line : Files.readAllLines(FROZEN.resolve(command + "/files.txt"))) {
      String[] fields = line.split(" ", 3);
      Path copy = machine.path(fields[2]);
      Files.createDirectories(
          requireNonNull(copy.getParent()),
          PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwxr-xr-x")));
      Files.copy(FROZEN.resolve(command + fields[2]), copy);
      Files.setPosixFilePermissions(copy, PosixFilePermissions.fromString(fields[0].substring(1)));
    }
    return machine;
  }

  @Test
  void readsAndWritesTheFilesOfInit() throws Exception {
    Machine machine = machineAfter("init");
    NodeInstaller node = new NodeInstaller(machine);
    assertThat(node.setup())
        .contains(
            new NodeSetup(
                CLUSTER_ID, /* isFounder= */ true, named("eth0"), "", List.of("shop", "blog"), ""));
    assertThat(node.hasDocker()).isTrue();
    assertThat(node.settings().get(SettingsTable.DOCKER_SOCKET))
        .contains(Path.of("/run/docker.sock"));
    assertCommonFiles(machine, "eth0=192.0.2.1");
    DockerSocket socket = new DockerSocket("/run/docker.sock", 990);
    assertUnchanged(machine, NodeFiles.dockerDropIn(socket), NodeFiles.dockerUnitDropIn(socket));
  }

  @Test
  void readsAndWritesTheFilesOfJoin() throws Exception {
    Machine machine = machineAfter("join");
    assertThat(new NodeInstaller(machine).setup())
        .contains(
            new NodeSetup(
                CLUSTER_ID,
                /* isFounder= */ false,
                named("192.0.2.12"),
                "second",
                List.of("shop"),
                ""));
    assertCommonFiles(machine, "eth0=192.0.2.2 eth0=192.0.2.12");
  }

  @Test
  void readsTheAddressWithWhichANodeRejoins() throws IOException {
    KnownNodes known =
        KnownNodes.parse(JsonValue.parse(Files.readString(FROZEN.resolve("nodes.json"))));
    assertThat(known.self()).isEqualTo("second");
    assertThat(known.nodes().values())
        .extracting(KnownNodes.Known::address)
        .containsExactly("192.0.2.1:7946");
  }

  @Test
  void leaveDeletesAllFilesExceptTheSettingsAndTheChoices() throws IOException {
    assertThat(Files.readAllLines(FROZEN.resolve("init/files.txt")))
        .map(line -> line.substring(line.indexOf('/')))
        .filteredOn(file -> !NodeFiles.DELETED_ON_LEAVE.contains(file))
        .containsExactlyInAnyOrder(NodeFiles.SETTINGS, NodeFiles.SETUP);
  }

  @Test
  void followsTheAddressAfterAnUpgrade() throws Exception {
    Machine machine = machineAfter("init");
    assertThat(prepare(machine, "eth0=192.0.2.1")).isEmpty();

    assertThat(prepare(machine, "eth0=2001:db8::1").orElseThrow().toString())
        .contains("192.0.2.1 on eth0", "--advertise");
    assertThat(prepare(machine, "ens3=2001:db8::1 ens3=192.0.2.7")).isEmpty();

    assertThat(machine.path(NodeFiles.SERF_CONFIG))
        .content()
        .contains("192.0.2.7:7946")
        .doesNotContain("interface");
  }

  @Test
  void recoversADualStackMachineThatLostItsAddressBeforeTheUpgrade() throws Exception {
    Machine machine = machineAfter("init");
    edit(machine, NodeFiles.SERF_CONFIG, "\"interface\": \"eth0\"", "\"bind\": \"192.0.2.1:7946\"");

    assertThat(prepare(machine, "eth0=2001:db8::1 eth0=192.0.2.7")).isEmpty();

    assertThat(machine.path(NodeFiles.SERF_CONFIG)).content().contains("192.0.2.7:7946");
  }

  @Test
  void keepsTheOperatorsOwnChanges() throws Exception {
    Machine machine = machineAfter("init");
    Files.writeString(machine.path("/etc/serf/site.json"), "{\"interface\": \"eth1\"}");
    edit(machine, NodeFiles.SERF_UNIT_FILE, "RestartSec=2", "RestartSec=9\nNice=3");
    Optional<String> before = machine.read(NodeFiles.SERF_CONFIG);

    assertThat(prepare(machine, "eth0=192.0.2.7")).isEmpty();

    assertThat(machine.read(NodeFiles.SERF_CONFIG)).isEqualTo(before);
    assertThat(machine.path(NodeFiles.SERF_UNIT_FILE))
        .content()
        .contains("RestartSec=9")
        .containsOnlyOnce("Nice=");
  }

  @Test
  void letsTheDaemonStartWhileTheGroupOfDockerIsMissing() throws Exception {
    Machine machine = machineAfter("init");
    hasDockerGroup = false;
    assertThat(prepare(machine, "eth0=192.0.2.1")).isEmpty();
    assertThat(machine.path(NodeFiles.DOCKER_UNIT_DROP_IN))
        .content()
        .doesNotContain("\nSupplementaryGroups");

    hasDockerGroup = true;
    assertThat(prepare(machine, "eth0=192.0.2.1")).isEmpty();
    assertThat(machine.path(NodeFiles.DOCKER_UNIT_DROP_IN))
        .content()
        .contains("\nSupplementaryGroups=990");
  }

  private static void edit(Machine machine, String file, String from, String to)
      throws IOException {
    String text = machine.read(file).orElseThrow();
    assertThat(text).contains(from);
    Files.writeString(machine.path(file), text.replace(from, to));
  }

  private static AddressChoice named(String advertise) {
    return new AddressChoice(advertise, /* isAutomatic= */ false, Optional.empty());
  }

  private static Optional<Problem> prepare(Machine machine, String addresses) throws Exception {
    return SerfPreparation.run(
        machine,
        AddressChoiceTest.machine(addresses),
        SettingsLoader.load(Map.of(), Map.of()),
        line -> {});
  }

  /** Upgrades the files as the package does, and compares them with those of a new setup. */
  private static void assertCommonFiles(Machine machine, String addresses) throws Exception {
    assertThat(prepare(machine, addresses)).isEmpty();
    NodeInstaller node = new NodeInstaller(machine);
    Settings settings = node.settings();
    Preflight.requireNoOverrides(settings);
    assertThat(settings.text(SettingsTable.KEYRING_FILE)).isEqualTo(NodeFiles.KEYRING);
    assertThat(settings.text(SettingsTable.RPC_AUTH_FILE)).isEqualTo(NodeFiles.RPC_KEY);
    NodeSetup setup = node.setup().orElseThrow();
    String rpcKey = machine.read(NodeFiles.RPC_KEY).orElseThrow().strip();
    assertUnchanged(
        machine,
        NodeFiles.setup(setup),
        NodeFiles.keyring(node.keyring().orElseThrow().json()),
        NodeFiles.rpcKey(rpcKey),
        NodeFiles.serfConfig(setup, rpcKey),
        NodeFiles.dropIn(),
        NodeFiles.serfUnit(Path.of("/usr/bin/serf")));
  }

  /** If a file differed, running the same command after an upgrade would restart a service. */
  private static void assertUnchanged(Machine machine, SystemFile... files) throws IOException {
    for (SystemFile file : files) {
      assertThat(machine.read(file.path())).contains(file.content());
      assertThat(
              PosixFilePermissions.toString(
                  Files.getPosixFilePermissions(machine.path(file.path()))))
          .as(file.path())
          .isEqualTo(file.access().mode);
    }
  }
}
