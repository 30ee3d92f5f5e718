package io.github.serfhandler.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.http.AccessPolicy.Rejection;
import io.github.serfhandler.http.AccessPolicy.Scope;
import io.github.serfhandler.util.IpNetwork;
import io.github.serfhandler.util.OpenFiles;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.channels.SelectableChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import javax.net.ssl.SSLContext;
import org.eclipse.jetty.http.HttpCompliance;
import org.eclipse.jetty.http.HttpField;
import org.eclipse.jetty.http.HttpFields;
import org.eclipse.jetty.http.HttpHeader;
import org.eclipse.jetty.http.UriCompliance;
import org.eclipse.jetty.io.AbstractEndPoint;
import org.eclipse.jetty.io.ByteBufferPool;
import org.eclipse.jetty.io.EndPoint;
import org.eclipse.jetty.io.SelectorManager;
import org.eclipse.jetty.server.ConnectionFactory;
import org.eclipse.jetty.server.DetectorConnectionFactory;
import org.eclipse.jetty.server.Handler;
import org.eclipse.jetty.server.HttpConfiguration;
import org.eclipse.jetty.server.HttpConnectionFactory;
import org.eclipse.jetty.server.Request;
import org.eclipse.jetty.server.Response;
import org.eclipse.jetty.server.Server;
import org.eclipse.jetty.server.ServerConnector;
import org.eclipse.jetty.server.SslConnectionFactory;
import org.eclipse.jetty.server.handler.ErrorHandler;
import org.eclipse.jetty.util.BufferUtil;
import org.eclipse.jetty.util.Callback;
import org.eclipse.jetty.util.Fields;
import org.eclipse.jetty.util.URIUtil;
import org.eclipse.jetty.util.component.LifeCycle;
import org.eclipse.jetty.util.ssl.SslContextFactory;
import org.eclipse.jetty.util.thread.QueuedThreadPool;
import org.jspecify.annotations.Nullable;

/**
 * An HTTP/1.1 server on a TCP port, a Unix socket, or both. Thread-safe.
 *
 * <p>Every request passes the same checks before it reaches a handler: the size of its headers and
 * body, and the {@link AccessPolicy}. Long-polling requests hold no thread.
 */
public final class HttpServer implements AutoCloseable {
  private static final String STOPPING = "serf-handler is stopping";

  /** Long-polling requests may use at most 4 of 5 connections. */
  private static final int WAITING_SHARE = 4;

  private static final int ALL_SHARES = 5;

  /** Default of {@link Options#maxConnections}. */
  public static final int MAX_CONNECTIONS = 2500;

  /** Default of {@link Options#timeout}. */
  public static final Duration TIMEOUT = Duration.ofSeconds(10);

  /** Timeout for connections without a request in progress. */
  private static final Duration IDLE_TIMEOUT = Duration.ofSeconds(60);

  private static final int MIN_ACCEPT_QUEUE = 64;
  private static final int MAX_THREADS = 8;

  /** Threads per connector: one acceptor and one selector. */
  private static final int SOCKET_THREADS = 2;

  /**
   * Includes one thread for requests, so that the server responds even when the user's thread limit
   * is reached.
   */
  private static final int MIN_THREADS = SOCKET_THREADS + 1;

  private static final int MAX_HEADER_BYTES = 8 * 1024;

  /** Minimum body size for compression. Shorter bodies fit into one packet anyway. */
  private static final int MIN_COMPRESSED_BYTES = 1400;

  /**
   * Total time that a slow but progressing client may take to read a response, as a multiple of
   * {@link Options#timeout}.
   */
  private static final int READ_TIMEOUTS = 12;

  /**
   * At most one in this many connections may be idle. The rest are for requests that are being
   * handled or are long-polling.
   */
  private static final int IDLE_DIVISOR = 4;

  private static final int MIN_IDLE = 100;

  /**
   * Responses up to this size are not counted against the memory limit, because the number of
   * connections is limited.
   */
  private static final int SMALL_BYTES = 16 * 1024;

  private static final Pattern PARENT = Pattern.compile("/\\.\\.(/|$)");

