/**
 * Publishes the configuration from a source to the cluster. A {@link
 * io.github.serfhandler.source.ConfigSource} lists its keys and reports their changes; this package
 * compares them with this node's replica, assigns versions and publishes. Called by the composition
 * root.
 */
@NullMarked
package io.github.serfhandler.source;

import org.jspecify.annotations.NullMarked;
