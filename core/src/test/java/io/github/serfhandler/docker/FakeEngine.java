package io.github.serfhandler.docker;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Collectors;

/** A container engine on a Unix socket. A container's name is also its ID. Thread-safe. */
final class FakeEngine implements AutoCloseable {
  /** The replacement for a response that never comes. */
  static final String HANG = "hang";

  private static final String OK = "HTTP/1.0 200 OK\r\n";

  final Map<String, TestContainer> containers = new ConcurrentHashMap<>();

  /** Complete responses that replace the normal ones, by path without the API version. */
  final Map<String, String> replaced = new ConcurrentHashMap<>();

  /** The lines with which a stream begins if it asks for past events. */
  volatile String pastEvents = "";

  /** The request lines so far. */
  final List<String> requests = new CopyOnWriteArrayList<>();

  private final List<SocketChannel> streams = new CopyOnWriteArrayList<>();
  private final List<SocketChannel> hanging = new CopyOnWriteArrayList<>();
  private final Path socket;
  private final ServerSocketChannel server;
  private final int oldest;
  private final int newest;

  /** Starts an engine that supports the API versions from 1.OLDEST to 1.NEWEST. */
  FakeEngine(Path socket, int oldest, int newest) throws IOException {
    this.socket = socket;
    this.oldest = oldest;
    this.newest = newest;
    server = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
    server.bind(UnixDomainSocketAddress.of(socket));
    Thread thread = new Thread(this::serve, "fake-engine");
    thread.setDaemon(true);
    thread.start();
  }

  /** Adds a container without sending an event. */
  void add(TestContainer container) {
    containers.put(container.name, container);
  }

  /** Adds a network, with further JSON fields that each begin with a comma. */
  void network(String id, String name, String driver, String fields) {
    replaced.put(
        "/networks/" + id,
        OK + "\r\n{\"Name\": \"%s\", \"Driver\": \"%s\"%s}".formatted(name, driver, fields));
  }

  boolean hasStream() {
    return !streams.isEmpty();
  }

  /** Sends an event, whose attributes are JSON fields. */
  void event(String action, String id, String attributes) throws IOException {
    line(
        "{\"Action\": \"%s\", \"Actor\": {\"ID\": \"%s\", \"Attributes\": {%s}}}"
            .formatted(action, id, attributes));
  }

  synchronized void line(String text) throws IOException {
    for (SocketChannel stream : streams) {
      write(stream, text + "\n");
    }
  }

  private static void write(SocketChannel channel, String text) throws IOException {
    ByteBuffer bytes = ByteBuffer.wrap(text.getBytes(UTF_8));
    while (bytes.hasRemaining()) {
      int unused = channel.write(bytes);
    }
  }

  private void serve() {
    while (server.isOpen()) {
      try {
        respond(server.accept());
      } catch (IOException e) {
        // The client has given up, or the engine was closed.
      }
    }
  }

  private void respond(SocketChannel channel) throws IOException {
    String request = new BufferedReader(Channels.newReader(channel, UTF_8)).readLine();
    if (request == null) {
      channel.close();
      return;
    }
    requests.add(request);
    String target = request.split("[ ?]", -1)[1];
    String path = target.replaceFirst("^/v1\\.[0-9]+", "");
    String response =
        path.equals("/_ping") || isSupported(target)
            ? replaced.getOrDefault(path, response(path))
            : "HTTP/1.0 400 Bad Request\r\n\r\nunsupported API version";
    if (response.equals(HANG)) {
      hanging.add(channel);
    } else if (path.equals("/events") && response.startsWith(OK)) {
      synchronized (this) {
        streams.add(channel);
        write(channel, response + (request.contains("&since=") ? pastEvents : ""));
      }
    } else {
      try (channel) {
        write(channel, response);
      }
    }
  }

  private boolean isSupported(String target) {
    int version = Integer.parseInt(target.replaceFirst("^/v1\\.([0-9]+)/.*", "$1"));
    return version >= oldest && version <= newest;
  }

  private String response(String path) {
    String[] parts = path.split("/", -1);
    if (parts.length == 2) {
      return OK + "Api-Version: 1." + newest + "\r\n\r\n";
    } else if (parts[1].equals("networks")) {
      return OK + "\r\n{\"Name\": \"%1$s\", \"Driver\": \"%1$s\"}".formatted(parts[2]);
    } else if (parts.length == 3) {
      return containers.keySet().stream()
          .sorted()
          .map(id -> "{\"Id\": \"%s\", \"Names\": [\"/%s\"]}".formatted(id, id))
          .collect(Collectors.joining(",", OK + "\r\n[", "]"));
    }
    TestContainer container = containers.get(parts[2]);
    return container == null ? "HTTP/1.0 404 Not Found\r\n\r\n" : OK + "\r\n" + container.json();
  }

  @Override
  public void close() throws IOException {
    server.close();
    Files.deleteIfExists(socket);
    for (List<SocketChannel> channels : List.of(streams, hanging)) {
      for (SocketChannel channel : channels) {
        channel.close();
      }
    }
  }
}
