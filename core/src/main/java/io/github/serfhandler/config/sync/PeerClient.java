package io.github.serfhandler.config.sync;

import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.config.Authorship;
import io.github.serfhandler.config.ChangeSetId;
import io.github.serfhandler.config.Entry;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.legacy.LegacyPeerFormat;
import io.github.serfhandler.http.BlockingHttpClient;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import java.io.EOFException;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.ProtocolException;
import java.net.SocketException;
import java.net.SocketTimeoutException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Requests configuration from other nodes over the peer port. Thread-safe.
 *
 * <p>Requests and responses are JSON, encrypted by {@link MessageCipher}. A response has one value
 * per line. There are four requests:
 *
 * <pre>{@code
 * {"v":2,"product":"shop","after":"db"}    the keys after db, in order; none after the last one
 *     {"key":"web","version":7,"sha256":"…","size":120,"order":"…"}
 *     {"key":"zone","version":3,"size":0}                          deleted
 * {"v":2,"product":"shop","after":"","recent":4}   only those stored in the last 4 s
 * {"v":2,"product":"shop","keys":["web"]}  the newest versions; not all if they are long
 *     {"key":"web","version":7,"signature":"…"}
 *     {"port":80}                                                  the content; null if deleted
 * {"v":2,"product":"shop","set":{"key":"change.set.3fa9c2d1.200","after":""}}
 *                                          as for keys, if the node has the whole set
 *
 * {"v":2,"product":"shop","offered":{"key":"web","version":8,"sha256":"…"}}
 *     {"key":"web","version":8}                                    not published yet
 *     {"port":81}
 * }</pre>
 *
 * <p>On an error, the response is {@code {"error":"…"}}.
 */
public final class PeerClient {
  static final String PATH = "/v1";
  static final int VERSION = 2;

  /** The field in a request for several keys that says that they will be stored together. */
  static final String WHOLE = "whole";

  static final String RECENT = "recent";

  /**
   * Maximum size of a response before encryption, sufficient for the longest content and its header
   * line.
   */
  static final int MAX_REPLY_BYTES = Update.MAX_FILE_BYTES + 64 * 1024;

  /**
   * A key on another node. Immutable.
   *
   * @param size the size of the content in bytes
   * @param signature the signature of the version, if the peer uses the legacy format
   * @param order the order of the JSON fields; see {@link Update#order}
   */
  public record RemoteKey(
      String name, Version revision, long size, Optional<String> signature, String order) {
    /** Creates a key whose JSON fields are sorted by name or have an unknown order. */
    public RemoteKey(String name, Version revision, long size, Optional<String> signature) {
      this(name, revision, size, signature, "");
    }

    /** Returns whether this version replaces the local entry, by the rule of {@link Update}. */
    boolean replaces(Entry mine) {
      return revision.isNewerThan(mine.version())
          || (revision.equals(mine.version()) && order.compareTo(mine.order()) > 0);
    }
  }

  private final MessageCipher cipher;
  private final MessageCipher legacyCipher;

  /** The peers that support only {@link LegacyPeerFormat}. */
  private final Set<InetSocketAddress> legacyPeers = ConcurrentHashMap.newKeySet();

  private final BlockingHttpClient http;

  /** Creates a client with a timeout of 10 s for each request. */
  public PeerClient(PeerSecret secret) {
    this(secret, Duration.ofSeconds(10));
  }

  PeerClient(PeerSecret secret, Duration timeout) {
    this.cipher = new MessageCipher(secret);
    this.legacyCipher = LegacyPeerFormat.cipher(secret);
    this.http = new BlockingHttpClient(MAX_REPLY_BYTES + MessageCipher.OVERHEAD, timeout);
  }

  /**
   * Uses the legacy format for further requests to a peer. Otherwise the peer would reject the
   * first request and log a warning about a wrong secret.
   */
  void useLegacyFormat(InetSocketAddress peer) {
    legacyPeers.add(peer);
  }

  /**
   * Returns the next page of a node's keys of a product, sorted by name.
   *
   * @param after the last key of the previous page, or {@code ""} for the first page
   * @return the keys; empty if there are no more
   * @throws PeerException if there is no valid response
   */
  List<RemoteKey> keys(InetSocketAddress peer, String product, String after)
      throws InterruptedException {
    return keys(peer, product, after, 0);
  }

