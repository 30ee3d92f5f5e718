/**
 * The HTTP server of the process, based on Jetty, and TLS contexts from PEM files. The package
 * {@code api} and the peer port register their routes here. The server is loaded only if a port is
 * configured.
 */
@NullMarked
package io.github.serfhandler.http;

import org.jspecify.annotations.NullMarked;
