package io.github.serfhandler.app.agent;

import io.github.serfhandler.rollout.Rollout;
import java.time.Duration;

/**
 * The delays and intervals of an {@link Agent} and its modules. Immutable.
 *
 * @param retryGrace how long a problem that a retry may solve must last before it is reported
 * @param restartGrace how long a restart of the Serf agent may take before it is reported
 * @param overloadGrace how long gossip may be overloaded before that is reported
 * @param conflictGrace how long the labels of containers may conflict before that is reported
 * @param deploymentGrace how long changed settings may wait for a reload before that is reported
 * @param errorRetry the delay before the next step after an internal error
 * @param keyRetry the minimum interval between two attempts with a new RPC key
 * @param watchResponseDelay how long {@code watch} delays a response to a query, so that an {@code
 *     agent} on the same node responds first
 * @param stagingDelay how long after startup a node that requires signatures stages no version
 * @param sourceDebounce how long a change in a source waits for others to join its rolling update
 * @param sourceSoak the soak time of a rolling update for a change in a source
 */
public record Timing(
    Duration retryGrace,
    Duration restartGrace,
    Duration overloadGrace,
    Duration conflictGrace,
    Duration deploymentGrace,
    Duration errorRetry,
    Duration keyRetry,
    Duration watchResponseDelay,
    Duration stagingDelay,
    Duration sourceDebounce,
    Duration sourceSoak) {
  public static final Timing DEFAULT =
      new Timing(
          Duration.ofSeconds(2),
          Duration.ofSeconds(5),
          Duration.ofSeconds(15),
          Duration.ofSeconds(15),
          Duration.ofMinutes(2),
          Duration.ofSeconds(1),
          Duration.ofMinutes(1),
          Duration.ofMillis(300),
          Duration.ofSeconds(10),
          Duration.ofSeconds(1),
          Rollout.SOAK);
}
