/** The daemon behind {@code agent}, {@code render} and {@code watch}, and its modules. */
@NullMarked
package io.github.serfhandler.app.agent;

import org.jspecify.annotations.NullMarked;
