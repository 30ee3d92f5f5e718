/**
 * Tests that the settings, commands and stored data of earlier releases still work. The reference
 * lists and data are in {@code compat/}.
 */
@NullMarked
package io.github.serfhandler.app.upgrade;

import org.jspecify.annotations.NullMarked;
