/**
 * Collects problems into one list that {@code status}, {@code doctor}, the dashboard and the
 * metrics all display. Each component reports its own problems as objects.
 */
@NullMarked
package io.github.serfhandler.problem;

import org.jspecify.annotations.NullMarked;
