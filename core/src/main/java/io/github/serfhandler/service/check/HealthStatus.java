package io.github.serfhandler.service.check;

import java.util.Locale;

/** Whether a check passes, or whether a service works; from the best to the worst. */
public enum HealthStatus {
  /** It works. */
  PASSING,
  /** It works, but somebody should look at it. Counts as working. */
  WARNING,
  /** There is no result yet. */
  PENDING,
  /** It does not work. */
  CRITICAL;

  /** Returns the word that Consul and our own commands use: {@code passing}. */
  public String word() {
    return name().toLowerCase(Locale.ROOT);
  }
}
