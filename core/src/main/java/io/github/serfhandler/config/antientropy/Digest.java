package io.github.serfhandler.config.antientropy;

import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.antientropy.KeyTable.KeySum;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * A summary of a product's keys on one node, sent as the payload of {@code config_digest}.
 * Immutable.
 *
 * <pre>{@code
 * {"f": 1, "p": "product1", "n": "node7", "i": [["", "6FJmZ3Y1mhs", 2000]]}
 * {"f": 1, "p": "product1", "i": [["3f", [["P0aXB1-3IOg", 12, "x3Iu0n9A"], ["P-LLgYfTzQY", 9]]]]}
 * }</pre>
 *
 * <p>{@code f} is the format, 1; {@code p} is the product; and {@code n} is the sender, if it
 * serves pulls. {@code "d": true} means that the sender has too many keys to list old tombstones.
 * {@code "s": true} means that it has just started and may accept what it rejected before. Each
 * item of {@code i} begins with a hexadecimal prefix of key hashes. The prefix is followed either
 * by the sum and number of the keys, or by a list whose entries have the key's hash, its version,
 * and the start of the content's SHA-256 (omitted for a deletion). Hashes are in base64url. Unknown
 * JSON fields are ignored.
 *
 * <p>A digest in format 2 compares field orders. It covers only the keys whose JSON fields are not
 * sorted by name, and has the hash of the order in place of the content hash. Its sum appears as
 * {@code o} in format 1 digests: {@code "o": ["6FJmZ3Y1mhs", 12]}. Earlier releases ignore both.
 *
 * @param product the product
 * @param ofOrders whether this digest compares field orders
 * @param orders the sum of the field-order digest; empty if it is not sent
 * @param node the sender if it serves pulls, otherwise {@code ""}
 * @param archives whether the sender omits old tombstones
 * @param hasStarted whether the sender has just started, possibly with different validation rules
 * @param items the summaries, at most one per prefix
 */
