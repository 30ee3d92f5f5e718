/** The client with which commands reach the running daemon, and the routes that it calls. */
@NullMarked
package io.github.serfhandler.app.control;

import org.jspecify.annotations.NullMarked;
