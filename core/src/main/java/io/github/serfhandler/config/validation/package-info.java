/**
 * Validates configuration with a JSON Schema or an external program before it is stored, and runs
 * commands after it has changed.
 */
@NullMarked
package io.github.serfhandler.config.validation;

import org.jspecify.annotations.NullMarked;
