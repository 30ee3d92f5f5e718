package io.github.serfhandler.config.legacy;

import io.github.serfhandler.config.ConfigStatus;
import io.github.serfhandler.config.ConfigStatus.KeyStatus;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.problem.legacy.ResponseToken;
import java.util.Optional;

/**
 * The legacy format of the query {@code config_status}. Nodes that support only this format can
 * remain in the cluster until the last one is upgraded. Each node responds in the format of the
 * query. Stateless.
 *
 * <p>The query is JSON: {@code {}} for all products, {@code {"p":"shop"}} or {@code
 * {"p":"shop","k":"db"}}. The response has only four values per product, and this form for a key:
 *
 * <pre>{@code
 * {"v":12,"deleted":false,"hash":"…","drift":"edited","refused":13}
 * }</pre>
 *
 * <p>{@code v} is -1 if the node does not have the key, and {@code hash} is a prefix of the
 * SHA-256.
 */
public final class LegacyStatusFormat {
  private static final int HASH_DIGITS = 16;

  /** The placeholder for the rest of a hash until {@link #complete} fills it in. */
  private static final String UNKNOWN = "0".repeat(48);

  private LegacyStatusFormat() {}

  /** Returns the legacy query for a subject; see {@link ConfigStatus}. */
  public static String query(String subject) {
    JsonObject.Builder query = JsonObject.builder();
    int slash = subject.indexOf('/');
    if (!subject.isEmpty()) {
      query.put("p", slash < 0 ? subject : subject.substring(0, slash));
    }
    if (slash >= 0) {
      query.put("k", subject.substring(slash + 1));
    }
    return query.build().compact();
  }

  /** Returns whether a response shows that the node supports only legacy queries. */
  public static boolean isRequested(String answer) {
    return answer.startsWith(ResponseToken.ERROR.write("not a question for a status"));
  }

  public static boolean isQuery(String query) {
    return query.startsWith("{");
  }

  /** Returns the subject of a legacy query. */
  public static String subject(String query) {
    try {
      JsonValue json = JsonValue.parse(query);
      String product = Json.text(json, "p");
      return product + json.member("k").map(key -> "/" + key.asText()).orElse("");
    } catch (JsonException e) {
      throw new RejectedException("not a question for a status: " + e.getMessage());
    }
  }

  public static JsonObject json(KeyStatus key) {
    Optional<Version> version = key.version();
    String hash = version.map(Version::sha256).orElse("");
    JsonObject.Builder json =
        JsonObject.builder()
            .put("v", version.map(Version::number).orElse(-1L))
            .put("deleted", version.map(Version::deleted).orElse(false))
            .put("hash", hash.isEmpty() ? "" : hash.substring(0, HASH_DIGITS))
            .put("drift", key.drift());
    key.rejected().ifPresent(number -> json.put("refused", number));
    return json.build();
  }

  public static boolean isAnswer(JsonObject key) {
    return key.member("hash").isPresent();
  }

  public static KeyStatus key(JsonObject key) {
    long number = key.required("v").asLong();
    String hash = key.required("hash").asText();
    return new KeyStatus(
        number < 0
            ? Optional.empty()
            : Optional.of(
                new Version(number, hash.isEmpty(), hash.isEmpty() ? "" : hash + UNKNOWN)),
        Json.text(key, "drift"),
        key.member("refused").map(JsonValue::asLong),
        Optional.empty(),
        false,
        0,
        "");
  }

  /**
   * Returns the version from a response, with the full hash of {@code known} if the hash prefix
   * matches.
   */
  public static Version complete(Version version, Version known) {
    String hash = version.sha256();
    return hash.endsWith(UNKNOWN) && known.sha256().startsWith(hash.substring(0, HASH_DIGITS))
        ? new Version(version.number(), false, known.sha256())
        : version;
  }
}
