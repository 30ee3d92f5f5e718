package io.github.serfhandler.service.check;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.http.TlsFiles;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.registry.RawServer;
import io.github.serfhandler.testkit.Certificates;
import io.github.serfhandler.testkit.FreePort;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs checks against real servers and programs. */
@Timeout(600)
class CheckRunnerIT {
  private static final int CONNECTIONS = 256;

  private CheckRunner runner = new CheckRunner();
  private @Nullable InetSocketAddress announced;
  private Map<String, InetAddress> hosts = Map.of();
  private Owner owner = Owner.OPERATOR;
  private Duration interval = Duration.ofHours(1);

  private CheckResult run(CheckKind kind, String... target) throws Exception {
    return run(Duration.ofSeconds(60), kind, target);
  }

  private CheckResult run(Duration timeout, CheckKind kind, String... target) throws Exception {
    return await(start(timeout, kind, target));
  }

  private CompletableFuture<CheckResult> start(Duration timeout, CheckKind kind, String... target) {
    CheckSpec spec =
        new CheckSpec(
            "id",
            "",
            kind,
            List.of(target),
            interval,
            timeout,
            1,
            1,
            Duration.ZERO,
            HealthStatus.PENDING,
            CheckOptions.NONE);
    CompletableFuture<CheckResult> result = new CompletableFuture<>();
    runner.start(
        spec,
        owner,
        announced,
        hosts,
        found -> {
          assertThat(result.complete(found)).isTrue();
          runner.wakeup();
        });
    return result;
  }

  private CheckResult await(CompletableFuture<CheckResult> result) throws Exception {
    while (!result.isDone()) {
      runner.work(WorkerThread.NEVER);
    }
    return result.join();
  }

  @AfterEach
  void close() {
    runner.close();
  }

  @ParameterizedTest
  @CsvSource({
    "200 OK, PASSING, 200 OK",
    "204 No Content, PASSING, 204 No Content",
    "429 Too Many Requests, WARNING, 429 Too Many Requests: ok",
    "404 Not Found, CRITICAL, 404 Not Found: ok",
    "503 Service Unavailable, CRITICAL, 503 Service Unavailable: ok",
    "301 Moved, CRITICAL, 301 Moved: ok"
  })
  void judgesAnHttpStatus(String line, HealthStatus status, String output) throws Exception {
    try (RawServer server = new RawServer(RawServer.status(line))) {
      assertThat(run(CheckKind.HTTP, "http://" + server.endpoint() + "/health?a=b%20c"))
          .isEqualTo(CheckResult.of(status, output));
      assertThat(server.path()).isEqualTo("/health?a=b%20c");
    }
  }

  /** Some servers keep the connection open although the request asks them to close it. */
  @Test
  void needsNoEndOfTheConnection() throws Exception {
    CountDownLatch never = new CountDownLatch(1);
    RawServer.Answer chunked =
        RawServer.text("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n");
    RawServer.Answer open =
        out -> {
          chunked.send(out);
          never.await();
        };
    try (RawServer server = new RawServer(open)) {
      assertThat(run(CheckKind.HTTP, "http://" + server.endpoint()))
          .isEqualTo(CheckResult.of(HealthStatus.PASSING, "200 OK"));
    }
  }

  @Test
  void readsOnlyTheFirstKilobytes() throws Exception {
    RawServer.Answer endless =
        out -> {
          out.write("HTTP/1.0 500 Error\r\n\r\n".getBytes(ISO_8859_1));
          while (true) {
            out.write(new byte[65_536]);
          }
        };
    try (RawServer server = new RawServer(endless)) {
      CheckResult result = run(CheckKind.HTTP, "http://" + server.endpoint());
      assertThat(result).isEqualTo(CheckResult.of(HealthStatus.CRITICAL, "500 Error:"));
    }
  }

