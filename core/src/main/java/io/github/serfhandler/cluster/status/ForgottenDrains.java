package io.github.serfhandler.cluster.status;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.StateTag;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.Reason.Code;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.service.DownReasons;
import io.github.serfhandler.util.Names;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/** Reports drains as notes, so that they are not forgotten. Stateless. */
final class ForgottenDrains {
  private ForgottenDrains() {}

  /**
   * Returns one note for each drain, naming its services. The code changes after a day.
   *
   * @param reported the services whose recent drains another problem already shows
   * @param now the current time in epoch milliseconds
   */
  static List<Problem> of(Catalog catalog, DownReasons reasons, Set<String> reported, long now) {
    List<Problem> notes = new ArrayList<>();
    for (Node node : catalog.nodes()) {
      if (node.status() != MemberStatus.ALIVE
          || StateTag.isShuttingDown(node)
          || node.services().stream().noneMatch(ForgottenDrains::mayBeDrained)) {
        continue;
      }
      Function<ServiceRegistration, String> drainName = NamedInstance.drainNames(node);
      boolean isPartlyUp = node.down().size() < node.services().size();
      Map<Reason, Set<String>> byReason = new TreeMap<>(Comparator.comparing(Reason::text));
      for (ServiceRegistration one : node.services()) {
        Map<String, Reason> named = new TreeMap<>();
        if (one.down()) {
          reasons
              .of(one.product(), one.service(), node.instance(one))
              .ifPresent(reason -> named.put(drainName.apply(one), reason));
        } else if (mayBeDrained(one)) {
          NamedInstance.of(node.name(), one).forEach(id -> named.put(id.name(), id.reason()));
        }
        named.forEach((name, reason) -> {
          if (reason.code() == Code.DRAINED && (isOld(reason, now) || !reported.contains(name))) {
            byReason.computeIfAbsent(reason, same -> new TreeSet<>()).add(name);
          }
        });
      }
      byReason.forEach((reason, names) ->
          notes.add(
              Problem.note(
                      isOld(reason, now)
                          ? ProblemCode.DRAIN_FORGOTTEN
                          : ProblemCode.INSTANCE_DRAINED,
                      (isOld(reason, now) ? "drained for more than a day: " : "drained: ")
                          + Names.of(names))
                  .because(reason.text())
                  .fix(
                      "if the drain is no longer needed, run on that node: serf-handler undrain"
                          + (names.size() == 1 && isPartlyUp ? " " + Names.of(names) : ""))
                  .on(List.of(node.name()))
                  .found(startMillis(reason))));
    }
    return notes;
  }

  private static boolean mayBeDrained(ServiceRegistration service) {
    return service.down() || service.metadata().listing().entries().size() > 1;
  }

  /** Returns the start of a drain in epoch milliseconds, or 0 if it is unknown. */
  private static long startMillis(Reason reason) {
    Instant since = reason.since();
    // Another node can send any time, and toEpochMilli() would throw on overflow.
    return since == null ? 0 : TimeUnit.SECONDS.toMillis(Math.max(0, since.getEpochSecond()));
  }

  private static boolean isOld(Reason reason, long now) {
    Instant since = reason.since();
    Instant limit = Instant.ofEpochMilli(now - 1).minus(Duration.ofDays(1));
    return since != null
        && Reactions.isDue(TimeUnit.NANOSECONDS.convert(Duration.between(limit, since)));
  }
}
