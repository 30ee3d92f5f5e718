package io.github.serfhandler.cluster.status;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Problem.Severity;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.Reason.Code;
import io.github.serfhandler.service.DownReasons;
import io.github.serfhandler.util.Names;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/** Finds the services that were drained more than a day ago. Stateless. */
final class ForgottenDrains {
  private ForgottenDrains() {}

  /**
   * Returns one note for each drain that is more than a day old, naming its services.
   *
   * @param now the current time in epoch milliseconds
   */
  static List<Problem> of(Catalog catalog, DownReasons reasons, long now) {
    List<Problem> notes = new ArrayList<>();
    for (Node node : catalog.nodes()) {
      Map<String, Set<String>> byReason = new TreeMap<>();
      for (ServiceRegistration one :
          node.status() == MemberStatus.ALIVE ? node.down() : List.<ServiceRegistration>of()) {
        reasons
            .of(one.product(), one.service(), node.instance(one))
            .filter(reason -> isOld(reason, now))
            .ifPresent(
                reason ->
                    byReason
                        .computeIfAbsent(reason.text(), same -> new TreeSet<>())
                        .add(one.product() + "/" + one.service()));
      }
      byReason.forEach(
          (reason, names) ->
              notes.add(
                  Problem.of(
                          Severity.NOTE,
                          ProblemCode.DRAIN_FORGOTTEN,
                          "drained for more than a day: " + Names.of(names))
                      .because(reason)
                      .fix(
                          "if the drain is no longer needed, run on that node: serf-handler undrain"
                              + (names.size() == 1 && node.down().size() < node.services().size()
                                  ? " " + Names.of(names)
                                  : ""))
                      .on(List.of(node.name()))));
    }
    return notes;
  }

  private static boolean isOld(Reason reason, long now) {
    Instant since = reason.since();
    return reason.code() == Code.DRAINED
        && since != null
        && since.isBefore(Instant.ofEpochMilli(now).minus(Duration.ofDays(1)));
  }
}