  @Test
  void followsAFewRedirects() throws Exception {
    RawServer.Answer redirect = RawServer.text("HTTP/1.1 302 Found\r\nLocation: a/b\r\n\r\n");
    try (RawServer target = new RawServer(RawServer.status("200 OK"));
        RawServer server = new RawServer(redirect)) {
      assertThat(run(CheckKind.HTTP, "http://" + server.endpoint() + "/x/").output())
          .isEqualTo(
              "redirected to http://%s/x/a/a/a/a/a/b: more than 5 redirects", server.endpoint());
      assertThat(server.path()).isEqualTo("/x/a/a/a/a/a/b");
      server.answer(
          RawServer.text("HTTP/1.1 301 a\r\nlocation: http://" + target.endpoint() + "/y\r\n\r\n"));
      assertThat(run(CheckKind.HTTP, "http://" + server.endpoint()).status())
          .isEqualTo(HealthStatus.PASSING);
      assertThat(target.path()).isEqualTo("/y");
      server.answer(RawServer.text("HTTP/1.1 301 a\r\nLocation: file:///etc/passwd\r\n\r\n"));
      assertThat(run(CheckKind.HTTP, "http://" + server.endpoint()).output())
          .startsWith("redirect to \"file:///etc/passwd\" is not a URL");
    }
  }

  @Test
  void namesTheRedirectThatLedToAFailure() throws Exception {
    String moved = "HTTP/1.1 301 a\r\nLocation: %s://%s/login?ticket=abc\r\n\r\n";
    try (RawServer broken = new RawServer(RawServer.status("500 Error"));
        RawServer server =
            new RawServer(RawServer.text(moved.formatted("http", broken.endpoint())))) {
      assertThat(run(CheckKind.HTTP, "http://" + server.endpoint()).output())
          .isEqualTo("redirected to http://%s/login: 500 Error: ok", broken.endpoint());

      String closed = "127.0.0.1:" + FreePort.find();
      server.answer(RawServer.text(moved.formatted("https", closed)));
      assertThat(run(CheckKind.HTTP, "http://" + server.endpoint()).output())
          .startsWith("redirected to https://" + closed + "/login: Connection refused")
          .endsWith("try the header X-Forwarded-Proto: https");
    }
  }

  @Test
  void advisesAGrpcCheckForAServerThatSpeaksOnlyHttp2() throws Exception {
    try (RawServer server = new RawServer(RawServer.text("\0\0\0\4\0\0\0\0\0"))) {
      assertThat(run(CheckKind.HTTP, "http://" + server.endpoint()))
          .isEqualTo(
              CheckResult.of(
                  HealthStatus.CRITICAL,
                  "the server speaks only HTTP/2; for a gRPC server, use a grpc check instead of http"));
    }
  }

  @Test
  void reportsWhatIsNotHttp() throws Exception {
    try (RawServer server = new RawServer(RawServer.text("220 smtp\u001b[31m\r\n"))) {
      CheckResult result = run(CheckKind.HTTP, "http://" + server.endpoint());
      assertThat(result)
          .isEqualTo(
              CheckResult.of(HealthStatus.CRITICAL, "the response is not HTTP: 220 smtp [31m"));
    }
  }

  @Test
  void acceptsAnyCertificate(@TempDir Path folder) throws Exception {
    Certificates certificates = Certificates.make(folder, "10.9.8.7", "rsa:2048");
    ServerSocket socket =
        TlsFiles.forServer(certificates.serverCertificate(), certificates.serverKey())
            .getServerSocketFactory()
            .createServerSocket(0, 50, InetAddress.getLoopbackAddress());
    try (RawServer server = new RawServer(socket, RawServer.status("200 OK"))) {
      assertThat(run(CheckKind.HTTP, "https://" + server.endpoint() + "/"))
          .isEqualTo(CheckResult.of(HealthStatus.PASSING, "200 OK"));
    }
  }

  @Test
  void connectsToAPort() throws Exception {
    try (RawServer server = new RawServer(RawServer.text(""))) {
      String endpoint = server.endpoint();
      assertThat(run(CheckKind.TCP, endpoint).status()).isEqualTo(HealthStatus.PASSING);
      String port = endpoint.substring(endpoint.indexOf(':'));
      for (String host : List.of("localhost", "")) {
        assertThat(run(CheckKind.TCP, host + port).status()).isEqualTo(HealthStatus.PASSING);
      }
    }
    try (Socket bound = new Socket()) {
      bound.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
      assertThat(run(CheckKind.TCP, "127.0.0.1:" + bound.getLocalPort()))
          .isEqualTo(
              new CheckResult(
                  HealthStatus.CRITICAL, "Connection refused", "", CheckResult.Cause.REFUSED));
    }
  }

