/** Reachability checks: whether the consumers of a service can connect to its instances. */
@NullMarked
package io.github.serfhandler.cluster.reachability;

import org.jspecify.annotations.NullMarked;