record Digest(
    String product,
    boolean ofOrders,
    Optional<KeySum> orders,
    String node,
    boolean archives,
    boolean hasStarted,
    List<Item> items) {
  /** Maximum number of items, and of the entries of all lists together. */
  static final int MAX_ITEMS = 64;

  /**
   * Maximum length of the JSON field {@code o}, which holds the field-order checksum and the key
   * count.
   */
  static final int ORDERS_LENGTH = ",\"o\":[\"6FJmZ3Y1mhs\",2147483647]".length();

  /** Length of {@code s} in a payload. */
  static final int STARTED_LENGTH = ",\"s\":true".length();

  private static final long OF_CONTENTS = 1;
  private static final long OF_ORDERS = 2;
  private static final int MAX_NODE = 128;

  Digest {
    items = List.copyOf(items);
  }

  /** Creates a digest that covers only contents, not field orders. */
  Digest(String product, String node, boolean archives, List<Item> items) {
    this(product, false, Optional.empty(), node, archives, false, items);
  }

  /**
   * The summary for one prefix. Immutable.
   *
   * @param lines the keys in the unsigned order of their hashes; empty if only the sum was sent
   */
  record Item(HashPrefix prefix, KeySum sum, Optional<List<KeyDigest>> lines) {
    /** Creates an item with the sum only. */
    static Item ofSum(HashPrefix prefix, KeySum sum) {
      return new Item(prefix, sum, Optional.empty());
    }

    /** Creates an item with a list. */
    static Item ofLines(HashPrefix prefix, List<KeyDigest> lines) {
      long hash = lines.stream().mapToLong(KeyDigest::hash).sum();
      return new Item(prefix, new KeySum(hash, lines.size()), Optional.of(List.copyOf(lines)));
    }

    /** Returns the size in a payload, including the comma. */
    int length() {
      return json().compact().length() + 1; // All ASCII.
    }

    private JsonArray json() {
      JsonValue name = JsonValue.of(prefix.toString());
      if (lines.isEmpty()) {
        return JsonArray.of(name, hash(sum), JsonValue.of(sum.count()));
      }
      List<JsonValue> out = new ArrayList<>();
      for (KeyDigest line : lines.get()) {
        JsonValue key = base64(line.key(), Long.SIZE);
        JsonValue version = JsonValue.of(line.version());
        out.add(
            line.deleted()
                ? JsonArray.of(key, version)
                : JsonArray.of(key, version, base64(line.content(), KeyDigest.CONTENT_BITS)));
      }
      return JsonArray.of(name, JsonArray.of(out));
    }
  }

  /** Returns the payload. */
  byte[] payload() {
    long format = ofOrders ? OF_ORDERS : OF_CONTENTS;
    JsonObject.Builder out = JsonObject.builder().put("f", format).put("p", product);
    if (orders.isPresent()) {
      KeySum sum = orders.get();
      out.put("o", JsonArray.of(hash(sum), JsonValue.of(sum.count())));
    }
    if (!node.isEmpty()) {
      out.put("n", node);
    }
    if (archives) {
      out.put("d", true);
    }
    if (hasStarted) {
      out.put("s", true);
    }
    JsonArray all = Json.toArray(items, Item::json);
    return out.put("i", all).build().compact().getBytes(StandardCharsets.UTF_8);
  }

  /** Returns the size of a payload without items in bytes. */
  static int emptyLength(String product, String node, boolean archives) {
    return new Digest(product, node, archives, List.of()).payload().length;
  }

  /** Parses a payload, which any member can send. */
  static Digest parse(byte[] payload) {
    try {
      JsonValue in = JsonValue.parseMessage(payload).asObject();
      long format = in.required("f").asLong();
      require(format == OF_CONTENTS || format == OF_ORDERS, "unsupported format");
      String product = NameRules.requireLegal("product", in.required("p").asText());
      String node = Json.text(in, "n");
      boolean archives = Json.isTrue(in, "d");
      boolean hasStarted = Json.isTrue(in, "s");
      List<Item> items = new ArrayList<>();
      Set<HashPrefix> prefixes = new HashSet<>();
      int entries = 0;
      for (JsonValue one : in.required("i").asArray()) {
        Item item = item(one.asArray().elements());
        items.add(item);
        entries += item.lines().isPresent() ? item.lines().get().size() : 0;
        require(prefixes.add(item.prefix()), "a prefix occurs twice");
        require(items.size() <= MAX_ITEMS, "more than " + MAX_ITEMS + " items");
        require(entries <= MAX_ITEMS, "more than " + MAX_ITEMS + " entries");
      }
      require(node.length() <= MAX_NODE, "n is longer than " + MAX_NODE);
      Optional<KeySum> orders = in.member("o").map(one -> sum(one.asArray().elements()));
      return new Digest(product, format == OF_ORDERS, orders, node, archives, hasStarted, items);
    } catch (JsonException | IllegalArgumentException | RejectedException e) {
      throw new RejectedException("config_digest: " + e.getMessage());
    }
  }

  private static Item item(List<JsonValue> parts) {
    require(parts.size() == 2 || parts.size() == 3, "an item of " + parts.size() + " parts");
    HashPrefix prefix = HashPrefix.parse(parts.get(0).asText());
    if (parts.size() == 3) {
      return Item.ofSum(prefix, sum(parts.subList(1, 3)));
    }
    List<KeyDigest> lines = new ArrayList<>();
    for (JsonValue one : parts.get(1).asArray()) {
      KeyDigest line = line(one.asArray().elements());
      boolean inOrder =
          lines.isEmpty()
              || Long.compareUnsigned(lines.get(lines.size() - 1).key(), line.key()) < 0;
      require(
          inOrder && prefix.contains(line.key()),
          "a list is out of order or belongs to another prefix");
      lines.add(line);
    }
    return Item.ofLines(prefix, lines);
  }

  private static KeySum sum(List<JsonValue> parts) {
    require(parts.size() == 2, "a sum of " + parts.size() + " parts");
    long count = parts.get(1).asLong();
    require(count >= 0 && count <= Integer.MAX_VALUE, "an invalid number of keys");
    return new KeySum(bits(parts.get(0).asText(), Long.SIZE), (int) count);
  }

  private static JsonValue hash(KeySum sum) {
    return base64(sum.hash(), Long.SIZE);
  }

  private static KeyDigest line(List<JsonValue> parts) {
    require(parts.size() == 2 || parts.size() == 3, "an entry of " + parts.size() + " parts");
    long key = bits(parts.get(0).asText(), Long.SIZE);
    long version = Version.ofDeletion(parts.get(1).asLong()).number();
    boolean deleted = parts.size() == 2;
    long content = deleted ? 0 : bits(parts.get(2).asText(), KeyDigest.CONTENT_BITS);
    return new KeyDigest(key, version, deleted, content);
  }

  private static JsonValue base64(long value, int bits) {
    byte[] bytes = ByteBuffer.allocate(Long.BYTES).putLong(value << (Long.SIZE - bits)).array();
    byte[] used = Arrays.copyOf(bytes, bits / Byte.SIZE);
    return JsonValue.of(Base64.getUrlEncoder().withoutPadding().encodeToString(used));
  }

  private static long bits(String base64, int bits) {
    byte[] bytes = Base64.getUrlDecoder().decode(base64);
    require(bytes.length == bits / Byte.SIZE, "a hash of " + bytes.length + " bytes");
    return ByteBuffer.allocate(Long.BYTES).put(bytes).getLong(0) >>> (Long.SIZE - bits);
  }

  private static void require(boolean valid, String problem) {
    if (!valid) {
      throw new RejectedException(problem);
    }
  }
}
