package io.github.serfhandler.app.setup;

import static io.github.serfhandler.app.upgrade.FrozenRelease.FIFTH;
import static io.github.serfhandler.app.upgrade.FrozenRelease.SEVENTH;
import static io.github.serfhandler.app.upgrade.FrozenRelease.SIXTH;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.upgrade.FrozenRelease;
import io.github.serfhandler.app.upgrade.PerRelease;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.Release;
import io.github.serfhandler.files.Checksum;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.membership.NodeIdentity;
import io.github.serfhandler.membership.SigningPolicy;
import io.github.serfhandler.problem.Problem;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Reads and writes the files of {@code init} and {@code join} in {@code compat/setup}. */
@ParameterizedClass
@EnumSource(value = FrozenRelease.class, from = "FIFTH")
class FrozenNodeFilesTest {
  private static final String KEEP_SERF = IncludedSerf.HOME + "/scripts/runtime/keep-serf";

  private final Path frozen;
  private final boolean isFifth;
  private final long clusterId;

  @TempDir Path root;
  private boolean hasDockerGroup = true;
  private boolean isDiskFull;

  FrozenNodeFilesTest(FrozenRelease release) throws IOException {
    frozen = release.setup("");
    isFifth = release == FIFTH;
    JsonValue setup = JsonValue.parse(Files.readString(frozen.resolve("init" + NodeFiles.SETUP)));
    clusterId = Long.parseUnsignedLong(setup.required("cluster_id").asText(), 16);
  }

