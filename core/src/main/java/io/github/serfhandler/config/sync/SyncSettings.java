package io.github.serfhandler.config.sync;

import io.github.serfhandler.config.publish.Publisher;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Optional;

/**
 * The settings for configuration sync. Immutable.
 *
 * @param digestMax the maximum time between two digests of a product
 * @param limits the maximum message sizes
 * @param secret the secret of the peer port; empty if nothing is fetched from peers
 * @param listen the address of the peer port; empty if this node does not serve other nodes
 */
public record SyncSettings(
    Duration digestMax,
    Publisher.Limits limits,
    Optional<PeerSecret> secret,
    Optional<InetSocketAddress> listen) {}
