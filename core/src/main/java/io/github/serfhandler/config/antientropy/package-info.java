/**
 * Anti-entropy, which makes all nodes converge on the newest configuration despite lost messages.
 * It uses periodic digests (Trickle, RFC 6206) and a hash tree to find differing keys, and needs
 * few repair messages in clusters of any size. It is a state machine without threads, sockets,
 * files or clock; the caller supplies the time, random numbers and received messages.
 */
@NullMarked
package io.github.serfhandler.config.antientropy;

import org.jspecify.annotations.NullMarked;
