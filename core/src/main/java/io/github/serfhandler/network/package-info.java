/**
 * The network interfaces through which other programs query the cluster: the Consul-compatible HTTP
 * API, DNS, metrics and the dashboard.
 */
@NullMarked
package io.github.serfhandler.network;

import org.jspecify.annotations.NullMarked;
