/**
 * The interfaces through which other programs read the cluster: Consul's HTTP API, DNS, metrics and
 * the dashboard.
 */
@NullMarked
package io.github.serfhandler.network;

import org.jspecify.annotations.NullMarked;
