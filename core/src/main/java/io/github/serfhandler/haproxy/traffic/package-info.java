/**
 * Judges instances by the requests that a load balancer sends them. Nothing here uses a clock or a
 * socket: callers pass the counts, and the time in nanoseconds.
 */
@NullMarked
package io.github.serfhandler.haproxy.traffic;

import org.jspecify.annotations.NullMarked;
