package io.github.serfhandler.haproxy;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.HaproxyProcess;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Checks that with {@code balance: source}, a new configuration file moves only the clients that
 * must move.
 */
class StickySessionsIT {
  @TempDir private Path dir;
  private final int port = FreePort.find();
  private final List<TestWebServer> sites =
      IntStream.rangeClosed(1, 4).mapToObj(i -> TestWebServer.start("127.0.0." + i)).toList();

  @AfterEach
  void stopSites() {
    sites.forEach(TestWebServer::close);
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 2})
  void addingOrRemovingAnInstanceMovesOnlyItsOwnClients(int index) throws IOException {
    TestWebServer changed = sites.get(index);
    Map<Integer, String> with = assignments(sites);
    Map<Integer, String> without = assignments(sites.stream().filter(s -> s != changed).toList());

    assertThat(with.values()).containsAll(sites.stream().map(TestWebServer::host).toList());
    with.values().removeIf(changed.host()::equals);
    assertThat(without).containsAllEntriesOf(with);
  }

  @Test
  void acceptsThousandsOfServersAlthoughTheirHashesCollide() throws IOException {
    Member[] members =
        IntStream.range(0, 4000)
            .mapToObj(
                i ->
                    HaproxySnapshots.alive(
                        "n" + i, "127.1." + i / 200 + "." + (1 + i % 200), "svc=shop/web:80"))
            .toArray(Member[]::new);

    assertThat(HaproxyProcess.check(write(members))).doesNotContain("ALERT");
  }

  private Path write(Member... members) throws IOException {
    HaproxySettings settings =
        HaproxySettings.builder()
            .balance(Balance.SOURCE)
            .slots(2)
            .binds(List.of(Bind.parse("shop/web=127.0.0.1:" + port, Optional.empty())))
            .build();
    return Files.writeString(
        dir.resolve("cfg"), HaproxySnapshots.render(settings, HaproxySnapshots.of(members)));
  }

  /** Starts HAProxy with these instances, and returns the instance that each client reaches. */
  private Map<Integer, String> assignments(List<TestWebServer> instances) throws IOException {
    Path file =
        write(
            instances.stream()
                .map(
                    site ->
                        HaproxySnapshots.alive(
                            "n" + sites.indexOf(site), site.host(), "svc=shop/web:" + site.port()))
                .toArray(Member[]::new));
    Map<Integer, String> assignments = new TreeMap<>();
    HaproxyProcess haproxy = HaproxyProcess.start(file, Files.createTempDirectory(dir, "run"));
    try (haproxy) {
      for (int client = 1; client <= 100; client++) {
        assignments.put(client, get(InetAddress.getByName("127.0.2." + client)));
      }
    }
    return assignments;
  }

  private String get(InetAddress from) throws IOException {
    try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port, from, 0)) {
      socket.setSoTimeout(60_000);
      socket.getOutputStream().write("GET / HTTP/1.0\r\n\r\n".getBytes(US_ASCII));
      String response = new String(socket.getInputStream().readAllBytes(), US_ASCII);
      return response.substring(response.indexOf("\r\n\r\n") + 4);
    }
  }
}
