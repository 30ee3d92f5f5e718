/** Records the changes that this node sees, for the command history, the dashboard and the log. */
@NullMarked
package io.github.serfhandler.history;

import org.jspecify.annotations.NullMarked;
