package io.github.serfhandler.haproxy;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.HaproxyProcess;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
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

/** Checks that clients keep their instance, by their address or by a cookie. */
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
            .mapToObj(i ->
                HaproxySnapshots.alive(
                    "n" + i, "127.1." + i / 200 + "." + (1 + i % 200), "svc=shop/web:80"))
            .toArray(Member[]::new);

    assertThat(HaproxyProcess.check(write(members))).doesNotContain("ALERT");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "cookie SERVERID insert indirect nocache",
        "cookie dynamic insert httponly domain example.com attr \"SameSite=Lax\" # comment",
        "cookie SERVERID insert dynamic",
        "cookie SERVERID insert\n dynamic-cookie-key secret",
        "cookie SERVERID insert dynamic\n dynamic-cookie-key secret"
      })
  void aCookieNamesTheSameInstanceOnAnotherLoadBalancer(String lines) throws Exception {
    Map<String, String> cookies = new TreeMap<>();
    HaproxySettings first = withDefaults(lines);
    // These instances take spare servers.
    HaproxyProcess haproxy = start(first, sites.subList(0, 1));
    try (haproxy) {
      HaproxyUpdater updater = new HaproxyUpdater(first, Duration.ofMinutes(1), System::nanoTime);
      assertThat(updater.update(snapshot(sites)).needsReload()).isFalse();
      for (int i = 0; i < 100 && cookies.size() < sites.size(); i++) {
        String response = send(InetAddress.getLoopbackAddress(), "");
        cookies.put(body(response), response.replaceFirst("(?s).*set-cookie: ([^;]*).*", "$1"));
      }
      assertThat(cookies).hasSameSizeAs(sites);
      assertSticky(cookies);
    }
    HaproxyProcess second = start(withDefaults(lines), sites);
    try (second) {
      assertSticky(cookies);
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "cookie SESSION",
        "cookie SERVERID insert\ndefaults other\ndefaults last from other"
      })
  void addsNoCookieThatTheUserHasNotAskedFor(String lines) throws IOException {
    assertThat(HaproxySnapshots.render(withDefaults(lines), snapshot(sites)))
        .doesNotContain(" dynamic");
  }

  private void assertSticky(Map<String, String> cookies) throws IOException {
    for (Map.Entry<String, String> cookie : cookies.entrySet()) {
      for (int i = 0; i < 3; i++) {
        String header = "Cookie: " + cookie.getValue() + "\r\n";
        assertThat(body(send(InetAddress.getLoopbackAddress(), header))).isEqualTo(cookie.getKey());
      }
    }
  }

  private HaproxySettings withDefaults(String lines) throws IOException {
    Path folder = Files.createTempDirectory(dir, "");
    String head = "defaults\n timeout connect 1m\n timeout client 1m\n timeout server 1m\n ";
    return HaproxySettings.builder()
        .mode(HaproxySettings.Mode.HTTP)
        .head(Files.writeString(folder.resolve("head"), head + lines))
        .socket(folder.resolve("s"))
        .binds(List.of(Bind.parse("shop/web=127.0.0.1:" + port, Optional.empty())))
        .build()
        .at(folder.resolve("cfg"));
  }

  private HaproxyProcess start(HaproxySettings settings, List<TestWebServer> instances)
      throws IOException {
    Path file = settings.file().orElseThrow();
    Files.writeString(file, HaproxySnapshots.render(settings, snapshot(instances)));
    return HaproxyProcess.start(file, Files.createTempDirectory(dir, "run"));
  }

  private Snapshot snapshot(List<TestWebServer> instances) {
    return HaproxySnapshots.of(members(instances));
  }

  private Member[] members(List<TestWebServer> instances) {
    return instances.stream()
        .map(site ->
            HaproxySnapshots.alive(
                "n" + sites.indexOf(site), site.host(), "svc=shop/web:" + site.port()))
        .toArray(Member[]::new);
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
    Path file = write(members(instances));
    Map<Integer, String> assignments = new TreeMap<>();
    HaproxyProcess haproxy = HaproxyProcess.start(file, Files.createTempDirectory(dir, "run"));
    try (haproxy) {
      for (int client = 1; client <= 100; client++) {
        assignments.put(client, body(send(InetAddress.getByName("127.0.2." + client), "")));
      }
    }
    return assignments;
  }

  private String send(InetAddress from, String headers) throws IOException {
    try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port, from, 0)) {
      socket.setSoTimeout(60_000);
      socket.getOutputStream().write(("GET / HTTP/1.0\r\n" + headers + "\r\n").getBytes(US_ASCII));
      return new String(socket.getInputStream().readAllBytes(), US_ASCII);
    }
  }

  private static String body(String response) {
    return response.substring(response.indexOf("\r\n\r\n") + 4);
  }
}
