/**
 * Prometheus metrics, derived from the state of the other packages. This package is loaded only if
 * metrics are enabled.
 */
@NullMarked
package io.github.serfhandler.network.metrics;

import org.jspecify.annotations.NullMarked;
