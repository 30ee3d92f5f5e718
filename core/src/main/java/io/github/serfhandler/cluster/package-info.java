/** Tracks the other nodes of the cluster and sends Serf queries to them. */
@NullMarked
package io.github.serfhandler.cluster;

import org.jspecify.annotations.NullMarked;
