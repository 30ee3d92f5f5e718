/** The commands that set up a machine and manage the members and keys of the cluster. */
@NullMarked
package io.github.serfhandler.app.commands.setup;

import org.jspecify.annotations.NullMarked;
