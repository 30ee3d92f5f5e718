/** The Serf tags in which a node announces its services. */
@NullMarked
package io.github.serfhandler.service.tags;

import org.jspecify.annotations.NullMarked;
