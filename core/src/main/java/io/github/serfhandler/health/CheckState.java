package io.github.serfhandler.health;

import io.github.serfhandler.catalog.Listing;
import java.time.Instant;

/**
 * The state of a check. Immutable.
 *
 * @param serviceId the ID of its service
 * @param output the last result in one line, at most 500 characters; empty before the first
 * @param since when it got this status
 * @param problem why the check itself cannot run; otherwise empty
 */
public record CheckState(
    CheckSpec check,
    String serviceId,
    HealthStatus status,
    String output,
    Instant since,
    String problem) {
  /** Returns the output for everybody, and for other nodes: its words, without values. */
  public String publicOutput() {
    return CheckSecrets.withoutValues(output);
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
