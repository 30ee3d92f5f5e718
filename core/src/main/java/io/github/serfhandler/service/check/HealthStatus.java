package io.github.serfhandler.service.check;

import java.util.Locale;

/** The status of a check or a service. The constants are ordered from best to worst. */
public enum HealthStatus {
  /** Healthy. */
  PASSING,
  /** Degraded and in need of attention, but treated as healthy. */
  WARNING,
  /** There is no result yet. */
  PENDING,
  /** Unhealthy. */
  CRITICAL;

  /** Returns the name used by Consul and by serf-handler's commands, such as {@code passing}. */
  public String word() {
    return name().toLowerCase(Locale.ROOT);
  }

  /** Returns whether this status leaves an instance in rotation. */
  public boolean isHealthy() {
    return this == PASSING || this == WARNING;
  }
}
