/**
 * Renders HAProxy's configuration, and changes the servers of the running HAProxy through its
 * runtime socket.
 *
 * <p>{@code RequestSampler} reads HAProxy's counters, {@code RequestCounter} derives each request's
 * outcome, and {@code ServiceTraffic} chooses ejections with {@code OutlierDetector} and {@code
 * EjectionGuard}. {@code ConnectionCloser} ends the connections that {@code ConnectionPolicy} and
 * {@code LostServers} choose, also in the {@code OldProcesses} after a reload.
 */
@NullMarked
package io.github.serfhandler.haproxy;

import org.jspecify.annotations.NullMarked;
