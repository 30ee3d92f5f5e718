package io.github.serfhandler.service.registry;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.gossip.PeerMessages;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.RateLimiter;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongSupplier;

/**
 * Carries the requests with which a load balancer asks the node of an instance to run its checks
 * now. A request is only a hint, and the checks decide. Thread-safe; no method blocks or touches a
 * file.
 *
 * <pre>{@code
 * "topic": "check", "body": {"instances": [{"service": "shop/web", "addr": "10.0.0.2", "port": 80}]}
 * }</pre>
 *
 * <p>A message is never acknowledged or retried. The first two messages to a node are sent at once.
 * Further ones are about 2 s apart, or 20 ms per member if that is longer. With 1,000 members, that
 * is 20 s, so a node receives 50 messages a second even if all members are load balancers. An
 * instance whose request has to wait is named in the next message to its node.
 */
public final class CheckRequests {
  private static final String TOPIC = "check";

  /** Slightly less than 2 s, so that a caller with a period of 1 s never waits for a third call. */
  private static final long NODE_INTERVAL_NANOS = Duration.ofMillis(1900).toNanos();

  private static final int NODE_BURST = 2;

  /** The average interval between the messages that one node sends or receives, at the limit. */
  private static final long MESSAGE_NANOS = Duration.ofMillis(20).toNanos();

  private static final int MESSAGE_BURST = 50;

  /** The instances per message, which then fits into one packet unless the names are very long. */
  private static final int MAX_INSTANCES = 8;

  private static final int MAX_WAITING = 1024;

  /** How often this node accepts a request for one of its instances. */
  private static final long ACCEPT_NANOS = Duration.ofMillis(500).toNanos();

  private static final long CLEANUP_NANOS = Duration.ofMinutes(1).toNanos();

  /** An instance, as a message names it. */
  private record Target(String service, String addr, long port) {
    static Target of(Instance instance) {
      return new Target(instance.source().path(), Addresses.text(instance.addr()), instance.port());
    }

    static Target parse(JsonValue json) {
      return new Target(
          json.required("service").asText(),
          json.required("addr").asText(),
          json.required("port").asLong());
    }

    JsonValue json() {
      return JsonObject.builder()
          .put("service", service)
          .put("addr", addr)
          .put("port", port)
          .build();
    }
  }

  /** The rate limit for another node, and its instances that wait for a message, oldest first. */
  private record Recipient(RateLimiter limit, Set<Target> waiting) {}

  private final LongSupplier nanoTime;
  private volatile Snapshot snapshot = Snapshot.of(View.EMPTY);
  private volatile PeerMessages messages = PeerMessages.none();
  private volatile Runnable listener = () -> {};

  @GuardedBy("this")
  private final RateLimiter sending;

  @GuardedBy("this")
  private final Map<String, Recipient> recipients = new HashMap<>();

  @GuardedBy("this")
  private final Map<Target, Long> acceptedAt = new HashMap<>();

  /** The instances of this node for the next call of {@link #take}. */
  @GuardedBy("this")
  private final Map<Target, ServiceRegistration> accepted = new HashMap<>();

  @GuardedBy("this")
  private long cleanedAt;

  CheckRequests(LongSupplier nanoTime) {
    long now = nanoTime.getAsLong();
    this.nanoTime = nanoTime;
    this.cleanedAt = now;
    this.sending = RateLimiter.every(MESSAGE_NANOS, MESSAGE_BURST, /* maxDebt= */ 0, now);
  }

  /** Sets the channel to other nodes. Without one, only this node's instances are checked. */
  public void attach(PeerMessages channel) {
    channel.subscribe(TOPIC, (by, body) -> received(body));
    messages = channel;
  }

  /** Sets the task that runs when {@link #take} has a new result. It must not block. */
  void onRequest(Runnable task) {
    listener = task;
  }

  void update(Snapshot next) {
    snapshot = next;
  }

  /**
   * Asks the node of an instance to check it now. A request can be lost or held back by a rate
   * limit, so call this method about once a second for as long as the suspicion lasts.
   */
  public void request(Instance instance) {
    Snapshot seen = snapshot;
    if (instance.node().equals(seen.self())) {
      accept(Target.of(instance));
    } else if (seen.node(instance.node()).filter(CheckRequests::mayReceive).isPresent()) {
      List<JsonValue> targets = nextMessage(instance, seen.catalog().nodes().size());
      if (!targets.isEmpty()) {
        JsonObject body = JsonObject.builder().put("instances", JsonArray.of(targets)).build();
        messages.send(instance.node(), TOPIC, body);
      }
    }
  }

  /** A release without service records would pass the message to the user's handlers. */
  private static boolean mayReceive(Node node) {
    return node.status() == MemberStatus.ALIVE && node.isRecorded();
  }

  /** Returns the instances to name in a message now; empty if no message is allowed. */
  private synchronized List<JsonValue> nextMessage(Instance instance, int members) {
    long now = nanoTime.getAsLong();
    cleanUp(now);
    long interval = Math.max(NODE_INTERVAL_NANOS, members * MESSAGE_NANOS);
    Recipient to =
        recipients.computeIfAbsent(
            instance.node(),
            node ->
                new Recipient(
                    RateLimiter.every(interval, NODE_BURST, /* maxDebt= */ 0, now),
                    new LinkedHashSet<>()));
    if (to.waiting.size() < MAX_WAITING) {
      to.waiting.add(Target.of(instance));
    }
    if (to.limit.waitAt(now) > 0 || sending.waitAt(now) > 0) {
      return List.of();
    }
    to.limit.add(1, now);
    sending.add(1, now);
    List<Target> targets = to.waiting.stream().limit(MAX_INSTANCES).toList();
    targets.forEach(to.waiting::remove);
    return targets.stream().map(Target::json).toList();
  }

  private void received(JsonValue body) {
    body.required("instances").asArray().elements().stream()
        .limit(MAX_INSTANCES)
        .map(Target::parse)
        .forEach(this::accept);
  }

  /** Accepts a request if it names a healthy instance of this node. */
  private void accept(Target target) {
    Snapshot seen = snapshot;
    Node self = seen.node(seen.self()).orElse(null);
    if (self == null) {
      return;
    }
    for (ServiceRegistration one : self.services()) {
      if (one.port() == target.port
          && !one.down()
          && Target.of(self.instance(one)).equals(target)
          && admit(target, one)) {
        listener.run();
      }
    }
  }

  private synchronized boolean admit(Target target, ServiceRegistration instance) {
    long now = nanoTime.getAsLong();
    cleanUp(now);
    Long last = acceptedAt.get(target);
    if (last != null && now - last < ACCEPT_NANOS) {
      return false;
    }
    acceptedAt.put(target, now);
    accepted.put(target, instance);
    return true;
  }

  @GuardedBy("this")
  private void cleanUp(long now) {
    if (now - cleanedAt >= CLEANUP_NANOS) {
      cleanedAt = now;
      recipients.values().removeIf(one -> one.limit.isFull(now));
      acceptedAt.values().removeIf(time -> now - time >= CLEANUP_NANOS);
      accepted.keySet().retainAll(acceptedAt.keySet());
    }
  }

  /** Returns the instances of this node whose checks were requested since the last call. */
  synchronized List<ServiceRegistration> take() {
    List<ServiceRegistration> instances = new ArrayList<>(accepted.values());
    accepted.clear();
    return instances;
  }
}
