package io.github.serfhandler.app.reference;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Checks that the manual's index lists every page, and that the architecture page names only
 * existing classes.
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

  @Test
  void hasEachPageInItsIndex() throws IOException {
    List<String> links =
        pages().stream()
            .filter(page -> !page.equals(INDEX))
            .map(page -> "](" + DOCS.relativize(page) + ")")
            .toList();
    assertThat(Files.readString(INDEX)).contains(links);
  }

  private static List<Path> pages() throws IOException {
    try (Stream<Path> files = Files.walk(DOCS)) {
      return files
          .filter(file -> file.toString().endsWith(".md") && !file.startsWith(DOCS.resolve("adr")))
          .toList();
    }
  }
}
