/**
 * Consul's API over HTTP: catalog, health, key-value pairs, agent and status from the same snapshot
 * as the files, registration of this node's services, and Serf's cluster commands. {@code
 * app.agent} passes each snapshot to it.
 */
@NullMarked
package io.github.serfhandler.network.api;

import org.jspecify.annotations.NullMarked;
