/**
 * Rolling updates: a new version of a key is staged on one node, then on growing batches, and is
 * published only after all nodes have reported that they are healthy. {@link
 * io.github.serfhandler.rollout.Rollout} is the coordinator's side and {@link
 * io.github.serfhandler.rollout.RolloutParticipant} the participant's side. Both are state machines
 * without clock, threads or network. Called by {@code app}.
 */
@NullMarked
package io.github.serfhandler.rollout;

import org.jspecify.annotations.NullMarked;
