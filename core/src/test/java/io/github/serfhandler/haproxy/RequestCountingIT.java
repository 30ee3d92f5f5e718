package io.github.serfhandler.haproxy;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.haproxy.ServerStatistics.Counter;
import io.github.serfhandler.haproxy.traffic.RequestCounts;
import io.github.serfhandler.haproxy.traffic.Sample;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.HaproxyProcess;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.SocketException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Scanner;
import java.util.concurrent.Callable;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Compares the counts of {@link RequestCounter} with those of a client of the HAProxy on the PATH.
 * A path lists the steps of a {@link ScriptedWebServer}. {@link EjectionIT} covers reloads.
 */
class RequestCountingIT {
  private static final String GOOD = "/200/body";

  @TempDir private Path dir;
  private final int port = FreePort.find();
  private final TestWebServer peer = TestWebServer.start("127.0.0.1");
  private final List<RequestCounter> counters =
      List.of(new RequestCounter(/* isGrpc= */ false), new RequestCounter(/* isGrpc= */ false));
  private final List<Boolean> outcomes = new ArrayList<>();
  private final List<Sample> samples = new ArrayList<>();
  private final UnservedCounter unserved = new UnservedCounter();
  private ScriptedWebServer server;
  private HaproxyProcess haproxy;
  private RuntimeSocket socket;

  @BeforeEach
  void listen() throws IOException {
    server = new ScriptedWebServer();
  }

  @AfterEach
  void stop() throws IOException {
    haproxy.close();
    server.close();
    peer.close();
  }

  /** Starts HAProxy. The healthy peer gets only redispatched requests. */
  private void start(String features) throws IOException {
    StringBuilder options = new StringBuilder();
    for (String feature : features.split(" ", -1)) {
      options.append(
          switch (feature) {
            case "tcp" -> "mode tcp\n";
            case "timeout" ->
                "timeout tunnel 200\nhttp-request set-timeout server 200 if { path_end pause }\n";
            case "retry" -> "retries 2\nretry-on conn-failure empty-response 503\n";
            case "redispatch" -> "option redispatch 1\nserver b 127.0.0.1:" + peer.port() + "\n";
            case "abort" -> "option abortonclose\n";
            default -> "";
          });
    }
    boolean isRefused = features.contains("refused");
    String config =
        """
        global
          maxconn 100
          stats socket %s level admin
        listen web
          bind 127.0.0.1:%d
          mode http
          balance first
          retries 0
          timeout connect %s
          timeout client 5m
          timeout server 5m
          cookie SERVER insert
          server a 127.0.0.1:%d cookie a %s
        %s
        """
            .formatted(
                dir.resolve("s"),
                port,
                features.endsWith("refused retry") ? "50" : "1m", // Also the pause between retries.
                isRefused ? FreePort.find() : server.port(),
                features.contains("disabled") ? "disabled" : "",
                options);
    Files.writeString(dir.resolve("cfg"), config);
    haproxy = HaproxyProcess.start(dir.resolve("cfg"), dir);
    socket = new RuntimeSocket(dir.resolve("s"), Duration.ofMinutes(1));
  }

