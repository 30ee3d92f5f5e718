package io.github.serfhandler.app.faults;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.sync.PeerClient;
import io.github.serfhandler.config.sync.PeerClient.RemoteKey;
import io.github.serfhandler.config.sync.PeerException;
import io.github.serfhandler.config.sync.PeerSecret;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Clients of a peer port that hang: they send nothing, half a request, an unencrypted request, or
 * an encrypted one whose reply they never read. Confined to the test's thread.
 */
final class HangingClients implements AutoCloseable {
  private static final Pattern LENGTH = Pattern.compile("Content-Length: (\\d+)\r\n");
  private static final String HEAD = "POST /v1 HTTP/1.1\r\nHost: x\r\nContent-Length: 1000\r\n";

  private static final int NEVER_READS = 3;

  /** Half of the port's maximum, because these connections cannot be checked without reading. */
  private static final int MAX_NEVER_READ = 8;

  private final InetSocketAddress port;
  private final byte[] encrypted;
  private final List<Client> clients = new ArrayList<>();
  private int next;
  private int neverRead;

  private record Client(SocketChannel channel, ByteBuffer unsent, boolean neverReads) {}

  HangingClients(InetSocketAddress port, byte[] encrypted) {
    this.port = port;
    this.encrypted = encrypted;
  }

  /**
   * Returns an encrypted request for the content of a key, as a node sends it. The request is
   * captured by a listener that stands in for a peer. The peer port responds to any sender that
   * replays it.
   */
  static byte[] sealedRequest(PeerSecret secret, Update held) {
    try (ServerSocket listener = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      InetSocketAddress peer = (InetSocketAddress) listener.getLocalSocketAddress();
      Thread asks = new Thread(() -> ask(secret, peer, held), "asks-a-peer");
      asks.setDaemon(true);
      asks.start();
      try (Socket socket = listener.accept()) {
        return request(socket.getInputStream());
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static void ask(PeerSecret secret, InetSocketAddress peer, Update held) {
    try {
      RemoteKey key = new RemoteKey(held.key().name(), held.version(), 0, held.signature());
      List<Update> unused =
          new PeerClient(secret).updates(peer, held.key().product(), List.of(key));
    } catch (PeerException e) {
      return; // Expected, because the listener does not respond.
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private static byte[] request(InputStream in) throws IOException {
    ByteArrayOutputStream all = new ByteArrayOutputStream();
    while (!all.toString(US_ASCII).endsWith("\r\n\r\n")) {
      byte[] one = in.readNBytes(1);
      if (one.length == 0) {
        throw new IOException("no whole request: " + all.toString(US_ASCII));
      }
      all.writeBytes(one);
    }
    Matcher length = LENGTH.matcher(all.toString(US_ASCII));
    if (!length.find()) {
      throw new IOException("no length in " + all.toString(US_ASCII));
    }
    all.writeBytes(in.readNBytes(Integer.parseInt(length.group(1))));
    return all.toByteArray();
  }

  /** Adds clients, cycling through the kinds. The number of clients that never read is limited. */
  void add(int count) {
    try {
      for (int i = 0; i < count; i++) {
        int kind = next++ % (neverRead < MAX_NEVER_READ ? 4 : 3);
        neverRead += kind == NEVER_READS ? 1 : 0;
        SocketChannel channel = SocketChannel.open();
        // If the port's backlog is full, this connection waits or is refused later.
        channel.configureBlocking(false);
        channel.setOption(StandardSocketOptions.SO_RCVBUF, 2048);
        boolean unused = channel.connect(port);
        clients.add(new Client(channel, ByteBuffer.wrap(sent(kind)), kind == NEVER_READS));
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    int unused = open();
  }

  private byte[] sent(int kind) {
    return switch (kind) {
      case 0 -> new byte[0];
      case 1 -> HEAD.getBytes(US_ASCII);
      case 2 -> (HEAD + "\r\n" + "x".repeat(1000)).getBytes(US_ASCII);
      default -> encrypted;
    };
  }

  /**
   * Returns the number of open connections that have received no response. Excludes the clients
   * that never read, because they cannot be checked without reading. New connections send their
   * request first.
   */
  int open() {
    return (int) clients.stream().filter(HangingClients::isOpen).count();
  }

  private static boolean isOpen(Client client) {
    try {
      if (!client.channel().finishConnect()) {
        return false;
      }
      if (client.unsent().hasRemaining()) {
        int unused = client.channel().write(client.unsent());
      }
      return !client.neverReads() && client.channel().read(ByteBuffer.allocate(4096)) == 0;
    } catch (IOException e) {
      return false; // Reset: the port closed the connection.
    }
  }

  /** Returns the number of clients so far. */
  int count() {
    return clients.size();
  }

  /**
   * Returns how many of the clients that never read have a response waiting. This consumes the
   * responses, so call it at the end.
   */
  long unread() {
    return clients.stream().filter(Client::neverReads).filter(HangingClients::isAnswered).count();
  }

  private static boolean isAnswered(Client client) {
    ByteBuffer start = ByteBuffer.allocate(15);
    try {
      if (!client.channel().finishConnect()) {
        return false;
      }
      int unused = client.channel().read(start);
    } catch (IOException e) {
      return false; // The port closed the connection before it responded.
    }
    return new String(start.array(), US_ASCII).equals("HTTP/1.1 200 OK");
  }

  @Override
  public void close() {
    for (Client client : clients) {
      try {
        client.channel().close();
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }
}
