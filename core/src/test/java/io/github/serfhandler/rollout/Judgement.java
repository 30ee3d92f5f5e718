package io.github.serfhandler.rollout;

import io.github.serfhandler.rollout.Scenario.Fault;
import io.github.serfhandler.rollout.ScenarioRun.Result;

/**
 * The result of an update, and what each of its two values is worth to the clients.
 *
 * @param oldShare the percentage of requests that the old value serves; see {@link
 *     ScenarioRun#steadyShare}
 */
record Judgement(Result result, double oldShare, double newShare) {
  static Judgement of(Result result) {
    Scenario scenario = result.scenario();
    return scenario.rate == 0
        ? new Judgement(result, 100, 100)
        : new Judgement(
            result,
            ScenarioRun.steadyShare(scenario, /* isNew= */ false),
            ScenarioRun.steadyShare(scenario, /* isNew= */ true));
  }

  Scenario scenario() {
    return result.scenario();
  }

  boolean isPublished() {
    return result.isPublished();
  }

  /** Returns whether the final value serves five points fewer requests than the other would. */
  boolean endsWorse() {
    return (isPublished() ? oldShare - newShare : newShare - oldShare) >= 5;
  }

  /** Returns whether the value was published before it harmed any client or stopped a process. */
  boolean isPublishedUnmet() {
    return isPublished() && result.harmedRequests() == 0 && !result.hasStoppedProcess();
  }

  /** Equal shares are not enough, because a value may also be slow or stop a spare process. */
  boolean isCorrect() {
    return scenario().fault == Fault.NONE && newShare >= oldShare;
  }

  /** Returns whether a working value meets a fault that the gate could have seen. */
  boolean isFaulty() {
    return scenario().fault != Fault.NONE
        && !scenario().beginsInOutage()
        && !scenario().isHiddenByLongPolls()
        && !isPublishedUnmet();
  }

  @Override
  public String toString() {
    return "%s; the old value serves %.1f %%, the new one %.1f %%"
        .formatted(result, oldShare, newShare);
  }
}
