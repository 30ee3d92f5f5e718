/**
 * Load control for Serf's gossip: the budget for the daemon's broadcasts, and the direct messages
 * that replace broadcasts where few nodes are concerned. Every subsystem that sends uses it.
 */
@NullMarked
package io.github.serfhandler.gossip;

import org.jspecify.annotations.NullMarked;
