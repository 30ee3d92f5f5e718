/**
 * Keeps this node's configuration in sync with the other nodes: {@code ConfigSync} runs the
 * convergence algorithm beside a Serf agent, {@code PeerServer} and {@code PeerFetcher} transfer
 * what is too long for gossip. Called by {@code app}.
 */
@NullMarked
package io.github.serfhandler.config.sync;

import org.jspecify.annotations.NullMarked;
