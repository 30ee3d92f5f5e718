package io.github.serfhandler.config.legacy;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.config.ConfigStore.KeyState;
import io.github.serfhandler.config.Entry;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.sync.MessageCipher;
import io.github.serfhandler.config.sync.PeerClient;
import io.github.serfhandler.config.sync.PeerClient.RemoteKey;
import io.github.serfhandler.config.sync.PeerSecret;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;

/**
 * The legacy message format of the peer port. Nodes that support only this format can remain in the
 * cluster until the last one is upgraded. {@link io.github.serfhandler.config.sync.PeerServer}
 * responds to them, and {@link PeerClient} sends requests to them, in this format. Stateless.
 *
 * <p>A request is JSON. A response consists of the length of a JSON object in four bytes, the
 * object, and the concatenated requested contents:
 *
 * <pre>{@code
 * {"v":1,"product":"shop","op":"held","after":"db"}        the keys after db, in order
 *     {"keys":[{"key":"web","version":7,"sha256":"…","size":120,"signature":"…"},
 *              {"key":"zone","version":3,"deleted":true}],"more":false}
 * {"v":1,"product":"shop","op":"content","wanted":{"key":"web","version":7,"sha256":"…"},"offset":0}
 *     {"total":120}                                        at most 256 KiB from this offset on
 * {"v":1,"product":"shop","op":"contents","wanted":[{"key":"web","version":7,"sha256":"…"}]}
 *     {"sizes":[120]}                                      -1 for a version that it does not have
 * }</pre>
 *
 * <p>On an error, the object is {@code {"fault":"product"}} or similar.
 */
public final class LegacyPeerFormat {
  private static final int MAX_HEAD_BYTES = 64 * 1024;
  private static final int MAX_CONTENT_BYTES = 256 * 1024;

  /** An upper bound for the size of a key's entry, excluding its name, hash and signature. */
  private static final int KEY_BYTES = 96;

  /** The error for a request about a product that the node does not have. */
  public static final String NO_PRODUCT = "it does not have this product";

  private LegacyPeerFormat() {}

  /** Sends a request to a peer and returns the reply. */
  public interface Connection {
    byte[] send(byte[] request) throws IOException, InterruptedException;
  }

  /** Returns the cipher, with keys by HKDF (RFC 5869). */
  public static MessageCipher cipher(PeerSecret secret) {
    byte[] key =
        MessageCipher.mac("serf-handler peer 1".getBytes(UTF_8), secret.text().getBytes(UTF_8));
    return new MessageCipher(
        List.of(
            new MessageCipher.Keys(
                MessageCipher.mac(key, "request\u0001".getBytes(UTF_8)),
                MessageCipher.mac(key, "reply\u0001".getBytes(UTF_8)))));
  }

  /** Requests the keys that follow the given key, like {@link PeerClient#keys}. */
  public static List<RemoteKey> keys(Connection peer, String product, String after)
      throws IOException, InterruptedException {
    List<RemoteKey> keys = new ArrayList<>();
    Reply reply = request(peer, product, "held", JsonObject.builder().put("after", after));
    for (JsonValue key : reply.head().required("keys").asArray()) {
      long number = key.required("version").asLong();
      Optional<JsonValue> sha256 = key.member("sha256");
      keys.add(
          new RemoteKey(
              key.required("key").asText(),
              sha256.isPresent()
                  ? new Version(number, false, sha256.get().asText())
                  : Version.ofDeletion(number),
              sha256.isPresent() ? key.required("size").asLong() : 0,
              key.member("signature").map(JsonValue::asText)));
    }
    return keys;
  }

  /** Requests the given versions, like {@link PeerClient#updates}. */
  public static List<Update> updates(Connection peer, String product, List<RemoteKey> keys)
      throws IOException, InterruptedException {
    List<Update> updates = new ArrayList<>();
    List<RemoteKey> wanted = new ArrayList<>();
    for (RemoteKey key : keys) {
      if (key.revision().deleted()) {
        updates.add(update(product, key, Optional.empty()));
      } else {
        wanted.add(key);
      }
    }
    if (wanted.size() == 1) {
      updates.add(
          update(product, wanted.get(0), Optional.of(content(peer, product, wanted.get(0)))));
    } else if (!wanted.isEmpty()) {
      JsonArray list = Json.toArray(wanted, LegacyPeerFormat::json);
      Reply reply = request(peer, product, "contents", JsonObject.builder().put("wanted", list));
      int next = 0;
      for (JsonValue size : reply.head().required("sizes").asArray()) {
        RemoteKey key = wanted.get(next++);
        if (size.asLong() >= 0) {
          updates.add(
              update(product, key, Optional.of(read(reply.contents(), size.asLong()).array())));
        }
      }
    }
    return updates;
  }

  /** Requests one content, in chunks if it is long. */
  private static byte[] content(Connection peer, String product, RemoteKey key)
      throws IOException, InterruptedException {
    ByteArrayOutputStream content = new ByteArrayOutputStream();
    long total;
    do {
      Reply reply =
          request(
              peer,
              product,
              "content",
              JsonObject.builder().put("wanted", json(key)).put("offset", content.size()));
      total = reply.head().required("total").asLong();
      int length = reply.contents().remaining();
      if (total > Update.MAX_FILE_BYTES || length == 0) {
        throw new IOException("its content of " + total + " bytes is too long or incomplete");
      }
      content.writeBytes(read(reply.contents(), length).array());
    } while (content.size() < total);
    return content.toByteArray();
  }

