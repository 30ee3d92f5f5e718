package io.github.serfhandler.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.testing.RecordingLog;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Checks that a request that overlaps with the server's shutdown never gets an internal server
 * error.
 */
@Timeout(300)
class HttpServerShutdownTest {
  private static final int CLIENTS = 8;
  private static final int SHUTDOWNS = 100;

  private final Set<String> statusLines = ConcurrentHashMap.newKeySet();

  @Test
  @Tag("slow")
  void respondsWith503OrClosesTheConnection() throws IOException, InterruptedException {
    for (int i = 0; i < SHUTDOWNS; i++) {
      shutDownUnderLoad();
    }
    assertThat(statusLines)
        .contains("HTTP/1.1 200 OK")
        .isSubsetOf("HTTP/1.1 200 OK", "HTTP/1.1 503 Service Unavailable");
  }

  private void shutDownUnderLoad() throws IOException, InterruptedException {
    InetSocketAddress anyPort = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    CountDownLatch served = new CountDownLatch(5 * CLIENTS);
    List<Thread> clients = new ArrayList<>();
    try (HttpServer server =
        new HttpServer(
            new HttpServer.Options(
                anyPort,
                Optional.empty(),
                100,
                HttpServer.MAX_CONNECTIONS,
                HttpServer.TIMEOUT,
                Optional.empty()),
            new RecordingLog())) {
      server.route(
          "GET",
          "/state",
          request -> {
            served.countDown();
            return CompletableFuture.completedFuture(ServerResponse.text(200, "ok"));
          });
      server.start();
      for (int i = 0; i < CLIENTS; i++) {
        Socket socket = new Socket(server.address().getAddress(), server.address().getPort());
        clients.add(new Thread(() -> requestUntilClosed(socket)));
      }
      clients.forEach(Thread::start);
      served.await();
    }
    for (Thread client : clients) {
      client.join();
    }
  }

  private void requestUntilClosed(Socket socket) {
    byte[] request = "GET /state HTTP/1.1\r\nHost: localhost\r\n\r\n".getBytes(UTF_8);
    try (socket) {
      socket.setSoTimeout(10_000);
      BufferedReader in = new BufferedReader(new InputStreamReader(socket.getInputStream(), UTF_8));
      socket.getOutputStream().write(request);
      for (String line = in.readLine(); line != null; line = in.readLine()) {
        if (line.startsWith("HTTP/")) {
          statusLines.add(line);
          socket.getOutputStream().write(request);
        }
      }
    } catch (IOException closedByTheServer) {
      // The shutdown may reset the connection.
    }
  }
}
