/**
 * Join tokens, the gossip keyring and its rotation, and rejoining the cluster after an outage.
 *
 * <p>The commands {@code init}, {@code join} and {@code leave} write files and start units in a
 * {@code Transaction}, which undoes both on failure. {@code Reconnector} connects Serf to failed
 * members, {@code Rejoiner} to those that only {@code KnownNodes} remembers, and {@code
 * EphemeralReaper} removes ephemeral nodes. {@code AddressChoice} selects Serf's address, and
 * {@code IdentityGuard} keeps clones out.
 */
@NullMarked
package io.github.serfhandler.membership;

import org.jspecify.annotations.NullMarked;
