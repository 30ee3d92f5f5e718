/**
 * The services of this node, from their definitions and health checks to their replication to other
 * nodes. This package itself contains the cluster queries about services.
 */
@NullMarked
package io.github.serfhandler.service;

import org.jspecify.annotations.NullMarked;
