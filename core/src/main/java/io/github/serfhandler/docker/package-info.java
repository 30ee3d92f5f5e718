/** Registers the containers of the local Docker daemon as services, according to their labels. */
@NullMarked
package io.github.serfhandler.docker;

import org.jspecify.annotations.NullMarked;
