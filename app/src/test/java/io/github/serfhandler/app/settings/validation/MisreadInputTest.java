package io.github.serfhandler.app.settings.validation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.app.settings.SettingsLoader;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Hand-typed input that is accepted, but does not do what it seems to. */
class MisreadInputTest {
  private static final String SERVICE = "services:\n- name: shop/web\n  port: 80\n  ";

  @TempDir Path directory;

  private void write(String name, String text) throws IOException {
    Path file = directory.resolve(name);
    Files.createDirectories(file.getParent());
    Files.writeString(file, text.replace('~', '\n') + "\n");
  }

  private List<String> warnings(String yaml) throws IOException {
    write("s.yml", yaml);
    Map<String, String> flags = Map.of("--config", directory.resolve("s.yml").toString());
    return SettingsReview.of(SettingsLoader.load(Map.of(), flags), List.of()).warnings();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '#',
      commentCharacter = '%',
      textBlock =
          """
          tags: v1, prod                      # write: tags: [v1, prod]
          tags: v1;prod                       # write: tags: [v1, prod]
          tags: [v1 prod]                     # write: tags: [v1, prod]
          tags: "[v1, prod]"                  # write: tags: [v1, prod]
          tags:~   -v1~   -prod               # write: tags: [v1, prod]
          tags:~   - v1~     - prod           # write: tags: [v1, prod]
          tags: env=prod, tier=web            # write: tags: [env=prod, tier=web]
          checks: [{ttl: 30s, interval: 5s}]  # :4: interval: has no effect
          checks: [{ttl: 30s, timeout: 5s}]   # :4: timeout: has no effect
          checks: [{run: [ps, "|", grep, a]}] # the program gets | as an argument
          """)
  void warnsOfAServiceField(String field, String warning) throws IOException {
    assertThat(warnings(SERVICE + field)).singleElement().asString().contains(warning);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "tags: [v1, prod]",
        "tags: ['traefik.http.routers.web.entrypoints=web,websecure']",
        "tags: ['traefik.http.routers.web.rule=Host(`a.example`, `b.example`)']",
        "tags: ['urlprefix-/web strip=/web', 'urlprefix-:3306 proto=tcp']",
        "meta: {ttl: 1m, timeout: 5s, mode: '420'}",
        "checks: [{run: [sh, -c, 'ps | grep a'], interval: 5s}]"
      })
  void acceptsAServiceFieldSilently(String field) throws IOException {
    assertThat(warnings(SERVICE + field)).isEmpty();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '#',
      commentCharacter = '%',
      textBlock =
          """
          config.mode: 416                                    # is read as an octal mode
          files.render: [{format: env, mode: 420}]            # is read as an octal mode
          config.rules: [{match: a/b, check: [a], quiet: 1s}] # the rule has no run
          rpc.auth: /etc/serf-handler/rpc.key                 # set rpc.auth_file
          rpc.auth: $SERF_RPC_AUTH                            # set rpc.auth_file
          prefer_zone_minimum: 2                              # set prefer_zone,
          docker.container_addresses: on                      # set docker.socket,
          """)
  void warnsOfASetting(String yaml, String warning) throws IOException {
    assertThat(warnings(yaml))
        .singleElement()
        .asString()
        .contains(warning)
        .doesNotContain("rpc.key", "$SERF");
  }

  @ParameterizedTest
  @ValueSource(strings = {"config.mode: 640", "config.mode: '0644'", "rpc.auth: /9j4AAQSk+Z/Rg=="})
  void acceptsASettingSilently(String yaml) throws IOException {
    assertThat(warnings(yaml)).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"s.yml.d/web.yaml", "s.yml.d/10.web.yaml", "s.yml.d/web", "s.yaml", "s.d/a.yml"})
  void warnsOfAFileThatIsNotRead(String name) throws IOException {
    write(name, "log.level: debug");
    write("s.yml.d/web.yml.orig", "a backup");

    assertThat(warnings("")).singleElement().asString().contains(": is ignored, because");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "uses: shop/%s",
        "handlers.jars: %s.jar",
        "handlers.scripts: ['user:%s=true']",
        "config.rules: [{match: shop/%s, run: [a]}]"
      })
  void warnsOfEntriesThatAnotherFileReplaces(String yaml) throws IOException {
    write("s.yml.d/a.yml", yaml.formatted("a"));

    assertThat(warnings(yaml.formatted("a"))).isEmpty();
    assertThat(warnings(yaml.formatted("b"))).singleElement().asString().contains("sets it too");
  }

  @Test
  void warnsOfADefinitionWhoseIntervalHasNoUnit() throws IOException {
    write("s.d/a.json", "{\"service\": {\"name\": \"a\", \"check\": {\"ttl\": 30}}}");

    assertThat(warnings("products: shop~services_dir: " + directory.resolve("s.d")))
        .singleElement()
        .asString()
        .contains("30ns", "add a unit");
  }

  @Test
  void saysThatVariablesAreNotExpanded() {
    assertThatThrownBy(() -> warnings("api.token: ${TOKEN}"))
        .hasMessageContaining("variables (${...}) are not expanded");
  }
}
