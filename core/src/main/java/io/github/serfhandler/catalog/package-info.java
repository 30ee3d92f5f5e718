/**
 * Derives products, services and instances from Serf members and their tags, and retains the last
 * known instances when most nodes fail at once. Performs no I/O.
 */
@NullMarked
package io.github.serfhandler.catalog;

import org.jspecify.annotations.NullMarked;
