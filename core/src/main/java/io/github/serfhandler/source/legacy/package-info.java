/** Support for configuration sources that were written for older releases. */
@NullMarked
package io.github.serfhandler.source.legacy;

import org.jspecify.annotations.NullMarked;
