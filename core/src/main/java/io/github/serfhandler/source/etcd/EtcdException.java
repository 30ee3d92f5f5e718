package io.github.serfhandler.source.etcd;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.source.SourceException;
import java.io.EOFException;
import java.net.ConnectException;
import java.net.SocketException;
import java.net.URI;
import java.net.http.HttpTimeoutException;
import java.nio.charset.StandardCharsets;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeoutException;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * Thrown when a request to etcd fails. This is the only class that interprets the error texts of
 * etcd and Java. Each message states the request, the server, the problem and how to fix it.
 */
final class EtcdException extends SourceException {
  /** How the caller can recover. */
  enum Kind {
    /** Try another server. */
    SERVER,
    /** Log in again. */
    TOKEN,
    /** Skip the login, because authentication is disabled in etcd. */
    NO_LOGIN,
    /** Request less data. */
    TOO_LONG,
    /** Read only the keys that the etcd user is permitted to read. */
    DENIED,
    /** No immediate recovery is possible. */
    OTHER
  }

  // gRPC status codes.
  private static final long PERMISSION_DENIED = 7;
  private static final long UNAVAILABLE = 14;
  private static final long UNAUTHENTICATED = 16;

  /**
   * The codes for invalid argument and out of range, which every server would return. Any other
   * error may be specific to one server, which may be starting, stopping, partitioned or a learner.
   */
  private static final Set<Long> REQUEST_CODES = Set.of(3L, 11L);

  private final Kind kind;

  private EtcdException(Kind kind, String message, @Nullable Throwable cause) {
    super(message, cause);
    this.kind = kind;
  }

  static EtcdException of(Kind kind, String message) {
    return new EtcdException(kind, message, null);
  }

  static EtcdException of(Kind kind, String what, URI server, String problem) {
    return of(kind, head(what, server) + problem);
  }

  /** Creates an exception for a response that is not a valid etcd response. */
  static EtcdException invalid(String what, URI server, RuntimeException e) {
    String reason = printable(String.valueOf(e.getMessage()));
    return of(Kind.SERVER, what, server, "not a valid etcd response: " + reason);
  }

  boolean is(Kind other) {
    return kind == other;
  }

  /** Returns the scheme, host and port of a server, without credentials or path. */
  static String name(URI server) {
    return server.getScheme() + "://" + server.getRawAuthority().replaceAll(".*@", "");
  }

  /** Returns at most 200 characters of a text, safe for a log. */
  static String printable(String text) {
    return SafeText.escape(SafeText.shorten(text, 200));
  }

  private static String head(String what, URI server) {
    return what + " at etcd " + name(server) + ": ";
  }

  /** Creates an exception for a request that received no response. */
  static EtcdException failed(String what, URI server, Throwable cause) {
    boolean tls = false;
    boolean ended = cause.getMessage() == null;
    String message = ""; // The message of the innermost exception is the most specific.
    for (Throwable at = cause; at != null; at = at.getCause()) {
      tls |= at instanceof SSLException;
      ended |= at instanceof EOFException || at instanceof SocketException;
      message = at.getMessage() == null ? message : printable(at.getMessage());
    }
    String problem;
    if (cause instanceof TimeoutException || cause instanceof HttpTimeoutException) {
      problem = "timed out; check that etcd is reachable from this node and has quorum";
    } else if (cause instanceof ConnectException) {
      problem = "cannot connect; check that etcd is running at this address (etcd.endpoints)";
    } else if (tls) {
      problem =
          "cannot establish a TLS connection: "
              + message
              + "; see etcd.endpoints, ca_file and cert_file";
    } else if (ended && !String.valueOf(cause.getMessage()).contains("received no bytes")) {
      problem = "the connection was closed";
    } else {
      // With TLS 1.3, a server that rejects a certificate ends the connection without a response.
      problem =
          message
              + "; check that this is etcd's client port"
              + ("https".equals(server.getScheme()) ? " and that etcd accepts etcd.cert_file" : "");
    }
    return new EtcdException(Kind.SERVER, head(what, server) + problem, cause);
  }

  /** Creates an exception for a response with an HTTP status other than 200. */
  static EtcdException answered(String what, URI server, int status, byte[] body) {
    try {
      JsonValue error = JsonValue.parseMessage(body);
      if (error.member("error").isPresent() || error.member("message").isPresent()) {
        return rejected(what, server, error);
      }
    } catch (JsonException e) {
      // The body is not from etcd; this is handled below.
    }
    if (new String(body, StandardCharsets.UTF_8).contains("CommonName")) {
      return of(
          Kind.OTHER,
          what,
          server,
          "with authentication on, the JSON gateway of etcd rejects client certificates that"
              + " have a common name (etcdctl does not use the gateway); set etcd.cert_file to a"
              + " certificate without CN, and etcd.user and etcd.password_file");
    }
    return of(
        Kind.SERVER,
        what,
        server,
        status == 404
            ? "HTTP status 404; the JSON gateway of etcd is off. etcdctl does not need it,"
                + " serf-handler does: start etcd (3.4 or newer) with --enable-grpc-gateway=true"
            : "HTTP status "
                + status
                + "; check that this is etcd's client port and that the scheme (http or https) is correct");
  }

  /** Creates an exception from an error object of etcd. */
  static EtcdException rejected(String what, URI server, JsonValue error) {
    try {
      Optional<JsonValue> code = error.member("grpc_code").or(() -> error.member("code"));
      Optional<JsonValue> text = error.member("message").or(() -> error.member("error"));
      return rejected(
          what,
          server,
          code.map(JsonValue::asLong).orElse(0L),
          text.map(JsonValue::asText).orElse(""));
    } catch (JsonException e) {
      return invalid(what, server, e);
    }
  }

  /** Creates an exception from a gRPC status code and an error text of etcd. */
  static EtcdException rejected(String what, URI server, long code, String text) {
    String lower = text.toLowerCase(Locale.ROOT);
    Kind kind = Kind.OTHER;
    String remedy = "";
    if (code == UNAUTHENTICATED
        || lower.contains("invalid auth token")
        || lower.contains("user name is empty")
        || lower.contains("revision of auth store is old")) {
      kind = Kind.TOKEN;
      remedy =
          "; set etcd.user and etcd.password_file (a client certificate does not replace them, as"
              + " it does for etcdctl)";
    } else if (lower.contains("authentication is not enabled")) {
      kind = Kind.NO_LOGIN;
    } else if (lower.contains("authentication failed")) {
      remedy = "; see etcd.user and etcd.password_file";
    } else if (code == PERMISSION_DENIED || lower.contains("permission denied")) {
      kind = Kind.DENIED;
      remedy = "; give the user of etcd.user a role that may read these keys";
    } else if (lower.contains("larger than max")) {
      kind = Kind.TOO_LONG;
    } else if (!REQUEST_CODES.contains(code)) {
      kind = Kind.SERVER;
      if (code == UNAVAILABLE
          && "https".equals(server.getScheme())
          && !lower.contains("etcdserver")) {
        remedy =
            "; the JSON gateway of etcd cannot connect to its own server. If this "
                + "persists, issue the server certificate of etcd for "
                + "extendedKeyUsage=serverAuth,clientAuth (etcdctl does not use the gateway)";
      }
    }
    String own =
        text.replaceFirst("^rpc error: code = \\w{1,40} desc = ", "")
            .replaceFirst("^etcdserver: ", "");
    String problem = own.isBlank() ? "an error without a message" : printable(own);
    return new EtcdException(kind, head(what, server) + problem + remedy, null);
  }
}
