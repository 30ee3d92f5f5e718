package io.github.serfhandler.app.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.app.setup.Machine;
import io.github.serfhandler.app.setup.NodeFiles;
import io.github.serfhandler.membership.Keyring;
import io.github.serfhandler.problem.Problem;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SerfStartCheckTest {
  private static final String RUNNING = "==> Log data will now stream in as it occurs:";
  @TempDir Path root;
  private List<String> unit = List.of("ActiveState=activating");
  private boolean isManaged = true;
  private boolean isListening;

  @BeforeEach
  void writeKeyring() throws IOException {
    write(NodeFiles.KEYRING, Keyring.generate().json());
  }

  private void write(String name, String content) throws IOException {
    Path file = root.resolve(name.substring(1));
    Files.createDirectories(file.getParent());
    Files.writeString(file, content);
  }

  private String diagnose(String... log) {
    Machine machine =
        new Machine(
            root,
            false,
            argv -> {
              throw new AssertionError(argv);
            });
    return new SerfStartCheck(
            machine, isManaged, argv -> argv.contains("systemctl") ? unit : List.of(log))
        .diagnose(isListening, "refused")
        .map(Problem::toString)
        .orElse("");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          ==> Failed to start the Serf agent: listen tcp 10.9.9.9:7946: bind: cannot assign requested address | 10.9.9.9:7946, but | --advertise | bind
          ==> Invalid network interface: route ip+net: no such network interface | interface is missing | --advertise | bind
          ==> Interface 'eth0' has no addresses | eth0 | --advertise | bind
          ==> Error starting RPC listener: listen tcp 127.0.0.1:7373: bind: address already in use | 7373/tcp | ss -lntup | ss -lntup
          ==> Failed to setup the Serf agent: stat /keys: no such file or directory | keyring file is missing | invite | copy the file
          ==> Failed to setup the Serf agent: Failed to decode keyring file: EOF | damaged | invite | copy the file
          ==> Error decoding '/etc/serf/a.json': unexpected EOF | /etc/serf/a.json | join TOKEN | correct Serf
          [WARN] serf: minority in name conflict resolution, quitting [0 / 2] | same node name | join --name NAME | node_name
          [WARN] serf: minority in name conflict resolution, quiting [0 / 1] | same node name | join --name NAME | node_name
          ==> Failed to start the Serf agent: Error creating Serf: Failed to create memberlist: Failed to get final advertise address: No private IP address found, and explicit IP not provided | no usable address | --advertise | bind
          ==> Failed to start the Serf agent: Error creating Serf: Failed to create memberlist: failed to get final advertise address: no private IP address found, and explicit IP not provided | no usable address | --advertise | bind
          ==> Failed to start the Serf agent: Error creating Serf: Failed to create memberlist: could not set up network transport: failed to obtain an address: failed to start TCP listener on "0.0.0.0" port 7946: listen tcp 0.0.0.0:7946: bind: address already in use | 7946/tcp | ss -lntup | ss -lntup
          panic: something new | something new | journalctl | journalctl
          """)
  void namesTheCauseOfTheLastFailure(String line, String cause, String managed, String own) {
    String[] log = {"==> Unknown profile: earlier", RUNNING, line, "==> Starting Serf agent..."};
    assertThat(diagnose(log)).contains(cause, managed).doesNotContain("earlier");

    isManaged = false;
    assertThat(diagnose(log)).contains(cause, own).doesNotContain("serf-handler");
  }

  /** Each error as Serf 0.9.4 and Serf 0.11.0 print it. */
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          Failed to join 127.0.0.2: No installed keys could decrypt the message | keys differ
          failed to join 127.0.0.2:7946: no installed keys could decrypt the message | keys differ
          Failed to join 127.0.0.2: Remote state is encrypted and encryption is not configured | keys differ
          failed to join 127.0.0.2:7946: remote state is encrypted and encryption is not configured | keys differ
          Failed to join 127.0.0.9: dial tcp 127.0.0.9:7946: connect: connection refused | retry_join
          failed to join 127.0.0.9:7946: dial tcp 127.0.0.9:7946: connect: connection refused | retry_join
          """)
  void explainsAFailedJoin(String error, String remedy) {
    assertThat(
            diagnose(
                "==> Joining cluster...(replay: false)", "==> 1 error occurred:", "\t* " + error))
        .contains("cannot join the cluster", remedy);
  }

  @Test
  void hidesSecrets() {
    assertThat(
            diagnose(
                "==> Error decoding 'a.json':",
                "",
                "* 'rpc_auth' expected type 'string', value: '1234'"))
        .contains("rpc_auth")
        .doesNotContain("1234");
    assertThat(diagnose("==> Invalid event script: x=login hunter2")).doesNotContain("hunter2");
    assertThat(diagnose("key " + "k".repeat(22) + "==", "[DEBUG] hunter2"))
        .contains("key")
        .doesNotContain("kk", "hunter2");
  }

  @Test
  void findsCausesWithoutTheJournal() throws IOException {
    assertThat(diagnose()).endsWith("sudo serf-handler status");
    write("/proc/net/udp", "1: 00000000:1F0A 00000000:0000 07 0:0 00:0 0   101 0 4711");
    assertThat(diagnose()).contains("port 7946/udp");
    write(NodeFiles.KEYRING, "[");
    assertThat(diagnose()).contains("damaged: " + NodeFiles.KEYRING);
    unit = List.of("ExecStart={ path=/usr/bin/serf ; argv[]=/usr/bin/serf agent }");
    assertThat(diagnose()).contains("/usr/bin/serf is missing");
  }

  @Test
  void suggestsAStartOnlyForAnAgentThatWasStopped() {
    unit = List.of("ActiveState=failed");
    assertThat(diagnose("==> Unknown profile: x", RUNNING, "==> Caught signal: interrupt"))
        .endsWith("systemctl start serf");
    assertThat(diagnose("==> Unknown profile: x")).contains("cannot start");
  }

  @Test
  void ignoresTheUnitIfAnotherAgentIsUsed() {
    assertThat(
            SerfStartCheck.usesSystemAgent(
                SettingsLoader.load(Map.of(), Map.of("--rpc-addr", "127.0.0.1:1"))))
        .isFalse();

    isManaged = false;
    isListening = true;
    assertThat(diagnose("==> Unknown profile: x")).isEmpty();
  }
}
