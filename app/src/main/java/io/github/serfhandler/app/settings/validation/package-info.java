/** Finds settings that are valid one by one, but overlap, are misspelled or have no effect. */
@NullMarked
package io.github.serfhandler.app.settings.validation;

import org.jspecify.annotations.NullMarked;
