package io.github.serfhandler.app.cli;

import io.github.serfhandler.rollout.Rollout;
import io.github.serfhandler.service.replication.MissingRecords;
import io.github.serfhandler.source.directory.DirectorySource;
import java.time.Duration;

/**
 * The grace periods, delays and intervals of the daemon and the commands. Immutable.
 *
 * <p>The program always runs with {@link #DEFAULT}. A test passes shorter values to {@link Cli},
 * and each command gets them from its {@link Invocation}.
 *
 * @param retryGrace how long a problem that a retry may solve must last before it is reported
 * @param restartGrace how long a restart of the Serf agent may take before it is reported
 * @param overloadGrace how long gossip may be overloaded before that is reported
 * @param conflictGrace how long the labels of containers may conflict before that is reported
 * @param deploymentGrace how long changed settings may wait for a reload before that is reported
 * @param recordGrace how long the service record of a member may be missing before that is reported
 * @param errorRetry the delay before the next step after an internal error
 * @param keyRetry the minimum interval between two attempts with a new RPC key
 * @param watchResponseDelay how long {@code watch} delays a response to a query, so that an {@code
 *     agent} on the same node responds first
 * @param stagingDelay how long after startup a node that requires signatures stages no version
 * @param fileSettleTime how long a file of a watched directory must be unchanged before it is read
 * @param sourceDebounce how long a change in a source waits for others to join its rolling update
 * @param sourceSoak the soak time of a rolling update for a change in a source
 * @param rolloutRound the interval between the queries of a rolling update, from its first batch on
 * @param keyOverlap how long {@code rotate-keys} keeps the old key, for messages in transit and so
 *     that each daemon flushes the new key to disk first
 */
public record Timing(
    Duration retryGrace,
    Duration restartGrace,
    Duration overloadGrace,
    Duration conflictGrace,
    Duration deploymentGrace,
    Duration recordGrace,
    Duration errorRetry,
    Duration keyRetry,
    Duration watchResponseDelay,
    Duration stagingDelay,
    Duration fileSettleTime,
    Duration sourceDebounce,
    Duration sourceSoak,
    Duration rolloutRound,
    Duration keyOverlap) {
  public static final Timing DEFAULT =
      new Timing(
          Duration.ofSeconds(2),
          Duration.ofSeconds(5),
          Duration.ofSeconds(15),
          Duration.ofSeconds(15),
          Duration.ofMinutes(2),
          MissingRecords.GRACE_PERIOD,
          Duration.ofSeconds(1),
          Duration.ofMinutes(1),
          Duration.ofMillis(300),
          Duration.ofSeconds(10),
          DirectorySource.SETTLE_TIME,
          Duration.ofSeconds(1),
          Rollout.SOAK,
          Rollout.ROUND,
          Duration.ofSeconds(3));
}
