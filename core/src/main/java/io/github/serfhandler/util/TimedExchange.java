package io.github.serfhandler.util;

import java.io.IOException;
import java.net.SocketAddress;
import java.net.SocketTimeoutException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Performs one request/response exchange with a deadline, on a dedicated connection that the server
 * closes after the response. Stateless.
 */
public final class TimedExchange {
  private TimedExchange() {}

  /**
   * Connects, sends a request and returns the response.
   *
   * @param maxBytes maximum number of response bytes to read
   * @param timeout for the whole exchange; a server that keeps sending cannot extend it
   * @throws SocketTimeoutException if the timeout expires
   */
  public static byte[] run(SocketAddress server, byte[] request, int maxBytes, Duration timeout)
      throws IOException, InterruptedException {
    try (SocketChannel channel =
        server instanceof UnixDomainSocketAddress
            ? SocketChannel.open(StandardProtocolFamily.UNIX)
            : SocketChannel.open()) {
      CompletableFuture<Void> timer =
          CompletableFuture.runAsync(
              () -> close(channel),
              CompletableFuture.delayedExecutor(
                  timeout.toMillis(), TimeUnit.MILLISECONDS, Runnable::run));
      try {
        boolean unused = channel.connect(server);
        Channels.newOutputStream(channel).write(request);
        return Channels.newInputStream(channel).readNBytes(maxBytes);
      } finally {
        boolean unused = timer.cancel(false);
      }
    } catch (ClosedByInterruptException e) {
      boolean unused = Thread.interrupted();
      throw new InterruptedException("while waiting for " + server);
    } catch (ClosedChannelException e) {
      throw new SocketTimeoutException("no response within " + timeout.toSeconds() + " s");
    }
  }

  private static void close(SocketChannel channel) {
    try {
      channel.close();
    } catch (IOException e) {
      // The thread that uses the channel reports it.
    }
  }
}