  /**
   * The settings of a server. Immutable.
   *
   * @param address the listen address, with port 0 for any free port; null if there is only a Unix
   *     socket. A host name is resolved when the port is opened
   * @param token the token that requests must send; empty if none is required
   * @param maxBodyBytes maximum size of a request body
   * @param maxConnections maximum number of connections, capped at half of the file descriptor
   *     limit. A further client waits until a connection closes or an idle one can be evicted
   * @param timeout for receiving the body of a request, and for a client that does not read its
   *     response
   * @param tls the server's certificate; empty for plain HTTP
   */
  public record Options(
      @Nullable InetSocketAddress address,
      Optional<String> token,
      int maxBodyBytes,
      int maxConnections,
      Duration timeout,
      Optional<SSLContext> tls) {
    /** Creates options for plain HTTP with the default limits. */
    public Options(InetSocketAddress address, Optional<String> token, int maxBodyBytes) {
      this(address, token, maxBodyBytes, MAX_CONNECTIONS, TIMEOUT, Optional.empty());
    }

    /** Hides the token. */
    @Override
    public String toString() {
      return address + (token.isPresent() ? " with a token" : "");
    }
  }

  /** The handler for a method and path. */
  private record Route(RequestHandler handler, Scope scope, int maxBodyBytes) {}

  private final Options options;
  private final System.Logger log;
  private final Server server;
  // Jetty's own queue would load 250 JMX classes just to determine the pointer size.
  private final QueuedThreadPool threads =
      new QueuedThreadPool(MAX_THREADS, MIN_THREADS, new LinkedBlockingQueue<>());
  private final HttpConfiguration http = new HttpConfiguration();
  private final ConnectionLimiter limiter = new ConnectionLimiter();
  private final ServerConnector port;
  private volatile @Nullable InetAddress address;
  private @Nullable SocketConnector socket;
  private SslContextFactory.@Nullable Server tls;
  private final AtomicLong requests = new AtomicLong();

  private final @Nullable ApiToken token;
  private final AccessPolicy access;
  private final int maxConnections;
  private final LongPolls waiting;

  /** The pending responses of long-polling requests, by request number. */
  private final Map<Long, CompletableFuture<ServerResponse>> pendingResponses =
      new ConcurrentHashMap<>();

  /** Whether the server is shutting down, so that no request may wait any longer. */
  private volatile boolean closing;

  private final Map<String, Supplier<String>> currentHeaders = new ConcurrentHashMap<>();

  private final SlowClients sending;
  private final SlowClients reading;

  /** Connections whose request is being handled. */
  private final Set<EndPoint> active = ConcurrentHashMap.newKeySet();

  /** The routes by path, and then by method. */
  private final ConcurrentSkipListMap<String, Map<String, Route>> routes =
      new ConcurrentSkipListMap<>();

  /** Creates a server without routes that does not listen yet. */
  public HttpServer(Options options, System.Logger log) {
    this(options, Runtime.getRuntime().maxMemory(), log);
  }

  /**
   * Creates a server whose buffers for slow clients are limited to a fraction of {@code memory},
   * which is in bytes.
   */
  HttpServer(Options options, long memory, System.Logger log) {
    this.options = options;
    this.log = log;
    this.token = options.token().map(ApiToken::new).orElse(null);
    this.access = new AccessPolicy(token != null);
    this.maxConnections = OpenFiles.connections(options.maxConnections(), 2);
    this.waiting = new LongPolls(maxConnections * WAITING_SHARE / ALL_SHARES);
    this.sending = new SlowClients(Math.max(memory / 16, options.maxBodyBytes()));
    this.reading = new SlowClients(memory / 8);
    threads.setName("http");
    threads.setDaemon(true);
    threads.setReservedThreads(0);
    // Disable buffer pooling: after an invalid request, a thread of Jetty 12.1 can still use a
    // buffer that another thread has released, and would corrupt the next request in it.
    server = new Server(threads, null, ByteBufferPool.NON_POOLING);
    http.setUseInputDirectByteBuffers(false);
    http.setUseOutputDirectByteBuffers(false);
    http.setSendServerVersion(false);
    http.setRequestHeaderSize(MAX_HEADER_BYTES);
    // The header cache would take 30 KB for each reused connection, so a thousand connections would
    // fill the heap.
    http.setHeaderCacheSize(0);
    http.setIdleTimeout(options.timeout().toMillis());
    // Consul clients percent-encode the slashes in key names. Only the decoded path is used.
    http.setUriCompliance(
        UriCompliance.DEFAULT.with(
            "double and encoded slashes, and percent signs",
            UriCompliance.Violation.AMBIGUOUS_EMPTY_SEGMENT,
            UriCompliance.Violation.AMBIGUOUS_PATH_SEPARATOR,
            UriCompliance.Violation.AMBIGUOUS_PATH_ENCODING));
    ConnectionFactory plain = new HttpConnectionFactory(http);
    ConnectionFactory[] protocols = {plain};
    if (options.tls().isPresent()) {
      tls = new SslContextFactory.Server();
      tls.setSslContext(options.tls().get());
      // Clients that use plain HTTP get a readable error.
      ConnectionFactory detector =
          new DetectorConnectionFactory(new SslConnectionFactory(tls, plain.getProtocol()));
      protocols = new ConnectionFactory[] {detector, plain};
    }
    port = new ServerConnector(server, null, null, server.getByteBufferPool(), 1, 1, protocols);
    prepare(port);
    server.setErrorHandler(new PlainErrors());
    server.setHandler(new Dispatcher());
  }

