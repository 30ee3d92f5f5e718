package io.github.serfhandler.haproxy;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.haproxy.HaproxySettings.Mode;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.HaproxyProcess;
import io.github.serfhandler.testkit.HeldConnection;
import io.github.serfhandler.util.Utf8Buffer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Scanner;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Pattern;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the timeouts that a real HAProxy applies to each kind of connection, and gRPC backends. */
@Timeout(300)
class ProtocolsIT {
  private static final String DEBIAN = "connect 5000,client 50000,server 50000";
  private static final String FEDORA =
      "http-request 10s,queue 1m,connect 10s,client 1m,server 1m,http-keep-alive 10s,check 10s";
  private static final String GET = "GET / HTTP/1.1\r\nHost: a\r\n";
  private static final String UPGRADE = "Connection: upgrade\r\nUpgrade: websocket\r\n";
  private static final String H2C = "traefik.http.services.rpc.loadBalancer.server.scheme=h2c";

  /** The beginning of the response of a gRPC server to any connection. */
  private static final String SETTINGS_FRAME = "\0\0\6\4\0\0\0\0\0\0\5\0\0@\0";

  /** The type, flags and stream of the frame that begins a call or its response. */
  private static final String HEADERS_FRAME = "\1\5\0\0\0\1";

  @TempDir private Path dir;
  private final int port = FreePort.find();
  private final AtomicLong time = new AtomicLong();
  private final ServerSocket server = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
  private final List<AutoCloseable> open = new ArrayList<>(List.of(server));

  ProtocolsIT() throws IOException {}

  @AfterEach
  void close() throws Exception {
    for (AutoCloseable one : open) {
      one.close();
    }
  }