  /** Each case runs alone, and then twice beside two good requests within one reading. */
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          # path          | features                        | succeeds
          /200/body       | plain                           | true
          /404/body       | plain                           | true
          /500/body       | plain                           | false
          /close          | plain                           | false
          /reset          | plain                           | false
          /junk           | plain                           | false
          /pause          | timeout                         | false
          /200/half/close | plain                           | false
          /200/half/reset | plain                           | false
          /chunk/close    | plain                           | false
          /100/200/body   | plain                           | true
          /103/200/body   | plain                           | true
          /100/500/body   | plain                           | false
          /100/close      | plain                           | false
          /101/body       | plain                           | true
          /101/body/pause | timeout                         | true
          /close          | keep-alive                      | false
          /reset          | keep-alive                      | false
          /200/half/reset | keep-alive                      | false
          /200/body       | refused retry                   | false
          /200/body       | refused retry redispatch        | true
          /close          | retry                           | false
          /reset          | retry                           | false
          /503/body       | retry                           | false
          /close          | retry redispatch                | true
          /reset          | retry redispatch                | true
          /503/body       | retry redispatch                | true
          /200/body       | cookie                          | true
          /200/half/reset | cookie                          | false
          /reset          | cookie retry                    | false
          /reset          | cookie retry redispatch         | true
          /200/body       | cookie refused retry            | false
          /200/body       | h2                              | true
          /100/500/body   | h2                              | false
          /close          | h2                              | false
          /reset          | h2                              | false
          /200/half/reset | h2                              | false
          /200/body       | h2 disabled                     | false
          /200/body       | disabled                        | false
          /200/body       | tcp disabled                    | false
          /413/body       | upload                          | true
          /401/body       | upload                          | true
          /200/half/close | upload                          | false
          /200/body       | tcp                             | true
          /200/body       | tcp refused retry               | false
          /200/body       | tcp refused retry redispatch    | true
          """)
  void agreesWithTheClient(String path, String features, boolean succeeds) throws Exception {
    start(features);
    request(path, features);
    assertThat(outcomes).last().isEqualTo(succeeds);
    assertAgreement();
    assertThat(samples.stream().mapToLong(one -> one.ended().redispatched()).sum())
        .isEqualTo(features.contains("redispatch") ? 1 : 0);
    for (String next : List.of(path, GOOD, path, GOOD)) {
      request(next, features);
    }
    assertAgreement();
  }

  @ParameterizedTest
  @CsvSource({
    "/pause/200/body, 3",
    "/pause/reset, 3",
    "/200/pause/body, 0",
    "/200/half/pause/reset, 0",
    "/500/half/pause/reset, 0",
    "/chunk/pause/junk, 0",
    "/100/pause/200/body, 0",
    "/100/pause/500/body, 0",
    "/101/pause/body, 0"
  })
  void countsRequestsThatSpanSeveralReadingsOnce(String path, long waiting) throws Exception {
    start("plain");
    List<Socket> clients = pause(path, 3);
    assertThat(read().open()).as("waiting requests with a cookie").isEqualTo(waiting);
    assertThat(read().ended().succeeded()).isZero();
    finish(clients);
    assertAgreement();
  }

  @Test
  void acceptsTheResetOfARejectedUploadInTheNextReading() throws Exception {
    start("plain");
    Socket client = startUpload("/413/body/pause/reset");
    assertThat(read().ended().errors()).isZero();
    server.resume.release();
    finishUpload(client);
    assertAgreement();
  }

  @Test
  void doesNotExcuseABrokenBodyWithAnEarlierRejection() throws Exception {
    start("plain");
    for (String path : List.of("/404/body", "/200/half/reset")) {
      request(path, "plain");
      assertAgreement();
    }
  }

  @Test
  void countsMostOfManyStreamsBeforeTheyEnd() throws Exception {
    start("plain");
    List<Socket> clients = pause("/200/pause/body", 30);
    assertThat(read().ended().succeeded()).isEqualTo(20);
    for (String path : List.of(GOOD, "/reset", "/200/half/reset", GOOD, "/500/body")) {
      request(path, "plain");
    }
    await(() -> rows().get(0).open() == 30);
    assertThat(read().ended().errors()).isEqualTo(3);
    finish(clients);
    assertAgreement();
  }

  @Test
  void countsAStalledBodyAsAFailureUnlessHaproxyBlamesTheClient() throws Exception {
    start("timeout");
    request("/200/half/pause", "plain");
    assertThat(outcomes).containsExactly(false);
    await(() -> rows().get(0).open() == 0);
    if (rows().get(0).count(Counter.CLIENT_ABORTS) > 0) {
      assertThat(socket.send("show info")).doesNotContain("Version: 2.6.");
      outcomes.set(0, true); // A documented limit of HAProxy 3.0.
    }
    assertAgreement();
  }

  @ParameterizedTest
  @ValueSource(strings = {"/pause", "/200/half/pause", "/101/pause"})
  void doesNotBlameTheServerForAClientsAbort(String path) throws Exception {
    start("abort");
    for (Socket client : pause(path, 3)) {
      assertThat(read().ended().errors()).isZero();
      client.setSoLinger(true, 0);
      client.close();
      if (!path.equals("/pause")) {
        outcomes.add(true);
      }
    }
    assertAgreement();
  }

  /** Sends requests with a cookie, and waits until HAProxy has seen all that precedes the pause. */
  private List<Socket> pause(String path, int count) throws Exception {
    List<Socket> clients = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      clients.add(send(path, "cookie"));
    }
    await(() -> rows().get(0).count(Counter.ATTEMPTS) == count);
    for (Socket client : clients) {
      await(() -> path.startsWith("/pause") || client.getInputStream().available() > 0);
    }
    return clients;
  }

  private void finish(List<Socket> clients) throws IOException {
    server.resume.release(clients.size());
    for (Socket client : clients) {
      receive(client);
    }
  }

  private void request(String path, String features) throws Exception {
    if (features.contains("upload") && !path.equals(GOOD)) {
      finishUpload(startUpload(path));
      return;
    }
    if (!features.contains("h2")) {
      receive(send(path, features));
      return;
    }
    String url = "http://127.0.0.1:" + port + path;
    Process curl =
        new ProcessBuilder("curl", "-qsvfm60", "--noproxy", "*", "--http2-prior-knowledge", url)
            .start();
    String log = new String(curl.getErrorStream().readAllBytes(), US_ASCII);
    // curl repeats a request whose stream HAProxy refuses.
    log.lines()
        .filter(line -> line.startsWith("> GET"))
        .skip(1)
        .forEach(line -> outcomes.add(false));
    outcomes.add(curl.waitFor() == 0);
  }

  /** Sends only the headers of an upload, and reads the response. */
  private Socket startUpload(String path) throws IOException {
    Socket client = new Socket(InetAddress.getLoopbackAddress(), port);
    client.setSoTimeout(60_000);
    String request = "POST " + path + " HTTP/1.1\r\nContent-Length: 2000000\r\n\r\n";
    client.getOutputStream().write(request.getBytes(US_ASCII));
    outcomes.add(
        new Scanner(client.getInputStream(), US_ASCII).findWithinHorizon("\r\n\r\nbody", 0)
            != null);
    return client;
  }

  /** Sends the body until HAProxy notices that the server has closed its connection. */
  private void finishUpload(Socket client) throws IOException {
    try (client) {
      await(() -> {
        try {
          client.getOutputStream().write('x');
          return rows().get(0).open() == 0;
        } catch (SocketException e) {
          return true;
        }
      });
    }
  }

  private Socket send(String path, String features) throws IOException {
    Socket client = new Socket(InetAddress.getLoopbackAddress(), port);
    client.setSoTimeout(60_000);
    if (features.contains("keep-alive")) {
      client.getOutputStream().write(("GET " + GOOD + " HTTP/1.1\r\n\r\n").getBytes(US_ASCII));
      StringBuilder response = new StringBuilder();
      while (response.indexOf("\r\n\r\nbody") < 0) {
        response.appendCodePoint(client.getInputStream().read());
      }
      outcomes.add(true);
    }
    String request =
        "GET %s HTTP/1.1\r\nConnection: %s\r\n%s\r\n"
            .formatted(
                path,
                path.startsWith("/101") ? "upgrade\r\nUpgrade: test" : "close",
                features.contains("cookie") ? "Cookie: SERVER=a\r\n" : "");
    client.getOutputStream().write(request.getBytes(US_ASCII));
    return client;
  }

  /** A request succeeds if its response is complete, and has a status below 500. */
  private void receive(Socket client) throws IOException {
    try (client) {
      String response = new String(client.getInputStream().readAllBytes(), US_ASCII);
      outcomes.add(
          !response.contains("HTTP/1.1 5")
              && (response.endsWith("body") || response.endsWith(peer.host())));
    } catch (SocketException e) {
      outcomes.add(false);
    }
  }

  private List<ServerStatistics> rows() throws Exception {
    return ServerStatistics.parse(socket.send("show stat -1 4 -1"));
  }

  /** Takes a reading of all servers, and returns the sample of the scripted one. */
  private Sample read() throws Exception {
    ServerStatistics backend = ServerStatistics.parse(socket.send("show stat -1 2 -1")).get(0);
    List<ServerStatistics> rows = rows();
    long rejected = unserved.next(backend, rows, /* startsAtZero= */ samples.isEmpty());
    samples.add(new Sample(new RequestCounts(0, rejected, 0, 0), 0, 0));
    for (int i = 0; i < rows.size(); i++) {
      samples.add(counters.get(i).next(rows.get(i)));
    }
    return samples.get(samples.size() - rows.size());
  }

  private void assertAgreement() throws Exception {
    await(() -> rows().stream().allMatch(row -> row.open() == 0));
    do {
      assertThat(read().open()).isZero();
    } while (counters.get(0).needsReading());
    long good = outcomes.stream().filter(Boolean::booleanValue).count();
    assertThat(
            List.of(
                samples.stream().mapToLong(one -> one.ended().succeeded()).sum(),
                samples.stream().mapToLong(one -> one.ended().errors()).sum()))
        .as("successes and errors from %s", rows())
        .containsExactly(good, outcomes.size() - good);
  }

  private static void await(Callable<Boolean> condition) {
    Awaitility.await()
        .pollInterval(Duration.ofMillis(5))
        .atMost(Duration.ofMinutes(1))
        .until(condition);
  }
}