  /** Copies the files that a command wrote, with their permissions. */
  private Machine machineAfter(String command) throws IOException {
    Machine machine =
        new Machine(
            root,
            /* isRoot= */ true,
            argv -> {
              assertThat(String.join(" ", argv))
                  .isIn("systemctl daemon-reload", "getent group 990", KEEP_SERF);
              boolean fails =
                  (argv.contains("getent") && !hasDockerGroup)
                      || (argv.contains(KEEP_SERF) && isDiskFull);
              return Machine.local().programs().run(List.of(String.valueOf(!fails)));
            });
    for (String line : Files.readAllLines(frozen.resolve(command + "/files.txt"))) {
      String[] fields = line.split(" ", 3);
      Path copy = machine.path(fields[2]);
      Files.createDirectories(
          requireNonNull(copy.getParent()),
          PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwxr-xr-x")));
      Files.copy(frozen.resolve(command + fields[2]), copy);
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
                clusterId,
                /* isFounder= */ true,
                isFifth
                    ? named("eth0")
                    : new AddressChoice("eth0", /* isAutomatic= */ true, last("192.0.2.1", 1)),
                "",
                List.of("shop", "blog"),
                isFifth ? "" : "berlin",
                /* role= */ "",
                /* isEphemeral= */ false,
                Optional.empty(),
                List.of(),
                List.of()));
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
                clusterId,
                /* isFounder= */ false,
                isFifth
                    ? named("192.0.2.12")
                    : new AddressChoice(
                        "192.0.2.12", /* isAutomatic= */ false, last("192.0.2.12", 2)),
                "second",
                List.of("shop"),
                isFifth ? "" : "paris",
                /* role= */ "",
                /* isEphemeral= */ false,
                Optional.empty(),
                List.of(),
                List.of()));
    assertCommonFiles(machine, "eth0=192.0.2.2 eth0=192.0.2.12");
  }

  @PerRelease(since = SEVENTH)
  void readsAndWritesTrustedKeys() throws Exception {
    assertTrustedKeys("init-trust", "192.0.2.3", /* isEphemeral= */ false);
  }

  @PerRelease(since = SEVENTH)
  void readsAndWritesTheEphemeralOption() throws Exception {
    assertTrustedKeys("join-ephemeral", "192.0.2.4", /* isEphemeral= */ true);
  }

  private void assertTrustedKeys(String command, String address, boolean isEphemeral)
      throws Exception {
    Machine machine = machineAfter(command);
    NodeSetup setup = new NodeInstaller(machine).setup().orElseThrow();
    String keys = Files.readString(frozen.resolve("trusted-keys.txt")).strip();
    assertThat(setup.signing())
        .contains(SigningPolicy.parse(keys, "%016x".formatted(setup.clusterId())));
    assertThat(setup.isEphemeral()).isEqualTo(isEphemeral);
    assertCommonFiles(machine, "eth0=" + address);
  }

  @PerRelease(since = SEVENTH)
  void keepsTheShutdownUnitOfAnEphemeralNodeUntilItLeaves() throws Exception {
    Machine machine = machineAfter("join-ephemeral");
    Path unit = machine.path("/etc/systemd/system/serf-handler-leave.service");
    Optional<Problem> unused = prepare(machine, "eth0=192.0.2.4");
    assertThat(unit).content().contains("serf-handler leave --at-shutdown");

    Machine quiet =
        new Machine(
            root, /* isRoot= */ true, argv -> Machine.local().programs().run(List.of("true")));
    boolean hasChanges =
        Transaction.run(
            quiet,
            "test",
            /* isDryRun= */ false,
            line -> {},
            transaction -> ShutdownUnit.remove(quiet, transaction));
    assertThat(hasChanges).isTrue();
    assertThat(unit).doesNotExist();
  }

  @Test
  void movesToTheIncludedSerfWithTheUnitOfANewSetup() throws Exception {
    Machine machine = IncludedSerfs.addTo(machineAfter("init"));
    assertThat(prepare(machine, "eth0=192.0.2.1")).isEmpty();
    assertUnchanged(machine, NodeFiles.serfUnit(Path.of("/usr/libexec/serf-handler-node/serf")));
  }

  @Test
  void keepsTheSerfProgramAndFollowsTheAddressIfTheCopyFails() throws Exception {
    Machine machine = IncludedSerfs.addTo(machineAfter("init"));
    isDiskFull = true;
    assertThatThrownBy(() -> prepare(machine, "eth0=192.0.2.9"))
        .hasMessageContaining("cannot copy the included Serf");
    assertUnchanged(machine, NodeFiles.serfUnit(Path.of("/usr/bin/serf")));
    assertThat(machine.read(NodeFiles.SERF_CONFIG).orElseThrow()).contains("192.0.2.9:7946");
  }

  @ParameterizedTest
  @ValueSource(strings = {NodeFiles.MARK, "-config-dir"})
  void keepsTheProgramOfAUnitThatTheUserHasWritten(String replaced) throws Exception {
    Machine machine = IncludedSerfs.addTo(machineAfter("init"));
    Path unit = machine.path(NodeFiles.SERF_UNIT_FILE);
    Files.writeString(unit, Files.readString(unit).replace(replaced, "-config-file"));
    assertThat(prepare(machine, "eth0=192.0.2.1")).isEmpty();
    assertThat(unit).content().contains("ExecStart=\"/usr/bin/serf\" agent");
  }

  @Test
  void readsTheAddressWithWhichANodeRejoins() throws IOException {
    KnownNodes known = KnownNodes.parse(saved("nodes.json"));
    assertThat(known.self()).isEqualTo("second");
    assertThat(known.nodes().values())
        .extracting(KnownNodes.Known::address)
        .containsExactly("192.0.2.1:7946");
    if (!isFifth) {
      assertThat(known.release("m1")).isEqualTo(Release.CURRENT);
    }
  }

  @PerRelease(since = SIXTH)
  void readsTheIdentityAndTheSecondaryAddresses() throws IOException {
    assertThat(NodeIdentity.parse(saved(NodeIdentity.FILE)))
        .isEqualTo(
            new NodeIdentity(
                "second",
                new InetSocketAddress("192.0.2.12", 7946),
                Set.of("02:00:00:00:00:02"),
                /* hasJoined= */ true,
                Optional.empty()));
    assertThat(NodeAddress.parse(saved(NodeAddress.FILE)))
        .containsExactly(InetAddress.getByName("192.0.2.2"));
  }

  private JsonValue saved(String file) throws IOException {
    return JsonValue.parse(Checksum.verify(Files.readAllBytes(frozen.resolve(file))));
  }

  @Test
  void leaveDeletesAllFilesExceptTheSettingsAndTheChoices() throws IOException {
    assertThat(Files.readAllLines(frozen.resolve("init/files.txt")))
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

  /** Later releases save the last address. */
  @PerRelease(only = FIFTH)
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
    if (!isFifth) {
      edit(machine, NodeFiles.SERF_UNIT_FILE, "Nice=-10\n", "");
    }
    edit(machine, NodeFiles.SERF_UNIT_FILE, "RestartSec=2", "RestartSec=9\nNice=3");
    Optional<String> before = machine.read(NodeFiles.SERF_CONFIG);

    assertThat(prepare(machine, "eth0=192.0.2.7")).isEmpty();

    assertThat(machine.read(NodeFiles.SERF_CONFIG)).isEqualTo(before);
    assertThat(machine.path(NodeFiles.SERF_UNIT_FILE))
        .content()
        .contains("RestartSec=9")
        .containsOnlyOnce("\nNice=");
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

  private static Optional<NetworkInterfaces.Address> last(String ip, int machine)
      throws IOException {
    return Optional.of(
        new NetworkInterfaces.Address(
            "eth0",
            "02:00:00:00:00:0" + machine,
            InetAddress.getByName(ip),
            24,
            /* isStable= */ true));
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
        NodeFiles.dropIn(setup),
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