  /** The last column matches the time until HAProxy would end the connection. */
  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      value = {
        "TCP; plain; ''; 23h59m|1d",
        "TCP; plain; " + DEBIAN + "; 23h59m|1d",
        "TCP; plain; " + FEDORA + "; 23h59m|1d",
        "TCP; plain; " + DEBIAN + ",http-request 5s; 23h59m|1d",
        "TCP; plain; " + DEBIAN + ",tunnel 7m; [67]m.*",
        "TCP; plain; connect 5000,client 50000,server 5m; [45]m.*",
        "TCP; plain; connect 5s,client 1m,server 1m; ..s|1m",
        "HTTP; websocket; " + DEBIAN + "; 23h59m|1d",
        "HTTP; events; " + DEBIAN + "; 1h[45]m",
        "HTTP; events; connect 5000,client 50000,server 5m; [45]m.*",
        "HTTP; plain; " + DEBIAN + "; ..s",
        "GRPC; call; ''; 23h59m|1d",
        "GRPC; call; " + DEBIAN + "; 23h59m|1d",
        "GRPC; call; connect 5000,client 50000,server 5m; [45]m.*",
        "GRPC; websocket; " + DEBIAN + "; 23h59m|1d"
      })
  void letsAConnectionIdle(Mode mode, String kind, String timeouts, String left) throws Exception {
    start(settings(mode, timeouts));
    switch (kind) {
      case "websocket" ->
          assertThat(
                  request(UPGRADE + "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n")
                      .respond(
                          "HTTP/1.1 101 OK\r\n"
                              + UPGRADE
                              + "Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n"))
              .isTrue();
      case "events" ->
          assertThat(
                  request("Accept: text/event-stream\r\n")
                      .respond("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n"))
              .isTrue();
      case "call" ->
          request("").server().getOutputStream().write(SETTINGS_FRAME.getBytes(ISO_8859_1));
      default -> request("");
    }
    RuntimeSocket socket = new RuntimeSocket(dir.resolve("s"), Duration.ofSeconds(30));
    Awaitility.await()
        .untilAsserted(() -> {
          String session =
              socket
                  .send("show sess")
                  .lines()
                  .filter(line -> line.contains("be=shop_web"))
                  .findFirst()
                  .orElse("");
          assertThat(
                  Pattern.compile("re?x=(\\w+)")
                      .matcher(session)
                      .results()
                      .map(one -> one.group(1)))
              .as(session)
              .isNotEmpty()
              .allMatch(timer -> timer.matches(left));
        });
  }

  @Test
  void probesBothEndsOfAnIdleConnectionAlsoWithoutTheGracefulOptions() throws Exception {
    start(settings(Mode.TCP, DEBIAN));
    HeldConnection held = request("");
    for (int own : List.of(port, held.server().getPort())) {
      ProcessBuilder ss = new ProcessBuilder("ss", "-tno", "sport = :" + own);
      Awaitility.await()
          .untilAsserted(() ->
              assertThat(ss.start().getInputStream())
                  .asString(ISO_8859_1)
                  .containsPattern("keepalive,\\d+sec"));
    }
  }

  @Test
  void namesTheSettingOnlyIfTheServerSpeaksHttp2() throws Exception {
    HaproxySettings settings = settings(Mode.HTTP, "");
    start(settings);
    HaproxyUpdater updater = new HaproxyUpdater(settings, Duration.ofSeconds(30), time::get);
    assertThat(updater.update(snapshot()).needsReload()).isFalse();
    assertThat(problemsAfter("-ERR unknown command\r\n\r\n", updater)).isEmpty();
    assertThat(problemsAfter(SETTINGS_FRAME, updater))
        .singleElement()
        .matches(one -> one.code() == ProblemCode.PROTOCOL_MISMATCH)
        .matches(one -> one.remedy().contains("--protocol shop/web=grpc"));
    time.addAndGet(Duration.ofSeconds(16).toNanos());
    assertThat(updater.pollRequests().needsUpdate()).isFalse();
    assertThat(updater.requests.problems()).as("no request has succeeded").hasSize(1);
    assertThat(problemsAfter("HTTP/1.1 204 OK\r\n\r\n", updater)).isEmpty();
  }

  private List<Problem> problemsAfter(String response, HaproxyUpdater updater) throws Exception {
    assertThat(request("").respond(response)).isTrue();
    assertThat(updater.pollRequests().needsUpdate()).isFalse();
    return updater.requests.problems();
  }

  @Test
  void followsTraefiksSchemeAlsoWhileAServiceHasNoInstance() throws IOException {
    HaproxyRenderer renderer = new HaproxyRenderer(settings(Mode.HTTP, ""));
    List<Boolean> isHttp2 = new ArrayList<>();
    for (Snapshot snapshot :
        List.of(snapshot(), snapshot(H2C), HaproxySnapshots.of(), snapshot())) {
      Utf8Buffer out = new Utf8Buffer();
      renderer.render(snapshot, out);
      isHttp2.add(new String(out.toByteArray(), ISO_8859_1).contains("proto h2"));
    }
    assertThat(isHttp2).containsExactly(false, true, true, false);
    assertThat(HaproxySnapshots.render(settings(Mode.TCP, ""), snapshot(H2C)))
        .doesNotContain("proto h2");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void takesNeitherQuietStreamsForAHangNorAHangForQuietStreams(boolean cancels) throws Exception {
    HaproxySettings settings = settings(Mode.GRPC, "");
    start(settings);
    HaproxyUpdater updater = new HaproxyUpdater(settings, Duration.ofSeconds(30), time::get);
    assertThat(updater.update(snapshot()).needsReload()).isFalse();

    for (int second = 0; second < 70; second++) {
      for (int call = 0; call < 3 && second < 20; call++) {
        completeCall();
      }
      for (int call = 0; call < (second == 20 ? 30 : second >= 50 ? 3 : 0); call++) {
        HeldConnection unanswered = startCall();
        if (cancels) {
          unanswered.client().close();
        }
      }
      if (second == 49 || (cancels && second > 49 && second % 5 == 0)) {
        completeCall();
      }
      time.addAndGet(Duration.ofSeconds(1).toNanos());
      assertThat(updater.pollRequests().needsUpdate()).isFalse();
      if (second < 50) {
        // A call that is cancelled without a response is a failure, but one burst is no outage.
        assertThat(updater.requests.problems())
            .as("second " + second)
            .allMatch(one -> cancels && one.code() == ProblemCode.ERROR_RATE_HIGH);
      }
    }
    assertThat(updater.requests.problems())
        .extracting(Problem::code)
        .containsExactly(ProblemCode.REQUESTS_FAILING);
  }

  private HeldConnection startCall() throws IOException {
    HeldConnection call = request("");
    call.server().getOutputStream().write(SETTINGS_FRAME.getBytes(ISO_8859_1));
    // HAProxy 3.2 begins the call without waiting for the server's settings.
    if (!call.received().contains(HEADERS_FRAME)) {
      Scanner frames = new Scanner(call.server().getInputStream(), ISO_8859_1);
      assertThat(frames.findWithinHorizon(HEADERS_FRAME, 0)).isNotNull();
    }
    return call;
  }

  private void completeCall() throws IOException {
    assertThat(startCall().respond("\0\0\1" + HEADERS_FRAME + "\u0088")).isTrue(); // Status 200.
  }

  private HaproxySettings settings(Mode mode, String timeouts) throws IOException {
    HaproxySettings.Builder settings =
        HaproxySettings.builder()
            .mode(mode)
            .socket(dir.resolve("s"))
            .binds(List.of(Bind.parse("shop/web=127.0.0.1:" + port, Optional.empty())));
    if (!timeouts.isEmpty()) {
      settings.head(
          Files.writeString(
              dir.resolve("head"), ("defaults," + timeouts).replace(",", "\n timeout ")));
    }
    return settings.build().at(dir.resolve("cfg"));
  }

  private Snapshot snapshot(String... tags) {
    return HaproxySnapshots.of(
        List.of(
            HaproxySnapshots.alive(
                "n1", "127.0.0.1", "svc=shop/web:" + server.getLocalPort(), "shop.web.check=off")),
        one -> one.with(new InstanceMetadata(new ServiceMetadata(List.of(tags), Map.of()))));
  }

  private void start(HaproxySettings settings) throws IOException {
    Files.writeString(dir.resolve("cfg.state"), "1\n");
    Files.writeString(dir.resolve("cfg"), HaproxySnapshots.render(settings, snapshot()));
    HaproxyProcess haproxy = HaproxyProcess.start(dir.resolve("cfg"), dir);
    open.add(haproxy);
    // HAProxy 3.4 advises root to set user and chroot, which belong in the user's head.
    assertThat(haproxy.log().lines().filter(line -> !line.contains("HAProxy was started as")))
        .noneMatch(line -> line.contains("WARNING"));
  }

  @CanIgnoreReturnValue
  private HeldConnection request(String headers) throws IOException {
    HeldConnection held = HeldConnection.open(port, GET + headers + "\r\n", server);
    open.add(held);
    return held;
  }
}
