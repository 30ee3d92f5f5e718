package io.github.serfhandler.app.doctor;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TestedVersionsTest {
  @TempDir Path dir;

  @ParameterizedTest
  @CsvSource({
    "haproxy, HAProxy version 2.6.12-1+deb12u4 2026/10/17, ''",
    "haproxy, HAProxy version " + TestedVersions.HAPROXY + ".99, ''",
    "haproxy, HAProxy version 3.10-dev5, HAProxy 3.10",
    "/usr/sbin/haproxy, HAProxy version 10.0.1, HAProxy 10.0",
    "haproxy, something else 99.9, ''",
    "serf, 0.8.2-dev, ''",
    "serf, " + TestedVersions.SERF + ".9, ''",
    "serf, v1.0.0, Serf 1.0"
  })
  void notesOnlyANewerBranch(String program, String output, String noted) {
    assertThat(notes(Map.of(program, output), Optional.empty())).isEqualTo(noted);
  }

  @Test
  void asksTheProgramOfSerfsUnit() {
    Map<String, String> outputs =
        Map.of(
            "systemctl", "ExecStart={ path=/opt/serf ; argv[]=serf }",
            "serf", "0.8.2-dev",
            "/opt/serf", "0.99.0");
    assertThat(notes(outputs, Optional.empty())).isEqualTo("Serf 0.99");
  }

  @ParameterizedTest
  @CsvSource({
    "Docker/99.0.1 (linux), Docker 99.0",
    "Docker/" + TestedVersions.DOCKER + ".2+dfsg4 (linux), ''",
    "Libpod/99.0.0 (linux), ''"
  })
  void asksDockerAtItsSocket(String server, String noted) throws Exception {
    Path socket = dir.resolve("s");
    try (ServerSocketChannel listener = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
      listener.bind(UnixDomainSocketAddress.of(socket));
      FutureTask<Integer> docker = new FutureTask<>(() -> respond(listener, server));
      new Thread(docker).start();
      assertThat(notes(Map.of(), Optional.of(socket))).isEqualTo(noted);
      assertThat(docker.get()).isPositive();
    }
  }

  @Test
  void ignoresMissingPrograms() {
    assertThat(notes(Map.of(), Optional.of(dir.resolve("missing")))).isEmpty();
  }

  @Test
  void namesTheIncludedSerf() {
    assertThat(Path.of("../packaging/serf/go.mod"))
        .content()
        .contains("hashicorp/serf v" + TestedVersions.SERF + ".");
  }

  private static int respond(ServerSocketChannel listener, String server) throws IOException {
    try (SocketChannel client = listener.accept()) {
      client.read(ByteBuffer.allocate(1024));
      return client.write(US_ASCII.encode("HTTP/1.0 200 OK\r\nServer: " + server + "\r\n\r\nOK"));
    }
  }

  /** Returns the programs and versions that get a note. */
  private static String notes(Map<String, String> outputs, Optional<Path> docker) {
    Findings found = new Findings();
    TestedVersions.run(
        argv -> outputs.getOrDefault(argv.get(0), "").lines().toList(), docker, found);
    assertThat(found.list()).allMatch(one -> one.result() == Findings.Result.OK);
    List<String> notes =
        found.list().stream().map(one -> one.finding().replaceFirst(" is newer .*", "")).toList();
    return String.join(", ", notes);
  }
}
