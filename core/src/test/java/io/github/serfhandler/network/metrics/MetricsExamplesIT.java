package io.github.serfhandler.network.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.exec.Program;
import io.github.serfhandler.exec.ProgramResult;
import io.github.serfhandler.exec.ProgramRunner;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks the examples for Prometheus and Grafana with the real promtool. */
class MetricsExamplesIT {
  private static final Path EXAMPLES = Path.of("../examples/prometheus");

  @TempDir Path folder;

  private static void promtool(String... arguments) throws Exception {
    List<String> command = new ArrayList<>(List.of("promtool"));
    command.addAll(List.of(arguments));
    ProgramResult result =
        new ProgramRunner().run(Program.of(command, Duration.ofMinutes(3)), ProgramRunner.NO_INPUT);
    assertThat(result.succeeded()).as("%s", result).isTrue();
  }

  @Test
  void alertsFireWhenTheyShould() throws Exception {
    Files.copy(
        EXAMPLES.resolve("serf-handler.rules.yml"), folder.resolve("serf-handler.rules.yml"));
    Path cases = folder.resolve("alerts.test.yml");
    try (InputStream in = getClass().getResourceAsStream("alerts.test.yml")) {
      long unused = Files.copy(Objects.requireNonNull(in), cases);
    }
    promtool("test", "rules", cases.toString());
  }

  @Test
  void dashboardHasValidQueries() throws Exception {
    StringBuilder rules = new StringBuilder("groups:\n- name: dashboard\n  rules:\n");
    JsonObject dashboard =
        JsonValue.parse(Files.readAllBytes(EXAMPLES.resolve("grafana-dashboard.json"))).asObject();
    for (JsonValue panel : dashboard.required("panels").asArray().elements()) {
      for (JsonValue target : panel.asObject().required("targets").asArray().elements()) {
        String query = target.asObject().required("expr").asText();
        assertThat(query).contains("serf_handler_");
        rules
            .append("  - record: query")
            .append("\n    expr: |-\n      ")
            .append(query.replace("$instance", ".*"))
            .append('\n');
      }
    }
    Path file = folder.resolve("dashboard.yml");
    Files.writeString(file, rules);
    promtool("check", "rules", file.toString());
  }
}
