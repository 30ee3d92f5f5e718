/** What this node knows about the other nodes, and the cluster queries with which it asks them. */
@NullMarked
package io.github.serfhandler.cluster;

import org.jspecify.annotations.NullMarked;
