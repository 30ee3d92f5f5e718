/** Finds settings that are individually valid but overlap, are misspelled or have no effect. */
@NullMarked
package io.github.serfhandler.app.settings.validation;

import org.jspecify.annotations.NullMarked;
