package io.github.serfhandler.service.check;

import io.github.serfhandler.util.ConnectProbe;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.util.Objects;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * A non-blocking TCP or TLS connection that sends a request and reads the first few kilobytes of
 * the response. Each call to {@link #proceed} performs the I/O that is currently possible. Confined
 * to the thread of its selector.
 */
final class ProbeConnection implements Probe.Link {
  /** Maximum number of response bytes that are kept. */
  static final int MAX_BYTES = 8 * 1024;

  /**
   * Initial size of the TLS receive buffer. It fits the first messages of most servers, and is
   * small because many connections may be waiting.
   */
  private static final int MIN_BYTES = 2 * 1024;

  private static final ByteBuffer NOTHING = ByteBuffer.allocate(0);

  private final SocketChannel channel;
  private final ByteBuffer request;
  private final @Nullable CheckTls tlsSettings;
  private final ByteArrayOutputStream answer = new ByteArrayOutputStream(0);

  /** Encrypted bytes that have not been sent yet. */
  private ByteBuffer outgoing = NOTHING;

  /**
   * Received bytes that have not been decrypted yet, in write mode. The buffer is allocated on
   * first use.
   */
  private ByteBuffer incoming = NOTHING;

  private @Nullable SelectionKey key;
  private @Nullable SSLEngine tls;
  private boolean isConnected;
  private boolean isOver;

  /**
   * Opens a socket.
   *
   * @param request the bytes to send; if empty, the connection is hidden from the server
   *     application
   * @param tlsSettings null for a connection without TLS
   */
  ProbeConnection(byte[] request, @Nullable CheckTls tlsSettings) throws IOException {
    this.request = ByteBuffer.wrap(request);
    this.tlsSettings = tlsSettings;
    this.channel = SocketChannel.open();
  }

  @Override
  public void bind(InetSocketAddress own) throws IOException {
    SocketChannel unused = channel.bind(own);
  }

  @Override
  public void connect(InetSocketAddress address, Selector selector, Object owner)
      throws IOException {
    tls = tlsSettings == null ? null : tlsSettings.engine(address.getPort());
    channel.configureBlocking(false);
    if (request.capacity() == 0) {
      ConnectProbe.hide(channel);
    }
    key = channel.register(selector, SelectionKey.OP_CONNECT, owner);
    if (channel.connect(address)) {
      key.interestOps(SelectionKey.OP_WRITE);
    }
  }

  @Override
  public void proceed() throws IOException {
    if (!isConnected) {
      if (!isConnected(channel)) {
        return;
      }
      // On the loopback interface, a connection to an unused port can connect to itself.
      if (channel.getLocalAddress().equals(channel.getRemoteAddress())) {
        throw new ConnectException("Connection refused");
      }
      isConnected = true;
    }
    if (tls == null) {
      if (send(request)) {
        receive();
      }
      return;
    }
    try {
      while (!isOver && answer.size() < MAX_BYTES && send(outgoing) && proceed(tls)) {
        // Continue until TLS has to wait for the server.
      }
    } catch (SSLException e) {
      throw Objects.requireNonNull(tlsSettings).explain(e);
    }
  }

  private static boolean isConnected(SocketChannel channel) throws IOException {
    try {
      return channel.finishConnect();
    } catch (ConnectException e) { // Some versions of Java add the name of the system call.
      throw new ConnectException(String.valueOf(e.getMessage()).replace(" (connect failed)", ""));
    }
  }

  @Override
  public boolean isConnected() {
    return isConnected;
  }

  @Override
  public boolean isOver() {
    return isOver || answer.size() >= MAX_BYTES;
  }

  @Override
  public byte[] answer() {
    return answer.toByteArray();
  }

  /** Sends as much as possible without blocking, and returns whether everything was sent. */
  private boolean send(ByteBuffer bytes) throws IOException {
    if (bytes.hasRemaining()) {
      int unused = channel.write(bytes);
    }
    Objects.requireNonNull(key)
        .interestOps(bytes.hasRemaining() ? SelectionKey.OP_WRITE : SelectionKey.OP_READ);
    return !bytes.hasRemaining();
  }

  private void receive() throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate(MAX_BYTES);
    isOver = channel.read(bytes) < 0;
    keep(bytes);
  }

  private void keep(ByteBuffer bytes) {
    byte[] kept = new byte[Math.min(bytes.position(), MAX_BYTES - answer.size())];
    bytes.flip().get(kept);
    answer.writeBytes(kept);
  }

  /** Takes the next step of TLS; returns false if it has to wait for the server. */
  private boolean proceed(SSLEngine engine) throws IOException {
    return switch (engine.getHandshakeStatus()) {
      case NEED_TASK -> {
        engine.getDelegatedTask().run(); // This takes a few milliseconds.
        yield true;
      }
      case NEED_WRAP -> encrypt(engine, NOTHING);
      case NEED_UNWRAP, NEED_UNWRAP_AGAIN -> decrypt(engine);
      case FINISHED, NOT_HANDSHAKING ->
          request.hasRemaining() ? encrypt(engine, request) : decrypt(engine);
    };
  }

  private boolean encrypt(SSLEngine engine, ByteBuffer bytes) throws IOException {
    outgoing = ByteBuffer.allocate(engine.getSession().getPacketBufferSize());
    SSLEngineResult result = engine.wrap(bytes, outgoing);
    outgoing.flip();
    isOver = result.getStatus() == SSLEngineResult.Status.CLOSED;
    return true;
  }

  private boolean decrypt(SSLEngine engine) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate(engine.getSession().getApplicationBufferSize());
    incoming.flip();
    SSLEngineResult result = engine.unwrap(incoming, bytes);
    incoming.compact();
    keep(bytes);
    isOver = result.getStatus() == SSLEngineResult.Status.CLOSED;
    if (result.getStatus() != SSLEngineResult.Status.BUFFER_UNDERFLOW) {
      return true;
    }
    if (!incoming.hasRemaining()) {
      int size = Math.max(MIN_BYTES, 2 * incoming.capacity());
      incoming = ByteBuffer.allocate(size).put(incoming.flip());
    }
    int count = channel.read(incoming);
    isOver = count < 0;
    return count > 0;
  }

  @Override
  public void close() throws IOException {
    channel.close();
    if (key != null && request.capacity() == 0) {
      // The socket is not really closed until the next selection, so force one. Otherwise the
      // kernel sends its delayed ACK, and the server application sees the connection.
      int unused = key.selector().selectNow();
    }
  }
}
