/**
 * Rolling updates: a new version of a key is staged on one node, then on growing batches, and is
 * published only after all nodes have reported that they are healthy. {@link
 * io.github.serfhandler.rollout.Rollout} is the coordinator's side and {@link
 * io.github.serfhandler.rollout.RolloutParticipant} the participant's side. Both are state machines
 * without clock, threads or network. Called by {@code app}.
 *
 * <p>{@code BatchPlanner} chooses the batches, and {@code RolloutCoordinator} sends the messages.
 * {@code ReachabilityGate} asks the consumers, {@code RequestGate} judges what the load balancers
 * have seen, and {@code CommandGate} runs the operator's command. {@code RolloutQueue} coordinates
 * the changes of configuration sources.
 *
 * <p>On each node, {@code NodeRollouts} stages and rolls back a {@code CombinedUpdate} atomically,
 * and {@code HealthGate} judges the result from an immutable {@code HealthView}. A staged version
 * is in the visible file but not the history, so a node can roll back alone.
 */
@NullMarked
package io.github.serfhandler.rollout;

import org.jspecify.annotations.NullMarked;
