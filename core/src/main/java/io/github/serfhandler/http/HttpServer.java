package io.github.serfhandler.http;

import io.github.serfhandler.exec.SocketStore;
import io.github.serfhandler.http.AccessPolicy.Rejection;
import io.github.serfhandler.http.AccessPolicy.Scope;
import io.github.serfhandler.http.RequestDispatcher.Route;
import io.github.serfhandler.util.IpNetwork;
import io.github.serfhandler.util.OpenFiles;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import org.eclipse.jetty.http.HttpCompliance;
import org.eclipse.jetty.http.UriCompliance;
import org.eclipse.jetty.io.ByteBufferPool;
import org.eclipse.jetty.server.ConnectionFactory;
import org.eclipse.jetty.server.Connector;
import org.eclipse.jetty.server.DetectorConnectionFactory;
import org.eclipse.jetty.server.HttpConfiguration;
import org.eclipse.jetty.server.HttpConnectionFactory;
import org.eclipse.jetty.server.Server;
import org.eclipse.jetty.server.ServerConnector;
import org.eclipse.jetty.server.SslConnectionFactory;
import org.eclipse.jetty.util.component.LifeCycle;
import org.eclipse.jetty.util.ssl.SslContextFactory;
import org.eclipse.jetty.util.thread.QueuedThreadPool;
import org.jspecify.annotations.Nullable;

/**
 * An HTTP/1.1 server on a TCP port, a Unix socket, or both. Thread-safe, except that only one
 * thread at a time may open, replace or close its listeners.
 *
 * <p>Every request passes the same checks before it reaches a handler: the size of its headers and
 * body, and the {@link AccessPolicy}. Long-polling requests hold no thread.
 *
 * <p>The access rules and the routes can be replaced while the server runs, and each listener stays
 * open until its own address changes.
 */
public final class HttpServer implements AutoCloseable {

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

  /** How long {@link #finish} waits for another request on a connection that has had one. */
  private static final Duration LAST_IDLE_TIMEOUT = Duration.ofMillis(100);

  private static final Duration FINISH_TIMEOUT = Duration.ofSeconds(1);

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

