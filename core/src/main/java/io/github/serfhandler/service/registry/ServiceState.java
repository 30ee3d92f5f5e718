package io.github.serfhandler.service.registry;

import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.Reason.Code;
import io.github.serfhandler.service.check.CheckSecrets;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.definition.LocalService;
import java.time.Instant;

/**
 * A snapshot of the state of a local service. Immutable.
 *
 * @param service the service, with its product if that is known
 * @param status the worst status of its checks
 * @param unmaskedReason why the service is unhealthy or out of rotation; otherwise empty. Only for
 *     privileged readers, see {@link CheckSecrets}
 * @param since when the service entered this status or was drained
 * @param drained whether the service is drained, which overrides its checks
 * @param failure the kind of the failure, if a check fails
 */
public record ServiceState(
    LocalService service,
    HealthStatus status,
    Reason unmaskedReason,
    Instant since,
    boolean drained,
    Code failure) {
  public ServiceState(
      LocalService service, HealthStatus status, Reason reason, Instant since, boolean drained) {
    this(service, status, reason, since, drained, Code.CHECK_FAILED);
  }

  /**
   * Returns the masked reason, which all local users and other nodes may read. The reason for a
   * drain is not masked, because it was written for them.
   */
  public String reason() {
    return maskedReason().text();
  }

  Reason maskedReason() {
    return unmaskedReason.code() == Code.OTHER
        ? Reason.other(CheckSecrets.withoutValues(unmaskedReason.verbatim()))
        : unmaskedReason;
  }

  /** Omits the reason, which may contain secrets. */
  @Override
  public String toString() {
    return service + ": " + status.word();
  }
}