  private void prepare(ServerConnector connector) {
    connector.setAcceptQueueSize(Math.max(MIN_ACCEPT_QUEUE, maxConnections));
    connector.setIdleTimeout(IDLE_TIMEOUT.toMillis());
    connector.addBean(limiter);
  }

  /**
   * Adds a Unix socket, which {@link #openSocket} opens. Every local user can connect, and the
   * server identifies the user.
   *
   * @param allowed the users who may change this node without a token, in addition to root and the
   *     user of this process: user names or UIDs, and group names or GIDs prefixed with {@code %}
   */
  public HttpServer socket(Path path, List<String> allowed) {
    threads.setMaxThreads(MAX_THREADS + SOCKET_THREADS);
    threads.setMinThreads(MIN_THREADS + SOCKET_THREADS);
    HttpConfiguration local = new HttpConfiguration(http);
    // Socket clients have no host name, and some send the path of the socket instead.
    local.setHttpCompliance(
        http.getHttpCompliance().with("any host", HttpCompliance.Violation.UNSAFE_HOST_HEADER));
    SocketConnector added =
        new SocketConnector(
            server,
            server.getByteBufferPool(),
            new HttpConnectionFactory(local),
            path,
            new SocketUsers(allowed));
    prepare(added);
    socket = added;
    return this;
  }

  /**
   * Adds a route that requires the token, if one is set.
   *
   * @param path an exact path, or a prefix if it ends with {@code /}; {@code /} matches only itself
   */
  public HttpServer route(String method, String path, RequestHandler handler) {
    return route(method, path, options.maxBodyBytes(), handler);
  }

  /** Adds a route with its own maximum body size instead of {@link Options#maxBodyBytes}. */
  public HttpServer route(String method, String path, int maxBodyBytes, RequestHandler handler) {
    return add(method, path, new Route(handler, Scope.OTHER, maxBodyBytes));
  }

  /** Adds a route that requires no token. Use it only for the status of the process. */
  public HttpServer openRoute(String method, String path, RequestHandler handler) {
    return add(method, path, new Route(handler, Scope.OPEN, options.maxBodyBytes()));
  }

  /** Adds a GET route that the client networks may use without the token. */
  public HttpServer catalogRoute(String path, RequestHandler handler) {
    return add("GET", path, new Route(handler, Scope.CATALOG, options.maxBodyBytes()));
  }

  /** Adds a route that other machines may use only from the client networks, and with the token. */
  public HttpServer registrationRoute(String method, String path, RequestHandler handler) {
    return add(method, path, new Route(handler, Scope.REGISTRATION, options.maxBodyBytes()));
  }

  /** Returns all routes in the form {@code PUT /v1/agent/service/register}. */
  public Set<String> routes() {
    Set<String> all = new TreeSet<>();
    routes.forEach((path, methods) -> methods.keySet().forEach(one -> all.add(one + " " + path)));
    return all;
  }

  /** Computes the value of a header anew for each response that has it, even a cached one. */
  public void refreshHeader(String name, Supplier<String> value) {
    currentHeaders.put(name, value);
  }

  private HttpServer add(String method, String path, Route route) {
    routes.merge(
        path,
        Map.of(method, route),
        (before, added) -> {
          Map<String, Route> methods = new TreeMap<>(before);
          methods.putAll(added);
          return methods;
        });
    return this;
  }

  /**
   * Rejects other machines unless they have the token or the client networks admit them. With
   * neither, {@link #start} fails if other machines can reach the port. The check is made on the
   * address that is actually bound, because a host name in the settings can resolve differently at
   * any time.
   */
  public void requireTokenForOthers() {
    access.requireTokenForOthers();
  }

  /** Sets the client networks of the {@link AccessPolicy}. Call it before {@link #start}. */
  public void clientNetworks(List<IpNetwork> networks, Consumer<Rejection> onRejection) {
    access.clientNetworks(networks, onRejection);
  }

  /**
   * Makes this the server of a development node. Without a token, it trusts every client, on any
   * address. Call it before adding routes.
   */
  public void openForDevelopment() {
    access.openForDevelopment();
  }

