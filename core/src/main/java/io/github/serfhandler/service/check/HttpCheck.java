package io.github.serfhandler.service.check;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.internal.Json;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The probe of an http check. It requests a URL; status 2xx passes and 429 is a warning. It avoids
 * the JDK's HTTP clients, which would load several megabytes of classes and whose timeouts restart
 * with each byte. Immutable.
 *
 * @param uri the URL to request
 * @param details the method, headers and body
 * @param redirects the number of redirects followed so far
 */
public record HttpCheck(URI uri, CheckOptions.Request details, int redirects) implements Probe {
  private static final int MAX_REDIRECTS = 5;
  private static final int TOO_MANY_REQUESTS = 429;
  private static final int EARLY_HINTS = 103;
  private static final int NO_CONTENT = 204;
  private static final String END_OF_HEAD = "\r\n\r\n";
  private static final String LAST_CHUNK = "\r\n0\r\n\r\n";
  private static final Pattern CHUNK_SIZE = Pattern.compile("([0-9a-fA-F]{1,6})[^\r\n]*\r\n");

  /** Connection and framing headers, which the user cannot override. */
  private static final List<String> RESERVED_HEADERS =
      List.of("Connection", "Content-Length", "Transfer-Encoding");

  /** An HTTP response, which may still be incomplete. */
  private record Response(String head, String body, boolean hasHead) {
    static Response of(String text) {
      int end = text.indexOf(END_OF_HEAD);
      if (end < 0) {
        return new Response(text, "", false);
      }
      Response answer =
          new Response(text.substring(0, end), text.substring(end + END_OF_HEAD.length()), true);
      boolean isInterim = answer.status() == 100 || answer.status() == EARLY_HINTS;
      return isInterim ? of(answer.body) : answer;
    }

    /** Returns the value of a header; empty if it is missing. */
    String header(String name) {
      for (String line : head.lines().toList()) {
        if (line.toLowerCase(Locale.ROOT).startsWith(name + ":")) {
          return line.substring(name.length() + 1).strip();
        }
      }
      return "";
    }

    /** Returns whether the response is complete, without relying on the connection being closed. */
    boolean isComplete(String method) {
      if (!hasHead) {
        return false;
      } else if (method.equals("HEAD") || status() == NO_CONTENT) {
        return true;
      } else if (isChunked()) {
        return ("\r\n" + body).endsWith(LAST_CHUNK);
      }
      String length = header("content-length");
      return length.matches("[0-9]{1,4}") && body.length() >= Integer.parseInt(length);
    }

    private boolean isChunked() {
      return header("transfer-encoding").equalsIgnoreCase("chunked");
    }

    /** Returns the body with the chunked transfer encoding removed. */
    String content() {
      if (!isChunked()) {
        return body;
      }
      StringBuilder content = new StringBuilder();
      Matcher size = CHUNK_SIZE.matcher(body);
      for (int start = 0; size.find(start) && size.start() == start; ) {
        int end = Math.min(size.end() + Integer.parseInt(size.group(1), 16), body.length());
        content.append(body, size.end(), end);
        start = Math.min(end + 2, body.length());
      }
      return content.toString();
    }

    /** Returns the status; 0 if this is not HTTP. */
    int status() {
      return head.matches("(?s)HTTP/1\\.[01] [1-5][0-9][0-9]\\b.*")
          ? Integer.parseInt(head.substring(9, 12))
          : 0;
    }
  }

  static HttpCheck of(String url, CheckOptions options) {
    return new HttpCheck(parse(url), options.request(), 0);
  }

  @Override
  public Link open(CheckOptions options) throws IOException {
    return new ProbeConnection(request(), isEncrypted(uri) ? options.tlsAt(endpoint(), "") : null);
  }

  @Override
  public @Nullable Verdict verdict(Link link) {
    String answer = new String(link.answer(), ISO_8859_1);
    return link.isOver() || isComplete(answer) ? new Verdict(status(answer), reason(answer)) : null;
  }

  @Override
  public void describe(CheckSpec check, JsonObject.Builder json, boolean hasSecrets) {
    String url = check.target().get(0);
    json.put("HTTP", hasSecrets ? url : CheckSecrets.withoutSecrets(url));
    if (!details.method().equals(CheckOptions.Request.GET.method())) {
      json.put("Method", details.method());
    }
    if (!details.header().isEmpty()) {
      JsonArray hidden = JsonArray.ofTexts(List.of(CheckSecrets.HIDDEN));
      json.put(
          "Header",
          Json.toObject(details.header(), hasSecrets ? JsonArray::ofTexts : values -> hidden));
    }
    if (!details.followsRedirects()) {
      json.put("DisableRedirects", true);
    }
    if (!details.body().isEmpty()) {
      json.put("Body", hasSecrets ? details.body() : CheckSecrets.HIDDEN);
    }
  }

  /**
   * Returns the URL of a check.
   *
   * @throws IllegalArgumentException if it is invalid
   */
  static URI parse(String url) {
    if (CheckSecrets.hasUserInfo(url)) {
      throw new IllegalArgumentException(
          SafeText.quote(CheckSecrets.withoutSecrets(url))
              + ": a check URL must not contain a user name or password; send the header Authorization with"
              + " the value Basic and the base64 of USER:PASSWORD");
    }
    try {
      URI uri = URI.create(escaped(HostPort.withPlainIpv4(url)));
      InetSocketAddress unused = endpoint(uri);
      if ("http".equalsIgnoreCase(uri.getScheme()) || isEncrypted(uri)) {
        return uri;
      }
    } catch (IllegalArgumentException e) {
      // Reported below.
    }
    throw new IllegalArgumentException(
        SafeText.quote(CheckSecrets.withoutSecrets(url))
            + " is not a URL; use a value such as http://127.0.0.1:8080/health");
  }

