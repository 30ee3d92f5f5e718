/**
 * Keeps this node's configuration in sync with the other nodes. {@code ConfigSync} runs
 * anti-entropy over a Serf agent, and {@code PeerServer} and {@code PeerFetcher} transfer content
 * that is too long for gossip. Called by {@code app}.
 *
 * <p>{@code CatchUp} holds back writes until the node has compared itself with others. {@code
 * SetAnnouncer} announces a change set, {@code Puller} fetches it, and {@code Resigner} replaces
 * {@code StoredSignatures}.
 */
@NullMarked
package io.github.serfhandler.config.sync;

import org.jspecify.annotations.NullMarked;
