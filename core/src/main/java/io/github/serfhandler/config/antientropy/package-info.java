/**
 * The algorithm that brings all nodes to the same newest configuration despite lost messages:
 * periodic digests (Trickle, RFC 6206), a search for different keys in a hash tree, and few repair
 * messages in clusters of any size. A state machine without threads, sockets, files and clock; the
 * caller passes time, random numbers and received messages.
 */
@NullMarked
package io.github.serfhandler.config.antientropy;

import org.jspecify.annotations.NullMarked;
