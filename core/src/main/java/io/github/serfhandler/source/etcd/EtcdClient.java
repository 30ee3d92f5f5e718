package io.github.serfhandler.source.etcd;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.http.TlsFiles;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.source.etcd.EtcdException.Kind;
import io.github.serfhandler.util.FileFingerprint;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A client for the JSON gateway of etcd. If a server does not respond, the client fails over to the
 * next one. Thread-safe.
 */
final class EtcdClient implements AutoCloseable {
  private static final Duration TIMEOUT = Duration.ofSeconds(5);
  private static final Duration BODY_TIMEOUT = Duration.ofSeconds(15);
  private static final int MAX_SMALL_RESPONSE = 64 * 1024;

  private final EtcdSettings settings;
  private volatile int server;
  private volatile @Nullable String token;
  private volatile @Nullable Watch watch;
  private volatile boolean closed;

  @GuardedBy("this")
  private @Nullable HttpClient http;

  /** Fingerprints of the TLS files with which the HTTP client was built. */
  @GuardedBy("this")
  private List<FileFingerprint> files = List.of();

  EtcdClient(EtcdSettings settings) {
    this.settings = settings;
  }

  /** Returns the HTTP client, which is rebuilt if the TLS files have changed. */
  private synchronized HttpClient http() throws EtcdException {
    List<FileFingerprint> found = settings.tls().paths().map(FileFingerprint::of).toList();
    HttpClient client = http;
    if (client == null || !found.equals(files)) {
      HttpClient.Builder builder =
          HttpClient.newBuilder()
              .version(HttpClient.Version.HTTP_1_1)
              .followRedirects(HttpClient.Redirect.NEVER)
              .proxy(HttpClient.Builder.NO_PROXY)
              .connectTimeout(TIMEOUT);
      if (settings.endpoints().stream().anyMatch(uri -> "https".equals(uri.getScheme()))) {
        EtcdSettings.Tls tls = settings.tls();
        try {
          builder.sslContext(TlsFiles.forClient(tls.ca(), tls.certificate(), tls.key()));
        } catch (IOException e) {
          throw EtcdException.of(Kind.OTHER, String.valueOf(e.getMessage()));
        }
      }
      client = builder.build();
      http = client;
      files = found;
    }
    return client;
  }

  /**
   * Sends a request and parses the response.
   *
   * @param what describes the request in messages, such as {@code listing /config/}
   * @param maxBytes maximum length of the response; a longer one causes an exception of kind
   *     TOO_LONG
   * @param reader parses the response; throws {@link JsonException} or {@link
   *     IllegalArgumentException} if it is not a valid etcd response
   */
  <T> T call(
      String path, JsonObject body, String what, int maxBytes, Function<JsonObject, T> reader)
      throws EtcdException, InterruptedException {
    return onAnyServer(uri -> post(uri, path, body, what, token(uri), maxBytes, reader));
  }

  /** Opens a watch, which {@link #close} ends. */
  Watch watch(String request, String what) throws EtcdException, InterruptedException {
    int max = EtcdSource.MAX_RESPONSE;
    Watch opened =
        onAnyServer(
            uri -> new Watch(uri, what, open(uri, "/v3/watch", request, what, token(uri), max)));
    watch = opened;
    if (closed) {
      opened.close();
    }
    return opened;
  }

  /** An open watch stream on one server. */
  record Watch(URI server, String what, LineStream lines) implements AutoCloseable {
    /**
     * Waits for the next response, and returns it together with any others that have already
     * arrived.
     *
     * @return an empty list after the timeout
     */
    <T> List<T> next(Duration timeout, Function<JsonObject, T> reader)
        throws EtcdException, InterruptedException {
      List<T> answers = new ArrayList<>();
      try {
        Optional<byte[]> line = lines.next(timeout);
        int size = 0;
        while (line.isPresent()) {
          answers.add(read(line.get(), what, server, reader));
          size += line.get().length;
          boolean more = size < LineStream.MAX_WAITING && lines.isReady();
          line = more ? lines.next(Duration.ZERO) : Optional.empty();
        }
        return answers;
      } catch (IOException e) {
        throw failed(what, server, e, EtcdSource.MAX_RESPONSE);
      }
    }

    @Override
    public void close() {
      lines.close();
    }
  }

  private interface Request<T> {
    T send(URI server) throws EtcdException, InterruptedException;
  }

  private <T> T onAnyServer(Request<T> request) throws EtcdException, InterruptedException {
    List<URI> servers = settings.endpoints();
    int first = server;
    for (int i = 0; ; i++) {
      int next = (first + i) % servers.size();
      try {
        T answer = withNewToken(servers.get(next), request);
        server = next;
        return answer;
      } catch (EtcdException e) {
        if (!e.is(Kind.SERVER) || i == servers.size() - 1) {
          throw e;
        }
      }
    }
  }

