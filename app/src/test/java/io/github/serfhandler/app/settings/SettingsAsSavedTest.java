package io.github.serfhandler.app.settings;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16BE;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Reads settings as editors save them and as people type them, each with one change. */
class SettingsAsSavedTest {
  private static final String FILE =
      """
      # Settings of Müller's shop
      conf_dir: /srv/conf
      products:
        - shop
        - blog
      events: on
      guard:
        fraction: 0.5
        minimum: 2
      log.level: info
      """;

  @TempDir Path folder;

  private List<String> read(String text, Charset encoding) throws IOException {
    Path file = Files.write(folder.resolve("conf.yml"), text.getBytes(encoding));
    Settings settings = SettingsLoader.load(Map.of(), Map.of("--config", file.toString()));
    return SettingsTable.ALL.stream()
        .map(setting -> setting + "=" + settings.text(setting))
        .toList();
  }

  static List<Arguments> sameSettings() {
    return List.of(
        Arguments.of("\n", "\r\n"),
        Arguments.of("\n", "\r"),
        Arguments.of("conf\n", "conf\r\n"),
        Arguments.of("info\n", "info"),
        Arguments.of("info\n", "info\n\n\n"),
        Arguments.of("on\n", "on\n   \n"),
        Arguments.of("on\n", "on   \n"),
        Arguments.of("on\n", "on # as before\n"),
        Arguments.of("# S", "---\n# S"),
        Arguments.of("# S", "\ufeff# S"),
        Arguments.of("on\n", "ON\n"),
        Arguments.of("on\n", "'on'\n"),
        Arguments.of("on\n", "yes\n"),
        Arguments.of("info", "INFO"),
        Arguments.of("2", "'2'"),
        Arguments.of("/srv/conf", "\"/srv/conf\""),
        Arguments.of("  - ", "- "),
        Arguments.of("\n  - shop\n  - blog", " [shop, blog]"),
        Arguments.of("\n  - shop\n  - blog", " shop, blog"));
  }

  @ParameterizedTest
  @MethodSource("sameSettings")
  void readsTheSame(String part, String written) throws IOException {
    String text = FILE.replace(part, written);
    assertThat(text).isNotEqualTo(FILE);
    assertThat(read(text, UTF_8)).isEqualTo(read(FILE, UTF_8));
  }

  @Test
  void readsTheSameInUtf16() throws IOException {
    for (Charset encoding : List.of(UTF_16LE, UTF_16BE)) {
      assertThat(read("\ufeff" + FILE, encoding)).isEqualTo(read(FILE, UTF_8));
    }
  }

  static List<Arguments> causes() {
    return List.of(
        Arguments.of("# S", "```yaml\n# S", "1: invalid YAML: line 1 has ``` as in Markdown"),
        Arguments.of("conf_dir: ", "conf_dir:\u00a0", "U+00A0"),
        Arguments.of(
            "  minimum",
            "\tminimum",
            "9: invalid YAML: line 9 has a tab, which is not allowed as indentation"),
        Arguments.of("conf_dir: ", "conf_dir = ", "3: invalid YAML: line 2 has no colon and space"),
        Arguments.of("conf_dir: ", "conf_dir:", "3: invalid YAML: line 2 has no colon and space"),
        Arguments.of(
            "/srv/conf", "{{ conf_dir }}", "2: a key is a mapping or a list; expand any template"),
        Arguments.of("/srv/conf", "C:\\conf", "\"C:\\\\conf\" is a Windows path"),
        Arguments.of("/srv/conf", "\u201c/srv/conf\u201d", "U+201C"),
        Arguments.of("/srv/conf", "'/srv/conf '", "begins or ends with a quote, a space or an"),
        Arguments.of("products:", "\ufeffproducts:", "it has an invisible character (U+FEFF)"),
        Arguments.of("products:", "Products:", "Products: unknown key; did you mean products?"),
        Arguments.of("info", "info.", "debug; did you mean info?"),
        Arguments.of("info", "\uff49\uff4e\uff46\uff4f", "debug; did you mean info?"),
        Arguments.of("info", "", "10: log.level: has no value; specify one or remove the line"),
        Arguments.of(
            "0.5", "50%", "is not a fraction; write a number from 0 to below 1, for example 0.5"),
        Arguments.of(
            "0.5", "0,5", "is not a fraction; write a number from 0 to below 1, for example 0.5"),
        Arguments.of("  minimum", "minimum", "9: minimum: unknown key"),
        Arguments.of("events", "<<<<<<< HEAD\nevents", "an unresolved git merge conflict"));
  }

  @ParameterizedTest
  @MethodSource("causes")
  void namesTheCause(String part, String written, String message) {
    String text = FILE.replace(part, written);
    assertThat(text).isNotEqualTo(FILE);
    assertThatThrownBy(() -> read(text, UTF_8))
        .isInstanceOf(SettingsException.class)
        .hasMessageContaining(message);
  }

  @Test
  void namesTheLineInAnotherEncoding() {
    assertThatThrownBy(() -> read(FILE, ISO_8859_1))
        .hasMessageContainingAll("conf.yml:1: ", "UTF-8");
  }

  /** Docker passes the variables of an environment file verbatim. */
  @ParameterizedTest
  @ValueSource(strings = {"/srv/conf\r", "\"/srv/conf\"", "/srv/conf "})
  void readsVariablesAsSavedOnWindowsAndRejectsQuotes(String text) {
    Map<String, String> variables = Map.of("SERF_HANDLER_CONF_DIR", text);
    if (text.endsWith("\r")) {
      assertThat(SettingsLoader.load(variables, Map.of()).value(SettingsTable.CONF_DIR))
          .isEqualTo(Path.of("/srv/conf"));
    } else {
      assertThatThrownBy(() -> SettingsLoader.load(variables, Map.of()))
          .hasMessageContaining("begins or ends with a quote, a space");
    }
  }
}
