package io.github.serfhandler.service.check;

import io.github.serfhandler.service.definition.LocalService;
import java.lang.System.Logger.Level;
import java.util.function.BiConsumer;

/** Keeps the messages about one check from being logged at every run. Not thread-safe. */
public final class CheckLog {
  private String lastProblem = "";
  private boolean hasLoggedWarning;

  /** Records why the check cannot run, and returns whether that differs from the last reason. */
  public boolean isNewProblem(String problem) {
    boolean isNew = !problem.isEmpty() && !problem.equals(lastProblem);
    lastProblem = isNew ? problem : lastProblem;
    return isNew;
  }

  /**
   * At the first warning, logs that it leaves the instance in rotation, and how to change that.
   *
   * @param result the result after the check's option {@code warning} has been applied
   */
  public void warnOnce(
      LocalService service, CheckSpec spec, CheckResult result, BiConsumer<Level, String> log) {
    if (result.status() == HealthStatus.WARNING
        && result.problem().isEmpty()
        && spec.kind() != CheckKind.ALIAS // The notice is logged for the aliased check.
        && !hasLoggedWarning) {
      hasLoggedWarning = true;
      CheckKind kind = spec.kind();
      String found = kind == CheckKind.RUN ? "exit status 1 (warning)" : "the status warning";
      log.accept(
          Level.WARNING,
          "check %s of %s has %s, which leaves the instance in rotation; to take it out of rotation, %s"
              .formatted(spec.id(), service, found, remedy(service, kind)));
    }
  }

  /**
   * Returns advice on turning a warning into a failure. The option {@code warning} exists only in
   * the settings file.
   */
  public static String remedy(LocalService service, CheckKind kind) {
    boolean isEndpoint = service.id().contains(":") && service.toString().endsWith(service.id());
    if (service.hasDerivedId() || (service.configured() && isEndpoint)) {
      return "add \"warning: fails\" to the check";
    }
    return switch (kind) {
      case RUN -> "make the program exit with status 2 instead of 1";
      case HTTP -> "make the service respond with status 503 instead of 429";
      default -> "report the status critical instead of warning";
    };
  }
}
