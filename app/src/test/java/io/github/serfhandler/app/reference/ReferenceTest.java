package io.github.serfhandler.app.reference;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.cli.Completion;
import io.github.serfhandler.app.commands.Commands;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.app.settings.SettingsSchema;
import io.github.serfhandler.app.settings.SettingsTable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.snakeyaml.engine.v2.api.Load;
import org.snakeyaml.engine.v2.api.LoadSettings;

/** Checks that the committed reference pages match the tables from which they are generated. */
class ReferenceTest {
  private static final Path FOLDER = Path.of("..", "docs", "reference");
  private static final String COMMAND =
      "./test ReferenceTest -Dregenerate && ./test HelpTest -Dregenerate";

  private static final Map<String, Supplier<String>> PAGES =
      Map.of(
          "settings.md", SettingsPage::text,
          "settings.schema.json", SettingsSchema::text,
          "commands.md", CommandsPage::text);

  @ParameterizedTest
  @ValueSource(strings = {"settings.md", "settings.schema.json", "commands.md"})
  void isCurrent(String name) throws IOException {
    assertCurrent(FOLDER.resolve(name), PAGES.getOrDefault(name, () -> "").get());
  }

  @ParameterizedTest
  @ValueSource(strings = {"bash", "zsh", "fish"})
  void completesAllCommands(String shell) throws IOException {
    Path scripts = Path.of("src/main/resources/io/github/serfhandler/app/commands");
    String script = Completion.script(shell, new Commands());
    assertCurrent(scripts.resolve("completion." + shell), script);
  }

  private static void assertCurrent(Path file, String expected) throws IOException {
    if (System.getProperty("regenerate") != null) {
      Files.writeString(file, expected);
    }
    assertThat(file).as("Regenerate it: %s", COMMAND).exists();
    assertThat(Files.readString(file))
        .as("%s does not match the tables. Regenerate it: %s", file, COMMAND)
        .isEqualTo(expected);
  }

  @Test
  void showsAValidSettingsFile(@TempDir Path directory) throws IOException {
    String page = SettingsPage.text();
    int begin = page.indexOf("```yaml\n") + "```yaml\n".length();
    Path file = directory.resolve("conf.yml");
    Files.writeString(file, page.substring(begin, page.indexOf("```", begin)));
    // The key on the command line has precedence, so the key file is not read.
    Settings settings =
        SettingsLoader.load(Map.of(), Map.of("--config", file.toString(), "--rpc-auth", ""));
    assertThat(settings.text(SettingsTable.GUARD_HOLD)).isEqualTo("30m");
  }

  @Test
  void theSchemaDescribesEverySetting() {
    // JSON is valid YAML, so the settings parser can read the schema.
    Object schema = new Load(LoadSettings.builder().build()).loadFromString(SettingsSchema.text());
    for (Setting<?> setting : SettingsTable.ALL) {
      if (setting.inFile()) {
        assertThat(at(schema, "properties", setting.key(), "description")).isNotNull();
        int dot = setting.key().indexOf('.');
        if (dot > 0) {
          String group = setting.key().substring(0, dot);
          String name = setting.key().substring(dot + 1);
          assertThat(at(schema, "properties", group, "properties", name, "description"))
              .isNotNull();
        }
      }
    }
  }

  private static @Nullable Object at(Object node, String... path) {
    @Nullable Object current = node;
    for (String name : path) {
      current = current instanceof Map<?, ?> map ? map.get(name) : null;
    }
    return current;
  }

  @Test
  void convertsEachPartOfAHelpText() {
    assertThat(CommandsPage.text())
        .contains(
            "| [`config set`](#config-set) | sets fields",
            "## config set\n```text\nserf-handler config set [OPTIONS] PRODUCT KEY",
            "publishes the result as `config publish` does.",
            "```sh\n# Change two fields",
            "- `NAME+=VALUE`: appends an element to an array.\n",
            "- `--timeout=DURATION`: timeout for `--wait` (",
            "`ETCD_WATCH_*`",
            "Exit status: that of the program");
  }
}
