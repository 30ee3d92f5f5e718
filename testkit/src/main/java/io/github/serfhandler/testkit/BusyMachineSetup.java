package io.github.serfhandler.testkit;

import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.Locale;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/** Prepares the JVM of the tests for a busy machine. JUnit loads it automatically. Stateless. */
public final class BusyMachineSetup implements BeforeAllCallback {
  @Override
  public void beforeAll(ExtensionContext context) {
    // The default of 10 s is too short.
    Awaitility.setDefaultTimeout(Duration.ofMinutes(2));
    loadDateNames();
  }

  /**
   * The JDK's HTTP server, which many tests use, loads the names of days, months and time zones for
   * its first response. On a busy machine that takes seconds, and the code under test would time
   * out.
   */
  private static void loadDateNames() {
    DateTimeFormatter.ofPattern("EEE, dd MMM yyyy HH:mm:ss zzz", Locale.US)
        .withZone(ZoneId.of("GMT"))
        .formatTo(Instant.EPOCH, new StringBuilder());
  }
}
