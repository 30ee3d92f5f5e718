package io.github.serfhandler.cluster.status;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.reachability.ConsumerReports;
import io.github.serfhandler.cluster.status.ClusterProblems.Evidence;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemGracePeriod;
import io.github.serfhandler.problem.ProblemList;
import io.github.serfhandler.service.DownReasons;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongSupplier;

/**
 * Derives the cluster's problems from the member list and the responses of the nodes. The daemon
 * and the commands differ only in how they obtain these inputs. Not thread-safe.
 */
public final class ProblemAssembly {
  private final ProblemGracePeriod grace;

  /** The grace period does not apply to the problems that nodes report, which have had theirs. */
  public ProblemAssembly(Duration gracePeriod, LongSupplier nanoTime) {
    grace = new ProblemGracePeriod(gracePeriod, nanoTime);
  }

  /**
   * Returns the problems for {@link ProblemList#others}.
   *
   * @param ownReach this node's reachability problems, in case {@code uses} lacks its report
   */
  public List<Problem> assemble(
      Snapshot snapshot,
      KnownNodes known,
      DownReasons reasons,
      ClusterStatus status,
      ConsumerReports uses,
      List<Problem> ownReach,
      long now) {

    Evidence evidence = new Evidence(reasons, known, status.isFailedForOthers(snapshot.self()));

    List<Problem> reported =
        new ArrayList<>(status.problems(snapshot, name -> known.isRebooting(name, now)));
    ownReach.forEach(problem -> reported.add(problem.on(List.of(snapshot.self()))));
    List<Problem> all = new ArrayList<>(grace.lasting(ClusterProblems.of(snapshot, evidence, now)));
    all.addAll(uses.mergeProblems(reported));
    return all;
  }
}
