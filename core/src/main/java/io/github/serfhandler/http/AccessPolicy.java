package io.github.serfhandler.http;

import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.IpNetwork;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import org.eclipse.jetty.http.HttpFields;
import org.eclipse.jetty.http.HttpHeader;
import org.eclipse.jetty.server.Request;
import org.jspecify.annotations.Nullable;

/**
 * Decides who may use the routes of an {@link HttpServer}. Thread-safe.
 *
 * <p>For example, with the client network {@code 10.0.0.0/24}, Prometheus at {@code 10.0.0.5} reads
 * the catalog without a token, and an application there registers with the token. At {@code
 * 10.0.1.5}, Prometheus needs the token, and the application cannot register. If no token is set,
 * only clients on this machine may use the remaining routes.
 *
 * <p>A browser lends its address to every web page, so cross-site requests are rejected. A page can
 * also reach the port under its own host name (DNS rebinding). A request that is admitted for its
 * address must therefore use a host name that no external page can have. Programs that read the
 * catalog from a client network are exempt, because they often use the server's DNS name.
 */
public final class AccessPolicy {
  private static final Pattern ADDRESS = Pattern.compile("[0-9.]+|\\[.*]");

  /** The kinds of routes. */
  enum Scope {
    /** The status of the process and static files, which need no token. */
    OPEN,
    /** The catalog and its health, which client networks may read without the token. */
    CATALOG,
    /** Changes to this node's services, which only this machine and client networks may make. */
    REGISTRATION,
    OTHER
  }

  /**
   * A request that was rejected for its client's address, its host name or a missing token.
   *
   * @param isLostChange whether a client that has the token or is in a client network tried to
   *     change a service
   * @param reason includes the remedy
   */
  public record Rejection(InetAddress client, String path, boolean isLostChange, String reason) {}

  private volatile @Nullable ApiToken token;
  private volatile boolean isRestricted;
  private volatile boolean isDevelopment;
  private volatile boolean admitsLocalClients;
  private volatile List<IpNetwork> networks = List.of();
  private volatile Consumer<Rejection> listener = rejection -> {};

  /** Sets the token. The same text keeps its challenge, which open dashboards use. */
  void token(Optional<String> text) {
    ApiToken current = token;
    if (current == null || !text.filter(current::is).isPresent()) {
      token = text.map(ApiToken::new).orElse(null);
    }
  }

  /** Returns the token; null if none is required. */
  @Nullable ApiToken token() {
    return token;
  }

  void requireTokenForOthers() {
    isRestricted = !isDevelopment;
  }

  void admitLocalClients(boolean isAdmitted) {
    admitsLocalClients = isAdmitted;
  }

  void openForDevelopment() {
    isDevelopment = true;
  }

  boolean isDevelopment() {
    return isDevelopment;
  }

  void clientNetworks(List<IpNetwork> listed, Consumer<Rejection> onRejection) {
    networks = List.copyOf(listed);
    listener = onRejection;
  }

  /** Returns whether the port may be opened only on loopback. */
  boolean requiresLoopback() {
    return isRestricted && token == null && networks.isEmpty();
  }

  /** Rejects a request at the Unix socket that lacks the token. No web page can send one there. */
  void checkSocket(Scope scope, Sender sender) {
    if (token != null && !admitsLocalClients && !sender.allowed() && scope != Scope.OPEN) {
      throw new HttpException(403, tokenRequired());
    }
  }

  /** Rejects a request at the TCP port unless its client may use the route. */
  void checkPort(Request request, Scope scope, Sender sender, InetAddress client) {
    String reason = reason(request, scope, sender, client);
    if (reason != null) {
      boolean isLostChange = scope == Scope.REGISTRATION && (sender.allowed() || isListed(client));
      listener.accept(new Rejection(client, request.getHttpURI().getPath(), isLostChange, reason));
      throw new HttpException(403, reason + " (client address: " + Addresses.text(client) + ")");
    }
  }

