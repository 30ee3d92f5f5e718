package io.github.serfhandler.http;

import java.io.IOException;
import java.net.StandardSocketOptions;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import org.eclipse.jetty.server.ConnectionFactory;
import org.eclipse.jetty.server.Server;
import org.eclipse.jetty.server.ServerConnector;
import org.eclipse.jetty.util.IO;
import org.jspecify.annotations.Nullable;

/**
 * A Jetty connector that loses no connection when it stops.
 *
 * <p>Jetty stops its acceptor with an interrupt, and a blocking {@code accept} then drops the
 * connection that it has just taken from the kernel. This connector waits in a selector instead.
 */
class PortConnector extends ServerConnector {
  private volatile @Nullable SelectionKey listening;

  PortConnector(Server server, ConnectionFactory... protocols) {
    super(server, null, null, server.getByteBufferPool(), 1, 1, protocols);
  }

  @Override
  public void open(ServerSocketChannel channel) throws IOException {
    super.open(channel);
    watch(channel);
  }

  final void watch(ServerSocketChannel channel) throws IOException {
    listening = channel.configureBlocking(false).register(Selector.open(), SelectionKey.OP_ACCEPT);
  }

  @Override
  public boolean isOpen() {
    return listening != null;
  }

  @Override
  public void accept(int acceptor) throws IOException {
    SelectionKey key = listening;
    if (key == null || key.selector().select(ready -> {}) == 0) {
      return;
    }
    SocketChannel accepted = ((ServerSocketChannel) key.channel()).accept();
    if (accepted != null) {
      accepted.configureBlocking(false);
      if (accepted.supportedOptions().contains(StandardSocketOptions.TCP_NODELAY)) {
        accepted.setOption(StandardSocketOptions.TCP_NODELAY, true);
      }
      getSelectorManager().accept(accepted);
    }
  }

  @Override
  public void close() {
    SelectionKey key = listening;
    listening = null;
    if (key != null) {
      IO.close(key.selector());
      IO.close(key.channel());
    }
    super.close();
  }
}
