/**
 * Delivers Serf's events to handlers. In {@code agent}, {@link
 * io.github.serfhandler.handler.dispatch.AgentHandlers} has a queue for each handler; in {@code
 * event}, {@link io.github.serfhandler.handler.dispatch.OneShotRun} calls the handlers for the one
 * event that Serf has started the process for.
 */
@NullMarked
package io.github.serfhandler.handler.dispatch;

import org.jspecify.annotations.NullMarked;
