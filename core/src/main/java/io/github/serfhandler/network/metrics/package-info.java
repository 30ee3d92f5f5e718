/** Metrics for Prometheus, from the state of the other packages. Loaded only if it is turned on. */
@NullMarked
package io.github.serfhandler.network.metrics;

import org.jspecify.annotations.NullMarked;
