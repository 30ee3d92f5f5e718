/**
 * Tracks the other nodes of the cluster and sends Serf queries to them.
 *
 * <p>{@code Queries} declares serf-handler's own queries, and {@code QueryModule} registers their
 * responders. Except for those about configuration, they bypass the handlers' queues, so scripts
 * cannot delay them.
 */
@NullMarked
package io.github.serfhandler.cluster;

import org.jspecify.annotations.NullMarked;
