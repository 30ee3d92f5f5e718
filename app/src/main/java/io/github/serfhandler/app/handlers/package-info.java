/**
 * Loads handlers and configuration sources from the user's jars, in addition to the built-in ones.
 */
@NullMarked
package io.github.serfhandler.app.handlers;

import org.jspecify.annotations.NullMarked;
