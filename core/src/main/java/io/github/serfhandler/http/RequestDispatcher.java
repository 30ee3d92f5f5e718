package io.github.serfhandler.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.http.AccessPolicy.Scope;
import java.lang.System.Logger.Level;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.eclipse.jetty.http.HttpField;
import org.eclipse.jetty.http.HttpFields;
import org.eclipse.jetty.http.HttpHeader;
import org.eclipse.jetty.io.AbstractEndPoint;
import org.eclipse.jetty.io.EndPoint;
import org.eclipse.jetty.server.Handler;
import org.eclipse.jetty.server.Request;
import org.eclipse.jetty.server.Response;
import org.eclipse.jetty.server.handler.ErrorHandler;
import org.eclipse.jetty.util.BufferUtil;
import org.eclipse.jetty.util.Callback;
import org.eclipse.jetty.util.Fields;
import org.eclipse.jetty.util.URIUtil;
import org.jspecify.annotations.Nullable;

/**
 * Checks the requests of an {@link HttpServer}, passes them to the handlers of their routes, and
 * sends the responses. Thread-safe.
 */
final class RequestDispatcher extends Handler.Abstract {
  private static final String STOPPING = "serf-handler is stopping";

  /** Minimum body size for compression. Shorter bodies fit into one packet anyway. */
  private static final int MIN_COMPRESSED_BYTES = 1400;

  /**
   * Total time that a slow but progressing client may take to read a response, as a multiple of
   * {@link HttpServer.Options#timeout}.
   */
  private static final int READ_TIMEOUTS = 12;

  /**
   * Responses up to this size are not counted against the memory limit, because the number of
   * connections is limited.
   */
  private static final int SMALL_BYTES = 16 * 1024;

  private static final Pattern PARENT = Pattern.compile("/\\.\\.(/|$)");

  /** The handler for a method and path. */
  record Route(RequestHandler handler, Scope scope, int maxBodyBytes) {}

  final AtomicLong requests = new AtomicLong();
  final Map<String, Supplier<String>> currentHeaders = new ConcurrentHashMap<>();

  /** The routes by path, and then by method. */
  final ConcurrentSkipListMap<String, Map<String, Route>> routes = new ConcurrentSkipListMap<>();

  private final HttpServer.Options options;
  private final AccessPolicy access;
  private final LongPolls waiting;
  private final ConnectionLimiter limiter;
  private final System.Logger log;
  final SlowClients sending;
  final SlowClients reading;

  /** The pending responses of long-polling requests, by request number. */
  private final Map<Long, CompletableFuture<ServerResponse>> pendingResponses =
      new ConcurrentHashMap<>();

  /** Whether the server is shutting down, so that no request may wait any longer. */
  private volatile boolean closing;

  /** Whether the TCP port rejects plain HTTP. */
  volatile boolean requiresTls;

  /** New requests wait until this completes. */
  volatile CompletableFuture<?> opening = CompletableFuture.completedFuture(null);

  /** Creates a dispatcher whose buffers are limited to a fraction of {@code memory}, in bytes. */
  RequestDispatcher(
      HttpServer.Options options,
      AccessPolicy access,
      LongPolls waiting,
      ConnectionLimiter limiter,
      long memory,
      System.Logger log) {
    this.options = options;
    this.access = access;
    this.waiting = waiting;
    this.limiter = limiter;
    this.log = log;
    this.sending = new SlowClients(Math.max(memory / 16, options.maxBodyBytes()));
    this.reading = new SlowClients(memory / 8);
  }

  /** Ends the long-polling requests, and lets no further request wait. */
  void endLongPolls() {
    closing = true;
    List.copyOf(pendingResponses.values()).forEach(RequestDispatcher::failOnShutdown);
  }

  private static void failOnShutdown(CompletableFuture<ServerResponse> answer) {
    boolean unused = answer.complete(ServerResponse.text(503, STOPPING));
  }

