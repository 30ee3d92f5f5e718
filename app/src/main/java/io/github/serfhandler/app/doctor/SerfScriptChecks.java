package io.github.serfhandler.app.doctor;

import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.client.AgentStats;

/** Warns about scripts that the Serf agent runs itself, which block its event stream. Stateless. */
final class SerfScriptChecks {
  private SerfScriptChecks() {}

  /**
   * Adds the warning, unless this node receives no service records. Scripts are not quoted, because
   * they may contain secrets.
   */
  static void run(Settings settings, AgentStats agent, Findings found) {
    if (settings.value(SettingsTable.EVENTS) && !agent.section("event_handlers").isEmpty()) {
      found.warn(
          "handlers",
          "scripts in Serf's event_handlers delay incoming service records: the Serf agent delivers"
              + " no events while a script runs",
          "move the scripts to handlers.scripts");
    }
  }
}
