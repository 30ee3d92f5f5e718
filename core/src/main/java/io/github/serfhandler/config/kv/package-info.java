/** How the pairs of Consul's key-value API are stored as configuration keys. */
@NullMarked
package io.github.serfhandler.config.kv;

import org.jspecify.annotations.NullMarked;
