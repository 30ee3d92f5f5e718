package io.github.serfhandler.app.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.client.AgentStats;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class SerfScriptChecksTest {
  private static final Map<String, String> SCRIPT = Map.of("user:deploy", "deploy --token=hunter2");

  private static List<Findings.Check> check(String events, Map<String, String> scripts) {
    Findings found = new Findings();
    SerfScriptChecks.run(
        SettingsLoader.load(Map.of(), Map.of("--events", events)),
        new AgentStats(Map.of("event_handlers", scripts)),
        found);
    return found.list();
  }

  @Test
  void warnsWithoutQuotingTheScript() {
    assertThat(check("on", SCRIPT))
        .singleElement()
        .asString()
        .startsWith("warn handlers: ")
        .contains("event_handlers", "delay", "handlers.scripts")
        .doesNotContain("hunter2");
  }

  @Test
  void isSilentWithoutScriptsOrWithoutRecords() {
    assertThat(check("on", Map.of())).isEmpty();
    assertThat(check("off", SCRIPT)).isEmpty();
  }
}
