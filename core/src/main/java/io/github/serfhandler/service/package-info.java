/**
 * The services of this node, from their definitions and health checks to their replication to other
 * nodes. This package has the cluster queries about them.
 */
@NullMarked
package io.github.serfhandler.service;

import org.jspecify.annotations.NullMarked;
