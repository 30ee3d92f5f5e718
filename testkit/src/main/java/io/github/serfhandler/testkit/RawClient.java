package io.github.serfhandler.testkit;

import java.io.EOFException;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.msgpack.core.MessagePack;
import org.msgpack.core.MessagePackException;
import org.msgpack.core.MessageUnpacker;

/**
 * A minimal Serf RPC client, for testing Serf agents. It sends arbitrary requests and returns the
 * responses without interpreting them. Confined to one thread. Reads time out after 60 s.
 */
public final class RawClient implements AutoCloseable {

  private static final int TIMEOUT_MILLIS = 60_000;

  private final Socket socket;
  private final OutputStream out;
  private final MessageUnpacker in;
  private long seq;

  private RawClient(Socket socket) throws IOException {
    this.socket = socket;
    this.out = socket.getOutputStream();
    this.in = MessagePack.newDefaultUnpacker(socket.getInputStream());
  }

  /** Connects without sending anything. */
  public static RawClient connect(InetSocketAddress address) throws IOException {
    Socket socket = new Socket();
    try {
      socket.setTcpNoDelay(true);
      socket.setSoTimeout(TIMEOUT_MILLIS);
      socket.connect(address, TIMEOUT_MILLIS);
      return new RawClient(socket);
    } catch (IOException e) {
      socket.close();
      throw e;
    }
  }

  /** Connects, does the handshake, and authenticates if there is a key. */
  public static RawClient open(InetSocketAddress address, @Nullable String authKey)
      throws IOException {
    RawClient client = connect(address);
    try {
      client.must("handshake", MsgpackValues.map("Version", 1));
      if (authKey != null) {
        client.must("auth", MsgpackValues.map("AuthKey", authKey));
      }
      return client;
    } catch (IOException e) {
      client.close();
      throw e;
    }
  }

  /** Sends a request without a body. Returns its sequence number. */
  public long send(String command) throws IOException {
    return write(MsgpackValues.encode(MsgpackValues.map("Command", command, "Seq", ++seq)));
  }

  /** Sends a request with a body. Returns its sequence number. */
  public long send(String command, @Nullable Object body) throws IOException {
    return write(MsgpackValues.encode(MsgpackValues.map("Command", command, "Seq", ++seq), body));
  }

  /** Sends bytes unchanged. */
  public void raw(byte[] bytes) throws IOException {
    out.write(bytes);
    out.flush();
  }

  /**
   * Reads one value, which must be a map.
   *
   * @throws IOException if the connection ends or nothing arrives for 60 s
   */
  @SuppressWarnings("unchecked") // MsgpackValues creates maps with String keys only.
  public Map<String, @Nullable Object> read() throws IOException {
    try {
      if (!in.hasNext()) {
        throw new EOFException("the agent closed the connection");
      }
      if (MsgpackValues.read(in) instanceof Map<?, ?> map) {
        return (Map<String, @Nullable Object>) map;
      }
    } catch (MessagePackException e) {
      throw new IOException("the agent sent an incomplete value", e);
    }
    throw new IOException("the agent sent a value that is not a map");
  }

  /** Sends a command whose response has a body, and returns the body. */
  public Map<String, @Nullable Object> ask(String command) throws IOException {
    send(command);
    check(command, read());
    return read();
  }

  /** Sends a command whose response has no body, and fails if the response is an error. */
  public void must(String command, @Nullable Object body) throws IOException {
    send(command, body);
    check(command, read());
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }

  private long write(byte[] bytes) throws IOException {
    raw(bytes);
    return seq;
  }

  private static void check(String command, Map<String, @Nullable Object> header)
      throws IOException {
    String error = Objects.toString(header.get("Error"), "");
    if (!error.isEmpty()) {
      throw new IOException(command + ": " + error);
    }
  }
}
