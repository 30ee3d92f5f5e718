package io.github.serfhandler.service.replication;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.util.Sha256;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.Base64;
import java.util.Collections;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.StringJoiner;
import java.util.TreeMap;

/**
 * All services of a node with what is known about them. Immutable. Only the node changes it.
 *
 * <p>{@link #hash} is in the node's tag {@link Node#RECORD}, which only the node can set. A change
 * comes earlier than this tag, and proves by itself that it comes from the node: it shows the
 * secret whose hash the record before has named.
 *
 * <pre>{@code
 * {"node": "docker1", "next": "q83vASNFZ4kBI0Vn",
 *  "services": {"shop/web:8080": {"state": "works", "svc": true, "tags": ["v3"]}}}
 * }</pre>
 */
final class NodeRecord {
  /** More than a node can register, since its tags may name others. */
  static final int MAX_SERVICES = 1500;

  /** For all services together, in bytes. */
  static final int MAX_SIZE = 1 << 20;

  /** A product, a service, an address and a port are shorter. */
  private static final int MAX_PLACE = 200;

  /** The length of each hash. */
  static final int HASH_CHARACTERS = 11;

  private final String node;
  private final String next;
  private final SortedMap<String, String> services;
  private final String hash;
  private final int size;

  /**
   * Creates a record.
   *
   * @param next the {@link #proof} of the secret that the next change shows
   * @param services the services as in the tag {@code svc}, with a JSON object for each
   */
  NodeRecord(String node, String next, SortedMap<String, String> services) {
    this.node = node;
    this.next = next;
    this.services = Collections.unmodifiableSortedMap(services);
    MessageDigest digest = Sha256.digest();
    add(digest, node);
    add(digest, next);
    int bytes = 0;
    for (Map.Entry<String, String> one : services.entrySet()) {
      bytes += add(digest, one.getKey()) + add(digest, one.getValue());
    }
    this.size = bytes;
    this.hash = text(digest.digest()).substring(0, HASH_CHARACTERS);
  }

  private static int add(MessageDigest digest, String text) {
    byte[] bytes = text.getBytes(UTF_8);
    digest.update(ByteBuffer.allocate(Integer.BYTES).putInt(bytes.length).flip());
    digest.update(bytes);
    return bytes.length;
  }

  private static String text(byte[] bytes) {
    return Base64.getUrlEncoder().withoutPadding().encodeToString(bytes);
  }

  /** Returns what a record names of a secret, so that the next change can show it. */
  static String proof(String secret) {
    return text(Sha256.of(secret.getBytes(UTF_8))).substring(0, 2 * HASH_CHARACTERS);
  }

  String node() {
    return node;
  }

  /** Returns the services as in the tag {@code svc}, with a JSON object for each. */
  SortedMap<String, String> services() {
    return services;
  }

  String hash() {
    return hash;
  }

  /** Returns the length of all services in bytes. */
  int size() {
    return size;
  }

  JsonObject json() {
    return JsonObject.builder()
        .put("node", node)
        .put("next", next)
        .put("services", objects(services))
        .build();
  }

  /** Returns the text of {@link #json}, in a fraction of its time. */
  String jsonText() {
    StringJoiner all = new StringJoiner(",");
    services.forEach((place, service) -> all.add(quoted(place) + ":" + service));
    return "{\"next\":%s,\"node\":%s,\"services\":{%s}}".formatted(quoted(next), quoted(node), all);
  }

  private static String quoted(String text) {
    return JsonValue.of(text).compact();
  }

  private static JsonObject objects(Map<String, String> services) {
    JsonObject.Builder objects = JsonObject.builder();
    services.forEach((place, service) -> objects.put(place, JsonValue.parse(service)));
    return objects.build();
  }

  /**
   * Reads what {@link #json} returned. Any member can send it.
   *
   * @throws JsonException if it is no record
   * @throws IllegalArgumentException if it is too large, or names no places
   */
  static NodeRecord parse(JsonObject json) {
    return read(json, new TreeMap<>(), json.required("services"));
  }

  private static NodeRecord read(
      JsonObject json, SortedMap<String, String> services, JsonValue changed) {
    changed
        .asObject()
        .members()
        .forEach(
            (place, service) -> {
              // Else it could name thousands.
              if (place.length() > MAX_PLACE
                  || place.indexOf(',') >= 0
                  || place.indexOf('/') != place.lastIndexOf('/')) {
                throw new IllegalArgumentException("a record with a service of no single place");
              }
              services.put(place, new String(service.asObject().canonical(), UTF_8));
            });
    NodeRecord record =
        new NodeRecord(json.required("node").asText(), json.required("next").asText(), services);
    if (services.size() > MAX_SERVICES || record.size > MAX_SIZE) {
      throw new IllegalArgumentException(
          "a record with %d services and %d bytes is larger than %d and %d"
              .formatted(services.size(), record.size, MAX_SERVICES, MAX_SIZE));
    }
    return record;
  }

  /**
   * Returns the change from this record to a later one of the same node.
   *
   * @param secret the one that this record has named
   */
  JsonObject changeTo(NodeRecord later, String secret) {
    SortedMap<String, String> set = new TreeMap<>(later.services);
    set.entrySet().removeAll(services.entrySet());
    SortedMap<String, String> removed = new TreeMap<>(services);
    removed.keySet().removeAll(later.services.keySet());
    JsonObject.Builder change =
        JsonObject.builder()
            .put("node", node)
            .put("hash", later.hash)
            .put("from", hash)
            .put("secret", secret)
            .put("next", later.next)
            .put("set", objects(set));
    return removed.isEmpty()
        ? change.build()
        : change.put("remove", JsonArray.ofTexts(removed.keySet().stream().toList())).build();
  }

  /** Returns whether a change follows this record, and comes from the node. */
  boolean isFollowedBy(JsonObject change) {
    return change.member("from").equals(Optional.of(JsonValue.of(hash)))
        && MessageDigest.isEqual(
            proof(change.required("secret").asText()).getBytes(UTF_8), next.getBytes(UTF_8));
  }

  /**
   * Returns the record after a change that {@linkplain #isFollowedBy follows}.
   *
   * @throws IllegalArgumentException if it is another one than the change says
   */
  NodeRecord after(JsonObject change) {
    SortedMap<String, String> all = new TreeMap<>(services);
    change
        .member("remove")
        .ifPresent(removed -> removed.asArray().forEach(place -> all.remove(place.asText())));
    NodeRecord later = read(change, all, change.required("set"));
    if (!later.hash.equals(change.required("hash").asText())) {
      throw new IllegalArgumentException(
          "a change of the record of " + node + " leads to another record");
    }
    return later;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof NodeRecord that
        && hash.equals(that.hash)
        && node.equals(that.node)
        && services.equals(that.services);
  }

  @Override
  public int hashCode() {
    return Objects.hash(node, hash);
  }

  @Override
  public String toString() {
    return "the record " + hash + " of " + node;
  }
}
