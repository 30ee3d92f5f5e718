package io.github.serfhandler.catalog;

import java.time.Instant;

/**
 * An instance that {@link MassLossGuard} keeps in the generated files although no alive node
 * announces it. Immutable.
 *
 * @param until when the instance is removed unless it returns
 * @param cause why the instance disappeared
 */
public record RetainedInstance(
    String product, String service, Instance instance, Instant until, GuardState.Cause cause) {

  /** Creates a retained instance whose node has failed. */
  public RetainedInstance(String product, String service, Instance instance, Instant until) {
    this(product, service, instance, until, GuardState.Cause.FAILED);
  }

  String serviceName() {
    return product + "/" + service;
  }

  @Override
  public String toString() {
    return serviceName() + " " + instance + " until " + until;
  }
}
