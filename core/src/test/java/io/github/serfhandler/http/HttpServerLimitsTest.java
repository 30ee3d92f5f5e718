package io.github.serfhandler.http;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.testing.RecordingLog;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests that the server keeps serving while some clients are slow, disconnect or send too much. */
@Timeout(600)
class HttpServerLimitsTest {
  private static final Duration LONG = Duration.ofMinutes(10);
  private static final Duration SHORT = Duration.ofMillis(100);
  private static final String LIVE = "GET /live HTTP/1.1\r\nHost: a\r\n\r\n";
  private static final String WAIT = "GET /wait HTTP/1.1\r\nHost: a\r\n\r\n";

  private final RecordingLog log = new RecordingLog();
  private final BlockingQueue<CompletableFuture<ServerResponse>> waiting =
      new LinkedBlockingQueue<>();
  private final List<Socket> clients = new ArrayList<>();
  private HttpServer server;

  private void start(int maxConnections, Duration timeout) throws IOException {
    start(maxConnections, timeout, Runtime.getRuntime().maxMemory());
  }

  private void start(int maxConnections, Duration timeout, long memory) throws IOException {
    InetSocketAddress anyPort = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    server =
        new HttpServer(
            new HttpServer.Options(
                anyPort, Optional.empty(), 1000, maxConnections, timeout, Optional.empty()),
            memory,
            log);
    server.route("GET", "/live", request -> ServerResponse.text(200, "live").now());
    server.route("PUT", "/live", request -> ServerResponse.text(200, "live").now());
    server.route("GET", "/large", request -> ServerResponse.of("x/y", new byte[20_000_000]).now());
    server.route(
        "GET",
        "/wait",
        request -> {
          CompletableFuture<ServerResponse> answer = new CompletableFuture<>();
          waiting.add(answer);
          return answer;
        });
    server.start();
  }

  @AfterEach
  void stop() throws IOException {
    for (Socket client : clients) {
      client.close();
    }
    server.close();
  }

  private Socket send(String text) throws IOException {
    Socket socket = new Socket(server.address().getAddress(), server.address().getPort());
    clients.add(socket);
    socket.getOutputStream().write(text.getBytes(US_ASCII));
    return socket;
  }

  /** Reads a response that is a line of text, and returns its status and this line. */
  private static String read(Socket socket) throws IOException {
    InputStream in = socket.getInputStream();
    StringBuilder response = new StringBuilder();
    int end = -1;
    while (end < 0 || response.indexOf("\n", end + 4) < 0) {
      int next = in.read();
      if (next < 0) {
        return "closed after " + response;
      }
      response.append((char) next);
      end = response.indexOf("\r\n\r\n");
    }
    return response.substring(9, 13) + response.substring(end + 4).strip();
  }

  private void assertServes() throws IOException {
    try (Socket socket = send(LIVE)) {
      assertThat(read(socket)).isEqualTo("200 live");
    }
  }

  private static void awaitClosed(Socket socket) {
    await().until(() -> !sendByte(socket));
  }

