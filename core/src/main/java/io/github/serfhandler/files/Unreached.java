package io.github.serfhandler.files;

import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.legacy.LegacyReasons;
import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * The instances of a service whose checks by a load balancer of this node fail, although they work
 * for their own nodes. Immutable.
 *
 * @param service with its product, as in {@code shop/web}
 * @param reasons why, by the name of the instance's node; at least one
 * @param isRejected whether they reject the check as such, so that they are used without one
 */
public record Unreached(String service, SortedMap<String, String> reasons, boolean isRejected) {
  /** How a reason begins if the instance takes connections, and its answer is the fault. */
  public static final String ANSWERS = LegacyReasons.ANSWERS;

  public Unreached {
    reasons = Collections.unmodifiableSortedMap(new TreeMap<>(reasons));
  }

  /** Returns the problem if the check is rejected; what is not reached is weighed elsewhere. */
  public Stream<Problem> rejection() {
    return !isRejected
        ? Stream.empty()
        : Stream.of(
            Problem.warning(ProblemCode.HAPROXY_CANNOT_CHECK, "HAProxy cannot check " + service)
                .because(
                    reasons.firstKey()
                        + ": "
                        + LegacyReasons.readFailure(reasons.getOrDefault(reasons.firstKey(), ""))
                            .text())
                .fix("set host (files.render) to the name that the application accepts"));
  }
}
