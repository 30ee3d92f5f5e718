/**
 * Collects problems into one list that {@code status}, {@code doctor}, the dashboard and the
 * metrics all display. Each component reports its own problems as objects.
 *
 * <p>{@code ProblemGracePeriod} suppresses brief problems, and {@code ProblemList} merges and sorts
 * the rest. The daemon evaluates that list whenever a source changes.
 */
@NullMarked
package io.github.serfhandler.problem;

import org.jspecify.annotations.NullMarked;
