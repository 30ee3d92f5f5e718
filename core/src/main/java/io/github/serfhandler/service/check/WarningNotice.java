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
   * @param result after the option {@code warning} of the check was applied
   */
  public static void logOnce(
      LocalService service, CheckTracker check, CheckResult result, System.Logger log) {
    if (result.status() == HealthStatus.WARNING
        && result.problem().isEmpty()
        && check.spec.kind() != CheckKind.ALIAS // The check that it follows has the notice.
        && !check.hasLoggedWarning) {
      check.hasLoggedWarning = true;
      log.log(
          Level.WARNING,
          "check %s of %s warns, and a warning leaves the instance in rotation; to take it out of rotation, %s"
              .formatted(check.spec.id(), service, remedy(service, check.spec.kind())));
    }
  }

  /** Only the settings file has the option {@code warning}. */
  private static String remedy(LocalService service, CheckKind kind) {
    if (service.hasDerivedId()) {
      return "add \"warning: fails\" to the check";
    }
    return switch (kind) {
      case RUN -> "let the program exit with status 2 instead of 1";
      case HTTP -> "let the service respond with status 503 instead of 429";
      default -> "report the status critical instead of warning";
    };
  }
}