  /** Like the other method, but lets the node omit older versions, unless the time is 0. */
  List<RemoteKey> keys(InetSocketAddress peer, String product, String after, long recentSeconds)
      throws InterruptedException {
    JsonObject.Builder request = message(product, "after", JsonValue.of(after));
    if (recentSeconds > 0) {
      request.put(RECENT, recentSeconds);
    }
    return request(
        peer,
        product,
        () -> {
          List<RemoteKey> keys = new ArrayList<>();
          for (byte[] line : lines(peer, request)) {
            JsonValue in = JsonValue.parse(line);
            long version = in.required("version").asLong();
            Optional<JsonValue> sha256 = in.member("sha256");
            Version revision =
                sha256.isPresent()
                    ? new Version(version, false, sha256.get().asText())
                    : Version.ofDeletion(version);
            long size = in.required("size").asLong();
            String order = Json.text(in, "order");
            String name = in.required("key").asText();
            keys.add(new RemoteKey(name, revision, size, Optional.empty(), order));
          }
          return inOrder(keys, after);
        },
        () -> inOrder(LegacyPeerFormat.keys(legacyConnection(peer), product, after), after));
  }

  private static List<RemoteKey> inOrder(List<RemoteKey> keys, String after) {
    String last = after;
    for (RemoteKey key : keys) {
      if (NameRules.requireLegal("key", key.name()).compareTo(last) <= 0) {
        throw new IllegalArgumentException("keys out of order");
      }
      last = key.name();
    }
    return keys;
  }

  /**
   * Returns a node's newest versions of the given keys.
   *
   * @return the updates, omitting keys that the node does not have and trailing keys that exceed
   *     the size limit
   * @throws PeerException if there is no valid response
   */
  public List<Update> updates(InetSocketAddress peer, String product, List<RemoteKey> keys)
      throws InterruptedException {
    return request(
        peer,
        product,
        () -> {
          JsonArray names = JsonArray.ofTexts(keys.stream().map(RemoteKey::name).toList());
          JsonObject.Builder request = message(product, "keys", names);
          return updates(
              product, lines(peer, keys.size() > 1 ? request.put(WHOLE, true) : request));
        },
        () -> LegacyPeerFormat.updates(legacyConnection(peer), product, keys));
  }

  private static List<Update> updates(String product, List<byte[]> lines) {
    List<Update> updates = new ArrayList<>();
    for (int i = 0; i + 1 < lines.size(); i += 2) {
      JsonValue head = JsonValue.parse(lines.get(i));
      JsonValue content = JsonValue.parse(lines.get(i + 1));
      updates.add(
          Update.of(
                  new Key(product, head.required("key").asText()),
                  head.required("version").asLong(),
                  content.isNull() ? Optional.empty() : Optional.of(content.asObject()))
              .withSignature(head.member("signature").map(JsonValue::asText))
              .with(Authorship.of(head)));
    }
    return updates;
  }

  /**
   * Returns the next versions of a change set, sorted by name.
   *
   * @param set see {@link ChangeSetId#key}
   * @param after the last key of the previous page, or {@code ""} for the first page
   * @return the updates; empty if the node does not have all versions of the set
   * @throws PeerException if there is no valid response
   */
  List<Update> set(InetSocketAddress peer, Key set, String after) throws InterruptedException {
    JsonValue wanted = JsonObject.builder().put("key", set.name()).put("after", after).build();
    return request(
        peer,
        set.product(),
        () -> updates(set.product(), lines(peer, message(set.product(), "set", wanted))),
        List::of);
  }

  /**
   * Fetches an unpublished version that a node offers.
   *
   * @throws PeerException if there is no valid response, or the content does not match the version
   */
  Update offered(InetSocketAddress peer, Key key, Version version) throws InterruptedException {
    return request(
        peer,
        key.product(),
        () -> {
          JsonObject wanted =
              JsonObject.builder()
                  .put("key", key.name())
                  .put("version", version.number())
                  .put("sha256", version.sha256())
                  .build();
          List<byte[]> lines = lines(peer, message(key.product(), "offered", wanted));
          if (lines.size() != 2) {
            throw new IllegalArgumentException(lines.size() + " lines");
          }
          JsonObject content = JsonValue.parse(lines.get(1)).asObject();
          Update update = Update.of(key, version.number(), content);
          if (!update.version().equals(version)) {
            throw new IllegalArgumentException("the content does not match " + version);
          }
          return update;
        },
        () -> {
          throw new ForbiddenException(); // The legacy format has no such request.
        });
  }

