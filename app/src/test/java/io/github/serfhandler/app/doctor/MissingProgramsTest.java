package io.github.serfhandler.app.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.settings.SettingsLoader;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class MissingProgramsTest {
  private static final Map<String, String> ENVIRONMENT = Map.of("PATH", "/usr/bin:/bin");

  @TempDir Path folder;

  @BeforeEach
  void fill() throws IOException {
    Path script = Files.writeString(folder.resolve("deploy.sh"), "#!/bin/sh\n");
    assertThat(script.toFile().setExecutable(true)).isTrue();
    Path unused = Files.writeString(folder.resolve("data"), "");
  }

  /**
   * Returns the problems found in one {@code handlers.scripts} entry. DIR stands for the test's
   * folder.
   */
  private List<String> problems(String entry) throws IOException {
    String yaml = "handlers.scripts:\n  - " + entry.replace("DIR", folder.toString()) + "\n";
    Path file = Files.writeString(folder.resolve("conf.yml"), yaml);
    return MissingPrograms.of(
            SettingsLoader.load(Map.of(), Map.of("--config", file.toString())), ENVIRONMENT)
        .stream()
        .map(line -> line.replace(folder.toString(), "DIR"))
        .toList();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "user:d=DIR/deploi.sh|DIR/deploi.sh does not exist; did you mean deploy.sh?",
        "'{run: [sh, -c, DIR/nope arg]}'|DIR/nope does not exist; check the path",
        "user:d=DIR/data|DIR/data is not executable; run: chmod +x DIR/data",
        "'{run: ls, dir: DIR/nope}'|the directory DIR/nope does not exist; check the path",
        "'{run: [DIR/deploy.sh, \"--key=s3cret$SERF_TAG_X\"]}'|$SERF_TAG_X in an argument is passed"
            + " unchanged; to use a variable, write [/bin/sh, -c, \"...\"]",
        "user:d DIR/deploy.sh|write = between user:d and the script"
      })
  void reportsMissingPrograms(String entry, String problem) throws IOException {
    assertThat(problems(entry)).containsExactly("handlers.scripts: " + problem);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "#!/bin/sh\\r\\necho\\r\\n|has Windows line endings (CRLF); convert them: sed -i",
        "#!/opt/no/ruby -w\\n|needs /opt/no/ruby, which is not installed",
        "#!/usr/bin/env no-python2\\n|needs no-python2, which is not installed",
        "\ufeff#!/bin/sh\\n|begins with a byte order mark",
      })
  void saysWhyAScriptThatExistsDoesNotStart(String text, String problem) throws IOException {
    Path script = folder.resolve("windows.sh");
    Files.writeString(script, text.replace("\\n", "\n").replace("\\r", "\r"));
    assertThat(script.toFile().setExecutable(true)).isTrue();
    for (String entry : List.of("user:d=DIR/windows.sh x", "'{run: [DIR/windows.sh]}'")) {
      assertThat(problems(entry.replace("'", "")))
          .singleElement()
          .asString()
          .startsWith("handlers.scripts: DIR/windows.sh " + problem);
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "user:d=DIR/deploy.sh /nope > /nope/log 2>&1",
        "user:d = DIR/deploy.sh",
        "user:d=cd DIR; ./deploy.sh & wait",
        "user:d='$HOME'/nope/x",
        "'user:d=[ -x /nope ] && /nope'",
        "user:d=PATH=/nope:/bin foo",
        "{run: [sh, -c, echo $SERF_EVENT]}"
      })
  void acceptsCommandsThatMayWork(String entry) throws IOException {
    assertThat(problems(entry)).isEmpty();
  }

  @Test
  void reportsPlaceholdersThatNothingReplaces() throws IOException {
    String files =
        """
        files.render:
          - {format: env, path: /a, check: [ls, "{}", "{old}"], reload: [ls, "{}", "{new}"]}
          - {format: env, path: /b, check: [ls, "{}"], reload: [find, /c, -exec, touch, "{}", ;]}
        """;
    Path file = Files.writeString(folder.resolve("conf.yml"), files);
    assertThat(
            MissingPrograms.of(
                SettingsLoader.load(Map.of(), Map.of("--config", file.toString())), ENVIRONMENT))
        .containsExactly(
            "check of /a: {old} is passed unchanged; write the path of the file instead",
            "reload of /a: {new} is passed unchanged; write the path of the file instead");
  }
}
