/** Definitions of services, and how they are read from and written to Consul's formats. */
@NullMarked
package io.github.serfhandler.service.definition;

import org.jspecify.annotations.NullMarked;
