package io.github.serfhandler.network.ui;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.util.Utf8Buffer;

/** Shows tests in other packages what the dashboard receives. */
public final class DashboardOutput {
  private DashboardOutput() {}

  /** Returns the JSON of the verdicts. */
  public static String verdicts(Snapshot snapshot) {
    Utf8Buffer out = new Utf8Buffer();
    ServiceSections.verdicts(snapshot).writer().accept(out);
    return UTF_8.decode(out.bytes()).toString();
  }
}