  /** Sends requests to a peer and reads the responses. */
  private interface Request<T> {
    T send() throws IOException, InterruptedException;
  }

  /** Thrown if the peer has a different secret or does not support this format. */
  private static final class ForbiddenException extends IOException {
    ForbiddenException() {
      super("request rejected; configure the same peer secret on both nodes");
    }
  }

  /**
   * Sends a request in the format that the peer supports.
   *
   * @param legacy the equivalent request in {@link LegacyPeerFormat}
   */
  private <T> T request(
      InetSocketAddress peer, String product, Request<T> newest, Request<T> legacy)
      throws InterruptedException {
    String problem;
    Exception cause;
    try {
      if (legacyPeers.contains(peer)) {
        return legacy.send();
      }
      try {
        return newest.send();
      } catch (ForbiddenException e) {
        T reply = legacy.send();
        legacyPeers.add(peer);
        return reply;
      }
    } catch (JsonException | IllegalArgumentException | RejectedException e) {
      problem = "invalid response: " + e.getMessage();
      cause = e;
    } catch (IOException e) {
      legacyPeers.remove(peer); // The peer may have been upgraded.
      problem = e.getMessage() == null ? e.toString() : e.getMessage();
      cause = e;
    }
    throw new PeerException(
        "cannot fetch configuration of %s from peer %s: %s".formatted(product, text(peer), problem),
        cause);
  }

  /** Sends a request with one additional JSON field, and returns the lines of the response. */
  private static JsonObject.Builder message(String product, String name, JsonValue value) {
    return JsonObject.builder().put("v", VERSION).put("product", product).put(name, value);
  }

  private List<byte[]> lines(InetSocketAddress peer, JsonObject.Builder message)
      throws IOException, InterruptedException {
    byte[] reply = send(peer, cipher, message.build().compact().getBytes(StandardCharsets.UTF_8));
    List<byte[]> lines = lines(reply);
    if (lines.size() == 1) {
      Optional<JsonValue> error = JsonValue.parse(lines.get(0)).member("error");
      if (error.isPresent()) {
        throw new IOException(error.get().asText());
      }
    }
    return lines;
  }

  private LegacyPeerFormat.Connection legacyConnection(InetSocketAddress peer) {
    return request -> send(peer, legacyCipher, request);
  }

  private byte[] send(InetSocketAddress peer, MessageCipher with, byte[] content)
      throws IOException, InterruptedException {
    byte[] request = with.request(content);
    byte[] reply;
    try {
      reply = with.openReply(http.send(peer, text(peer), "POST", PATH, request), request);
    } catch (BlockingHttpClient.StatusException e) {
      if ("".equals(e.getMessage())) { // A peer at its connection limit closes slow connections.
        throw new EOFException("the connection was closed without a response");
      }
      throw e.isForbidden || e.isRateLimited
          ? new ForbiddenException()
          : new ProtocolException("the address is not a serf-handler peer port");
    }
    if (reply == null) { // The cipher also detects a truncated response.
      throw new IOException("response authentication failed");
    }
    return reply;
  }

  /** Returns whether a request failed as it does if the peer is overloaded. */
  static boolean suggestsOverload(RuntimeException failure) {
    Throwable cause = failure.getCause();
    return cause instanceof SocketTimeoutException
        || cause instanceof EOFException
        || (cause instanceof SocketException && !(cause instanceof ConnectException));
  }

  /** Returns an address as {@code 10.0.0.1:7947} or {@code [::1]:7947}. */
  static String text(InetSocketAddress address) {
    String text = address.toString();
    return text.substring(text.indexOf('/') + 1);
  }

  private static List<byte[]> lines(byte[] text) {
    List<byte[]> lines = new ArrayList<>();
    int start = 0;
    for (int i = 0; i < text.length; i++) {
      if (text[i] == '\n') {
        lines.add(Arrays.copyOfRange(text, start, i));
        start = i + 1;
      }
    }
    return lines;
  }
}
