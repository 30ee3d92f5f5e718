/** The commands {@code config export} and {@code config import}, and their file formats. */
@NullMarked
package io.github.serfhandler.app.commands.config.backup;

import org.jspecify.annotations.NullMarked;
