/** The filter language of Consul's HTTP API. */
@NullMarked
package io.github.serfhandler.network.api.filter;

import org.jspecify.annotations.NullMarked;
