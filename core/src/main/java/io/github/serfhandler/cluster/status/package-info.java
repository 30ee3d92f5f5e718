/** The status of each node, and the problems of the cluster that follow from these statuses. */
@NullMarked
package io.github.serfhandler.cluster.status;

import org.jspecify.annotations.NullMarked;
