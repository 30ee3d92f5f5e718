package io.github.serfhandler.app.commands.consul;

import static io.github.serfhandler.app.commands.consul.ConsulJson.field;
import static io.github.serfhandler.app.commands.consul.ConsulJson.text;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.http.BlockingHttpClient;
import io.github.serfhandler.http.ClientResponse;
import io.github.serfhandler.json.JsonArrayReader;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.util.TimedExchange;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.ProtocolException;
import java.net.SocketAddress;
import java.net.URLEncoder;
import java.net.UnixDomainSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import org.jspecify.annotations.Nullable;

/**
 * A client of Consul's HTTP API, as Consul or the daemon serves it. Immutable. It uses HTTP/1.0, so
 * responses are not chunked, and follows no redirects, so the token reaches no other server.
 *
 * @param name describes the server in messages
 */
record ApiClient(
    String name,
    SocketAddress server,
    TimedExchange.@Nullable Tls tls,
    Map<String, String> headers) {
  /** Limits a response that is read as a whole, and each element of a list. */
  private static final int MAX_BYTES = 48 << 20;

  private static final int MAX_ELEMENTS = 500_000;
  private static final int MAX_REASON_BYTES = 16 << 10;
  private static final String MALFORMED =
      "the response is incomplete, too large, or not from Consul's API";
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  /** A response with another status than 200. */
  static final class Rejection extends IOException {
    final int status;

    Rejection(int status, String message) {
      super(message);
      this.status = status;
    }
  }

  ApiClient {
    headers = Map.copyOf(headers);
  }

  /** Returns a client of the daemon's socket, which is open even while Consul has the port. */
  static ApiClient ofDaemon(Settings settings) throws IOException {
    Path socket =
        settings
            .get(SettingsTable.API_SOCKET)
            .filter(Files::exists)
            .orElseThrow(() ->
                new IOException(
                    "serf-handler is not running with api.socket; wait until it has started, or run serf-handler init or join first"));
    return new ApiClient(
        "serf-handler at " + socket, UnixDomainSocketAddress.of(socket), null, Map.of());
  }

  static TimedExchange.Tls tls(SSLContext context, String serverName) {
    return plain -> {
      SSLSocket socket =
          (SSLSocket)
              context.getSocketFactory().createSocket(plain, serverName, plain.getPort(), true);
      SSLParameters parameters = socket.getSSLParameters();
      parameters.setEndpointIdentificationAlgorithm("HTTPS");
      socket.setSSLParameters(parameters);
      return socket;
    };
  }

  /** Returns whether a response of {@code /v1/agent/self} comes from serf-handler. */
  static boolean isSerfHandler(JsonValue self) {
    return text(field(self, "Config"), "Revision").equals("serf-handler");
  }

  /** Returns a response that is an object. */
  JsonObject object(String path) throws IOException, InterruptedException {
    return get(path, JsonValue::asObject);
  }

  /** Returns a response that is an array of strings. */
  List<String> strings(String path) throws IOException, InterruptedException {
    return get(path, Json::texts);
  }

  private <T> T get(String path, Function<JsonValue, T> type)
      throws IOException, InterruptedException {
    return send("GET", path, "", body -> type.apply(JsonValue.parse(body.readNBytes(MAX_BYTES))));
  }

  /** Converts an array of objects one at a time, because the whole may not fit the heap. */
  <T> List<T> list(String path, Function<JsonValue, T> converter)
      throws IOException, InterruptedException {
    return send(
        "GET",
        path,
        "",
        body -> {
          JsonArrayReader reader = new JsonArrayReader(body, MAX_BYTES / 8);
          List<T> all = new ArrayList<>();
          for (var next = reader.next(); next.isPresent(); next = reader.next()) {
            if (all.size() == MAX_ELEMENTS) {
              throw new IOException("the response has more than " + MAX_ELEMENTS + " entries");
            }
            all.add(converter.apply(next.get()));
          }
          return all;
        });
  }

  void put(String path, JsonObject body) throws IOException, InterruptedException {
    byte[] unused = send("PUT", path, body.compact(), response -> response.readNBytes(MAX_BYTES));
  }

  /** Encodes a part of a URL, except for its slashes. */
  static String encode(String value) {
    return URLEncoder.encode(value, UTF_8).replace("+", "%20").replace("%2F", "/");
  }

  private <T> T send(String method, String path, String body, TimedExchange.Reader<T> reader)
      throws IOException, InterruptedException {
    byte[] content = body.getBytes(UTF_8);
    Map<String, String> all = new TreeMap<>(headers);
    all.putIfAbsent("Host", "localhost");
    all.put("Content-Length", Integer.toString(content.length));
    List<String> lines = all.keySet().stream().map(one -> one + ": " + all.get(one)).toList();
    byte[] bytes = BlockingHttpClient.request(method + " " + path + " HTTP/1.0", lines, content);
    try {
      return TimedExchange.run(server, tls, bytes, TIMEOUT, in -> reader.read(body(path, in)));
    } catch (Rejection e) {
      throw e;
    } catch (EOFException | ProtocolException | JsonException e) {
      // The parser's message may quote a secret.
      throw new IOException(failure(path, MALFORMED));
    } catch (OutOfMemoryError e) { // What was read is garbage by now.
      throw new IOException(failure(path, "the response is too large; raise SERF_HANDLER_HEAP"), e);
    } catch (IOException e) {
      throw new IOException(failure(path, FailedException.describe(e)), e);
    }
  }

  private InputStream body(String path, InputStream in) throws IOException {
    ClientResponse response = ClientResponse.read(in);
    int status = response.status();
    if (status != 200) {
      String reason = new String(response.body().readNBytes(MAX_REASON_BYTES), ISO_8859_1).strip();
      String token = headers.get(ConsulEnvironment.TOKEN_HEADER);
      reason = token == null ? reason : reason.replace(token, "(hidden)");
      throw new Rejection(
          status, failure(path, "status " + status + " " + SafeText.quote(reason, 300)));
    }
    return response.body();
  }

  private String failure(String path, String reason) {
    return "the request for %s to %s failed: %s".formatted(path.split("\\?", 2)[0], name, reason);
  }

  @Override
  public String toString() {
    return name;
  }
}
