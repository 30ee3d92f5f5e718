package io.github.serfhandler.util.http;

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
 * The token that requests must have. Thread-safe.
 *
 * <p>Programs send the token itself. The dashboard only proves that it knows the token: while
 * serf-handler restarts, another user's program could listen at its port, and the page would give
 * it the token. The proof is the HMAC of the path with a number that each process chooses, so it is
 * worth nothing for the next process. A rejected request gets this number. The answer to a proof
 * has one as well, so the page does not believe the other program either.
 *
 * <p>Behind a proxy the page proves the path that it sees, as {@code /cluster/data/state}, and the
 * Referer says that {@code /cluster/} stands for {@code /ui/}. Anybody can write a Referer, so this
 * holds only for the page's data, and only the folder is replaced: a proof that somebody has caught
 * opens no other request.
 */
final class ApiToken {
  /** The header with the number for a proof. */
  static final String CHALLENGE = "X-Serf-Handler-Challenge";

  /**
   * The header with the proof of a request or an answer. {@code Authorization: Proof} counts too,
   * but a browser needs that header for the password of a proxy.
   */
  private static final String PROOF_HEADER = "X-Serf-Handler-Proof";

  private static final String PAGE = "/ui/";

  /** The beginning of a URL, up to the last slash of its path. */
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

  String challenge() {
    return challenge;
  }

  boolean isIn(Request request, Map<String, List<String>> query) {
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
    return sent != null && MessageDigest.isEqual(sent.getBytes(UTF_8), token);
  }

  private static @Nullable String sentProof(Request request) {
    String sent = request.getHeaders().get(PROOF_HEADER);
    return sent != null ? sent : after(PROOF, request.getHeaders().get(HttpHeader.AUTHORIZATION));
  }

  /** Returns the path with its query for which a request has a right proof. */
  private Optional<String> provenPath(Request request) {
    String sent = sentProof(request);
    if (sent == null) {
      return Optional.empty();
    }
    return paths(request).stream()
        .filter(path -> MessageDigest.isEqual(sent.getBytes(UTF_8), proof(path).getBytes(UTF_8)))
        .findFirst();
  }

  /** Returns the path of a request, and the one that a browser in front of a proxy has used. */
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

  /** Returns the headers of an answer: a proof for a request that has one. */
  Map<String, String> answer(Request request) {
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
