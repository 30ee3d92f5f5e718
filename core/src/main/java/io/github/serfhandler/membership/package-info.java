/** Join tokens, the gossip keyring and its rotation, and rejoining the cluster after an outage. */
@NullMarked
package io.github.serfhandler.membership;

import org.jspecify.annotations.NullMarked;
