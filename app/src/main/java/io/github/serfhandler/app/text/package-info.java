/** Parts of what several commands print: differences, lists of nodes, words of a shell. */
@NullMarked
package io.github.serfhandler.app.text;

import org.jspecify.annotations.NullMarked;
