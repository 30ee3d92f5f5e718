/**
 * The HTTP server of the process, on Jetty, and TLS from files. {@code api} and the peer port
 * register their routes here; the server is loaded only when a port is set.
 */
@NullMarked
package io.github.serfhandler.util.http;

import org.jspecify.annotations.NullMarked;