  /** Returns false if the connection is closed. */
  private static boolean sendByte(Socket socket) {
    try {
      socket.getOutputStream().write('x');
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  @Test
  @Tag("slow")
  void respondsWhileManyClientsSendHalfARequest() throws IOException {
    start(500, LONG);
    for (int i = 0; i < 1_500; i++) {
      Socket unused = send("GET /live HTTP/1.1\r\nHos");
    }
    assertServes();
  }

  /** If each queued connection got its own timeout, this test would time out. */
  @Test
  @Tag("slow")
  void respondsWhileManyClientsKeepSendingHeadersSlowly() throws IOException {
    start(500, LONG);
    List<Socket> slow = new CopyOnWriteArrayList<>();
    ScheduledExecutorService sender = Executors.newSingleThreadScheduledExecutor();
    try {
      Future<?> unused =
          sender.scheduleWithFixedDelay(
              () -> slow.removeIf(socket -> !sendByte(socket)), 0, 100, TimeUnit.MILLISECONDS);
      for (int i = 0; i < 500; i++) {
        slow.add(send("GET /live HTTP/1.1\r\nX: "));
      }
      assertServes();
    } finally {
      sender.shutdownNow();
    }
  }

  @Test
  void respondsWhileAllSlotsAreTakenByClientsThatReadNothing() throws IOException {
    start(4, LONG);
    for (int i = 0; i < 8; i++) {
      Socket unused = send("GET /large HTTP/1.1\r\nHost: a\r\n\r\n");
    }
    assertServes();
  }

  @Test
  @Tag("slow")
  void keepsClientsThatWaitForAResponse() throws IOException {
    start(4, LONG);
    List<Socket> parked = List.of(send(WAIT), send(WAIT), send(WAIT));
    await().until(() -> waiting.size() == 3);
    for (int i = 0; i < 3; i++) {
      Socket unused = send("GET");
    }
    assertServes();
    waiting.forEach(answer -> answer.complete(ServerResponse.text(200, "answer")));
    for (Socket socket : parked) {
      assertThat(read(socket)).isEqualTo("200 answer");
    }
  }

  @Test
  void closesAClientThatDoesNotReadItsResponse() throws IOException {
    start(4, SHORT);
    awaitClosed(send("GET /large HTTP/1.1\r\nHost: a\r\n\r\n"));
  }

  @Test
  void letsARequestWaitForLongerThanTheTimeout() throws Exception {
    start(4, SHORT);
    Socket parked = send(WAIT);
    CompletableFuture<ServerResponse> answer = waiting.take();
    for (int i = 0; i < 3; i++) { // Each of these connections is closed after the timeout.
      awaitClosed(send("GET /large HTTP/1.1\r\nHost: a\r\n\r\n"));
    }
    answer.complete(ServerResponse.text(200, "answer"));
    assertThat(read(parked)).isEqualTo("200 answer");
  }

  @Test
  void rejectsABodyThatDoesNotArrive() throws IOException {
    start(4, SHORT);
    Socket socket = send("PUT /live HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nhalf");
    assertThat(read(socket)).startsWith("400 the body is incomplete");
  }

  @Test
  void rejectsTheOldestHalfSentBodyIfTheyNeedTooMuchMemory() throws IOException {
    start(100, LONG, 0); // The limit leaves room for one body of the maximum size.
    String half = "PUT /live HTTP/1.1\r\nHost: a\r\nContent-Length: 600\r\n\r\n" + "x".repeat(300);
    Socket first = send(half);
    await().until(() -> slowBytes(server) == 600);
    Socket second = send(half);
    assertThat(read(first)).isEqualTo("503 too many clients are sending slowly; try again later");
    second.getOutputStream().write("x".repeat(300).getBytes(US_ASCII));
    assertThat(read(second)).isEqualTo("200 live");
  }

  @Test
  void closesTheOldestClientThatDoesNotReadIfTheyNeedTooMuchMemory() throws IOException {
    start(100, LONG, 0);
    Socket first = send("GET /large HTTP/1.1\r\nHost: a\r\n\r\n");
    await().until(() -> slowBytes(server) == 20_000_000);
    Socket second = send("GET /large HTTP/1.1\r\nHost: a\r\n\r\n");
    awaitClosed(first);
    assertThat(second.getInputStream().readNBytes(20_000_000)).hasSize(20_000_000);
    assertServes();
  }

  @Test
  void receivesABodyInSingleBytes() throws IOException {
    start(4, LONG);
    Socket socket = send("PUT /live HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n");
    socket.setTcpNoDelay(true);
    for (int i = 0; i < 1000; i++) {
      socket.getOutputStream().write("1\r\nx\r\n".getBytes(US_ASCII));
    }
    socket.getOutputStream().write("0\r\n\r\n".getBytes(US_ASCII));
    assertThat(read(socket)).isEqualTo("200 live");
  }

  @Test
  void rejectsLongHeaders() throws IOException {
    start(4, LONG);
    assertThat(read(send("GET /live HTTP/1.1\r\nHost: a\r\nX: " + "x".repeat(9000))))
        .startsWith("431 ");
    assertThat(read(send("GET /" + "x".repeat(9000)))).startsWith("414 ");
    assertServes();
  }

  /** Load balancers and connection pools keep many idle connections open. */
  @Test
  @Tag("slow")
  void keepsLittleInMemoryForConnectionsThatStayOpen() throws IOException {
    int count = 300;
    start(count, LONG);
    long before = usedMemory();
    for (int i = 0; i < count; i++) {
      Socket socket = send(LIVE);
      assertThat(read(socket)).isEqualTo("200 live");
      socket.getOutputStream().write(LIVE.getBytes(US_ASCII));
      assertThat(read(socket)).isEqualTo("200 live");
    }
    await().until(() -> (usedMemory() - before) / count < 15_000);
  }

  private static long usedMemory() {
    System.gc();
    return Runtime.getRuntime().totalMemory() - Runtime.getRuntime().freeMemory();
  }

  private static long slowBytes(HttpServer server) {
    return server.dispatcher.sending.bytes() + server.dispatcher.reading.bytes();
  }
}
