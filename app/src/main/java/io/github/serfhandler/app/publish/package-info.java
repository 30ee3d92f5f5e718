/**
 * How commands publish configuration: they query the nodes for their versions, send an update, and
 * collect the confirmations.
 */
@NullMarked
package io.github.serfhandler.app.publish;

import org.jspecify.annotations.NullMarked;
