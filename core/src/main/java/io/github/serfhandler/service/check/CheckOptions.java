package io.github.serfhandler.service.check;

import io.github.serfhandler.json.JsonObject;
import java.net.InetSocketAddress;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The optional settings of a health check. Immutable.
 *
 * @param notes free text for operators; may be empty
 * @param request the request that an http check sends
 * @param tls whether a grpc check uses TLS
 * @param serverName the TLS server name; empty for the host of the target
 * @param warningFails whether a warning takes the service out of rotation
 * @param warnAfter the number of consecutive failures after which a check that is not critical yet
 *     changes to warning; 0 for never
 * @param separate whether the check was registered separately from its service
 * @param unused JSON fields of the registration that have no effect, kept for clients that compare
 *     them
 * @param verifiesCertificate whether a check over TLS verifies the server's certificate and name
 * @param hasExplicitFall whether the user has set {@code fall} to its default value; see {@link
 *     CheckSpec#hasExplicitFall}
 */
public record CheckOptions(
    String notes,
    Request request,
    boolean tls,
    String serverName,
    boolean warningFails,
    int warnAfter,
    boolean separate,
    JsonObject unused,
    boolean verifiesCertificate,
    boolean hasExplicitFall) {

  /** The defaults, with no option set. */
  public static final CheckOptions NONE =
      new CheckOptions(
          "",
          Request.GET,
          false,
          "",
          false,
          0,
          false,
          JsonObject.EMPTY,
          /* verifiesCertificate= */ false,
          /* hasExplicitFall= */ false);

  /**
   * The parts of an http check's request other than the URL. Immutable.
   *
   * @param method the HTTP method in upper case
   * @param header the header values by header name
   * @param body the request body; may be empty
   * @param followsRedirects whether the check follows redirects
   */
  public record Request(
      String method,
      SortedMap<String, List<String>> header,
      String body,
      boolean followsRedirects) {
    /** A GET request without custom headers. */
    public static final Request GET = new Request("GET", Map.of(), "");

    private static final int MAX_HEADERS = 64;

    /**
     * Validates the request.
     *
     * @throws IllegalArgumentException with a one-line message that does not include the invalid
     *     value
     */
    public Request {
      if (!method.matches("[A-Z]{1,20}")) {
        throw new IllegalArgumentException(
            "the method of a check must be an upper-case word such as GET or POST");
      }
      SortedMap<String, List<String>> copy = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
      int length = body.length();
      for (Map.Entry<String, List<String>> one : header.entrySet()) {
        if (!one.getKey().matches("[A-Za-z0-9!#$%&'*+.^_`|~-]+")
            || one.getValue().stream().anyMatch(value -> !value.matches("[\\t\\x20-\\x7e]*"))) {
          throw new IllegalArgumentException(
              "a check header must have a valid name, and values without line breaks or non-ASCII characters");
        }
        copy.put(one.getKey(), List.copyOf(one.getValue()));
        length += one.getKey().length() + String.join("", one.getValue()).length();
      }
      if (length > CheckSpec.MAX_REQUEST || header.size() > MAX_HEADERS) {
        throw new IllegalArgumentException(
            "the headers and the body of a check must have at most %d characters in total"
                .formatted(CheckSpec.MAX_REQUEST));
      }
      header = Collections.unmodifiableSortedMap(copy);
    }

    /** Creates a request that follows redirects. The headers may be in any order. */
    public Request(String method, Map<String, List<String>> header, String body) {
      this(method, new TreeMap<>(header), body, /* followsRedirects= */ true);
    }
  }

  /** Returns the TLS settings for a connection to the endpoint. */
  CheckTls tlsAt(InetSocketAddress endpoint, String protocol) {
    String server = serverName.isEmpty() ? endpoint.getHostString() : serverName;
    return new CheckTls(server, protocol, verifiesCertificate);
  }

  CheckOptions asSeparate() {
    return new CheckOptions(
        notes,
        request,
        tls,
        serverName,
        warningFails,
        warnAfter,
        /* separate= */ true,
        unused,
        verifiesCertificate,
        hasExplicitFall);
  }
}
