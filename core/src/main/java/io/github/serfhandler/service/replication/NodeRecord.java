package io.github.serfhandler.service.replication;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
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
import java.util.function.Supplier;

/**
 * A service record: the list of all services of a node, with their states and metadata. Immutable.
 * Only the node itself changes its record.
 *
 * <p>The {@link #hash} is published in the node's tag {@link Node#RECORD}, which only that node can
 * set. A change arrives before the tag does, so it authenticates itself with a hash chain: it
 * reveals the secret whose hash the previous record contains.
 *
 * <pre>{@code
 * {"node": "docker1", "next": "q83vASNFZ4kBI0Vn",
 *  "services": {"shop/web:8080": {"state": "works", "svc": true, "tags": ["v3"]}}}
 * }</pre>
 */
final class NodeRecord {
  /**
   * Maximum number of services in a record. It exceeds the registration limit because the node's
   * tags may list additional services.
   */
  static final int MAX_SERVICES = 1500;

  /** Maximum total size of the services, in bytes. */
  static final int MAX_SIZE = 1 << 20;

  /** Maximum length of a service key, which consists of product, service, address and port. */
  private static final int MAX_SERVICE_KEY = 200;

  /** The length of a record hash, in characters. */
  static final int HASH_CHARACTERS = 11;

  // The terms of the memory estimate, in bytes; see ADR 28.
  private static final int MEMORY_PER_RECORD = 1000;
  private static final int MEMORY_PER_SERVICE = 700;
  private static final int MEMORY_PER_VALUE = 64;
  private static final int MEMORY_PER_BYTE = 3;

  private final String node;
  private final String next;
  private final Supplier<SortedMap<String, String>> services;
  private final String hash;
  private final int size;
  private final long memory;

  /**
   * Creates a record.
   *
   * @param next the {@link #secretHash} of the secret that the next change will reveal
   * @param services the JSON object of each service, keyed as in the tag {@code svc}
   */
  NodeRecord(String node, String next, SortedMap<String, String> services) {
    this.node = node;
    this.next = next;
    SortedMap<String, String> plain = Collections.unmodifiableSortedMap(services);
    this.services = () -> plain;
    MessageDigest digest = Sha256.digest();
    add(digest, node);
    add(digest, next);
    int bytes = 0;
    long values = 0;
    for (Map.Entry<String, String> one : services.entrySet()) {
      bytes += add(digest, one.getKey()) + add(digest, one.getValue());
      values += commas(one.getValue());
    }
    this.size = bytes;
    this.hash = text(digest.digest()).substring(0, HASH_CHARACTERS);
    // Generated files repeat the node's name for each service.
    long text = bytes + (long) services.size() * node.length();
    this.memory =
        MEMORY_PER_RECORD
            + (long) MEMORY_PER_SERVICE * services.size()
            + MEMORY_PER_VALUE * values
            + MEMORY_PER_BYTE * text;
  }

  private NodeRecord(NodeRecord same, CompressedServices services) {
    this.node = same.node;
    this.next = same.next;
    this.services = services::expand;
    this.hash = same.hash;
    this.size = same.size;
    this.memory = same.memory;
  }

  /** Returns an equal record that needs less memory, but decompresses its services on each use. */
  NodeRecord compressed() {
    return new NodeRecord(this, new CompressedServices(services()));
  }