  @Test
  void failsIfOthersCannotConnect() throws Exception {
    InetAddress other = InetAddress.getByName("127.0.0.2");
    for (String bound : List.of("127.0.0.1", "0.0.0.0")) {
      ServerSocket socket = new ServerSocket(0, 50, InetAddress.getByName(bound));
      try (RawServer server = new RawServer(socket, RawServer.status("200 OK"))) {
        int port = socket.getLocalPort();
        announced = new InetSocketAddress(other, port);
        for (CheckResult result :
            List.of(
                run(CheckKind.TCP, "127.0.0.1:" + port),
                run(CheckKind.HTTP, "http://localhost:" + port))) {
          if (bound.equals("0.0.0.0")) {
            assertThat(result.status()).isEqualTo(HealthStatus.PASSING);
            assertThat(result.output()).isIn("connected", "200 OK");
          } else {
            assertThat(result)
                .isEqualTo(
                    CheckResult.of(
                        HealthStatus.CRITICAL,
                        "the service listens only on localhost, and its advertised address 127.0.0.2:"
                            + port
                            + " refuses connections; make it listen on 0.0.0.0"));
          }
        }
        // The check passes if the announced address belongs to another machine, as behind NAT, or
        // has another port.
        announced = new InetSocketAddress(InetAddress.getByName("192.0.2.1"), port);
        assertThat(run(CheckKind.TCP, "127.0.0.1:" + port).output()).isEqualTo("connected");
        announced = new InetSocketAddress(other, 1);
        assertThat(run(CheckKind.TCP, "127.0.0.1:" + port).output()).isEqualTo("connected");
        assertThat(server.endpoint()).isNotEmpty();
      }
    }
  }

  @Test
  void aGrpcServerFailsIfOthersCannotConnect() throws Exception {
    byte[] serving = HexFormat.of().parseHex("000007000000000001" + "0000000002" + "0801");
    CountDownLatch end = new CountDownLatch(1);
    RawServer.Answer answer =
        out -> {
          out.write(serving);
          end.await();
        };
    try (RawServer server = new RawServer(answer)) {
      assertThat(run(CheckKind.GRPC, server.endpoint()).output()).isEqualTo("SERVING");
      announced = new InetSocketAddress("127.0.0.2", HostPort.parse(server.endpoint()).getPort());
      assertThat(run(CheckKind.GRPC, server.endpoint()).output())
          .startsWith("the service listens only on localhost");
    } finally {
      end.countDown();
    }
  }

  @Test
  void aUdpPortFailsOnlyIfItIsRefused() throws Exception {
    InetAddress local = InetAddress.getByName("127.0.0.1");
    try (DatagramSocket server = new DatagramSocket(0, local)) {
      int port = server.getLocalPort();
      String endpoint = "127.0.0.1:" + port;
      for (int length : List.of(0, 1000)) {
        CompletableFuture<CheckResult> result = start(Duration.ofHours(1), CheckKind.UDP, endpoint);
        DatagramPacket asked = new DatagramPacket(new byte[10], 10);
        server.receive(asked);
        assertThat(asked.getLength()).isEqualTo(1);
        server.send(new DatagramPacket(new byte[length], length, asked.getSocketAddress()));
        assertThat(await(result)).isEqualTo(CheckResult.of(HealthStatus.PASSING, "answered"));
      }
      assertThat(run(Duration.ofMillis(50), CheckKind.UDP, endpoint))
          .isEqualTo(
              CheckResult.of(
                  HealthStatus.PASSING,
                  "no response, but the port was not reported as unreachable"));
      assertThat(run(CheckKind.UDP, "127.0.0.2:" + port))
          .isEqualTo(CheckResult.of(HealthStatus.CRITICAL, "port unreachable"));
      announced = new InetSocketAddress("127.0.0.2", port);
      assertThat(run(Duration.ofMillis(50), CheckKind.UDP, endpoint).output())
          .startsWith("the service listens only on localhost");
      // The service does not listen for TCP on that port.
      announced = new InetSocketAddress(local, port);
      assertThat(run(Duration.ofMillis(50), CheckKind.UDP, endpoint).status())
          .isEqualTo(HealthStatus.PASSING);
    }
  }

