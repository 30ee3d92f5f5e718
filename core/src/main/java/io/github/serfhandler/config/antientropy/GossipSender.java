package io.github.serfhandler.config.antientropy;

import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.random.RandomGenerator;

/** Sends the messages of all products, within the {@link SendBudget}. Not thread-safe. */
final class GossipSender {
  private static final int MAX_SENT = 16;
  private static final long KEEP_SENT = 10_000_000_000L;

  final AntiEntropySettings settings;
  final GossipNetwork network;
  final RandomGenerator random;
  final SendBudget budget = new SendBudget(AntiEntropySettings.RATE);

  /** Digests that this node sent recently; Serf delivers them to this node, too. */
  private final ArrayDeque<SentDigest> sent = new ArrayDeque<>(2);

  private ResponseDelays delays;

  private record SentDigest(ByteBuffer payload, long at) {}

  GossipSender(AntiEntropySettings settings, GossipNetwork network, RandomGenerator random) {
    this.settings = settings;
    this.network = network;
    this.random = random;
    this.delays = ResponseDelays.of(settings, 1, random);
  }

  ResponseDelays delays() {
    return delays;
  }

  /** Sets the number of nodes. */
  void clusterSize(int nodes) {
    delays = ResponseDelays.of(settings, nodes, random);
  }

  /**
   * Returns when to try to send; {@code now} if sending is allowed now.
   *
   * @param inExchange whether this node is continuing an exchange. Other nodes wait for an
   *     additional delay, so that they do not all send as soon as the budget allows
   */
  long nextAttempt(long now, boolean inExchange) {
    if (budget.ownAt() > now) {
      return budget.ownAt();
    }
    long shared = budget.sharedAt(now, delays);
    if (shared <= now) {
      return now;
    }
    return shared + (inExchange ? delays.uniformDelay(delays.delay()) : delays.biasedDelay());
  }

  void sendDigest(byte[] payload, long now) {
    if (sent.size() == MAX_SENT) {
      SentDigest unused = sent.remove();
    }
    sent.add(new SentDigest(ByteBuffer.wrap(payload), now));
    budget.sent(now);
    network.digest(payload);
  }

  void sendRepair(String product, String key, long now) {
    budget.sent(now);
    network.repair(product, key);
  }

  /**
   * Returns whether a received digest was sent by this node. Digests of other nodes are charged to
   * the budget.
   */
  boolean isOwnDigest(byte[] payload, long now) {
    sent.removeIf(one -> now - one.at > KEEP_SENT);
    for (SentDigest one : sent) {
      if (one.payload.equals(ByteBuffer.wrap(payload))) {
        return sent.remove(one);
      }
    }
    budget.received(now);
    return false;
  }
}
