package io.github.serfhandler.haproxy;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.github.serfhandler.files.LiveUpdate.LiveUpdateException;
import java.io.BufferedReader;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;

/** A runtime socket whose responses a test provides. Thread-safe. */
final class ScriptedSocket implements AutoCloseable {
  interface Script {
    String respond(String command) throws LiveUpdateException, InterruptedException;
  }

  private final ServerSocketChannel server;

  ScriptedSocket(Path path, Script script) throws IOException {
    server = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
    server.bind(UnixDomainSocketAddress.of(path));
    new Thread(() -> serve(script), "scripted-socket").start();
  }

  private void serve(Script script) {
    while (server.isOpen()) {
      try (SocketChannel client = server.accept()) {
        String command = new BufferedReader(Channels.newReader(client, ISO_8859_1)).readLine();
        client.write(ByteBuffer.wrap(script.respond(command).getBytes(ISO_8859_1)));
      } catch (IOException | LiveUpdateException | InterruptedException e) {
        if (server.isOpen()) {
          throw new IllegalStateException("cannot respond to a command", e);
        }
      }
    }
  }

  @Override
  public void close() throws IOException {
    server.close();
  }
}
