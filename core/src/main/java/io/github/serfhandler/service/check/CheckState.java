package io.github.serfhandler.service.check;

import io.github.serfhandler.catalog.Listing;
import io.github.serfhandler.service.definition.LocalService;
import java.time.Instant;

/**
 * The state of a check. Immutable.
 *
 * @param serviceId the ID of its service
 * @param unmaskedOutput the last result in one line, at most 500 characters; empty before the
 *     first. Only for privileged readers, see {@link CheckSecrets}
 * @param since when it got this status
 * @param problem why the check itself cannot run; otherwise empty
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

  /** Returns it as Consul lists it, where a check without a result is critical. */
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
