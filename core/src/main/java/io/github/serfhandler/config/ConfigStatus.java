package io.github.serfhandler.config;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.config.ConfigStore.Drift;
import io.github.serfhandler.config.legacy.LegacyStatusFormat;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Function;

/**
 * A node's response to the query {@code config_status}, short enough for Serf. Immutable. The
 * payload of the query is {@code PRODUCT/KEY}, {@code PRODUCT}, or empty for all products.
 *
 * @param products the status of each product, if the query was about one or all products
 * @param more whether further products did not fit into the response
 * @param key the status of the key, if the query was about a key that the node knows; the key may
 *     be deleted
 * @param cluster the {@link ClusterIdentity} for signatures; empty if the node accepts any
 * @param isRolling whether the node requires rolling updates for the key; also set if the node does
 *     not know the key
 * @param isEarlier whether the node runs a release that supports neither {@link Authorship} nor
 *     {@link Preview}; only set in a response about a key
 */
public record ConfigStatus(
    List<ProductStatus> products,
    boolean more,
    Optional<KeyStatus> key,
    Optional<String> cluster,
    boolean isRolling,
    boolean isEarlier) {
  /**
   * The drift value that means that the node knows of the key but could not fetch any version of it
   * yet.
   */
  static final String MISSING = "missing";

  /** The reason of a node that is fetching a newer version, a frozen wire format. */
  static final String FETCHING = "a newer version is being fetched";

  private static final int MAX_PRODUCTS_BYTES = 850;

  /** Maximum length of a reason, which must fit into the response. */
  private static final int MAX_REASON = 160;

  /** A reason is omitted rather than shortened below this length. */
  private static final int MIN_REASON = 40;

  public ConfigStatus {
    products = List.copyOf(products);
  }

  /** Creates the status of a node that runs the current release. */
  public ConfigStatus(
      List<ProductStatus> products,
      boolean more,
      Optional<KeyStatus> key,
      Optional<String> cluster,
      boolean isRolling) {
    this(products, more, key, cluster, isRolling, false);
  }

  /**
   * The status of a product on one node. Immutable.
   *
   * @param keys the number of keys, excluding deleted ones
   * @param digest 16 hexadecimal digits that are equal on all nodes with the same configuration
   * @param drifted the number of files that differ from the published version
   * @param unreadable how many of those files the node has no permission to read
   * @param versions the sum of the version numbers, including deleted keys, at most {@link
   *     Version#MAX_NUMBER}; lower on a node that is behind; -1 if the node does not report it
   * @param reason one line with the first key whose newest version is rejected or not in effect,
   *     and the cause, such as {@code db: the reload of a.cfg failed}; empty if there is no such
   *     key
   */
  public record ProductStatus(
      String product,
      int keys,
      String digest,
      int drifted,
      int unreadable,
      long versions,
      String reason) {
    public ProductStatus {
      reason = SafeText.shorten(reason, MAX_REASON);
    }

    /** Creates the status of a product whose newest versions are all in effect. */
    public ProductStatus(
        String product, int keys, String digest, int drifted, int unreadable, long versions) {
      this(product, keys, digest, drifted, unreadable, versions, "");
    }

    /** Returns the JSON array for a response. The last element is omitted if there is no reason. */
    private JsonArray json(String shownReason) {
      List<JsonValue> cells =
          new ArrayList<>(
              List.of(
                  JsonValue.of(product),
                  JsonValue.of(keys),
                  JsonValue.of(digest),
                  JsonValue.of(drifted),
                  JsonValue.of(unreadable),
                  JsonValue.of(versions)));
      if (!shownReason.isEmpty()) {
        cells.add(JsonValue.of(shownReason));
      }
      return JsonArray.of(cells);
    }
  }

  /**
   * The status of a key on one node. Immutable.
   *
   * @param version the newest version; empty if the node has none or cannot read it
   * @param drift how the file differs from that version, as a {@link Drift} in lower case; empty if
   *     it does not differ; {@code missing} if the node could not fetch any version yet
   * @param rejected the number of a newer version that the node rejected
   * @param signature the signature of the version
   * @param fromStore whether the version comes from a configuration source
   * @param time when the node stored the version, in epoch milliseconds by its own clock; 0 if
   *     unknown
   * @param reason one line that says why the newest version was rejected or is not in effect; empty
   *     if it is in effect
   * @param order the order of the JSON fields (see {@link Update#order}); empty if the node does
   *     not report it
   * @param takenBack the number of a newer staged version that the node recently rolled back
   * @param previous the number of the version to which the node would roll back; empty if it keeps
   *     none
   * @param isPlanned whether the reason describes an expected delay rather than a failure
   */
  public record KeyStatus(
      Optional<Version> version,
      String drift,
      Optional<Long> rejected,
      Optional<String> signature,
      boolean fromStore,
      long time,
      String reason,
      Optional<String> order,
      Optional<Long> takenBack,
      Optional<Long> previous,
      boolean isPlanned) {
    private static final String TRYING = word(Optional.of(Drift.TRYING)) + " ";

    public KeyStatus {
      reason = SafeText.shorten(reason, MAX_REASON);
    }

    /** Creates the status of a node that does not report the remaining fields. */
    public KeyStatus(
        Optional<Version> version,
        String drift,
        Optional<Long> rejected,
        Optional<String> signature,
        boolean fromStore,
        long time,
        String reason) {
      this(
          version,
          drift,
          rejected,
          signature,
          fromStore,
          time,
          reason,
          Optional.empty(),
          Optional.empty(),
          Optional.empty(),
          false);
    }

    /** Returns the number of the version that is staged on the node; -1 if there is none. */
    public long trying() {
      return drift.startsWith(TRYING) ? Version.parseNumber(drift.substring(TRYING.length())) : -1;
    }

    /** Returns whether the node is fetching a newer version. Older releases do not report this. */
    public boolean isFetching() {
      return reason.equals(FETCHING);
    }

    /** The status on a node that does not know the key. */
    public static final KeyStatus NONE =
        new KeyStatus(Optional.empty(), "", Optional.empty(), Optional.empty(), false, 0, "");

    private KeyStatus knowing(Version known) {
      Optional<Version> whole = version.map(own -> LegacyStatusFormat.complete(own, known));
      return new KeyStatus(
          whole, drift, rejected, signature, fromStore, time, reason, order, takenBack, previous,
          isPlanned);
    }
  }

  /** Writes a drift as in {@code trying 13}, a frozen wire format; see {@link KeyStatus#trying}. */
  static String word(Optional<Drift> drift, Optional<Version> staged) {
    return word(drift) + staged.map(version -> " " + version.number()).orElse("");
  }

  /** Returns the name of a drift in lower case; empty if there is no drift. */
  public static String word(Optional<Drift> drift) {
    return drift.isPresent() ? drift.get().name().toLowerCase(Locale.ROOT) : "";
  }

  /**
   * Returns a copy in which the key's version has its full hash, if it matches {@code known}. Nodes
   * that use the legacy format send only a prefix of the hash.
   */
  public ConfigStatus knowing(Version known) {
    return new ConfigStatus(
        products, more, key.map(status -> status.knowing(known)), cluster, isRolling, isEarlier);
  }

  /** Returns the payload of the response. Products that do not fit are omitted. */
  public byte[] payload() {
    return payload(ConfigStatus::json, isEarlier);
  }

  /** Returns the payload of the response to a query in the legacy format. */
  byte[] legacyPayload() {
    return payload(LegacyStatusFormat::json, /* asEarlier= */ true);
  }

  private byte[] payload(Function<KeyStatus, JsonObject> keyFormat, boolean asEarlier) {
    List<JsonValue> rows = new ArrayList<>();
    int room = MAX_PRODUCTS_BYTES;
    for (ProductStatus status : products) {
      JsonValue row = status.json("");
      room -= size(row) + 1;
      if (room >= 0) {
        rows.add(row);
      }
    }
    // The space that is left is for reasons. A character takes at most three bytes.
    for (int i = 0; i < rows.size() && room / 3 >= MIN_REASON; i++) {
      ProductStatus status = products.get(i);
      JsonValue row = status.json(SafeText.shorten(status.reason(), room / 3));
      room -= size(row) - size(rows.get(i));
      rows.set(i, row);
    }
    JsonObject.Builder object = JsonObject.builder().put("products", JsonArray.of(rows));
    if (more || rows.size() < products.size()) {
      object.put("more", true);
    }
    if (key.isPresent()) {
      object.put("key", keyFormat.apply(key.get()));
    }
    if (cluster.isPresent()) {
      object.put("f", cluster.get());
    }
    if (isRolling) {
      object.put("r", true);
    }
    if (products.isEmpty() && !asEarlier) {
      object.put("n", 1);
    }
    return object.build().compact().getBytes(StandardCharsets.UTF_8);
  }

  private static int size(JsonValue json) {
    return json.compact().getBytes(StandardCharsets.UTF_8).length;
  }

  private static JsonObject json(KeyStatus key) {
    JsonObject.Builder object = JsonObject.builder().put("drift", key.drift());
    if (key.version().isPresent()) {
      object.put("v", key.version().get().number()).put("h", key.version().get().sha256());
    }
    if (key.rejected().isPresent()) {
      object.put("rejected", key.rejected().get());
    }
    if (key.signature().isPresent()) {
      object.put("s", key.signature().get());
    }
    if (key.fromStore()) {
      object.put("o", true);
    }
    if (key.time() > 0) {
      object.put("t", key.time());
    }
    if (!key.reason().isEmpty()) {
      boolean isWide = size(JsonValue.of(key.reason())) > 2 * MAX_REASON;
      object.put("why", isWide ? SafeText.shorten(key.reason(), MAX_REASON / 2) : key.reason());
    }
    if (key.order().isPresent()) {
      object.put("w", key.order().get());
    }
    if (key.takenBack().isPresent()) {
      object.put("b", key.takenBack().get());
    }
    if (key.previous().isPresent()) {
      object.put("p", key.previous().get());
    }
    if (key.isPlanned()) {
      object.put("g", true);
    }
    return object.build();
  }

  /** Parses a response. */
  public static ConfigStatus parse(byte[] payload) {
    try {
      JsonObject object = JsonValue.parseMessage(payload).asObject();
      List<ProductStatus> products = new ArrayList<>();
      for (JsonValue row : object.required("products").asArray().elements()) {
        List<JsonValue> cells = row.asArray().elements();
        if (cells.size() < 4) { // The legacy format has four values.
          throw new RejectedException("invalid status response: a product has too few values");
        }
        products.add(
            new ProductStatus(
                cells.get(0).asText(),
                Math.toIntExact(cells.get(1).asLong()),
                cells.get(2).asText(),
                Math.toIntExact(cells.get(3).asLong()),
                cells.size() < 6 ? 0 : Math.toIntExact(cells.get(4).asLong()),
                cells.size() < 6 ? -1 : cells.get(5).asLong(),
                cells.size() < 7 ? "" : SafeText.replace(cells.get(6).asText(), ' ')));
      }
      return new ConfigStatus(
          products,
          object.member("more").isPresent(),
          object.member("key").map(value -> key(value.asObject())),
          text("f", object).filter(ClusterIdentity::isValid),
          object.member("r").isPresent(),
          products.isEmpty() && object.member("n").isEmpty());
    } catch (JsonException | ArithmeticException e) {
      throw new RejectedException("invalid status response: " + e.getMessage());
    }
  }

  private static KeyStatus key(JsonObject key) {
    if (LegacyStatusFormat.isAnswer(key)) {
      return LegacyStatusFormat.key(key);
    }
    Optional<Version> version = Optional.empty();
    if (key.member("v").isPresent()) {
      String hash = key.required("h").asText();
      version = Optional.of(new Version(key.required("v").asLong(), hash.isEmpty(), hash));
    }
    return new KeyStatus(
        version,
        text("drift", key).orElse(""),
        key.member("rejected").map(JsonValue::asLong),
        text("s", key),
        key.member("o").isPresent(),
        Json.number(key, "t"),
        text("why", key).orElse(""),
        text("w", key),
        key.member("b").map(JsonValue::asLong),
        key.member("p").map(JsonValue::asLong),
        key.member("g").isPresent());
  }

  private static Optional<String> text(String name, JsonObject object) {
    return object.member(name).map(JsonValue::asText);
  }

  /**
   * @deprecated Use {@link #cluster}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public Optional<String> fleet() {
    return cluster();
  }
}
