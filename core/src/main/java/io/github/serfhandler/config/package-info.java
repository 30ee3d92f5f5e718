/**
 * The cluster's configuration: versions, signatures, messages, and this node's copy on disk.
 * Constructors and parsers throw {@link io.github.serfhandler.config.RejectedException} for invalid
 * values.
 */
@NullMarked
package io.github.serfhandler.config;

import org.jspecify.annotations.NullMarked;
