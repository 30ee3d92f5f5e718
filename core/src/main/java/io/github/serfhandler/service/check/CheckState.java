package io.github.serfhandler.service.check;

import io.github.serfhandler.catalog.Listing;
import io.github.serfhandler.service.definition.LocalService;
import java.time.Instant;

/**
 * A snapshot of the state of a check. Immutable.
 *
 * @param serviceId the ID of the check's service
 * @param unmaskedOutput the last output in one line of at most 500 characters; empty before the
 *     first result. Only for privileged readers, see {@link CheckSecrets}
 * @param since when the check entered this status
 * @param problem why the check cannot run; empty if it can
 */
public record CheckState(
    CheckSpec check,
    String serviceId,
    HealthStatus status,
    String unmaskedOutput,
    Instant since,
    String problem) {
  /** Returns the masked output, which all local users and other nodes may read. */
  public String output() {
    return CheckSecrets.withoutValues(unmaskedOutput);
  }

  /** Omits the output, which may contain secrets. */
  @Override
  public String toString() {
    return check + ": " + status.word();
  }

  /**
   * Converts this state to Consul's representation, in which a check without a result is critical.
   */
  public Listing.Check listed(String notes, String shownOutput) {
    return new Listing.Check(
        check.id(),
        check.name(),
        check.kind().type(),
        (status == HealthStatus.PENDING ? HealthStatus.CRITICAL : status).word(),
        notes,
        shownOutput,
        LocalService.isNode(serviceId));
  }
}
