/**
 * Collects the status of each node and derives the cluster's problems from it.
 *
 * <p>{@code ProblemAssembly} derives them from the member list and the responses to a status query.
 * The daemon gets the responses from {@code ClusterMonitor}, and the known nodes from {@code
 * NodeMemory}. Commands use {@code ClusterReport}, so they work without the daemon. They apply no
 * grace period to the member list, and omit the symptoms of a lost address or name conflict. For
 * {@code event} and cron, {@code DaemonlessNode} judges each command's {@code RunRecord}.
 */
@NullMarked
package io.github.serfhandler.cluster.status;

import org.jspecify.annotations.NullMarked;
