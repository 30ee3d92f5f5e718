package io.github.serfhandler.service.check;

import io.github.serfhandler.json.JsonObject;
import java.net.InetSocketAddress;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * What only some checks have. Immutable.
 *
 * @param notes for people; may be empty
 * @param request what an http check sends
 * @param tls whether a grpc check speaks TLS
 * @param serverName the name that a server with TLS expects; empty for the host of the target
 * @param warningFails whether a warning takes the service out of use
 * @param warnAfter failures in a row after which a check warns that has not failed yet; 0 for never
 * @param separate whether it was registered by itself, and not with its service
 * @param unused members of the registration that change nothing, for clients that compare them
 * @param verifiesCertificate whether a check over TLS verifies the server's certificate and name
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
    boolean verifiesCertificate) {

  /** Nothing of all this. */
  public static final CheckOptions NONE =
      new CheckOptions("", Request.GET, false, "", false, 0, false, JsonObject.EMPTY);

  /**
   * What an http check sends beside its URL. Immutable.
   *
   * @param method in upper case
   * @param header the values of each header by its name
   * @param body may be empty
   * @param hasRedirects whether it follows redirects
   */
  public record Request(
      String method, SortedMap<String, List<String>> header, String body, boolean hasRedirects) {
    /** A GET without headers of its own. */
    public static final Request GET = new Request("GET", Map.of(), "");

    private static final int MAX_HEADERS = 64;

    /**
     * Checks the values.
     *
     * @throws IllegalArgumentException with one line that does not repeat a value
     */
    public Request {
      if (!method.matches("[A-Z]{1,20}")) {
        throw new IllegalArgumentException("the method of a check is a word as GET or POST");
      }
      SortedMap<String, List<String>> copy = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
      int length = body.length();
      for (Map.Entry<String, List<String>> one : header.entrySet()) {
        if (!one.getKey().matches("[A-Za-z0-9!#$%&'*+.^_`|~-]+")
            || one.getValue().stream().anyMatch(value -> !value.matches("[\\t\\x20-\\x7e]*"))) {
          throw new IllegalArgumentException(
              "a header of a check has a name, and values without line breaks and umlauts");
        }
        copy.put(one.getKey(), List.copyOf(one.getValue()));
        length += one.getKey().length() + String.join("", one.getValue()).length();
      }
      if (length > CheckSpec.MAX_REQUEST || header.size() > MAX_HEADERS) {
        throw new IllegalArgumentException(
            "the headers and the body of a check have at most %d characters together"
                .formatted(CheckSpec.MAX_REQUEST));
      }
      header = Collections.unmodifiableSortedMap(copy);
    }

    /** Creates one with headers in any order that follows redirects. */
    public Request(String method, Map<String, List<String>> header, String body) {
      this(method, new TreeMap<>(header), body, /* hasRedirects= */ true);
    }
  }

  /** Creates the options of a check that accepts any certificate. */
  public CheckOptions(
      String notes,
      Request request,
      boolean tls,
      String serverName,
      boolean warningFails,
      int warnAfter,
      boolean separate,
      JsonObject unused) {
    this(
        notes,
        request,
        tls,
        serverName,
        warningFails,
        warnAfter,
        separate,
        unused,
        /* verifiesCertificate= */ false);
  }

  /** Returns how a check connects to a server over TLS. */
  CheckTls tlsAt(InetSocketAddress place, String protocol) {
    return new CheckTls(serverAt(place), protocol, verifiesCertificate);
  }

  /** Returns the name that a server with TLS expects. */
  String serverAt(InetSocketAddress place) {
    return serverName.isEmpty() ? place.getHostString() : serverName;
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
        verifiesCertificate);
  }
}
