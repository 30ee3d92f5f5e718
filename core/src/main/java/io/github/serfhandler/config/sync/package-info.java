/**
 * Keeps this node's configuration in sync with the other nodes. {@code ConfigSync} runs
 * anti-entropy over a Serf agent, and {@code PeerServer} and {@code PeerFetcher} transfer content
 * that is too long for gossip. Called by {@code app}.
 */
@NullMarked
package io.github.serfhandler.config.sync;

import org.jspecify.annotations.NullMarked;
