package io.github.serfhandler.docker;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.docker.ContainerNetwork.Attachment;
import io.github.serfhandler.http.BlockingHttpClient;
import io.github.serfhandler.http.ClientResponse;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.util.TimedExchange;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.URLEncoder;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A read-only client of the Docker Engine API, which Podman also provides. It sends only GET
 * requests. Thread-safe.
 *
 * <p>The requests use HTTP/1.0, so a response is never chunked and ends with its connection.
 */
final class DockerEngine {
  /** The newest API version that this client is written for. Docker 29.0 accepts no older one. */
  private static final int NEWEST_MINOR_VERSION = 44;

  private static final int DOCKER_28_MINOR_VERSION = 48;
  private static final int MAX_LIST_BYTES = 8 << 20;
  private static final int MAX_OBJECT_BYTES = 2 << 20;
  private static final int MAX_HEAD_BYTES = 16 * 1024;
  private static final int OK = 200;
  private static final int NOT_FOUND = 404;

  private static final Pattern VERSION = Pattern.compile("(?im)^Api-Version: *1\\.([0-9]{1,4})$");
  private static final Pattern ID = Pattern.compile("[A-Za-z0-9][A-Za-z0-9_.-]{0,254}");
  private static final String EVENTS =
      "/events?filters=" + URLEncoder.encode("{\"type\":[\"container\",\"network\"]}", UTF_8);

  private final UnixDomainSocketAddress socket;
  private final Duration timeout;

  /** The beginning of each path, which selects the API version. */
  private volatile String prefix = "";

  private volatile boolean isPodman;
  private volatile boolean blocksDirectRouting;

  DockerEngine(Path socket, Duration timeout) {
    this.socket = UnixDomainSocketAddress.of(socket);
    this.timeout = timeout;
  }

  /** Selects the API version for further requests. No version fits all supported engines. */
  void negotiate() throws IOException, InterruptedException {
    ClientResponse ping = get("/_ping", MAX_HEAD_BYTES);
    Matcher version = VERSION.matcher(ping.head());
    if (!version.find()) {
      throw new IOException("the response to /_ping names no Docker API version");
    }
    isPodman = ping.head().contains("\nLibpod-");
    int minor = Integer.parseInt(version.group(1));
    blocksDirectRouting = !isPodman && minor >= DOCKER_28_MINOR_VERSION;
    prefix = "/v1." + Math.min(NEWEST_MINOR_VERSION, minor);
  }

  /** Returns the names of the running containers by their IDs. */
  Map<String, String> running() throws IOException, InterruptedException {
    return read("/containers/json", MAX_LIST_BYTES, DockerEngine::names)
        .orElseThrow(() -> new IOException("it has no list of containers"));
  }

  private static Map<String, String> names(JsonValue list) {
    Map<String, String> names = new LinkedHashMap<>();
    for (JsonValue container : list.asArray()) {
      // A legacy link adds a name of the form /other/alias.
      String name =
          Fields.list(container, "Names").stream()
              .map(JsonValue::asText)
              .filter(one -> one.lastIndexOf('/') <= 0)
              .findFirst()
              .orElse("");
      names.put(container.required("Id").asText(), name.replace("/", ""));
    }
    return names;
  }

  /** Returns a container; empty if it no longer exists. */
  Optional<Container> container(String id) throws IOException, InterruptedException {
    return read("/containers/" + checked(id) + "/json", MAX_OBJECT_BYTES, Container::parse);
  }

  /** Returns the network in which a container has an address; empty if it no longer exists. */
  Optional<Attachment> attachment(String id, InetAddress address)
      throws IOException, InterruptedException {
    return read("/networks/" + checked(id), MAX_OBJECT_BYTES, json -> attachment(json, address));
  }

  private Attachment attachment(JsonValue network, InetAddress address) {
    String mode = Fields.text(network, "Options", gatewayOption(address));
    return new Attachment(
        Fields.text(network, "Name"),
        address,
        Fields.text(network, "Driver"),
        Fields.isTrue(network, "Internal"),
        blocksDirectRouting ? (mode.isEmpty() ? "nat" : mode) : "");
  }

  /** Returns the option of a bridge that has the gateway mode for an address. */
  static String gatewayOption(InetAddress address) {
    return "com.docker.network.bridge.gateway_mode_ipv" + (address instanceof Inet4Address ? 4 : 6);
  }

  private static String checked(String id) throws IOException {
    if (!ID.matcher(id).matches()) {
      throw new IOException("the ID " + SafeText.quote(id) + " is invalid");
    }
    return id;
  }

  private <T> Optional<T> read(String path, int maxBytes, Function<JsonValue, T> parser)
      throws IOException, InterruptedException {
    ClientResponse response = get(prefix + path, maxBytes);
    if (response.status() == NOT_FOUND) {
      return Optional.empty();
    }
    byte[] body = response.body().readAllBytes();
    if (response.status() != OK) {
      String reason = SafeText.quote(new String(body, UTF_8).strip(), 200);
      throw new IOException("status " + response.status() + ": " + reason);
    }
    try {
      return Optional.of(parser.apply(JsonValue.parse(body)));
    } catch (JsonException e) {
      // The exception's message may quote the container's variables.
      throw new IOException("the response to " + path + " is not what Docker's API specifies");
    }
  }

  private ClientResponse get(String path, int maxBytes) throws IOException, InterruptedException {
    byte[] bytes = TimedExchange.run(socket, request(path), maxBytes + 1, timeout);
    if (bytes.length > maxBytes) {
      throw new IOException("the response to %s exceeds %d KiB".formatted(path, maxBytes / 1024));
    }
    return ClientResponse.read(new ByteArrayInputStream(bytes));
  }

  private static byte[] request(String path) {
    String line = "GET " + path + " HTTP/1.0";
    return BlockingHttpClient.request(line, List.of("Host: docker"), new byte[0]);
  }

  /** Reads the next line. Returns empty, after skipping it, if it is too long. */
  private static Optional<byte[]> line(InputStream in, int maxBytes) throws IOException {
    ByteArrayOutputStream line = new ByteArrayOutputStream();
    for (int next = in.read(); next != '\n'; next = in.read()) {
      if (next < 0) {
        throw new EOFException("the connection was closed");
      } else if (line.size() <= maxBytes) {
        line.write(next);
      }
    }
    return line.size() > maxBytes ? Optional.empty() : Optional.of(line.toByteArray());
  }

  /**
   * Passes the events of containers to a listener until the stream fails or is interrupted.
   *
   * @param missed runs when events may have been missed: at the start, and after an unreadable
   *     event
   */
  void stream(Consumer<ContainerEvent> listener, Runnable missed) throws IOException {
    // Past events include a stop signal during a reload. Podman logs no stop signals.
    String since = isPodman ? "" : "&since=" + Instant.now().minusSeconds(60).getEpochSecond();
    try (SocketChannel channel = SocketChannel.open(socket)) {
      Channels.newOutputStream(channel).write(request(prefix + EVENTS + since));
      ClientResponse response = ClientResponse.read(Channels.newInputStream(channel));
      if (response.status() != OK) {
        throw new IOException("status " + response.status() + " for the event stream");
      }
      missed.run();
      while (true) {
        line(response.body(), MAX_OBJECT_BYTES)
            .flatMap(ContainerEvent::parse)
            .ifPresentOrElse(listener, missed);
      }
    }
  }
}
