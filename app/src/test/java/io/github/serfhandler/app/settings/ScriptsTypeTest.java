package io.github.serfhandler.app.settings;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.client.EventFilter;
import io.github.serfhandler.handler.ScriptSpec;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ScriptsTypeTest {
  @TempDir Path folder;

  @Test
  void acceptsLinesOfSerfsConfiguration() throws Exception {
    List<ScriptSpec> scripts =
        SettingsTable.HANDLERS_SCRIPTS
            .type()
            .parse("user:deploy=/x/deploy.sh\n\nmember-join,member-leave=A=b /x/m.sh\n/x/all.sh\n");
    assertThat(scripts)
        .containsExactly(
            ScriptSpec.of(EventFilter.parse("user:" + "deploy"), ScriptSpec.shell("/x/deploy.sh")),
            ScriptSpec.of(
                EventFilter.parse("member-join,member-leave"), ScriptSpec.shell("A=b /x/m.sh")),
            ScriptSpec.of(EventFilter.all(), ScriptSpec.shell("/x/all.sh")));
  }

  @Test
  void acceptsAMappingForAdditionalProperties() throws IOException {
    List<ScriptSpec> scripts =
        load("""
        handlers:
          scripts:
            - user:deploy=/x/deploy.sh
            - on: [query:load, query:disk]
              run: ["/x/my load.sh", "-v", ""]
              role: web
              timeout: 5m
              dir: /srv
              name: load
            - run: |
                cd /x
                make
        """)
            .value(SettingsTable.HANDLERS_SCRIPTS);
    assertThat(scripts).hasSize(3);
    ScriptSpec load = scripts.get(1);
    assertThat(load.on()).isEqualTo(EventFilter.parse("query:load,query:disk"));
    assertThat(load.argv()).containsExactly("/x/my load.sh", "-v", "");
    assertThat(load.role()).isEqualTo("web");
    assertThat(load.timeout()).contains(Duration.ofMinutes(5));
    assertThat(load.dir()).contains(Path.of("/srv"));
    assertThat(load.name()).isEqualTo("load");
    assertThat(scripts.get(2).argv()).containsExactly("/bin/sh", "-c", "cd /x\nmake\n");
    assertThat(scripts.get(2).role()).isEqualTo("default");
  }

  @Test
  void reportsTheLineAndTheFix() {
    assertThatThrownBy(() ->
            load(
                """
                handlers:
                  scripts:
                    - deploy=/x/deploy.sh
                    - run: /x
                      timeout: 5
                    - runs: /x
                    - role: web
                    - run: /x
                      on: [user, joins]
                    - run: /x
                      role: web:db
                """))
        .isInstanceOfSatisfying(
            SettingsException.class,
            e ->
                assertThat(e.problems())
                    .satisfiesExactly(
                        one -> assertThat(one).contains(":3: handlers.scripts: ", "*= before it"),
                        one ->
                            assertThat(one).contains(":5: handlers.scripts: timeout: ", "is not a"),
                        one ->
                            assertThat(one)
                                .contains(":6: ", "runs: unknown key; did you mean run?"),
                        one -> assertThat(one).contains(":7: ", "run: is missing; use"),
                        one ->
                            assertThat(one)
                                .contains(
                                    ":9: handlers.scripts: on: ", "'joins' is not an event type"),
                        one -> assertThat(one).contains(":10: ", "contains a colon")));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "- [a]|an entry is a list; use a string",
        "- *a|an alias (*) without",
        "- !x /x|YAML tags",
        "- {run: /x, run: /y}|run: is set twice",
        "- {run: {a: b}}|run: must be a list of the program and",
        "- {run: []}|run: the command is empty",
        "- {run: [[a]]}|an entry is not a string",
        "- {}|run: is missing",
        "- user:x=echo a: b|a string that contains a colon must be quoted",
        "- user: deploy=/x|a string that contains a colon must be quoted",
        "- user:deploy: /x|a string that contains a colon must be quoted",
        "- member-join: /x a=b|a string that contains a colon must be quoted"
      })
  void rejectsUnsupportedYaml(String item, String problem) {
    assertThatThrownBy(() -> load("handlers.scripts:\n" + item + "\n"))
        .isInstanceOf(SettingsException.class)
        .hasMessageContaining(":2: ")
        .hasMessageContaining(problem);
  }

  @Test
  void readsOneScriptPerLineFromTheEnvironment() {
    Settings settings =
        SettingsLoader.load(
            Map.of("SERF_HANDLER_HANDLERS_SCRIPTS", "query:load=uptime\n/x/all.sh\n"), Map.of());
    assertThat(settings.text(SettingsTable.HANDLERS_SCRIPTS))
        .isEqualTo("query:load=uptime\n/x/all.sh");
  }

  @Test
  void acceptsOnAsYaml11HasIt() throws IOException {
    Settings settings = load("handlers.scripts:\n- run: /x\n  true: user\n");
    assertThat(settings.text(SettingsTable.HANDLERS_SCRIPTS)).isEqualTo("user=/x");
  }

  @Test
  void showsAdditionalPropertiesInBrackets() throws IOException {
    Settings settings =
        load("handlers.scripts: [{run: [a, b], role: web, timeout: 5s, dir: /x, on: user}]\n");
    assertThat(settings.text(SettingsTable.HANDLERS_SCRIPTS))
        .isEqualTo("user=a b (role web) (timeout 5000ms) (in /x)");
  }

  private Settings load(String yaml) throws IOException {
    Path file = Files.writeString(folder.resolve("conf.yml"), yaml);
    return SettingsLoader.load(Map.of(), Map.of("--config", file.toString()));
  }
}
