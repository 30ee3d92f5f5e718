/** The names that settings, flags and variables had in older releases. */
@NullMarked
package io.github.serfhandler.app.settings.legacy;

import org.jspecify.annotations.NullMarked;
