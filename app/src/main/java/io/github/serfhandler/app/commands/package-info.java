/** The commands: their help texts, and how each is assembled from the client and core modules. */
@NullMarked
package io.github.serfhandler.app.commands;

import org.jspecify.annotations.NullMarked;
