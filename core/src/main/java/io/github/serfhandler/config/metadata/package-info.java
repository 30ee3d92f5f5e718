/** Tags and metadata of services that are distributed as configuration keys. */
@NullMarked
package io.github.serfhandler.config.metadata;

import org.jspecify.annotations.NullMarked;
