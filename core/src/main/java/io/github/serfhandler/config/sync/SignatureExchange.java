package io.github.serfhandler.config.sync;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.PublicKey;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.StoredSignatures;
import io.github.serfhandler.config.StoredSignatures.Signed;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.http.BlockingHttpClient;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.UnaryOperator;

/**
 * Reads and replaces the {@link StoredSignatures} of a node over its peer port. Thread-safe.
 * Messages are JSON, encrypted by {@link MessageCipher}:
 *
 * <pre>{@code
 * {"from":0}
 *     {"versions":["shop/db 7 SHA256 SIGNATURE"],"next":64,"products":["shop"],
 *      "trusted":["ops:KEY"],"signer":"ops:KEY","staged":["shop/web"]}
 * {"versions":["shop/db 7 SHA256 SIGNATURE"]}
 *     {}
 * }</pre>
 *
 * <p>A deletion has an empty hash. On an error, the response is {@code {"error":"…"}}.
 */
public final class SignatureExchange {
  public static final String PATH = "/signatures";
  public static final int MAX_REQUEST_BYTES = 64 * 1024;

  /** The signatures per request. Other updates on the node wait while these are written. */
  private static final int BATCH = 32;

  private static final int MAX_REPLY_BYTES = 2 << 20;

  /**
   * What a node reports besides its signatures. Immutable.
   *
   * @param trusted empty if the node accepts all updates
   * @param signer the trusted key with which the daemon signs
   * @param staged the keys with a rolling update in progress
   */
  public record NodeKeys(
      List<String> products,
      List<PublicKey> trusted,
      Optional<PublicKey> signer,
      List<Key> staged) {}

  private final MessageCipher cipher;
  private final BlockingHttpClient http =
      new BlockingHttpClient(MAX_REPLY_BYTES, Duration.ofSeconds(30));

  /** Creates a client. Its methods throw a {@link PeerException} without a valid response. */
  public SignatureExchange(PeerSecret secret) {
    this.cipher = new MessageCipher(secret);
  }

  /** Passes all of a node's newest versions to a receiver. */
  NodeKeys read(InetSocketAddress peer, Consumer<Signed> receiver) throws InterruptedException {
    try {
      JsonValue page;
      long from = 0;
      do {
        page = send(peer, JsonObject.builder().put("from", from));
        decode(page, "versions", SignatureExchange::parse).forEach(receiver);
        from = Math.max(from + 1, page.required("next").asLong());
      } while (from < StoredSignatures.BUCKETS);
      return new NodeKeys(
          decode(page, "products", name -> Key.requireName("product", name)),
          decode(page, "trusted", PublicKey::parse),
          page.member("signer").map(JsonValue::asText).map(PublicKey::parse),
          decode(page, "staged", Key::parse));
    } catch (JsonException | IllegalArgumentException | RejectedException e) {
      throw new PeerException("invalid response: " + e.getMessage(), e);
    }
  }

  /** Sends signatures in batches, each after the node has stored the previous one. */
  void replace(InetSocketAddress peer, List<Signed> versions) throws InterruptedException {
    for (int i = 0; i < versions.size(); i += BATCH) {
      List<Signed> batch = versions.subList(i, Math.min(i + BATCH, versions.size()));
      JsonValue unused =
          send(
              peer, JsonObject.builder().put("versions", encode(batch, SignatureExchange::format)));
    }
  }

  private JsonValue send(InetSocketAddress peer, JsonObject.Builder content)
      throws InterruptedException {
    byte[] request = cipher.request(content.build().line());
    try {
      byte[] reply =
          cipher.openReply(http.send(peer, PeerClient.text(peer), "POST", PATH, request), request);
      if (reply == null) {
        throw new IOException("response authentication failed");
      }
      JsonValue json = JsonValue.parse(reply);
      if (json.member("error").isPresent()) {
        throw new PeerException(SafeText.escape(json.required("error").asText()), null);
      }
      return json;
    } catch (BlockingHttpClient.StatusException e) {
      throw new PeerException(
          e.isForbidden || e.isRateLimited
              ? "the request was rejected; configure the same peer secret on all nodes"
              : "the peer port is overloaded or belongs to an older release; upgrade serf-handler there",
          e);
    } catch (IOException | JsonException e) {
      throw new PeerException(
          "no response from the peer port (%s); start serf-handler there".formatted(e.getMessage()),
          e);
    }
  }

  /**
   * Returns the server's side, which maps a decrypted request to its response.
   *
   * @param signer the trusted key with which this daemon signs
   * @param isReady whether the replica knows its products; until then, it would list nothing
   */
  static UnaryOperator<byte[]> responder(
      LocalReplica replica, Optional<PublicKey> signer, BooleanSupplier isReady) {
    return content -> {
      JsonObject.Builder reply =
          isReady.getAsBoolean()
              ? respond(content, replica, signer)
              : JsonObject.builder().put("error", "serf-handler is starting");
      return reply.build().line();
    };
  }

  private static JsonObject.Builder respond(
      byte[] content, LocalReplica replica, Optional<PublicKey> signer) {
    StoredSignatures stored = new StoredSignatures(replica);
    JsonObject.Builder reply = JsonObject.builder();
    try {
      JsonValue request = JsonValue.parse(content);
      if (request.member("versions").isPresent()) {
        stored.replace(decode(request, "versions", SignatureExchange::parse));
        return reply;
      }
      StoredSignatures.Page page = stored.list((int) request.required("from").asLong());
      signer.ifPresent(key -> reply.put("signer", key.text()));
      return reply
          .put("versions", encode(page.versions(), SignatureExchange::format))
          .put("next", page.next())
          .put("products", encode(replica.shared(), name -> name))
          .put("trusted", encode(replica.trust().keys(), PublicKey::text))
          .put("staged", encode(stored.staged(), Key::toString));
    } catch (JsonException | RejectedException | StoreException e) {
      return reply.put("error", String.valueOf(e.getMessage()));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return reply.put("error", "serf-handler is shutting down");
    }
  }

  private static <T> JsonArray encode(Collection<T> values, Function<T, String> format) {
    return JsonArray.ofTexts(values.stream().map(format).toList());
  }

  private static <T> List<T> decode(JsonValue json, String field, Function<String, T> parser) {
    return Json.toList(json.required(field), text -> parser.apply(text.asText()));
  }

  private static String format(Signed one) {
    return one.key()
        + " "
        + one.version().number()
        + " "
        + one.version().sha256()
        + " "
        + one.signature().orElse("");
  }

  private static Signed parse(String text) {
    String[] parts = text.split(" ", -1);
    if (parts.length != 4) {
      throw new RejectedException("a signed version has " + parts.length + " parts instead of 4");
    }
    return new Signed(
        Key.parse(parts[0]),
        new Version(Version.parseNumber(parts[1]), parts[2].isEmpty(), parts[2]),
        Optional.of(parts[3]).filter(signature -> !signature.isEmpty()));
  }
}
