package io.github.serfhandler.util;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(600)
@Tag("slow")
class TimedExchangeTest {
  private static final int PARTS = 30;

  @Test
  void outlastsTheTimeoutWhileDataArrives() throws Exception {
    assertThat(fetchInParts(16 << 10, Duration.ofSeconds(2))).hasSize(PARTS * (16 << 10));
  }

  @Test
  void singleBytesAreNoProgress() {
    assertThatThrownBy(() -> fetchInParts(1, Duration.ofMillis(400)))
        .isInstanceOf(SocketTimeoutException.class);
  }

  @Test
  void anEndlessResponseFails() throws Exception {
    try (ServerSocketChannel server = ServerSocketChannel.open()) {
      server.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
      new Thread(() -> sendEndlessly(server)).start();
      assertThatThrownBy(() ->
              TimedExchange.run(
                  server.getLocalAddress(),
                  null,
                  new byte[0],
                  Duration.ofMinutes(1),
                  in -> in.transferTo(OutputStream.nullOutputStream())))
          .hasMessageContaining("128 MiB");
    }
  }

  private static void sendEndlessly(ServerSocketChannel server) {
    ByteBuffer part = ByteBuffer.allocate(1 << 20);
    try (SocketChannel client = server.accept()) {
      while (client.isOpen()) {
        int unused = client.write(part.clear());
      }
    } catch (IOException e) {
      // The client has given up.
    }
  }

  /** Fetches from a server that sends ten parts per second. */
  private static byte[] fetchInParts(int partBytes, Duration timeout) throws Exception {
    ScheduledExecutorService thread = Executors.newSingleThreadScheduledExecutor();
    try (ServerSocketChannel server = ServerSocketChannel.open()) {
      server.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
      Future<SocketChannel> accepted = thread.submit(server::accept);
      for (int i = 1; i <= PARTS; i++) {
        Future<Integer> unused =
            thread.schedule(
                () -> accepted.get().write(ByteBuffer.allocate(partBytes)),
                100L * i,
                TimeUnit.MILLISECONDS);
      }
      try {
        return TimedExchange.run(server.getLocalAddress(), new byte[0], PARTS * partBytes, timeout);
      } finally {
        accepted.get().close();
      }
    } finally {
      thread.shutdownNow();
    }
  }
}
