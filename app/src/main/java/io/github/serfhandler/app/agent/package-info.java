/**
 * The daemon behind {@code agent}, {@code render} and {@code watch}, and its modules.
 *
 * <p>An {@code Agent} is one of the lists in {@code Modules}. Each module's constructor receives
 * its dependencies and a {@code Context} with the settings, {@code Scheduler} and {@code Timing}.
 * It adds listeners, problems, metrics and shutdown steps to the {@code Registry}, and conditions
 * to the {@code Readiness}, which tells systemd when a start or reload is complete.
 *
 * <p>{@code Registry.Stage} orders the listeners, and {@code Lifecycle.Part} the shutdown. {@code
 * Timing} holds the grace periods and delays that tests shorten with {@code ShortTiming}; commands
 * get it from their {@code Invocation}.
 */
@NullMarked
package io.github.serfhandler.app.agent;

import org.jspecify.annotations.NullMarked;
