/** Readers for discovery state files in the formats of older releases. */
@NullMarked
package io.github.serfhandler.discovery.legacy;

import org.jspecify.annotations.NullMarked;
