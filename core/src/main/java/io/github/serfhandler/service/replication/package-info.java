/**
 * What the services of a node are, as one record that only this node writes, and how it reaches the
 * other nodes: by messages straight to their Serf agents.
 */
@NullMarked
package io.github.serfhandler.service.replication;

import org.jspecify.annotations.NullMarked;
