package io.github.serfhandler.app.setup;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.setup.NetworkInterfaces.Binding;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.json.JsonValue;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Reads and writes the files of {@code init} and {@code join} in {@code compat/setup}. */
class FrozenNodeFilesTest {
  private static final Path FROZEN = Path.of("..", "compat", "setup", "fifth");
  private static final long CLUSTER_ID = 0xfbccfb71daa18b85L;

  @TempDir Path root;

  /** Copies the files that a command wrote, with their permissions. */
  private Machine machineAfter(String command) throws IOException {
    Machine machine =
        new Machine(
            root,
            /* isRoot= */ true,
            argv -> {
              throw new AssertionError("must not run " + argv);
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
  void readsAndWritesTheFilesOfInit() throws IOException {
    Machine machine = machineAfter("init");
    NodeInstaller node = new NodeInstaller(machine);
    assertThat(node.setup())
        .contains(
            new NodeSetup(
                CLUSTER_ID, /* isFounder= */ true, "eth0", "", List.of("shop", "blog"), ""));
    assertThat(node.hasDocker()).isTrue();
    assertThat(node.settings().get(SettingsTable.DOCKER_SOCKET))
        .contains(Path.of("/run/docker.sock"));
    assertCommonFiles(
        machine, new Binding(InetAddress.getByName("192.0.2.1"), Optional.of("eth0")));
    DockerSocket socket = new DockerSocket("/run/docker.sock", 990);
    assertUnchanged(machine, NodeFiles.dockerDropIn(socket), NodeFiles.dockerUnitDropIn(socket));
  }

  @Test
  void readsAndWritesTheFilesOfJoin() throws IOException {
    Machine machine = machineAfter("join");
    assertThat(new NodeInstaller(machine).setup())
        .contains(
            new NodeSetup(
                CLUSTER_ID, /* isFounder= */ false, "192.0.2.12", "second", List.of("shop"), ""));
    assertCommonFiles(machine, new Binding(InetAddress.getByName("192.0.2.12"), Optional.empty()));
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

  private static void assertCommonFiles(Machine machine, Binding binding) throws IOException {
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
        NodeFiles.serfConfig(setup, binding, rpcKey),
        NodeFiles.dropIn());
    // The unit has gained a priority, and nothing else.
    assertThat(machine.read(NodeFiles.SERF_UNIT_FILE))
        .contains(
            NodeFiles.serfUnit(Path.of("/usr/bin/serf"))
                .content()
                .replaceFirst("#.*\nNice=-10\n", ""));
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
