/** Watches configuration sources, and publishes what differs from the cluster's configuration. */
@NullMarked
package io.github.serfhandler.source.watch;

import org.jspecify.annotations.NullMarked;
