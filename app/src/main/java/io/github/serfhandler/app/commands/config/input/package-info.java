/** Reads the files that {@code config publish} accepts. */
@NullMarked
package io.github.serfhandler.app.commands.config.input;

import org.jspecify.annotations.NullMarked;
