package io.github.serfhandler.problem;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.github.serfhandler.problem.Problem.Severity;
import io.github.serfhandler.schedule.Reactions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class RecentIncidentsTest {
  private long now;
  private final RecentIncidents incidents = new RecentIncidents(() -> now);

  private void passMinutes(int minutes) {
    now += Duration.ofMinutes(minutes).toNanos();
  }

  @Test
  void showsALossAsAWarningAndAFallbackAsANote() {
    incidents.add(Incident.loss(ProblemCode.EVENTS_LOST, "lost", "password=secret"));
    incidents.add(Incident.fallback(ProblemCode.STATE_FILE_DAMAGED, "rebuilt", "password=secret"));
    assertThat(incidents.problems())
        .extracting(Problem::severity, Problem::code, Problem::text)
        .containsExactly(
            tuple(Severity.WARNING, ProblemCode.EVENTS_LOST, "lost"),
            tuple(Severity.NOTE, ProblemCode.STATE_FILE_DAMAGED, "rebuilt"));
    assertThat(incidents.problems().toString()).doesNotContain("secret");
  }

  @Test
  void showsAnIncidentUntilTenMinutesAfterItsLastOccurrence() {
    incidents.add(Incident.loss(ProblemCode.EVENTS_LOST, "lost", "first"));
    passMinutes(9);
    incidents.add(Incident.loss(ProblemCode.EVENTS_LOST, "lost", "second"));
    passMinutes(9);
    assertThat(incidents.problems()).hasSize(1);
    passMinutes(1);
    assertThat(incidents.problems()).isEmpty();
  }

  @Test
  void keepsALossVisibleBehindManyOtherIncidents() {
    for (int i = 0; i < 1000; i++) {
      incidents.add(Incident.fallback(ProblemCode.STATE_FILE_DAMAGED, "rebuilt " + i, ""));
    }
    incidents.add(Incident.loss(ProblemCode.EVENTS_LOST, "lost", ""));
    assertThat(incidents.problems())
        .hasSize(RecentIncidents.MAX_SUMMARIES + 2)
        .filteredOn(problem -> problem.severity() == Severity.WARNING)
        .extracting(Problem::code)
        .containsExactly(ProblemCode.MORE_INCIDENTS);
  }

  @Test
  void anIncidentWakesTheTaskThatReadsTheProblems() {
    List<Problem> seen = new ArrayList<>();
    Reactions tasks = new Reactions(() -> now, () -> {});
    tasks.add(
        "problems",
        Duration.ZERO,
        incidents.problemChanges(),
        () -> seen.addAll(incidents.problems()));
    tasks.run();
    incidents.add(Incident.loss(ProblemCode.EVENTS_LOST, "lost", ""));
    tasks.run();
    assertThat(seen).extracting(Problem::code).containsExactly(ProblemCode.EVENTS_LOST);
  }
}
