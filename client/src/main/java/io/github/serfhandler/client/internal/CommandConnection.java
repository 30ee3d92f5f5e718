package io.github.serfhandler.client.internal;

import io.github.serfhandler.client.KeyResponse;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.client.SerfClosedException;
import io.github.serfhandler.client.SerfCommandException;
import io.github.serfhandler.client.SerfCommandException.Reason;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.client.internal.msgpack.MsgpackReader;
import io.github.serfhandler.client.internal.msgpack.MsgpackWriter;
import java.io.EOFException;
import java.io.IOException;
import java.net.SocketException;
import java.time.Duration;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A persistent connection that executes commands sequentially on the callers' threads. Thread-safe.
 * One deadline covers waiting for other callers, connecting, and the whole reply.
 *
 * <p>If a command fails for any reason other than an error reported by the Serf agent, the
 * connection is closed and the next command opens a new one. An idle connection is checked before
 * its next use, because the Serf agent may have been restarted.
 */
public final class CommandConnection implements AutoCloseable {
  /**
   * Idle time after which the connection is checked before use. The check takes a millisecond,
   * which is too slow to repeat for back-to-back commands.
   */
  private static final long IDLE_NANOS = Duration.ofMillis(20).toNanos();

  /** Reads the body of a reply, exactly to its end. */
  @FunctionalInterface
  public interface Decoder<T> {
    T read(MsgpackReader reader) throws IOException;
  }

  private final SerfClientOptions options;
  private final String target;
  private final CommandLock lock;
  private volatile @Nullable Wire wire;
  private volatile boolean closed;
  private long lastUse; // guarded by the lock

  public CommandConnection(SerfClientOptions options) {
    this.options = options;
    this.target = Texts.address(options.address());
    this.lock = new CommandLock(target);
  }

  /** Executes a command within its timeout. */
  public <T> T execute(RpcCommand command, Consumer<MsgpackWriter> body, Decoder<T> decoder) {
    return execute(command, command.deadline(options), body, decoder);
  }

  /** Executes a command before a deadline. */
  public <T> T execute(
      RpcCommand command, Deadline deadline, Consumer<MsgpackWriter> body, Decoder<T> decoder) {
    lock.lock(command, deadline);
    try {
      Wire kept = wire;
      if (kept != null && System.nanoTime() - lastUse >= IDLE_NANOS) {
        if (command == RpcCommand.STATS || command == RpcCommand.MEMBERS) {
          // Testing the connection would cost more than these reads, which programs poll.
          try {
            return exchange(command, deadline, body, decoder);
          } catch (EOFException | SocketException e) {
            // The Serf agent has restarted since the last command, so connect again.
          }
        } else if (kept.ended()) {
          drop();
        }
      }
      return exchange(command, deadline, body, decoder);
    } catch (IOException e) {
      throw closed
          ? closed()
          : ClientErrors.during(command, target, deadline.timeout(), command.repeatable(), e);
    } finally {
      lastUse = System.nanoTime();
      lock.unlock();
    }
  }

  private <T> T exchange(
      RpcCommand command, Deadline deadline, Consumer<MsgpackWriter> body, Decoder<T> decoder)
      throws IOException {
    boolean isReusable = false;
    try {
      Wire on = open(deadline);
      long unused = on.send(command, body);
      try {
        on.receive(command, deadline);
      } catch (SerfCommandException e) {
        if (e.reason() == Reason.UNSUPPORTED) {
          throw e; // Drop the connection, because the Serf agent has not read the command's body.
        }
        Object answer = command.errorHasBody() ? decoder.read(on.reader()) : "";
        isReusable = true;
        throw answer instanceof KeyResponse keys ? AgentErrors.ofKeys(e, keys) : e;
      }
      T result = decoder.read(on.reader());
      isReusable = true;
      return result;
    } finally {
      if (!isReusable) {
        drop();
      }
    }
  }

  private Wire open(Deadline deadline) {
    Wire kept = wire;
    if (kept != null) {
      return kept;
    }
    Wire next = new Wire(options);
    wire = next; // Publish the connection before opening it, so that close() can abort it.
    try {
      if (closed) {
        throw closed();
      }
      next.open(deadline);
      return next;
    } catch (SerfException e) {
      wire = null;
      throw closed ? closed() : e;
    }
  }

  private void drop() {
    Wire old = wire;
    wire = null;
    if (old != null) {
      old.close();
    }
  }

  private SerfClosedException closed() {
    return ClientErrors.closed("the client of the Serf agent at " + target);
  }

  /** Closes the connection; a running command fails. */
  @Override
  public void close() {
    closed = true;
    Wire open = wire;
    if (open != null) {
      open.close();
    }
  }
}
