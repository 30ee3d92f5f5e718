/**
 * Messages about configuration in the formats of older releases. Only nodes that still run those
 * releases need them.
 */
@NullMarked
package io.github.serfhandler.config.legacy;

import org.jspecify.annotations.NullMarked;