  /**
   * Opens the port. May be called again after a failure.
   *
   * @throws IOException if the server cannot listen on the address
   */
  public void start() throws IOException {
    InetSocketAddress given = Objects.requireNonNull(options.address());
    InetAddress found =
        given.isUnresolved() ? InetAddress.getByName(given.getHostString()) : given.getAddress();
    if (access.requiresLoopback() && !found.isLoopbackAddress()) {
      throw new IOException(
          "other machines can reach "
              + found.getHostAddress()
              + ", so the API needs a token; set api.token_file or api.client_networks");
    }
    address = found;
    port.setHost(found.getHostAddress());
    port.setPort(given.getPort());
    open(port);
  }

  /**
   * Opens the Unix socket. May be called again after a failure.
   *
   * @throws IOException if the server cannot listen on the path
   */
  public void openSocket() throws IOException {
    open(Objects.requireNonNull(socket));
  }

  private synchronized void open(ServerConnector connector) throws IOException {
    try {
      server.start();
      connector.start();
      server.addConnector(connector); // Add the connector so that it stops with the server.
    } catch (Exception e) {
      LifeCycle.stop(connector);
      if (server.getConnectors().length == 0) {
        stopJetty();
      }
      if (e instanceof RuntimeException unchecked) {
        throw unchecked;
      }
      throw e.getCause() instanceof IOException cause
          ? cause
          : e instanceof IOException failed ? failed : new IOException(e);
    }
  }

  /** Replaces the certificate for new connections. Only valid for a server that uses TLS. */
  public void renewCertificate(SSLContext context) {
    try {
      Objects.requireNonNull(tls).reload(factory -> factory.setSslContext(context));
    } catch (Exception e) {
      throw new IllegalStateException("cannot use the new certificate", e);
    }
  }

  /** Returns the address of the port, once it is open. */
  public InetSocketAddress address() {
    return new InetSocketAddress(address, port.getLocalPort());
  }

  /** Returns whether there is a Unix socket. */
  public boolean hasSocket() {
    return socket != null;
  }

  /**
   * Returns whether requests need a token. Without one, every user of this machine can send them.
   */
  public boolean requiresToken() {
    return options.token().isPresent();
  }

  /** Returns the number of long-polling requests. */
  public int waiting() {
    return waiting.size();
  }

  /** Returns the memory used by partially received requests and unread responses, in bytes. */
  long slowBytes() {
    return sending.bytes() + reading.bytes();
  }

  /** Returns the number of requests so far, including rejected ones. */
  public long requests() {
    return requests.get();
  }

  /** Closes the port, the socket and all connections. Idempotent. */
  @Override
  public synchronized void close() {
    // End long-polling requests first, because they would otherwise get an internal error.
    closing = true;
    List.copyOf(pendingResponses.values()).forEach(HttpServer::failOnShutdown);
    stopJetty();
  }

  private void stopJetty() {
    try {
      server.stop();
    } catch (Exception e) {
      log.log(Level.DEBUG, "cannot close the HTTP server", e);
    }
  }

  private static void failOnShutdown(CompletableFuture<ServerResponse> answer) {
    boolean unused = answer.complete(ServerResponse.text(503, STOPPING));
  }

  /** Checks the requests, and passes them to the handlers. */
  private final class Dispatcher extends Handler.Abstract {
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
              .whenComplete(
                  (done, error) -> Optional.ofNullable(error).ifPresent(callback::failed));
      return true;
    }