    /** Hides the token. */
    @Override
    public String toString() {
      return address + (token.isPresent() ? " with a token" : "");
    }
  }

  private final Options options;
  private final System.Logger log;
  private final Server server;
  // Jetty's own queue would load 250 JMX classes just to determine the pointer size.
  private final QueuedThreadPool threads =
      new QueuedThreadPool(MAX_THREADS, MIN_THREADS, new LinkedBlockingQueue<>());
  private final HttpConfiguration http = new HttpConfiguration();
  private final ConnectionLimiter limiter;
  final RequestDispatcher dispatcher;
  private SocketStore sockets = new SocketStore();
  private volatile @Nullable ServerConnector port;
  private volatile @Nullable InetSocketAddress address;
  private volatile @Nullable SocketConnector socket;
  private SslContextFactory.@Nullable Server tls;

  private final AccessPolicy access;
  private final int maxConnections;
  private final LongPolls waiting;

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
    this.access = new AccessPolicy();
    access.token(options.token());
    this.maxConnections = OpenFiles.connections(options.maxConnections(), 2);
    this.waiting = new LongPolls(maxConnections * WAITING_SHARE / ALL_SHARES);
    this.limiter = new ConnectionLimiter(maxConnections);
    this.dispatcher = new RequestDispatcher(options, access, waiting, limiter, memory, log);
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
    server.setErrorHandler(dispatcher.new PlainErrors());
    server.setHandler(dispatcher);
  }

  private void prepare(ServerConnector connector) {
    connector.setAcceptQueueSize(Math.max(MIN_ACCEPT_QUEUE, maxConnections));
    connector.setIdleTimeout(IDLE_TIMEOUT.toMillis());
    connector.setShutdownIdleTimeout(FINISH_TIMEOUT.toMillis());
    limiter.add(connector);
  }

  /** Sets where the listening sockets come from. Call it before opening any. */
  public void use(SocketStore store) {
    sockets = store;
  }

  /**
   * Sets the Unix socket, which {@link #openSocket} opens, and closes one with another path. Every
   * local user can connect, and the server identifies the user.
   *
   * @param allowed the users who may change this node without a token, in addition to root and the
   *     user of this process: user names or UIDs, and group names or GIDs prefixed with {@code %}
   */
  public HttpServer socket(Path path, List<String> allowed) {
    SocketConnector current = socket;
    if (current == null || !current.path.equals(path)) {
      closeSocket();
      current = newSocket(path);
    }
    current.users = new SocketUsers(allowed);
    socket = current;
    return this;
  }

  private SocketConnector newSocket(Path path) {
    threads.setMaxThreads(MAX_THREADS + SOCKET_THREADS);
    threads.setMinThreads(MIN_THREADS + SOCKET_THREADS);
    HttpConfiguration local = new HttpConfiguration(http);
    // Socket clients have no host name, and some send the path of the socket instead.
    local.setHttpCompliance(
        http.getHttpCompliance().with("any host", HttpCompliance.Violation.UNSAFE_HOST_HEADER));
    SocketConnector added =
        new SocketConnector(server, new HttpConnectionFactory(local), path, sockets);
    prepare(added);
    return added;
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

  /** Computes the value of a header anew for each response that has it, even a cached one. */
  public void refreshHeader(String name, Supplier<String> value) {
    dispatcher.currentHeaders.put(name, value);
  }

  private HttpServer add(String method, String path, Route route) {
    dispatcher.routes.merge(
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

  /**
   * Replaces the token.
   *
   * @param admitsLocalClients whether clients on this machine may do without the token what they
   *     could do if none were set
   */
  public void token(Optional<String> token, boolean admitsLocalClients) {
    access.token(token);
    access.admitLocalClients(admitsLocalClients);
  }

  /** Lets new requests wait until {@code opening} completes normally. */
  public void holdRequests(CompletableFuture<?> opening) {
    dispatcher.opening = opening;
  }

  /** Removes all routes. Call {@link #holdRequests} first. */
  public void clearRoutes() {
    dispatcher.routes.clear();
  }

  /** Sets the client networks of the {@link AccessPolicy}. */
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

  /** Opens the port of the {@link Options}; see {@link #listen}. */
  public void start() throws IOException {
    listen(Objects.requireNonNull(options.address()), options.tls());
  }

  /**
   * Opens a port instead of the current one, unless both have the same address and protocol. May be
   * called again after a failure.
   *
   * @param certificate empty for plain HTTP
   * @throws IOException if the server cannot listen on the address
   */
  public void listen(InetSocketAddress given, Optional<SSLContext> certificate) throws IOException {
    InetAddress found =
        given.isUnresolved() ? InetAddress.getByName(given.getHostString()) : given.getAddress();
    InetSocketAddress wanted = new InetSocketAddress(found, given.getPort());
    if (access.requiresLoopback() && !found.isLoopbackAddress()) {
      closePort();
      throw new IOException(
          "other machines can reach "
              + found.getHostAddress()
              + ", so the API needs a token; set api.token_file or api.client_networks");
    }
    if (port != null && wanted.equals(address) && certificate.isPresent() == (tls != null)) {
      certificate.ifPresent(this::renewCertificate);
      return;
    }
    closePort();
    ServerConnector added = new PortConnector(server, protocols(certificate));
    prepare(added);
    port = added;
    try {
      added.open(sockets.tcp(wanted, added.getAcceptQueueSize()));
      open(added);
    } catch (IOException | RuntimeException e) {
      closePort();
      throw e;
    }
    address = new InetSocketAddress(found, added.getLocalPort());
  }

  private ConnectionFactory[] protocols(Optional<SSLContext> certificate) {
    ConnectionFactory plain = new HttpConnectionFactory(http);
    dispatcher.requiresTls = certificate.isPresent();
    if (certificate.isEmpty()) {
      tls = null;
      return new ConnectionFactory[] {plain};
    }
    tls = new SslContextFactory.Server();
    tls.setSslContext(certificate.get());
    // Clients that use plain HTTP get a readable error.
    ConnectionFactory detector =
        new DetectorConnectionFactory(new SslConnectionFactory(tls, plain.getProtocol()));
    return new ConnectionFactory[] {detector, plain};
  }

  /** Closes the port and its connections, if it is open. */
  public void closePort() {
    remove(port);
    port = null;
  }

  /** Closes the Unix socket and its connections, if there is one. */
  public void closeSocket() {
    remove(socket);
    socket = null;
  }

  private void remove(@Nullable ServerConnector connector) {
    if (connector != null) {
      LifeCycle.stop(connector);
      connector.close();
      server.removeConnector(connector);
      limiter.remove(connector);
    }
  }

  /**
   * Opens the Unix socket. May be called again after a failure.
   *
   * @throws IOException if the server cannot listen on the path
   */
  public void openSocket() throws IOException {
    open(Objects.requireNonNull(socket));
  }

  private void open(ServerConnector connector) throws IOException {
    if (connector.isRunning()) {
      return;
    }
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
    return Objects.requireNonNull(address);
  }

  /** Returns whether there is a Unix socket. */
  public boolean hasSocket() {
    return socket != null;
  }

  /**
   * Returns whether requests need a token. Without one, every user of this machine can send them.
   */
  public boolean requiresToken() {
    return access.token() != null;
  }

  /** Returns the number of long-polling requests. */
  public int waiting() {
    return waiting.size();
  }

  /** Returns the number of requests so far, including rejected ones. */
  public long requests() {
    return dispatcher.requests.get();
  }

  /**
   * Stops accepting connections, and briefly waits for those that are open.
   *
   * @param wake ends the long-polling requests with a regular response
   */
  public void finish(Runnable wake) {
    CompletableFuture<?>[] ends =
        Stream.of(server.getConnectors())
            .map(Connector::shutdown)
            .toArray(CompletableFuture[]::new);
    wake.run();
    limiter.keptAlive().forEach(idle -> idle.setIdleTimeout(LAST_IDLE_TIMEOUT.toMillis()));
    CompletableFuture.allOf(ends)
        .thenCompose(ignored -> limiter.whenEmpty()) // Jetty misses those just accepted.
        .completeOnTimeout(null, FINISH_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
        .exceptionally(ignored -> null)
        .join();
  }

  /** Closes the port, the socket and all connections. Idempotent. */
  @Override
  public void close() {
    // End long-polling requests first, because they would otherwise get an internal error.
    dispatcher.endLongPolls();
    stopJetty();
  }

  private void stopJetty() {
    try {
      server.stop();
    } catch (Exception e) {
      log.log(Level.DEBUG, "cannot close the HTTP server", e);
    }
  }
}
