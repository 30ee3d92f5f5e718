package io.github.serfhandler.util;

import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.Socket;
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
import org.jspecify.annotations.Nullable;

/**
 * Performs one request/response exchange with a deadline, on a dedicated connection that the server
 * closes after the response. Stateless.
 */
public final class TimedExchange {
  /** The amount of data that counts as progress, in bytes. */
  private static final int PROGRESS_BYTES = 16 << 10;

  /** Bounds the time for which a slow server can occupy the caller. */
  private static final int MAX_TIMEOUTS = 12;

  /** Bounds the work for a fast server whose response does not end. */
  private static final int MAX_RESPONSE_BYTES = 128 << 20;

  /** Adds TLS to a connected TCP socket. */
  @FunctionalInterface
  public interface Tls {
    Socket wrap(Socket connected) throws IOException;
  }

  /** Consumes a response while it arrives. */
  @FunctionalInterface
  public interface Reader<T> {
    T read(InputStream response) throws IOException;
  }

  private TimedExchange() {}

  /**
   * Connects, sends a request and returns the response.
   *
   * @param maxBytes maximum number of response bytes to read
   * @param timeout starts again after each 16 KiB of the response; the whole exchange may take 12
   *     times as long
   * @throws SocketTimeoutException if the timeout expires
   */
  public static byte[] run(SocketAddress server, byte[] request, int maxBytes, Duration timeout)
      throws IOException, InterruptedException {
    return run(server, null, request, timeout, response -> response.readNBytes(maxBytes));
  }

  /**
   * Passes at most 128 MiB of the response to a reader. The exchange uses TLS unless {@code tls} is
   * null.
   */
  public static <T> T run(
      SocketAddress server, @Nullable Tls tls, byte[] request, Duration timeout, Reader<T> reader)
      throws IOException, InterruptedException {
    try (SocketChannel channel =
            server instanceof UnixDomainSocketAddress
                ? SocketChannel.open(StandardProtocolFamily.UNIX)
                : SocketChannel.open();
        TimedInput input = new TimedInput(channel, timeout)) {
      boolean unused = channel.connect(server);
      Socket secure = tls == null ? null : tls.wrap(channel.socket());
      (secure == null ? Channels.newOutputStream(channel) : secure.getOutputStream())
          .write(request);
      return reader.read(
          input.from(secure == null ? Channels.newInputStream(channel) : secure.getInputStream()));
    } catch (ClosedByInterruptException e) {
      boolean unused = Thread.interrupted();
      throw new InterruptedException("while waiting for " + server);
    } catch (ClosedChannelException e) {
      throw new SocketTimeoutException("no response within " + timeout.toSeconds() + " s");
    }
  }

  /** Closes a channel when its response makes no progress. Only reads of arrays count. */
  private static final class TimedInput extends FilterInputStream {
    private final SocketChannel channel;
    private final long timeoutNanos;
    private final long end;
    private CompletableFuture<Void> timer;
    private int progress;
    private long total;

    TimedInput(SocketChannel channel, Duration timeout) {
      super(InputStream.nullInputStream());
      this.channel = channel;
      this.timeoutNanos = timeout.toNanos();
      this.end = System.nanoTime() + MAX_TIMEOUTS * timeoutNanos;
      this.timer = closeAfter(channel, timeoutNanos);
    }

    InputStream from(InputStream source) {
      in = source;
      return this;
    }

    @Override
    public int read(byte[] buffer, int offset, int length) throws IOException {
      int count = in.read(buffer, offset, length);
      total += count;
      if (total > MAX_RESPONSE_BYTES) {
        throw new IOException("the response exceeds " + (MAX_RESPONSE_BYTES >> 20) + " MiB");
      }
      progress += count;
      if (progress >= PROGRESS_BYTES) {
        progress %= PROGRESS_BYTES;
        boolean unused = timer.cancel(false);
        timer = closeAfter(channel, Math.min(timeoutNanos, end - System.nanoTime()));
      }
      return count;
    }

    @Override
    public void close() {
      boolean unused = timer.cancel(false);
    }
  }

  private static CompletableFuture<Void> closeAfter(SocketChannel channel, long nanos) {
    return CompletableFuture.runAsync(
        () -> close(channel),
        CompletableFuture.delayedExecutor(nanos, TimeUnit.NANOSECONDS, Runnable::run));
  }

  /** Closes a channel without throwing. */
  public static void close(SocketChannel channel) {
    try {
      channel.close();
    } catch (IOException e) {
      // The thread that uses the channel reports it.
    }
  }
}
