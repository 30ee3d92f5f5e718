/** Formatting shared by several commands: diffs, node lists and shell quoting. */
@NullMarked
package io.github.serfhandler.app.text;

import org.jspecify.annotations.NullMarked;
