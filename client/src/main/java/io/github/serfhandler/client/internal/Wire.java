package io.github.serfhandler.client.internal;

import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.client.internal.msgpack.MsgpackReader;
import io.github.serfhandler.client.internal.msgpack.MsgpackReader.MalformedException;
import io.github.serfhandler.client.internal.msgpack.MsgpackWriter;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.time.Duration;
import java.util.OptionalInt;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A TCP connection to an agent, with handshake and authentication. Supports one reading and one
 * writing thread at a time; {@link #close} may be called by any thread and ends their waits.
 *
 * <p>The header of a reply does not say whether a body follows, so the owner must close the
 * connection after every failure except an error reported by the agent.
 */
public final class Wire implements AutoCloseable {
  /**
   * The header of a reply or stream record.
   *
   * @param seq the sequence number of the request
   * @param error the Serf agent's error; {@code ""} for none
   */
  public record Reply(long seq, String error) {}

  private final SerfClientOptions options;
  private final String target;
  private final MsgpackWriter writer = new MsgpackWriter();
  private volatile @Nullable Socket socket;
  private volatile boolean closed;
  private @Nullable DeadlineInput input;
  private @Nullable MsgpackReader reader;
  private long seq;

  /** Creates a connection that is not open yet. */
  public Wire(SerfClientOptions options) {
    this.options = options;
    this.target = Texts.address(options.address());
  }

  /** Connects and authenticates within the connect timeout and the deadline. */
  public void open(Deadline outer) {
    Deadline deadline = outer.atMost(options.connectTimeout());
    boolean opened = false;
    try {
      connect(deadline);
      handshake(deadline);
      opened = true;
    } catch (SerfException e) {
      throw closed ? ClientErrors.closed("the connection to the Serf agent at " + target) : e;
    } finally {
      if (!opened) {
        close();
      }
    }
  }

  private void connect(Deadline deadline) {
    IOException failure = new SocketTimeoutException("no time left to connect");
    try {
      // Resolved at each connect, because the agent may have moved.
      for (InetAddress address : InetAddress.getAllByName(options.address().getHostString())) {
        int left = deadline.remainingMillis();
        if (left > 0) {
          try {
            connect(new InetSocketAddress(address, options.address().getPort()), left);
            return;
          } catch (IOException e) {
            failure = e;
          }
        }
      }
    } catch (IOException e) {
      failure = e;
    }
    throw ClientErrors.noConnection(target, deadline.timeout(), failure);
  }

  @SuppressWarnings("resource") // Kept in the field; close() closes it.
  private void connect(InetSocketAddress address, int timeoutMillis) throws IOException {
    // NO_PROXY avoids proxy support, which first reads two JDK files.
    Socket next = new Socket(Proxy.NO_PROXY);
    socket = next;
    try {
      if (closed) {
        throw new IOException("closed");
      }
      next.setTcpNoDelay(true);
      next.setKeepAlive(true);
      // The buffer is large enough that a write does not block, even if the Serf agent reads
      // nothing.
      next.setSendBufferSize(2 * MsgpackWriter.MAX_BYTES);
      next.connect(address, timeoutMillis);
      input = new DeadlineInput(next);
      reader = new MsgpackReader(input);
    } catch (IOException e) {
      next.close();
      throw e;
    }
  }

  private void handshake(Deadline deadline) {
    RpcCommand step = RpcCommand.HANDSHAKE;
    try {
      long unused = send(step, w -> w.map(1).string("Version").unsigned(1));
      receive(step, deadline);
      if (!options.authKey().isEmpty()) {
        requireTrustedListener();
        // Authenticate first; otherwise the Serf agent rejects other commands without reading their
        // bodies.
        step = RpcCommand.AUTH;
        unused = send(step, w -> w.map(1).string("AuthKey").string(options.authKey()));
        receive(step, deadline);
      }
    } catch (DeadlineInput.InterruptedReadException e) {
      throw ClientErrors.interrupted(step, target, true);
    } catch (MalformedException e) {
      throw ClientErrors.notSerf(target, reader().glimpse(), e);
    } catch (IOException e) {
      throw ClientErrors.noHandshake(target, deadline.timeout(), e);
    }
  }

  /**
   * Fails if the listener belongs to an untrusted user. While the Serf agent is down, any local
   * user can listen on its port to capture the key.
   */
  private void requireTrustedListener() {
    Socket open = socket;
    OptionalInt owner = open == null ? OptionalInt.empty() : SocketOwner.of(open);
    if (owner.isPresent()
        && owner.getAsInt() != 0
        && !owner.equals(SocketOwner.self())
        && !owner.equals(options.agentUid())) {
      throw ClientErrors.untrustedListener(target, owner.getAsInt());
    }
  }

  /** Sends a request in one write and returns its sequence number. */
  public long send(RpcCommand command, Consumer<MsgpackWriter> body) throws IOException {
    Socket open = socket;
    if (open == null) {
      throw new IOException("not connected");
    }
    writer.reset();
    writer.map(2).string("Command").string(command.word()).string("Seq").unsigned(seq + 1);
    body.accept(writer);
    seq++;
    writer.writeTo(open.getOutputStream());
    return seq;
  }

  /**
   * Reads the header of the next reply, which must belong to the last request.
   *
   * @throws SerfException if the agent has rejected the command
   */
  public void receive(RpcCommand command, Deadline deadline) throws IOException {
    long unused = receive(command, seq, deadline);
  }

  /**
   * Reads the header of the next reply, which may belong to any of several outstanding requests,
   * and returns its sequence number.
   *
   * @param first the sequence number of the oldest of these requests
   */
  public long receive(RpcCommand command, long first, Deadline deadline) throws IOException {
    Reply reply = next(deadline);
    if (reply.seq() < first || reply.seq() > seq) {
      throw new MalformedException("reply " + reply.seq() + " came for request " + seq);
    }
    if (!reply.error().isEmpty()) {
      throw AgentErrors.of(command, target, reply.error());
    }
    return reply.seq();
  }

  /** Returns whether the next reply begins to arrive before the deadline. */
  public boolean hasNext(Deadline deadline) throws IOException {
    if (input != null) {
      input.deadline(deadline);
    }
    try {
      reader().await();
      return true;
    } catch (SocketTimeoutException e) {
      return false;
    }
  }

  /** Reads the next header; waits without limit if the deadline is null. */
  public Reply next(@Nullable Deadline deadline) throws IOException {
    MsgpackReader in = reader();
    if (input != null) {
      input.deadline(deadline);
    }
    in.beginFrame();
    long number = -1;
    String error = "";
    int fields = in.map("the header");
    for (int i = 0; i < fields; i++) {
      switch (in.symbol("a field name of the header")) {
        case "Seq" -> number = in.unsigned("Seq");
        case "Error" -> error = in.string("Error");
        default -> in.skip("an unknown field of the header");
      }
    }
    if (number < 0) {
      throw new MalformedException("a header without Seq");
    }
    return new Reply(number, error);
  }

  /** Returns the reader for the body. */
  public MsgpackReader reader() {
    MsgpackReader in = reader;
    if (in == null) {
      throw new IllegalStateException("not connected");
    }
    return in;
  }

  /**
   * Returns whether the Serf agent has closed this idle connection. Blocks for up to a millisecond.
   */
  boolean ended() {
    return input == null || input.ended();
  }

  /** Returns the exception for a failed command. */
  public SerfException failure(
      RpcCommand command, Duration timeout, boolean retrySafe, IOException e) {
    return closed
        ? ClientErrors.closed("the connection to the Serf agent at " + target)
        : ClientErrors.during(command, target, timeout, retrySafe, e);
  }

  /** Shuts down the output side, which makes the Serf agent close the connection. */
  public void endRequests() {
    Socket open = socket;
    try {
      if (open != null) {
        open.shutdownOutput();
      }
    } catch (IOException e) {
      // Not connected, or closed already.
    }
  }

  @Override
  public void close() {
    closed = true;
    Socket open = socket;
    if (open != null) {
      try {
        open.close();
      } catch (IOException e) {
        // Only flushing buffered output can fail, and there is none.
        throw new UncheckedIOException(e);
      }
    }
  }
}
