/**
 * Publishes service metadata as configuration keys, for nodes of older releases, which cannot read
 * service records.
 */
@NullMarked
package io.github.serfhandler.service.legacy;

import org.jspecify.annotations.NullMarked;
