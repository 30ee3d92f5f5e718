package io.github.serfhandler.gossip;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.util.RateLimiter;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiConsumer;
import java.util.function.Predicate;

/**
 * Sends requests and responses directly to single nodes, for matters that do not need a broadcast.
 * Thread-safe. A message can be lost, and any member can send one under any name.
 *
 * <pre>{@code
 * node_peer {"by": "web1", "to": "lb1", "topic": "digest", "body": …}
 * }</pre>
 *
 * <p>Earlier releases with service records ignore these messages.
 */
public final class PeerMessages {
  /** No message about service records starts with these bytes, which are not valid deflate data. */
  private static final byte[] PREFIX = "node_peer ".getBytes(UTF_8);

  private static final int MAX_BYTES = 256 << 10;
  private static final int READ_BYTES_PER_SECOND = 1 << 20;

  /** Fixed cost of a message for rate limiting, in bytes, which also bounds the responses. */
  private static final int MESSAGE_OVERHEAD = 2000;

  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.cluster");

  private final Scheduler scheduler;
  private final BiConsumer<List<Member>, byte[]> transport;
  private final Predicate<Node> isPeer;
  private final Map<String, BiConsumer<String, JsonValue>> receivers = new ConcurrentHashMap<>();
  private volatile Snapshot snapshot = Snapshot.of(View.EMPTY);

  /** Confined to the thread that receives messages. */
  private final RateLimiter reading;

  /**
   * Creates a channel that knows no members yet.
   *
   * @param isPeer returns whether a member may understand these messages
   */
  public PeerMessages(
      Scheduler scheduler, BiConsumer<List<Member>, byte[]> transport, Predicate<Node> isPeer) {
    this.scheduler = scheduler;
    this.reading =
        RateLimiter.perSecond(READ_BYTES_PER_SECOND, Duration.ofSeconds(4), scheduler.nanoTime());
    this.transport = transport;
    this.isPeer = isPeer;
  }

  /** Returns a channel without peers, for a process that exchanges no direct messages. */
  public static PeerMessages none() {
    return new PeerMessages(Scheduler.SYSTEM, (members, message) -> {}, node -> false);
  }

  /** Updates the members. */
  public void update(Snapshot next) {
    snapshot = next;
  }

  /** Returns the other alive members that may understand these messages. */
  public List<Node> peers() {
    Snapshot seen = snapshot;
    return seen.catalog().nodes().stream()
        .filter(node -> node.status() == MemberStatus.ALIVE && !node.name().equals(seen.self()))
        .filter(isPeer)
        .toList();
  }

  /** Returns whether a member may understand these messages. */
  public boolean isPeer(Node node) {
    return isPeer.test(node);
  }

  /**
   * Sets the receiver of a topic, which gets the sender's name and the body. It must not block, and
   * throws a {@link JsonException} for an invalid body.
   */
  public void subscribe(String topic, BiConsumer<String, JsonValue> receiver) {
    receivers.put(topic, receiver);
  }

  /** Sends a message to a member. Does not block. */
  public void send(String to, String topic, JsonValue body) {
    Snapshot seen = snapshot;
    JsonObject json =
        JsonObject.builder()
            .put("by", seen.self())
            .put("to", to)
            .put("topic", topic)
            .put("body", body)
            .build();
    byte[] message = (new String(PREFIX, UTF_8) + json.compact()).getBytes(UTF_8);
    seen.node(to).ifPresent(node -> transport.accept(List.of(node.member()), message));
  }

  /** Passes a direct message to its receiver. Returns false if it does not belong to this class. */
  public boolean received(byte[] payload) {
    int start = PREFIX.length;
    if (payload.length < start || !Arrays.equals(payload, 0, start, PREFIX, 0, start)) {
      return false;
    }
    long now = scheduler.nanoTime();
    if (payload.length <= MAX_BYTES && reading.waitAt(now) == 0) {
      reading.add(payload.length + MESSAGE_OVERHEAD, now);
      try {
        dispatch(JsonValue.parse(Arrays.copyOfRange(payload, start, payload.length)));
      } catch (JsonException e) {
        LOG.log(Level.DEBUG, "ignoring a direct message: " + e.getMessage());
      }
    }
    return true;
  }

  private void dispatch(JsonValue message) {
    Snapshot seen = snapshot;
    String by = message.required("by").asText();
    BiConsumer<String, JsonValue> receiver = receivers.get(message.required("topic").asText());
    // Without the addressee, one broadcast could make all nodes respond.
    if (receiver != null
        && message.required("to").asText().equals(seen.self())
        && seen.node(by).isPresent()) {
      receiver.accept(by, message.required("body"));
    }
  }
}
