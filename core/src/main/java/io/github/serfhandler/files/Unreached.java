package io.github.serfhandler.files;

import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.Reason;
import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * The instances of a service that fail the checks of this node's load balancer, although their own
 * nodes consider them healthy. Immutable.
 *
 * @param service the service name with its product, as in {@code shop/web}
 * @param reasons the failure reason by the instance's node name; has at least one entry
 * @param isRejected whether the instances reject the check request itself, so that they stay in
 *     rotation unchecked
 */
public record Unreached(String service, SortedMap<String, Reason> reasons, boolean isRejected) {
  /**
   * @deprecated Use {@link Reason#code}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public static final String ANSWERS = "it answers ";

  public Unreached {
    reasons = Collections.unmodifiableSortedMap(new TreeMap<>(reasons));
  }

  /**
   * Returns a warning if the instances reject the check request. Unreachable instances are
   * evaluated elsewhere.
   */
  public Stream<Problem> rejection() {
    return !isRejected
        ? Stream.empty()
        : Stream.of(
            Problem.warning(ProblemCode.HAPROXY_CANNOT_CHECK, "HAProxy cannot check " + service)
                .because(
                    reasons.firstKey()
                        + ": "
                        + reasons.getOrDefault(reasons.firstKey(), Reason.NONE).text())
                .fix("set host (files.render) to a host name that the application accepts"));
  }
}
