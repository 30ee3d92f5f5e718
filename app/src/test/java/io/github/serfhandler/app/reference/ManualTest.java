package io.github.serfhandler.app.reference;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.commands.Commands;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Checks that the manual's index lists every page, and that pages name only existing classes,
 * commands and options.
 */
class ManualTest {
  private static final Path DOCS = Path.of("..", "docs");
  private static final Path INDEX = DOCS.resolve("README.md");

  @Test
  void architecturePageNamesOnlyClassesThatExist() throws IOException {
    String page = Files.readString(DOCS.resolve("architecture.md"));
    List<String> named =
        Pattern.compile("`([A-Z][a-z]\\w+)[`.]")
            .matcher(page)
            .results()
            .map(m -> m.group(1) + ".java")
            .toList();
    try (Stream<Path> core = Files.walk(Path.of("..", "core", "src", "main"));
        Stream<Path> app = Files.walk(Path.of("src"))) {
      assertThat(named)
          .isNotEmpty()
          .isSubsetOf(Stream.concat(core, app).map(file -> file.getFileName().toString()).toList());
    }
  }

  /** The script that runs this page needs Consul, so the build does not run it. */
  @Test
  void movePageUsesOnlyCommandsAndOptionsThatExist() throws IOException {
    String page = Files.readString(DOCS.resolve("how-to/move-from-consul.md"));
    List<String> surface = Files.readAllLines(Path.of("../compat/surface.txt"));
    List<String> calls =
        matches("(?s)```(?:sh|yaml)\n.*?```|`[^`]+`", page)
            .flatMap(code -> matches("(?<=(?:[`\n]|[|;&\\d] )serf-handler )[^`|;&\n]+", code))
            .toList();
    assertThat(calls).contains("from-consul --write", "config import --wait", "status");
    for (String call : calls) {
      String command =
          new Commands()
              .names().stream()
                  .filter(name -> (call + " ").startsWith(name + " "))
                  .findFirst()
                  .orElseThrow(() -> new AssertionError("unknown command: " + call));
      assertThat(matches("--[a-z-]+", call))
          .allMatch(option -> surface.contains("flag " + command + " " + option), call);
    }
  }

  private static Stream<String> matches(String pattern, String text) {
    return Pattern.compile(pattern).matcher(text).results().map(MatchResult::group);
  }

  @Test
  void hasEachPageInItsIndex() throws IOException {
    List<String> links =
        pages().stream()
            .filter(page -> !page.equals(INDEX))
            .map(page -> "](" + DOCS.relativize(page) + ")")
            .toList();
    assertThat(Files.readString(INDEX)).contains(links);
  }

  /** DocsIT and check-cluster run only the README's copy. */
  @Test
  void homePageShowsTheExamplesOfTheReadme() throws IOException {
    assertThat(codeLines(INDEX)).isNotEmpty().isEqualTo(codeLines(Path.of("../README.md")));
  }

  private static List<String> codeLines(Path page) throws IOException {
    return matches("(?s)```.*?```", Files.readString(page))
        .flatMap(String::lines)
        .filter(line -> !line.startsWith("```"))
        .toList();
  }

  @Test
  void onlyOnePageNamesTheDevelopmentBuilds() throws IOException {
    for (Path page : pages()) {
      if (!page.endsWith("upgrade-a-development-build.md")) {
        String commits = "67d2ff01|5235e92d|4ed53701|5fef9e2d|9a996c1f|d91557dc|6e763fcd";
        assertThat(matches(commits, Files.readString(page))).as(page.toString()).isEmpty();
      }
    }
  }

  private static List<Path> pages() throws IOException {
    try (Stream<Path> files = Files.walk(DOCS)) {
      return files
          .filter(file -> file.toString().endsWith(".md") && !file.startsWith(DOCS.resolve("adr")))
          .toList();
    }
  }
}
