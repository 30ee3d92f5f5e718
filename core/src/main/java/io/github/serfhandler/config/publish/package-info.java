/** Publishes new versions of keys: signs them and sends them to the cluster. */
@NullMarked
package io.github.serfhandler.config.publish;

import org.jspecify.annotations.NullMarked;
