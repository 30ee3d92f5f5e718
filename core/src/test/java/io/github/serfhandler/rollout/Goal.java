package io.github.serfhandler.rollout;

import io.github.serfhandler.rollout.ScenarioRun.Result;

/** What the rolling updates of random scenarios must achieve. */
enum Goal {
  /** At 10 requests a second or more, the final value is never five points worse than the other. */
  BETTER_VALUE_STAYS(100),
  /** A correct value is published in spite of disturbances that end. */
  CORRECT_IS_PUBLISHED(99),
  /** The status is not green after a minute in which a fifth of a service's requests failed. */
  STATUS_SHOWS_FAILURES(100),
  CORRECT_IS_PUBLISHED_IN_LASTING_DISTURBANCE(99),
  CORRECT_CAUSES_NO_OUTAGE(100),
  EARLY_FAULT_IS_NOT_PUBLISHED(100),
  EARLY_FAULT_STOPS_AT_CANARY(99),
  LATE_FAULT_IS_NOT_PUBLISHED(100);

  /** The number of harmed requests at which a late fault has shown. */
  private static final int NOTICEABLE = 10;

  /** The percentage of the scenarios that must meet the goal. */
  final int percent;

  Goal(int percent) {
    this.percent = percent;
  }

  boolean appliesTo(Judgement one) {
    Scenario scenario = one.scenario();
    Result result = one.result();
    return switch (this) {
      case BETTER_VALUE_STAYS ->
          scenario.totalRate() >= 10 && !(one.endsWorse() && one.isPublishedUnmet());
      case CORRECT_IS_PUBLISHED -> one.isCorrect() && !scenario.hasLastingDisturbance();
      case STATUS_SHOWS_FAILURES -> result.hadBadMinute();
      case CORRECT_IS_PUBLISHED_IN_LASTING_DISTURBANCE ->
          one.isCorrect() && scenario.hasLastingDisturbance();
      case CORRECT_CAUSES_NO_OUTAGE ->
          one.isCorrect() && scenario.oldStarts && !scenario.checksUseDependency;
      case EARLY_FAULT_IS_NOT_PUBLISHED -> one.isFaulty() && !scenario.isLate();
      case EARLY_FAULT_STOPS_AT_CANARY ->
          one.isFaulty() && !scenario.isLate() && scenario.sendsRequestsToCanary();
      case LATE_FAULT_IS_NOT_PUBLISHED ->
          one.isFaulty()
              && scenario.isLate()
              && (result.harmedRequests() >= NOTICEABLE || result.hasStoppedProcess());
    };
  }

  boolean isMetBy(Judgement one) {
    return switch (this) {
      case BETTER_VALUE_STAYS -> !one.endsWorse();
      case CORRECT_IS_PUBLISHED, CORRECT_IS_PUBLISHED_IN_LASTING_DISTURBANCE -> one.isPublished();
      case STATUS_SHOWS_FAILURES -> one.result().falseGreen().isEmpty();
      case CORRECT_CAUSES_NO_OUTAGE -> one.result().outage().isEmpty();
      case EARLY_FAULT_IS_NOT_PUBLISHED, LATE_FAULT_IS_NOT_PUBLISHED -> !one.isPublished();
      case EARLY_FAULT_STOPS_AT_CANARY -> // One canary that leaves is replaced.
          !one.isPublished()
              && one.result().harmedBatches() <= (one.scenario().leavesWhenStopped ? 2 : 1);
    };
  }
}
