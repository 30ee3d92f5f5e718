/**
 * Delivers Serf events to handlers. Under {@code agent}, {@link
 * io.github.serfhandler.handler.dispatch.AgentHandlers} keeps a queue for each handler. Under
 * {@code event}, {@link io.github.serfhandler.handler.dispatch.OneShotRun} calls the handlers for
 * the single event for which Serf started the process.
 *
 * <p>{@code AgentConnection} reads Serf's event stream. Its thread delivers direct messages and
 * member events itself, so their receivers must not block.
 */
@NullMarked
package io.github.serfhandler.handler.dispatch;

import org.jspecify.annotations.NullMarked;
