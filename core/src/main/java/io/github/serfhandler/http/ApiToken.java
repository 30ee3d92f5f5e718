package io.github.serfhandler.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.security.SecureRandom;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import org.eclipse.jetty.http.HttpHeader;
import org.eclipse.jetty.server.Request;
import org.jspecify.annotations.Nullable;

/**
 * Authenticates requests with the API token. Thread-safe.
 *
 * <p>Programs send the token itself. The dashboard only proves that it knows the token, because
 * another user's program could listen on the port while serf-handler restarts and would otherwise
 * receive the token. The proof is an HMAC of the path and a random challenge that each process
 * chooses, so it is useless against the next process. A rejected request receives the challenge.
 * The response to a proof carries a proof as well, so the page does not trust an impostor either.
 *
 * <p>Behind a proxy, the page signs the path that it sees, such as {@code /cluster/data/state}, and
 * the Referer shows that {@code /cluster/} corresponds to {@code /ui/}. A Referer can be forged, so
 * this applies only to the page's data, and only the directory prefix is replaced. An intercepted
 * proof therefore authorizes no other request.
 */
final class ApiToken {
  /** The header that carries the challenge for a proof. */
  static final String CHALLENGE = "X-Serf-Handler-Challenge";

  /**
   * The header that carries the proof in a request or response. {@code Authorization: Proof} is
   * accepted too, but a browser needs that header for the password of a proxy.
   */
  private static final String PROOF_HEADER = "X-Serf-Handler-Proof";

  private static final String PAGE = "/ui/";

  /** Matches a URL up to the last slash of its path. */
  private static final Pattern FOLDER = Pattern.compile("https?://[^/?#]*+([^?#]*/)");

  private static final String BEARER = "Bearer ";
  private static final String PROOF = "Proof ";
  private static final String HMAC = "HmacSHA256";
  private static final int CHALLENGE_BYTES = 16;

  private final byte[] token;
  private final String challenge;

  ApiToken(String token) {
    this.token = token.getBytes(UTF_8);
    byte[] random = new byte[CHALLENGE_BYTES];
    new SecureRandom().nextBytes(random);
    this.challenge = HexFormat.of().formatHex(random);
  }

  boolean is(String text) {
    return MessageDigest.isEqual(text.getBytes(UTF_8), token);
  }

  String challenge() {
    return challenge;
  }

  boolean authenticates(Request request, Map<String, List<String>> query) {
    if (sentProof(request) != null) {
      return provenPath(request).isPresent();
    }
    String sent = request.getHeaders().get("X-Consul-Token");
    if (sent == null) {
      sent = after(BEARER, request.getHeaders().get(HttpHeader.AUTHORIZATION));
    }
    if (sent == null && query.containsKey("token")) {
      sent = query.get("token").get(0);
    }
    return sent != null && is(sent);
  }

  private static @Nullable String sentProof(Request request) {
    String sent = request.getHeaders().get(PROOF_HEADER);
    return sent != null ? sent : after(PROOF, request.getHeaders().get(HttpHeader.AUTHORIZATION));
  }

  /** Returns the path and query for which a request has a valid proof. */
  private Optional<String> provenPath(Request request) {
    String sent = sentProof(request);
    if (sent == null) {
      return Optional.empty();
    }
    return paths(request).stream()
        .filter(path -> MessageDigest.isEqual(sent.getBytes(UTF_8), proof(path).getBytes(UTF_8)))
        .findFirst();
  }

  /** Returns the path of a request and, behind a proxy, the path that the browser used. */
  private static List<String> paths(Request request) {
    String path = request.getHttpURI().getPathQuery();
    String referer = request.getHeaders().get(HttpHeader.REFERER);
    if (referer != null && path.startsWith(PAGE + "data/")) {
      Matcher folder = FOLDER.matcher(referer);
      if (folder.lookingAt()) {
        return List.of(path, folder.group(1) + path.substring(PAGE.length()));
      }
    }
    return List.of(path);
  }

  /**
   * Returns the response headers for a request: the server's proof if the request has a valid
   * proof.
   */
  Map<String, String> responseHeaders(Request request) {
    return provenPath(request)
        .map(path -> Map.of(PROOF_HEADER, proof("answer\n" + path)))
        .orElse(Map.of());
  }

  private static @Nullable String after(String scheme, @Nullable String authorization) {
    return authorization != null && authorization.regionMatches(true, 0, scheme, 0, scheme.length())
        ? authorization.substring(scheme.length()).strip()
        : null;
  }

  private String proof(String text) {
    try {
      Mac mac = Mac.getInstance(HMAC);
      mac.init(new SecretKeySpec(token, HMAC));
      return HexFormat.of().formatHex(mac.doFinal((challenge + "\n" + text).getBytes(UTF_8)));
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("Java has no " + HMAC, e);
    }
  }
}