  @Override
  public boolean handle(Request request, Response response, Callback callback) {
    long number = requests.incrementAndGet();
    CompletableFuture<ServerResponse> answer = answerOrError(request);
    // A long-polling request is idle on purpose. The timeout applies only once the response is
    // ready.
    request.addIdleTimeoutListener(timeout -> answer.isDone());
    if (!answer.isDone()) {
      pendingResponses.put(number, answer);
      if (closing) { // This request arrived after close() ended the others.
        failOnShutdown(answer);
      }
      CompletableFuture<ServerResponse> unusedEnd =
          answer.whenComplete((result, error) -> pendingResponses.remove(number));
    }
    CompletableFuture<Void> unused =
        answer
            .handle((result, error) -> result != null ? result : failed(request, error))
            .thenAccept(sent -> write(request, response, callback, sent))
            .whenComplete((done, error) -> Optional.ofNullable(error).ifPresent(callback::failed));
    return true;
  }

  private CompletableFuture<ServerResponse> answerOrError(Request request) {
    try {
      CompletableFuture<?> gate = opening;
      return gate.isDone()
          ? answer(request)
          : gate.thenComposeAsync(opened -> answer(request), request.getContext());
      // OutOfMemoryError is also thrown if a handler cannot start a thread.
    } catch (RuntimeException | OutOfMemoryError e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  /**
   * Returns the decoded path including semicolons. Jetty would drop what follows a semicolon, but
   * in Consul's API it is part of the name.
   */
  private static String decodedPath(Request request) {
    String sent = request.getHttpURI().getPath();
    return sent.contains(";")
        ? URIUtil.decodePath(sent.replace(";", "%3B"))
        : request.getHttpURI().getDecodedPath();
  }

  private CompletableFuture<ServerResponse> answer(Request request) {
    String path = decodedPath(request);
    Map<String, List<String>> query = query(request);
    // A proxy that only allows /ui/ may not notice that /ui/../v1/ is a different path.
    if (PARENT.matcher(request.getHttpURI().getPath()).find()) {
      throw new HttpException(400, "the path has the segment '..'; remove it");
    }
    String sent = request.getHttpURI().getPath();
    String canonicalPath =
        sent.contains("//")
            ? sent.replaceAll("/+", "/")
            : routes.containsKey(path + "/") && routesOf(path) == null ? sent + "/" : sent;
    if (!canonicalPath.equals(sent)) {
      return CompletableFuture.completedFuture(redirect(request, canonicalPath));
    }
    Route route = route(request.getMethod(), path);
    Sender sender = authorize(request, route, path, query);
    InetAddress client = client(request);
    String method = request.getMethod();
    boolean isRead = method.equals("GET") || method.equals("HEAD");
    CompletableFuture<byte[]> received =
        isRead
            ? CompletableFuture.completedFuture(new byte[0])
            : body(request, route.maxBodyBytes());
    HttpFields headers = request.getHeaders();
    AbstractEndPoint connection = connection(request);
    CompletableFuture<ServerResponse> response =
        received.thenCompose(body -> {
          limiter.active.add(connection);
          return CompletableFuture.completedFuture(
                  new ServerRequest(path, query, body, client, sender, waiting, headers::get))
              .thenCompose(route.handler()::handle)
              .whenComplete((answer, error) -> {
                connection.notIdle();
                limiter.active.remove(connection);
              });
        });
    // A reload may revoke the access of a blocking query.
    return isRead && !response.isDone()
        ? response.whenComplete((answer, error) -> authorize(request, route, path, query))
        : response;
  }

  /** Returns the sender of a request, and rejects the request unless it may use the route. */
  private Sender authorize(
      Request request, Route route, String path, Map<String, List<String>> query) {
    Sender sender = sender(request, query);
    AccessPolicy.rejectCrossSite(
        request.getHeaders(), route.scope() == Scope.OPEN && path.endsWith(".js"));
    if (connection(request) instanceof SocketConnector.Connection) {
      access.checkSocket(route.scope(), sender);
    } else if (requiresTls && !request.isSecure()) {
      throw new HttpException(400, "this port requires https");
    } else {
      access.checkPort(request, route.scope(), sender, client(request));
    }
    return sender;
  }

  /**
   * Redirects a path with a missing or extra slash, as Consul does. Requests other than GET and
   * HEAD are rejected instead, because many clients would follow the redirect with a GET and
   * mistake the response for a success.
   */
  private static ServerResponse redirect(Request request, String path) {
    String advice = "the path has a slash too many or too few; use " + path;
    if (!request.getMethod().equals("GET") && !request.getMethod().equals("HEAD")) {
      throw new HttpException(400, advice);
    }
    String query = request.getHttpURI().getQuery();
    return ServerResponse.text(301, advice)
        .with(Map.of("Location", query == null ? path : path + "?" + query));
  }

  private Sender sender(Request request, Map<String, List<String>> query) {
    Sender sender =
        connection(request) instanceof SocketConnector.Connection local
            ? local.sender()
            : Sender.UNKNOWN;
    ApiToken token = access.token();
    return !sender.trusted()
            && (token == null ? access.isDevelopment() : token.authenticates(request, query))
        ? sender.withToken()
        : sender;
  }

  /** Returns the address of a client, or the loopback address for the Unix socket. */
  private static InetAddress client(Request request) {
    if (connection(request) instanceof SocketConnector.Connection) {
      return InetAddress.getLoopbackAddress();
    }
    if (request.getConnectionMetaData().getRemoteSocketAddress()
        instanceof InetSocketAddress from) {
      return from.getAddress();
    }
    throw new HttpException(400, "the connection is closed");
  }

  /** Returns the endpoint of the connection; with TLS, the underlying network endpoint. */
  private static AbstractEndPoint connection(Request request) {
    EndPoint endPoint = request.getConnectionMetaData().getConnection().getEndPoint();
    return (AbstractEndPoint) (endPoint instanceof EndPoint.Wrapper tls ? tls.unwrap() : endPoint);
  }

  private CompletableFuture<byte[]> body(Request request, int maxBytes) {
    RequestBody body = new RequestBody(request, maxBytes);
    CompletableFuture<byte[]> received = body.receive();
    if (!received.isDone()) {
      sending.add(
          request,
          body,
          body.maxBytes(),
          () ->
              received.completeExceptionally(
                  new HttpException(503, "too many clients are sending slowly; try again later")));
      received.orTimeout(options.timeout().toMillis(), TimeUnit.MILLISECONDS);
    }
    return received.handle((bytes, error) -> {
      sending.remove(request);
      if (error instanceof HttpException rejected) {
        throw rejected;
      }
      if (error != null) {
        String reason =
            error instanceof TimeoutException
                ? "it did not arrive within " + options.timeout().toSeconds() + " s"
                : String.valueOf(error.getMessage());
        throw new HttpException(400, "the body is incomplete: " + reason);
      }
      return bytes;
    });
  }

  /** Returns the routes of a path by method; null if there are none. */
  private @Nullable Map<String, Route> routesOf(String path) {
    Map.Entry<String, Map<String, Route>> entry = routes.floorEntry(path);
    while (entry != null && !matches(entry.getKey(), path)) {
      entry = routes.lowerEntry(entry.getKey());
    }
    return entry == null ? null : entry.getValue();
  }

  private Route route(String method, String path) {
    Map<String, Route> methods = routesOf(path);
    if (methods == null) {
      boolean hasPrefix = path.contains("/ui/") || path.endsWith("/ui");
      throw new HttpException(
          404,
          "there is nothing at this path"
              + (hasPrefix ? "; the dashboard is at /ui/, so a proxy must remove its prefix" : ""));
    }
    Route route = methods.get(method.equals("HEAD") ? "GET" : method);
    if (route == null) {
      throw new HttpException(405, "this path accepts " + String.join(", ", methods.keySet()));
    }
    return route;
  }

  private static boolean matches(String route, String path) {
    boolean isFolder = route.length() > 1 && route.endsWith("/");
    return isFolder ? path.startsWith(route) : path.equals(route);
  }

  private static Map<String, List<String>> query(Request request) {
    Map<String, List<String>> query = new LinkedHashMap<>();
    try {
      for (Fields.Field field : Request.extractQueryParameters(request)) {
        query.put(field.getName(), List.copyOf(field.getValues()));
      }
    } catch (RuntimeException e) {
      throw new HttpException(400, "the query string is invalid");
    }
    return query;
  }

  private void write(Request request, Response response, Callback callback, ServerResponse sent) {
    response.setStatus(sent.status());
    HttpFields.Mutable headers = response.getHeaders();
    byte[] body = sent.body();
    if (body.length >= MIN_COMPRESSED_BYTES) {
      headers.put(HttpHeader.VARY, "Accept-Encoding");
      if (acceptsGzip(request)) {
        headers.put(HttpHeader.CONTENT_ENCODING, "gzip");
        body = sent.compressed();
      }
    }
    // In a 304 response, these headers would describe the client's cached body.
    if (sent.status() != 304) {
      headers.put(HttpHeader.CONTENT_TYPE, sent.contentType());
      headers.put(HttpHeader.CONTENT_LENGTH, body.length);
    }
    sent.headers()
        .forEach((name, value) -> {
          Supplier<String> current = currentHeaders.get(name);
          headers.put(new HttpField(name, current == null ? value : current.get()));
        });
    ApiToken token = access.token();
    if (token != null) {
      token
          .responseHeaders(request)
          .forEach((name, value) -> headers.put(new HttpField(name, value)));
    }
    send(request, response, body, callback);
  }

  /** Sends a body, and closes the connection if the client reads too slowly. */
  private void send(Request request, Response response, byte[] body, Callback callback) {
    if (body.length <= SMALL_BYTES) {
      response.write(true, BufferUtil.toBuffer(body), callback);
      return;
    }
    Callback.Completable sent = new Callback.Completable();
    new ResponseBody(response, body, sent).iterate();
    if (!sent.isDone()) {
      AbstractEndPoint connection = connection(request);
      reading.add(sent, body, body.length, connection::close);
      CompletableFuture<Void> unused =
          sent.copy()
              .orTimeout(READ_TIMEOUTS * options.timeout().toMillis(), TimeUnit.MILLISECONDS)
              .whenComplete((done, error) -> {
                if (error != null) {
                  connection.close();
                }
              });
    }
    CompletableFuture<Void> unused =
        sent.whenComplete((done, error) -> {
          reading.remove(sent);
          if (error == null) {
            callback.succeeded();
          } else {
            callback.failed(error);
          }
        });
  }

  private static boolean acceptsGzip(Request request) {
    return request.getHeaders().getQualityCSV(HttpHeader.ACCEPT_ENCODING).stream()
        .anyMatch("gzip"::equalsIgnoreCase);
  }

  private ServerResponse failed(Request request, @Nullable Throwable error) {
    Throwable cause =
        error instanceof CompletionException && error.getCause() != null ? error.getCause() : error;
    if (cause instanceof HttpException rejected) {
      ServerResponse answer =
          ServerResponse.text(rejected.status(), String.valueOf(rejected.getMessage()));
      ApiToken token = access.token();
      return token == null || rejected.status() != 403
          ? answer
          : answer.with(
              // Otherwise a caching proxy could return the rejection for the next request, which
              // has the token.
              Map.of(ApiToken.CHALLENGE, token.challenge(), "Cache-Control", "no-store"));
    }
    if (closing) { // The shutdown interrupts handlers and rejects their tasks.
      return ServerResponse.text(503, STOPPING);
    }
    log.log(Level.ERROR, "internal error in a request to " + request.getHttpURI().getPath(), cause);
    return ServerResponse.text(500, "internal error; see the log of serf-handler");
  }

  /** Writes the errors that Jetty detects itself, such as invalid requests, as one line of text. */
  final class PlainErrors extends ErrorHandler {
    @Override
    protected void generateResponse(
        Request request,
        Response response,
        int code,
        String message,
        Throwable cause,
        Callback callback) {
      if (code == 500) { // The logger reports an exhausted heap at any level.
        log.log(Level.DEBUG, "cannot serve a request", cause);
      }
      String text = message;
      // Jetty reports a request whose connection it closes during the shutdown with status 500.
      if (closing && code == 500) {
        response.setStatus(503);
        text = STOPPING;
      }
      response.getHeaders().put(HttpHeader.CONTENT_TYPE, "text/plain; charset=utf-8");
      response.write(true, BufferUtil.toBuffer(text + "\n", UTF_8), callback);
    }
  }
}
