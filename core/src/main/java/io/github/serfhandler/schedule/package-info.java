/** Decides when the parts of the daemon run: threads, wake-ups, deadlines and retries (ADR 3). */
@NullMarked
package io.github.serfhandler.schedule;

import org.jspecify.annotations.NullMarked;