  /** Returns why a request is rejected; null if it is allowed. */
  private @Nullable String reason(Request request, Scope scope, Sender sender, InetAddress client) {
    boolean hasToken = token != null;
    boolean isLocal = isDevelopment || isOnThisMachine(request, client);
    if (scope == Scope.REGISTRATION && !isLocal && !isListed(client)) {
      return "only clients on loopback, at api.socket or in api.client_networks can register; add the client to api.client_networks, and send the API token";
    }
    if (hasToken && (sender.allowed() || scope == Scope.OPEN)) {
      return null;
    }
    boolean isPublic = scope == Scope.OPEN || scope == Scope.CATALOG;
    if (isPublic && isListed(client)) {
      return isBrowser(request) ? hostProblem(request, /* allowsInternal= */ true) : null;
    }
    boolean isAdmitted = admitsLocalClients && isOnThisMachine(request, client);
    if ((hasToken && !isAdmitted) || (isRestricted && !isLocal)) {
      return tokenRequired() + (isPublic ? ", unless the client is in api.client_networks" : "");
    }
    return hostProblem(request, /* allowsInternal= */ isDevelopment);
  }

  private String tokenRequired() {
    return token != null
        ? "this request requires the API token in the X-Consul-Token header"
        : "other machines need an API token for this request; set api.token_file, and send the token in the X-Consul-Token header";
  }

  private boolean isListed(InetAddress client) {
    return networks.stream().anyMatch(network -> network.contains(client));
  }

  /** A program that connects to an address of its own machine has that address as its source. */
  private boolean isOnThisMachine(Request request, InetAddress client) {
    return client.isLoopbackAddress()
        || (!networks.isEmpty()
            && request.getConnectionMetaData().getLocalSocketAddress()
                instanceof InetSocketAddress own
            && client.equals(own.getAddress()));
  }

  /**
   * Recognises a browser even by a same-origin request over plain HTTP, which has no Origin or
   * Sec-Fetch headers. Some browsers let a page replace User-Agent. A page can change
   * Accept-Language too, but cannot remove it.
   */
  private static boolean isBrowser(Request request) {
    String agent = request.getHeaders().get(HttpHeader.USER_AGENT);
    return request.getHeaders().contains(HttpHeader.ACCEPT_LANGUAGE)
        || (agent != null && agent.startsWith("Mozilla/"));
  }

  /** Returns an error if an external web page could have the request's host name, or else null. */
  private static @Nullable String hostProblem(Request request, boolean allowsInternal) {
    String host = Request.getServerName(request);
    boolean isSafe =
        host == null
            || ADDRESS.matcher(host).matches()
            || host.indexOf('.') < 0
            || host.endsWith(".localhost")
            || (allowsInternal && host.endsWith(".internal")); // As in host.docker.internal.
    return isSafe
        ? null
        : "unknown host name; use localhost or an IP address, or set a token (api.token_file), which a proxy in front of this port also requires";
  }

  /**
   * Rejects a request that a web page sends to another site.
   *
   * @param isScript whether the request is for a script that needs no token. Browsers request
   *     modules with the page's origin, which behind a proxy differs from the Host header that
   *     arrives here
   */
  static void rejectCrossSite(HttpFields headers, boolean isScript) {
    String origin = headers.get(HttpHeader.ORIGIN);
    // Browsers request a page's images and scripts without an Origin header. A cross-site link to
    // the dashboard is allowed.
    boolean isEmbedded =
        "cross-site".equals(headers.get("Sec-Fetch-Site"))
            && !"navigate".equals(headers.get("Sec-Fetch-Mode"));
    if (isEmbedded
        || (origin != null
            && !isScript
            && !origin.endsWith("://" + headers.get(HttpHeader.HOST)))) {
      throw new HttpException(403, "cross-origin requests are not allowed");
    }
  }
}