  /** Returns whether this server responded to the last request. */
  boolean isCurrent(URI uri) {
    return settings.endpoints().get(server).equals(uri);
  }

  private <T> T withNewToken(URI uri, Request<T> request)
      throws EtcdException, InterruptedException {
    try {
      return request.send(uri);
    } catch (EtcdException e) {
      if (!e.is(Kind.TOKEN) || settings.user().isEmpty()) {
        throw e;
      }
    }
    forgetToken();
    return request.send(uri);
  }

  /** Discards the authentication token, so that the next request logs in again. */
  void forgetToken() {
    token = null;
  }

  private String token(URI uri) throws EtcdException, InterruptedException {
    String known = token;
    if (known != null || settings.user().isEmpty()) {
      return known == null ? "" : known;
    }
    EtcdSettings.User user = settings.user().get();
    String what = "logging in as " + EtcdException.printable(user.name());
    JsonObject body =
        JsonObject.builder()
            .put("name", user.name())
            .put("password", user.password().get())
            .build();
    String fresh = "";
    try {
      fresh =
          post(
              uri,
              "/v3/auth/authenticate",
              body,
              what,
              "",
              MAX_SMALL_RESPONSE,
              json -> json.required("token").asText());
      if (!fresh.matches("[!-~]{1,16384}")) {
        throw EtcdException.of(Kind.SERVER, what, uri, "the response contains no token");
      }
    } catch (EtcdException e) {
      if (!e.is(Kind.NO_LOGIN)) {
        throw e;
      }
    }
    token = fresh;
    return fresh;
  }

  private <T> T post(
      URI uri,
      String path,
      JsonObject body,
      String what,
      String authorization,
      int maxBytes,
      Function<JsonObject, T> reader)
      throws EtcdException, InterruptedException {
    try (LineStream lines = open(uri, path, body.compact(), what, authorization, maxBytes)) {
      return read(readAll(lines, what, uri, maxBytes), what, uri, reader);
    }
  }

  private LineStream open(
      URI uri, String path, String body, String what, String authorization, int maxLine)
      throws EtcdException, InterruptedException {
    if (closed) {
      throw EtcdException.of(Kind.OTHER, "this etcd source is closed");
    }
    HttpRequest.Builder request =
        HttpRequest.newBuilder(URI.create(EtcdException.name(uri) + path))
            .header("Content-Type", "application/json")
            .POST(BodyPublishers.ofString(body));
    if (!authorization.isEmpty()) {
      request.header("Authorization", authorization);
    }
    LineStream lines = new LineStream(maxLine);
    CompletableFuture<HttpResponse<LineStream>> response =
        http().sendAsync(request.build(), info -> lines);
    boolean opened = false;
    try {
      int status = response.get(TIMEOUT.toNanos(), TimeUnit.NANOSECONDS).statusCode();
      if (status != 200) {
        throw EtcdException.answered(what, uri, status, readAll(lines, what, uri, maxLine));
      }
      opened = true;
      return lines;
    } catch (ExecutionException e) {
      throw EtcdException.failed(what, uri, e.getCause() == null ? e : e.getCause());
    } catch (TimeoutException e) {
      throw EtcdException.failed(what, uri, e);
    } finally {
      if (!opened) {
        response.cancel(true);
        lines.close();
      }
    }
  }

  private static byte[] readAll(LineStream lines, String what, URI uri, int maxBytes)
      throws EtcdException, InterruptedException {
    ByteArrayOutputStream body = new ByteArrayOutputStream();
    try {
      while (body.size() <= maxBytes) {
        Optional<byte[]> line = lines.next(BODY_TIMEOUT);
        if (line.isEmpty()) {
          throw EtcdException.failed(what, uri, new TimeoutException());
        }
        body.writeBytes(line.get());
      }
      throw new LineStream.LineTooLongException();
    } catch (EOFException e) {
      return body.toByteArray();
    } catch (IOException e) {
      throw failed(what, uri, e, maxBytes);
    }
  }

  private static EtcdException failed(String what, URI uri, IOException e, int maxBytes) {
    return e instanceof LineStream.LineTooLongException
        ? EtcdException.of(
            Kind.TOO_LONG, what, uri, "the response is larger than " + maxBytes + " bytes")
        : EtcdException.failed(what, uri, e);
  }

  private static <T> T read(byte[] body, String what, URI uri, Function<JsonObject, T> reader)
      throws EtcdException {
    try {
      return reader.apply(JsonValue.parse(body).asObject());
    } catch (JsonException | IllegalArgumentException e) {
      throw EtcdException.invalid(what, uri, e);
    }
  }

  /** Ends the watch; later requests fail. */
  @Override
  public void close() {
    closed = true;
    Watch opened = watch;
    if (opened != null) {
      opened.close();
    }
  }
}