    private CompletableFuture<ServerResponse> answerOrError(Request request) {
      try {
        return answer(request);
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
      Sender sender = sender(request, query);
      InetAddress client = client(request);
      AccessPolicy.rejectCrossSite(
          request.getHeaders(), route.scope() == Scope.OPEN && path.endsWith(".js"));
      if (connection(request) instanceof SocketConnector.Connection) {
        access.checkSocket(route.scope(), sender);
      } else if (tls != null && !request.isSecure()) {
        throw new HttpException(400, "this port requires https");
      } else {
        access.checkPort(request, route.scope(), sender, client);
      }
      String method = request.getMethod();
      CompletableFuture<byte[]> received =
          method.equals("GET") || method.equals("HEAD")
              ? CompletableFuture.completedFuture(new byte[0])
              : body(request, route.maxBodyBytes());
      HttpFields headers = request.getHeaders();
      AbstractEndPoint connection = connection(request);
      return received.thenCompose(
          body -> {
            active.add(connection);
            return CompletableFuture.completedFuture(
                    new ServerRequest(path, query, body, client, sender, waiting, headers::get))
                .thenCompose(route.handler()::handle)
                .whenComplete(
                    (answer, error) -> {
                      connection.notIdle();
                      active.remove(connection);
                    });
          });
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
      return (AbstractEndPoint)
          (endPoint instanceof EndPoint.Wrapper tls ? tls.unwrap() : endPoint);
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
                    new HttpException(
                        503, "too many clients are sending slowly; try again later")));
        received.orTimeout(options.timeout().toMillis(), TimeUnit.MILLISECONDS);
      }
      return received.handle(
          (bytes, error) -> {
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
                + (hasPrefix
                    ? "; the dashboard is at /ui/, so a proxy must remove its prefix"
                    : ""));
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
          .forEach(
              (name, value) -> {
                Supplier<String> current = currentHeaders.get(name);
                headers.put(new HttpField(name, current == null ? value : current.get()));
              });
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
                .whenComplete(
                    (done, error) -> {
                      if (error != null) {
                        connection.close();
                      }
                    });
      }
      CompletableFuture<Void> unused =
          sent.whenComplete(
              (done, error) -> {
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
          error instanceof CompletionException && error.getCause() != null
              ? error.getCause()
              : error;
      if (cause instanceof HttpException rejected) {
        ServerResponse answer =
            ServerResponse.text(rejected.status(), String.valueOf(rejected.getMessage()));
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
      log.log(
          Level.ERROR, "internal error in a request to " + request.getHttpURI().getPath(), cause);
      return ServerResponse.text(500, "internal error; see the log of serf-handler");
    }
  }

  /**
   * Limits the total number of connections, and the number of those with no request being handled,
   * which are idle, sending a request or reading slowly. At the limit, a new client waits until
   * such a connection has made no progress for a second, and that connection is closed. The
   * threshold shrinks while no connection qualifies, and grows back only while no client is
   * waiting; otherwise a client would wait a full second for each client queued before it. Slow
   * clients therefore cannot lock out others.
   */
  private final class ConnectionLimiter implements SelectorManager.AcceptListener {
    private static final long MAX_IDLE_THRESHOLD_MILLIS = 1000;
    private static final long STEP_MILLIS = 50;

    @GuardedBy("this")
    private final Set<Object> open = new HashSet<>();

    /** The time without progress after which a connection is closed, in milliseconds. */
    @GuardedBy("this")
    private long idleThreshold = MAX_IDLE_THRESHOLD_MILLIS;

    @GuardedBy("this")
    private long lastAccepted = System.nanoTime();

    /** Runs on the only thread that accepts connections. */
    @Override
    public synchronized void onAccepting(SelectableChannel channel) {
      long quiet = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - lastAccepted);
      idleThreshold = Math.min(MAX_IDLE_THRESHOLD_MILLIS, idleThreshold + quiet / 5);
      try {
        while (isFull() && !closeIdle()) {
          wait(STEP_MILLIS);
          idleThreshold = Math.max(0, idleThreshold - STEP_MILLIS / 5);
        }
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt(); // The server is stopping.
      }
      open.add(channel);
      lastAccepted = System.nanoTime();
    }

    @GuardedBy("this")
    private boolean isFull() {
      int maxIdle = Math.max(MIN_IDLE, maxConnections / IDLE_DIVISOR);
      return open.size() >= maxConnections || open.size() - active.size() >= maxIdle;
    }

    /**
     * Closes the connection that has been idle longest, if it has been idle for at least {@link
     * #idleThreshold}.
     */
    @GuardedBy("this")
    private boolean closeIdle() {
      AbstractEndPoint idle = null;
      long longest = idleThreshold;
      List<EndPoint> all = new ArrayList<>(port.getConnectedEndPoints());
      if (socket != null) {
        all.addAll(socket.getConnectedEndPoints());
      }
      for (EndPoint one : all) {
        long idleFor = ((AbstractEndPoint) one).getIdleFor();
        if (idleFor >= longest && one.isOpen() && !active.contains(one)) {
          idle = (AbstractEndPoint) one;
          longest = idleFor;
        }
      }
      if (idle == null) {
        return false;
      }
      idle.close();
      return open.remove(idle.getTransport());
    }

    @Override
    public void onAcceptFailed(SelectableChannel channel, Throwable reason) {
      onClosed(channel);
    }

    @Override
    public synchronized void onClosed(SelectableChannel channel) {
      open.remove(channel);
      notifyAll();
    }
  }

  /** Writes the errors that Jetty detects itself, such as invalid requests, as one line of text. */
  private final class PlainErrors extends ErrorHandler {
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
