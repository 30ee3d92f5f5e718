package io.github.serfhandler.haproxy;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.github.serfhandler.files.LiveUpdate.LiveUpdateException;
import io.github.serfhandler.files.LiveUpdate.NotRunningException;
import io.github.serfhandler.util.TimedExchange;
import java.io.EOFException;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * An interactive connection to HAProxy's runtime socket (management guide, 9.3, {@code prompt}).
 * After a reload it stays with the old process, which does not exit before it is closed. It could
 * not be opened again, so it survives timeouts and interrupts. Thread-safe.
 */
final class RuntimeSession implements OldProcess.Channel {
  private static final String PROMPT = "\n> ";

  private final SocketChannel channel;
  private final Duration timeout;

  /** The beginning of the response to the last command; null if that response is complete. */
  private @Nullable StringBuilder response;

  RuntimeSession(Path socket, Duration timeout) throws LiveUpdateException, InterruptedException {
    this.timeout = timeout;
    try {
      channel = SocketChannel.open(UnixDomainSocketAddress.of(socket));
      channel.configureBlocking(false);
    } catch (IOException e) {
      throw new LiveUpdateException("cannot connect to HAProxy at " + socket + ": " + e, e);
    }
    try {
      // If serf-handler hangs, it keeps an old process from exiting for ten minutes at most.
      String unused = send("prompt;set timeout cli 600");
    } catch (LiveUpdateException | InterruptedException e) {
      close();
      throw e;
    }
  }

  @Override
  public synchronized String send(String commands)
      throws LiveUpdateException, InterruptedException {
    try (Selector selector = Selector.open()) {
      channel.register(selector, SelectionKey.OP_READ);
      String last = response == null ? "" : receive(response, selector);
      for (String command : commands.split(";", -1)) {
        channel.write(ISO_8859_1.encode(command + "\n"));
        response = new StringBuilder();
        last = receive(response, selector);
      }
      return last;
    } catch (IOException e) {
      close();
      throw new NotRunningException("the connection to an HAProxy process has ended", e);
    }
  }

  private String receive(StringBuilder text, Selector selector)
      throws IOException, LiveUpdateException, InterruptedException {
    ByteBuffer part = ByteBuffer.allocate(8192);
    while (text.indexOf(PROMPT, text.length() - PROMPT.length()) < 0) {
      int ready = selector.select(key -> {}, timeout.toMillis());
      if (Thread.interrupted()) {
        throw new InterruptedException();
      } else if (ready == 0) {
        throw new LiveUpdateException(
            "an HAProxy process does not respond within " + timeout.toMillis() + " ms");
      } else if (text.length() > RuntimeSocket.MAX_RESPONSE_BYTES) {
        throw new LiveUpdateException("the response of an HAProxy process exceeds 16 MiB");
      } else if (channel.read(part.clear()) < 0) {
        throw new EOFException();
      }
      text.append(ISO_8859_1.decode(part.flip()));
    }
    response = null;
    return text.substring(0, text.length() - PROMPT.length());
  }

  @Override
  public void close() {
    TimedExchange.close(channel);
  }
}
