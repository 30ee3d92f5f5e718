package io.github.serfhandler.testing;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.gossip.PeerMessages;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testing.FrozenMessages.Message;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;

/**
 * The {@link PeerMessages} of one node in a captured cluster. A test passes it the messages of a
 * release, and reads what it sends. Thread-safe.
 */
public final class FrozenPeer {
  private static final String PREFIX = "node_peer ";

  private final BlockingQueue<String> sent = new LinkedBlockingQueue<>();
  private final PeerMessages messages =
      new PeerMessages(
          Scheduler.SYSTEM,
          (to, message) -> sent.add(new String(message, StandardCharsets.UTF_8)),
          node -> true);
  private final Snapshot snapshot;

  /** Creates the channel of the node {@code self}. */
  public FrozenPeer(String self, List<Member> members) {
    snapshot = new Snapshot(self, Catalog.of(members), View.EMPTY, Map.of());
    messages.update(snapshot);
  }

  /** Returns the channel for the code under test. */
  public PeerMessages messages() {
    return messages;
  }

  /** Returns the node's view of the cluster. */
  public Snapshot snapshot() {
    return snapshot;
  }

  /** Delivers a captured message. */
  public void receive(Message frozen) {
    assertThat(messages.received(frozen.bytes())).isTrue();
  }

  /** Delivers a message that was derived from a captured one. */
  public void receive(JsonObject message) {
    assertThat(messages.received((PREFIX + message.compact()).getBytes(StandardCharsets.UTF_8)))
        .isTrue();
  }

  /** Waits for the next message that the node sends, and returns its JSON. */
  public JsonObject nextSent() throws InterruptedException {
    return json(sent.take());
  }

  /** Returns the JSON of a captured message, with its sender and receiver exchanged. */
  public static JsonObject reversed(Message frozen) {
    JsonObject json = json(frozen.text());
    return json.with("by", json.required("to")).with("to", json.required("by"));
  }

  /** Returns the JSON of a message. */
  public static JsonObject json(String message) {
    assertThat(message).startsWith(PREFIX);
    return JsonValue.parse(message.substring(PREFIX.length())).asObject();
  }
}
