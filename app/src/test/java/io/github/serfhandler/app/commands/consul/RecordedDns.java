package io.github.serfhandler.app.commands.consul;

import io.github.serfhandler.testkit.FreePort;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Map;
import org.xbill.DNS.DClass;
import org.xbill.DNS.Message;
import org.xbill.DNS.Name;
import org.xbill.DNS.Record;
import org.xbill.DNS.Section;
import org.xbill.DNS.Type;

/** Serves the DNS records that belong to the recording {@code plain}, over TCP. Thread-safe. */
final class RecordedDns implements AutoCloseable {
  /** The address of the node and its instances. */
  volatile String address = "127.0.0.1";

  private final ServerSocket server =
      new ServerSocket(FreePort.find(), 50, InetAddress.getLoopbackAddress());
  private final Map<String, Integer> ports;

  RecordedDns(int webPort) throws IOException {
    ports = Map.of("web", webPort, "api", 18081, "worker", 0);
    new Thread(this::serve, "recorded-dns").start();
  }

  int port() {
    return server.getLocalPort();
  }

  private void serve() {
    while (!server.isClosed()) {
      try (Socket client = server.accept()) {
        DataInputStream in = new DataInputStream(client.getInputStream());
        byte[] response = respond(new Message(in.readNBytes(in.readUnsignedShort()))).toWire();
        DataOutputStream out = new DataOutputStream(client.getOutputStream());
        out.writeShort(response.length);
        out.write(response);
      } catch (IOException e) {
        // The server is closed, or the client reports the failure.
      }
    }
  }

  private Message respond(Message message) throws IOException {
    Name name = message.getQuestion().getName();
    int type = message.getQuestion().getType();
    Integer port = ports.get(name.getLabelString(0));
    if (port != null && type != Type.AAAA) {
      message.addRecord(
          record(name, type, type == Type.A ? address : "1 1 " + port + " node1."), Section.ANSWER);
      message.addRecord(record(Name.fromString("node1."), Type.A, address), Section.ADDITIONAL);
    }
    return message;
  }

  private static Record record(Name name, int type, String data) throws IOException {
    return Record.fromString(name, type, DClass.IN, 0, data, Name.root);
  }

  @Override
  public void close() {
    try {
      server.close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
