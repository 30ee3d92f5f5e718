/**
 * The registry of this node's services: who registered them, whether they are healthy or drained,
 * and what the node announces about them.
 */
@NullMarked
package io.github.serfhandler.service.registry;

import org.jspecify.annotations.NullMarked;
