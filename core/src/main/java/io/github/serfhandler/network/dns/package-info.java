/**
 * Serves DNS queries about the services and nodes of a snapshot. This is the only package that uses
 * the dnsjava library, which is loaded when the server starts.
 */
@NullMarked
package io.github.serfhandler.network.dns;

import org.jspecify.annotations.NullMarked;
