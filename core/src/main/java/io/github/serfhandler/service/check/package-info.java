/**
 * Health checks: their definitions, their probes, and the status that follows from their results.
 */
@NullMarked
package io.github.serfhandler.service.check;

import org.jspecify.annotations.NullMarked;
