/**
 * Speaks the wire protocol of a Serf agent's gossip port, which memberlist defines: framing,
 * encryption, compression, pings and the exchange of member lists. Direct messages, joins and
 * {@code status} use it for what Serf's RPC does not offer. The protocol is not a stable interface,
 * so no other package encodes or decodes it.
 */
@NullMarked
package io.github.serfhandler.memberlist;

import org.jspecify.annotations.NullMarked;
