/**
 * Decides when the parts of the daemon run: threads, wake-ups, deadlines and retries (ADR 3).
 *
 * <p>The {@code Scheduler} gives a part its {@code Loop} or {@code WorkerThread}. {@code Reactions}
 * runs a task when its {@code Input} changes. {@code Locks} and {@code DiskAccess} assert the rules
 * for threads, which {@code Listeners} and {@code Deferral} help to follow.
 */
@NullMarked
package io.github.serfhandler.schedule;

import org.jspecify.annotations.NullMarked;
