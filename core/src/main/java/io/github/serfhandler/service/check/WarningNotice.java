package io.github.serfhandler.service.check;

import io.github.serfhandler.service.definition.LocalService;
import java.lang.System.Logger.Level;

/**
 * Logs once per check that a warning leaves the instance in rotation, and how to change that.
 * Stateless.
 */
public final class WarningNotice {
  private WarningNotice() {}

  /**
   * Logs the notice if this is the first warning of the check.
   *
   * @param result the result after the check's option {@code warning} has been applied
   */
  public static void logOnce(
      LocalService service, CheckTracker check, CheckResult result, System.Logger log) {
    if (result.status() == HealthStatus.WARNING
        && result.problem().isEmpty()
        && check.spec.kind() != CheckKind.ALIAS // The notice is logged for the aliased check.
        && !check.hasLoggedWarning) {
      check.hasLoggedWarning = true;
      CheckKind kind = check.spec.kind();
      String found = kind == CheckKind.RUN ? "exit status 1 (warning)" : "the status warning";
      log.log(
          Level.WARNING,
          "check %s of %s has %s, which leaves the instance in rotation; to take it out of rotation, %s"
              .formatted(check.spec.id(), service, found, remedy(service, kind)));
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