  private static int commas(String text) {
    int count = 0;
    for (int i = text.indexOf(','); i >= 0; i = text.indexOf(',', i + 1)) {
      count++;
    }
    return count;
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

  /**
   * Returns the hash of a secret. A record contains this hash, and the next change reveals the
   * secret.
   */
  static String secretHash(String secret) {
    return text(Sha256.of(secret.getBytes(UTF_8))).substring(0, 2 * HASH_CHARACTERS);
  }

  String node() {
    return node;
  }

  /** Returns the JSON object of each service, keyed as in the tag {@code svc}. */
  SortedMap<String, String> services() {
    return services.get();
  }

  String hash() {
    return hash;
  }

  /** Returns the length of all services in bytes. */
  int size() {
    return size;
  }

  /**
   * Returns an estimate of the heap that the services need at most, in bytes: in the catalog, and
   * while files and responses are rendered from it.
   */
  long memory() {
    return memory;
  }

  JsonObject json() {
    return JsonObject.builder()
        .put("node", node)
        .put("next", next)
        .put("services", Json.toObject(services(), JsonValue::parse))
        .build();
  }

  /**
   * Returns the serialized form of {@link #json} without building the object, which is much faster.
   */
  String jsonText() {
    StringJoiner all = new StringJoiner(",");
    services().forEach((endpoint, service) -> all.add(quoted(endpoint) + ":" + service));
    return "{\"next\":%s,\"node\":%s,\"services\":{%s}}".formatted(quoted(next), quoted(node), all);
  }

  private static String quoted(String text) {
    return JsonValue.of(text).compact();
  }

  /**
   * Parses the result of {@link #json}. The input is untrusted, because any member can send it.
   *
   * @throws JsonException if the object is not a service record
   * @throws IllegalArgumentException if the record is too large or has an invalid service key
   */
  static NodeRecord parse(JsonObject json) {
    return read(json, new TreeMap<>(), json.required("services"));
  }

  private static NodeRecord read(
      JsonObject json, SortedMap<String, String> services, JsonValue changed) {
    for (Map.Entry<String, JsonValue> service : changed.asObject().members().entrySet()) {
      String endpoint = service.getKey();
      // Otherwise one key could expand to thousands of services.
      if (endpoint.length() > MAX_SERVICE_KEY
          || endpoint.indexOf(',') >= 0
          || endpoint.indexOf('/') != endpoint.lastIndexOf('/')) {
        throw new IllegalArgumentException(
            "an entry of the record does not describe exactly one instance");
      }
      services.put(endpoint, new String(service.getValue().asObject().canonical(), UTF_8));
    }
    NodeRecord record =
        new NodeRecord(json.required("node").asText(), json.required("next").asText(), services);
    if (services.size() > MAX_SERVICES || record.size > MAX_SIZE) {
      throw new IllegalArgumentException(
          "a record with %d services and %d bytes exceeds the limit of %d services or %d bytes"
              .formatted(services.size(), record.size, MAX_SERVICES, MAX_SIZE));
    }
    return record;
  }

  /**
   * Returns the delta from this record to a later record of the same node.
   *
   * @param secret the secret whose hash this record contains
   */
  JsonObject changeTo(NodeRecord later, String secret) {
    SortedMap<String, String> before = services();
    SortedMap<String, String> after = later.services();
    SortedMap<String, String> set = new TreeMap<>(after);
    set.entrySet().removeAll(before.entrySet());
    SortedMap<String, String> removed = new TreeMap<>(before);
    removed.keySet().removeAll(after.keySet());
    JsonObject.Builder change =
        JsonObject.builder()
            .put("node", node)
            .put("hash", later.hash)
            .put("from", hash)
            .put("secret", secret)
            .put("next", later.next)
            .put("set", Json.toObject(set, JsonValue::parse));
    return removed.isEmpty()
        ? change.build()
        : change.put("remove", JsonArray.ofTexts(removed.keySet().stream().toList())).build();
  }

  /**
   * Returns whether a change is based on this record and reveals the correct secret, which proves
   * that it comes from the node.
   */
  boolean isFollowedBy(JsonObject change) {
    return change.member("from").equals(Optional.of(JsonValue.of(hash)))
        && MessageDigest.isEqual(
            secretHash(change.required("secret").asText()).getBytes(UTF_8), next.getBytes(UTF_8));
  }

  /**
   * Applies a change that {@linkplain #isFollowedBy follows} this record, and returns the new
   * record.
   *
   * @throws IllegalArgumentException if the result does not have the hash stated in the change
   */
  NodeRecord after(JsonObject change) {
    SortedMap<String, String> all = new TreeMap<>(services());
    Json.texts(Json.array(change, "remove")).forEach(all.keySet()::remove);
    NodeRecord later = read(change, all, change.required("set"));
    if (!later.hash.equals(change.required("hash").asText())) {
      throw new IllegalArgumentException(
          "hash mismatch after applying a change to the record of " + node);
    }
    return later;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof NodeRecord that
        && hash.equals(that.hash)
        && node.equals(that.node)
        && services().equals(that.services());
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
