/** Collects the status of each node and derives the cluster's problems from it. */
@NullMarked
package io.github.serfhandler.cluster.status;

import org.jspecify.annotations.NullMarked;
