/**
 * Gives a new version of a key to one node first, then to more, and publishes it only after all of
 * them have said that it works. {@link io.github.serfhandler.cluster.rollout.Rollout} leads, {@link
 * io.github.serfhandler.cluster.rollout.RolloutParticipant} follows; both are state machines
 * without clock, threads and network. Called by {@code app}.
 */
@NullMarked
package io.github.serfhandler.cluster.rollout;

import org.jspecify.annotations.NullMarked;