  /**
   * Percent-encodes characters that other clients accept in a URL, as in {@code ?q={a|b}}. A URL
   * with leading or trailing whitespace is returned unchanged, so that it stays invalid.
   */
  public static String escaped(String url) {
    StringBuilder escaped = new StringBuilder();
    for (byte one : url.getBytes(UTF_8)) {
      boolean isSpecial = one < 0 || " \"<>\\^`{|}".indexOf(one) >= 0;
      escaped.append(isSpecial ? "%%%02X".formatted(one) : (char) one);
    }
    return url.equals(url.strip()) ? escaped.toString() : url;
  }

  private static boolean isEncrypted(URI uri) {
    return "https".equalsIgnoreCase(uri.getScheme());
  }

  @Override
  public InetSocketAddress endpoint() {
    return endpoint(uri);
  }

  /** Returns host and port of a URL. */
  static InetSocketAddress endpoint(URI uri) {
    return HostPort.of(uri, isEncrypted(uri) ? 443 : 80);
  }

  byte[] request() {
    String path = uri.getRawPath().isEmpty() ? "/" : uri.getRawPath();
    String query = uri.getRawQuery() == null ? "" : "?" + uri.getRawQuery();
    byte[] body = details.body().getBytes(UTF_8);
    Map<String, List<String>> header = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
    String host = uri.getRawAuthority();
    header.put("Host", List.of(host.startsWith(":") ? HostPort.LOCALHOST + host : host));
    header.put("User-Agent", List.of("serf-handler"));
    header.put("Accept", List.of("*/*"));
    header.putAll(details.header());
    RESERVED_HEADERS.forEach(header::remove);
    header.put("Connection", List.of("close"));
    if (body.length > 0 || !details.method().matches("GET|HEAD")) {
      header.put("Content-Length", List.of(String.valueOf(body.length)));
    }
    StringBuilder head = new StringBuilder();
    head.append(details.method()).append(' ').append(path).append(query).append(" HTTP/1.1\r\n");
    for (Map.Entry<String, List<String>> one : header.entrySet()) {
      one.getValue()
          .forEach(value -> head.append(one.getKey() + ": ").append(value).append("\r\n"));
    }
    ByteArrayOutputStream request = new ByteArrayOutputStream();
    request.writeBytes(head.append("\r\n").toString().getBytes(ISO_8859_1));
    request.writeBytes(body);
    return request.toByteArray();
  }

  /** Returns whether a response is complete, without relying on the connection being closed. */
  boolean isComplete(String answer) {
    return isHttp2(answer) || Response.of(answer).isComplete(details.method());
  }

  /** An HTTP/2 server begins with a SETTINGS frame (RFC 9113, 3.4). */
  private static boolean isHttp2(String answer) {
    return answer.startsWith("\4\0\0\0\0\0", 3);
  }

  @Override
  public Optional<HttpCheck> redirect(Link link) {
    return redirect(new String(link.answer(), ISO_8859_1));
  }

  /**
   * Returns the request to which a response redirects, if any. The user's headers may contain
   * secrets, so they are not sent to another server.
   *
   * @throws IllegalArgumentException if the location is invalid or there are too many redirects;
   *     the message says which
   */
  Optional<HttpCheck> redirect(String text) {
    Response answer = Response.of(text);
    String location = answer.header("location");
    if (answer.status() / 100 != 3 || location.isEmpty() || !details.followsRedirects()) {
      return Optional.empty();
    } else if (redirects == MAX_REDIRECTS) {
      throw new IllegalArgumentException("more than " + MAX_REDIRECTS + " redirects");
    }
    try {
      URI next = parse(uri.resolve(escaped(location)).toString());
      boolean isSameServer =
          endpoint(next).equals(endpoint(uri)) && isEncrypted(next) == isEncrypted(uri);
      boolean isRepeated = answer.status() == 307 || answer.status() == 308;
      return Optional.of(
          new HttpCheck(
              next,
              new CheckOptions.Request(
                  isRepeated || details.method().equals("HEAD") ? details.method() : "GET",
                  isSameServer ? details.header() : Map.of(),
                  isRepeated && isSameServer ? details.body() : ""),
              redirects + 1));
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException("redirect to " + e.getMessage(), e);
    }
  }

  /** Names the redirect, because the user knows only the first URL. */
  @Override
  public String explain(String reason) {
    if (redirects == 0) {
      return reason;
    }
    String text =
        "redirected to %s: %s".formatted(CheckSecrets.withoutSecrets(uri.toString()), reason);
    return isEncrypted(uri) ? text + "; try the header X-Forwarded-Proto: https" : text;
  }

  /** Maps a final response, after all redirects, to a health status. */
  static HealthStatus status(String text) {
    int status = Response.of(text).status();
    return status / 100 == 2
        ? HealthStatus.PASSING
        : status == TOO_MANY_REQUESTS ? HealthStatus.WARNING : HealthStatus.CRITICAL;
  }

  /** Returns the status line of a response, followed by the body if the status is not 2xx. */
  static String reason(String text) {
    Response answer = Response.of(text);
    String first = answer.head.lines().findFirst().orElse("");
    if (isHttp2(text)) {
      return "the server speaks only HTTP/2; for a gRPC server, use a grpc check instead of http";
    } else if (answer.status() == 0) {
      return "the response is not HTTP: " + first;
    }
    String line = first.substring("HTTP/1.1 ".length());
    String content = new String(answer.content().getBytes(ISO_8859_1), UTF_8);
    boolean isPage = content.stripLeading().startsWith("<"); // HTML pages are not useful in logs.
    return answer.status() / 100 == 2 || content.isBlank() || isPage ? line : line + ": " + content;
  }
}
