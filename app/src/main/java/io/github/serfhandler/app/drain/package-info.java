/** How {@code drain} and {@code undrain} wait until all nodes have applied a change. */
@NullMarked
package io.github.serfhandler.app.drain;

import org.jspecify.annotations.NullMarked;
