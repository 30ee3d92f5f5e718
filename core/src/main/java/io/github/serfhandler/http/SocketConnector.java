package io.github.serfhandler.http;

import io.github.serfhandler.exec.SocketStore;
import java.io.IOException;
import java.net.BindException;
import java.net.ConnectException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.SelectionKey;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import org.eclipse.jetty.io.ManagedSelector;
import org.eclipse.jetty.io.SocketChannelEndPoint;
import org.eclipse.jetty.server.ConnectionFactory;
import org.eclipse.jetty.server.Server;
import org.eclipse.jetty.util.thread.Scheduler;
import org.jspecify.annotations.Nullable;

/**
 * A Jetty connector for a Unix socket to which every local user can connect.
 *
 * <p>A stale socket left by a crashed process is replaced. The socket of a running process, or any
 * other kind of file at the path, is not. On close, the socket file is removed unless another
 * process has replaced it, or the next one inherits the socket.
 */
final class SocketConnector extends PortConnector {
  private static final int TYPE = 0170000;
  private static final int SOCKET = 0140000;

  final Path path;
  private final SocketStore sockets;
  volatile SocketUsers users = new SocketUsers(List.of());
  private @Nullable Object file;

  SocketConnector(Server server, ConnectionFactory protocol, Path path, SocketStore sockets) {
    super(server, protocol);
    this.path = path;
    this.sockets = sockets;
  }

  @Override
  public void open() throws IOException {
    if (isOpen()) {
      return;
    }
    UnixDomainSocketAddress address = UnixDomainSocketAddress.of(path);
    // Someone may have removed the file of an inherited socket.
    ServerSocketChannel channel =
        Files.exists(path) ? sockets.take(ServerSocketChannel.class, address).orElse(null) : null;
    if (channel == null) {
      createFolder();
      removeStaleSocket();
      channel = sockets.unix(address, getAcceptQueueSize());
    }
    try {
      Files.setPosixFilePermissions(path, PosixFilePermissions.fromString("rw-rw-rw-"));
      file = file();
      watch(channel);
    } catch (IOException e) {
      channel.close();
      throw e;
    }
  }

  private void createFolder() throws IOException {
    Path folder = path.toAbsolutePath().getParent();
    if (folder != null && !Files.isDirectory(folder)) {
      try {
        Files.createDirectory(folder);
      } catch (IOException e) {
        throw new IOException(
            "cannot create " + folder + "; create it for the user of serf-handler", e);
      }
    }
  }

  /** Removes a stale socket that a previous process has left behind. */
  private void removeStaleSocket() throws IOException {
    try {
      int mode = (int) Files.getAttribute(path, "unix:mode", LinkOption.NOFOLLOW_LINKS);
      if ((mode & TYPE) != SOCKET) {
        throw new IOException("the path exists and is not a socket");
      }
    } catch (NoSuchFileException e) {
      return;
    }
    if (isInUse()) {
      throw new BindException("another process is listening there");
    }
    Files.deleteIfExists(path);
  }

  private boolean isInUse() throws IOException {
    try (SocketChannel channel = SocketChannel.open(StandardProtocolFamily.UNIX)) {
      channel.configureBlocking(false); // Do not block, because the other process may be suspended.
      boolean unused = channel.connect(UnixDomainSocketAddress.of(path));
      return true;
    } catch (ConnectException e) {
      return false;
    }
  }

  /**
   * Returns the identity of the socket file, which distinguishes it from a replacement with the
   * same name.
   */
  private Object file() throws IOException {
    return Files.readAttributes(path, BasicFileAttributes.class, LinkOption.NOFOLLOW_LINKS)
        .fileKey();
  }

  @Override
  public void close() {
    try {
      if (isOpen() && !sockets.isHandedOver() && file().equals(file)) {
        Files.delete(path);
      }
    } catch (IOException e) {
      // Another process has already removed the file.
    }
    super.close();
  }

  @Override
  protected SocketChannelEndPoint newEndPoint(
      SocketChannel channel, ManagedSelector selector, SelectionKey key) {
    SocketChannelEndPoint connection = new Connection(channel, selector, key, getScheduler());
    connection.setIdleTimeout(getIdleTimeout());
    return connection;
  }

  /** A connection that can identify its peer's user. */
  final class Connection extends SocketChannelEndPoint {
    private volatile Map.@Nullable Entry<SocketUsers, Sender> sender;

    private Connection(
        SocketChannel channel, ManagedSelector selector, SelectionKey key, Scheduler scheduler) {
      super(channel, selector, key, scheduler);
    }

    /** Returns the identity of the peer, which is cached until the allowed users are replaced. */
    Sender sender() {
      Map.Entry<SocketUsers, Sender> known = sender;
      SocketUsers current = users;
      if (known == null || !known.getKey().equals(current)) {
        known = Map.entry(current, current.sender(getChannel()));
        sender = known;
      }
      return known.getValue();
    }
  }
}