  /**
   * MariaDB blocks a host that repeatedly connects without logging in. Linux completes the
   * handshake by itself after 200 ms, so only a check that ends earlier can stay hidden.
   */
  @Test
  void aServerDoesNotSeeThatItsPortIsChecked() throws Exception {
    InetAddress local = InetAddress.getLoopbackAddress();
    int judged = 0;
    while (judged < 3) {
      try (ServerSocket server = new ServerSocket(0, 5, local)) {
        long began = System.nanoTime();
        assertThat(run(CheckKind.TCP, "127.0.0.1:" + server.getLocalPort()).output())
            .isEqualTo("connected");
        if (System.nanoTime() - began < Duration.ofMillis(190).toNanos()) {
          assertThatNoConnectionIsWaiting(server);
          judged++;
        }
      }
    }
  }

  private static void assertThatNoConnectionIsWaiting(ServerSocket server) throws Exception {
    try (Socket client = new Socket(server.getInetAddress(), server.getLocalPort());
        Socket first = server.accept()) {
      assertThat(first.getPort()).isEqualTo(client.getLocalPort());
    }
  }

  @ParameterizedTest
  @CsvSource({
    "http://web_1:8080/health, web_1, 8080",
    "http://web_1, web_1, 80",
    "https://web_1/, web_1, 443",
    "http://[::1]:81/, [::1], 81",
  })
  void findsHostAndPort(String url, String host, int port) {
    InetSocketAddress endpoint = HttpCheck.endpoint(HttpCheck.parse(url));
    assertThat(endpoint.getHostString()).isEqualTo(host);
    assertThat(endpoint.getPort()).isEqualTo(port);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "web_1",
        "http:",
        "http:///a",
        "http://:/a",
        "http://a b/",
        "http://[::x]/",
        "http://web:99999/",
        "ftp://web/",
        "http://web:x/"
      })
  void rejectsWhatIsNoUrl(String url) {
    assertThatThrownBy(() -> HttpCheck.parse(url)).hasMessageContaining(" is not a URL; ");
  }

  @Test
  void acceptsHostNamesWithAnUnderscore() {
    assertThat(HostPort.parse("web_1:5432").getHostString()).isEqualTo("web_1");
    assertThat(HostPort.parse("[::1]:5432").getPort()).isEqualTo(5432);
    for (String target :
        List.of("web_1", "web_1:0", "web_1:1/a", "a@web_1:1", "[::x]:1", ":0", ":")) {
      assertThatThrownBy(() -> HostPort.parse(target)).hasMessageContaining("is not HOST:PORT");
    }
  }

  @Test
  void judgesTheStatusOfAProgram() throws Exception {
    assertThat(run(CheckKind.RUN, "/bin/sh", "-c", "echo fine"))
        .isEqualTo(CheckResult.of(HealthStatus.PASSING, "status 0: fine"));
    assertThat(run(CheckKind.RUN, "/bin/sh", "-c", "echo full; exit 1"))
        .matches(result -> result.status() == HealthStatus.WARNING)
        .matches(result -> result.output().equals("status 1 (warning): full"));
    assertThat(run(CheckKind.RUN, "/bin/sh", "-c", "echo full >&2; exit 2"))
        .isEqualTo(CheckResult.of(HealthStatus.CRITICAL, "status 2: full"));
    assertThat(run(CheckKind.RUN, "/bin/sh", "-c", "kill -9 $$").status())
        .isEqualTo(HealthStatus.CRITICAL);
  }

  @Test
  void reportsAFaultOfTheCheckItself() throws Exception {
    assertThat(run(CheckKind.RUN, "/missing/program").problem())
        .startsWith("cannot start /missing/program: ");
    assertThat(run(CheckKind.HTTP, "http://no-such-host.invalid/").problem())
        .startsWith("cannot resolve the host name in http://no-such-host.invalid/")
        .endsWith("serf-handler dns setup");
  }

  /**
   * The checks use the longest timeout, so that no hanging check ends before the last result
   * arrives.
   */
  @Test
  void noCheckWaitsForOthersThatHang() throws Exception {
    Duration hour = Duration.ofHours(1);
    CountDownLatch never = new CountDownLatch(1);
    try (RawServer hanging = new RawServer(out -> never.await());
        RawServer healthy = new RawServer(RawServer.status("200 OK"))) {
      List<CompletableFuture<CheckResult>> waiting = new ArrayList<>();
      for (int i = 0; i < 256; i++) {
        waiting.add(start(hour, CheckKind.HTTP, "http://" + hanging.endpoint()));
        waiting.add(start(hour, CheckKind.HTTP, "https://" + hanging.endpoint()));
      }
      for (int i = 0; i < 64; i++) {
        waiting.add(start(hour, CheckKind.RUN, "/bin/sleep", "1000"));
      }
      assertThat(run(CheckKind.HTTP, "http://" + healthy.endpoint()).status())
          .isEqualTo(HealthStatus.PASSING);
      assertThat(run(CheckKind.TCP, healthy.endpoint()).status()).isEqualTo(HealthStatus.PASSING);
      assertThat(run(CheckKind.RUN, "/bin/true").status()).isEqualTo(HealthStatus.PASSING);
      assertThat(waiting).noneMatch(CompletableFuture::isDone);
    }
  }

  @Test
  void checksOnlyTheAnnouncedAddressOfTheServicesHostName() throws Exception {
    InetAddress dead = InetAddress.getByName("127.0.0.2");
    runner = new CheckRunner(host -> List.of(dead, InetAddress.getLoopbackAddress()), CONNECTIONS);
    hosts = Map.of("db.test", dead);
    try (RawServer server = new RawServer(RawServer.status("200 OK"))) {
      String port = server.endpoint().substring(server.endpoint().indexOf(':'));
      assertThat(run(CheckKind.TCP, "DB.test" + port).status()).isEqualTo(HealthStatus.CRITICAL);
      assertThat(run(CheckKind.TCP, "other.test" + port).status()).isEqualTo(HealthStatus.PASSING);
    }
  }

  @Test
  void aSlowLookupDelaysNoOtherCheckAndIsNoFaultOfTheService() throws Exception {
    CountDownLatch isBack = new CountDownLatch(1);
    AtomicInteger slow = new AtomicInteger();
    runner =
        new CheckRunner(
            host -> {
              if (host.equals("slow")) {
                slow.incrementAndGet();
                try {
                  isBack.await();
                } catch (InterruptedException e) {
                  return List.of(); // The test is over.
                }
              }
              return List.of(InetAddress.getLoopbackAddress());
            },
            CONNECTIONS);
    try (RawServer server = new RawServer(RawServer.status("200 OK"))) {
      String port = server.endpoint().substring(server.endpoint().indexOf(':'));
      Duration hour = Duration.ofHours(1);
      CompletableFuture<CheckResult> first = start(hour, CheckKind.TCP, "slow" + port);
      assertThat(run(CheckKind.HTTP, "http://other" + port).status())
          .isEqualTo(HealthStatus.PASSING);
      assertThat(run(Duration.ofMillis(1), CheckKind.HTTP, "http://slow" + port).problem())
          .startsWith("cannot resolve the host name in http://slow" + port);
      assertThat(first).isNotDone();
      assertThat(slow).hasValue(1);
      isBack.countDown();
      assertThat(await(first).status()).isEqualTo(HealthStatus.PASSING);
    }
  }

  @Test
  void hangingChecksOfAUserDelayOnlyThatUser() throws Exception {
    runner = new CheckRunner(host -> List.of(), 2);
    CountDownLatch isBack = new CountDownLatch(1);
    try (RawServer hanging = new RawServer(out -> isBack.await());
        RawServer healthy = new RawServer(RawServer.status("200 OK"))) {
      Duration hour = Duration.ofHours(1);
      owner = new Owner(false, "alice");
      List<CompletableFuture<CheckResult>> waiting = new ArrayList<>();
      for (int i = 0; i < 2; i++) {
        waiting.add(start(hour, CheckKind.HTTP, "http://" + hanging.endpoint()));
      }
      CompletableFuture<CheckResult> queued = start(hour, CheckKind.TCP, healthy.endpoint());
      interval = Duration.ofSeconds(1);
      assertThat(run(CheckKind.TCP, healthy.endpoint()).problem())
          .startsWith("2 other checks of the same user are in progress");
      for (Owner other : List.of(new Owner(false, "bob"), Owner.ANYBODY, Owner.OPERATOR)) {
        owner = other;
        assertThat(run(CheckKind.TCP, healthy.endpoint()).status()).isEqualTo(HealthStatus.PASSING);
      }
      assertThat(waiting).noneMatch(CompletableFuture::isDone);
      assertThat(queued).isNotDone();
      isBack.countDown();
      assertThat(await(queued).status()).isEqualTo(HealthStatus.PASSING);
    }
  }

  @Test
  void aTimeoutIsDistinguishedFromOtherFailures() throws Exception {
    Duration timeout = Duration.ofMillis(200);
    try (ServerSocket silent = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      String url = "http://127.0.0.1:" + silent.getLocalPort();
      assertThat(run(timeout, CheckKind.HTTP, url).isTimeout()).isTrue();
    }
    assertThat(run(timeout, CheckKind.RUN, "/bin/sleep", "600").isTimeout()).isTrue();
    assertThat(run(CheckKind.RUN, "/bin/sh", "-c", "exit 2").isTimeout()).isFalse();
  }

  /** A lookup keeps its thread after its check has timed out. */
  @Test
  void slowLookupsOfAUserDelayOnlyThatUser() throws Exception {
    CompletableFuture<Boolean> isBack = new CompletableFuture<>();
    runner =
        new CheckRunner(
            host ->
                host.startsWith("slow") && isBack.join()
                    ? List.of()
                    : List.of(InetAddress.getLoopbackAddress()),
            CONNECTIONS);
    try (RawServer server = new RawServer(RawServer.status("200 OK"))) {
      String port = server.endpoint().substring(server.endpoint().indexOf(':'));
      owner = new Owner(false, "alice");
      for (int i = 0; i < 300; i++) {
        assertThat(run(Duration.ofMillis(1), CheckKind.TCP, "slow" + i + port).problem())
            .startsWith("cannot resolve");
      }
      CompletableFuture<CheckResult> queued =
          start(Duration.ofHours(1), CheckKind.TCP, "db" + port);
      for (Owner other : List.of(new Owner(false, "bob"), Owner.ANYBODY, Owner.OPERATOR)) {
        owner = other;
        assertThat(run(CheckKind.TCP, "db" + port).status()).isEqualTo(HealthStatus.PASSING);
      }
      assertThat(queued).isNotDone();
      isBack.complete(true);
      assertThat(await(queued).status()).isEqualTo(HealthStatus.PASSING);
    } finally {
      isBack.complete(true);
    }
  }

  @Test
  void aNameThatCannotBeResolvedAnyMoreKeepsItsLastAddresses() throws Exception {
    Map<String, List<InetAddress>> names = new ConcurrentHashMap<>();
    names.put("web", List.of(InetAddress.getLoopbackAddress()));
    runner = new CheckRunner(host -> names.getOrDefault(host, List.of()), CONNECTIONS);
    try (RawServer server = new RawServer(RawServer.status("200 OK"))) {
      String target = "web" + server.endpoint().substring(server.endpoint().indexOf(':'));
      assertThat(run(CheckKind.TCP, target).status()).isEqualTo(HealthStatus.PASSING);
      names.clear();
      assertThat(run(CheckKind.TCP, target).status()).isEqualTo(HealthStatus.PASSING);
    }
  }
}
