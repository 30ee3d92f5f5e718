/** Consul's key-value API, on top of the published configuration. */
@NullMarked
package io.github.serfhandler.network.api.kv;

import org.jspecify.annotations.NullMarked;