  private static Update update(String product, RemoteKey key, Optional<byte[]> content) {
    return Update.of(
            new Key(product, key.name()),
            key.revision().number(),
            content.map(bytes -> JsonValue.parse(bytes).asObject()))
        .withSignature(key.signature());
  }

  private static JsonObject json(RemoteKey key) {
    return JsonObject.builder()
        .put("key", key.name())
        .put("version", key.revision().number())
        .put("sha256", key.revision().sha256())
        .build();
  }

  private static Reply request(
      Connection peer, String product, String operation, JsonObject.Builder request)
      throws IOException, InterruptedException {
    JsonObject all = request.put("v", 1).put("product", product).put("op", operation).build();
    ByteBuffer bytes = ByteBuffer.wrap(peer.send(all.compact().getBytes(UTF_8)));
    JsonObject head = JsonValue.parse(read(bytes, read(bytes, 4).getInt()).array()).asObject();
    Optional<JsonValue> fault = head.member("fault");
    if (fault.isPresent()) {
      throw new IOException("it cannot send this: " + fault.get().asText());
    }
    return new Reply(head, bytes);
  }

  /** A response. {@code contents} is positioned at the bytes that have not been read yet. */
  private record Reply(JsonObject head, ByteBuffer contents) {}

  private static ByteBuffer read(ByteBuffer from, long length) throws IOException {
    if (length < 0 || length > from.remaining()) {
      throw new IOException("its reply is incomplete");
    }
    byte[] bytes = new byte[(int) length];
    from.get(bytes);
    return ByteBuffer.wrap(bytes);
  }

  /**
   * Writes the response to a request.
   *
   * @param keys this node's keys of the product
   */
  public static void reply(
      JsonValue request,
      SortedMap<String, KeyState> keys,
      LocalStore store,
      ByteArrayOutputStream out)
      throws InterruptedException {
    String product = request.required("product").asText();
    ByteArrayOutputStream contents = new ByteArrayOutputStream();
    JsonObject.Builder head = JsonObject.builder();
    switch (request.required("op").asText()) {
      case "held" -> writeKeys(head, keys.tailMap(request.required("after").asText() + '\0'));
      case "content" -> {
        int offset = Math.toIntExact(request.required("offset").asLong());
        byte[] content = content(store, product, request.required("wanted"));
        if (offset < 0 || offset >= content.length) {
          head.put("fault", "content");
        } else {
          head.put("total", content.length);
          contents.write(content, offset, Math.min(MAX_CONTENT_BYTES, content.length - offset));
        }
      }
      default -> {
        List<JsonValue> sizes = new ArrayList<>();
        for (JsonValue wanted : request.required("wanted").asArray()) {
          byte[] content = content(store, product, wanted);
          boolean isSent =
              content.length > 0 && contents.size() + content.length <= MAX_CONTENT_BYTES;
          sizes.add(JsonValue.of(isSent ? content.length : -1));
          contents.write(content, 0, isSent ? content.length : 0);
        }
        head.put("sizes", JsonArray.of(sizes));
      }
    }
    write(head, out);
    out.writeBytes(contents.toByteArray());
  }

  /** Returns the response that reports an error. */
  public static byte[] error(String problem) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    write(JsonObject.builder().put("fault", problem.equals(NO_PRODUCT) ? "product" : "shelf"), out);
    return out.toByteArray();
  }

  private static void write(JsonObject.Builder head, ByteArrayOutputStream out) {
    byte[] json = head.build().compact().getBytes(UTF_8);
    out.writeBytes(ByteBuffer.allocate(4).putInt(json.length).array());
    out.writeBytes(json);
  }

  private static void writeKeys(JsonObject.Builder head, SortedMap<String, KeyState> keys) {
    List<JsonValue> list = new ArrayList<>();
    int bytes = KEY_BYTES;
    boolean more = false;
    for (Map.Entry<String, KeyState> key : keys.entrySet()) {
      Entry newest = key.getValue().newest().orElse(null);
      if (newest == null) {
        continue;
      }
      Version version = newest.version();
      bytes += KEY_BYTES + key.getKey().length() + version.sha256().length();
      bytes += newest.signature().map(String::length).orElse(0);
      if (bytes > MAX_HEAD_BYTES) {
        more = true;
        break;
      }
      JsonObject.Builder line =
          JsonObject.builder().put("key", key.getKey()).put("version", version.number());
      if (version.deleted()) {
        line.put("deleted", true);
      } else {
        line.put("sha256", version.sha256()).put("size", newest.size());
      }
      newest.signature().ifPresent(signature -> line.put("signature", signature));
      list.add(line.build());
    }
    head.put("keys", JsonArray.of(list)).put("more", more);
  }

  /** Returns the content of a version; empty if this node does not have it any more. */
  private static byte[] content(LocalStore store, String product, JsonValue wanted)
      throws InterruptedException {
    Key key = new Key(product, wanted.required("key").asText());
    Version version =
        new Version(wanted.required("version").asLong(), false, wanted.required("sha256").asText());
    return store.content(key, version).map(JsonObject::canonical).orElse(new byte[0]);
  }
}
