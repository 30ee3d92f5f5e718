package io.github.serfhandler.app;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Checks that CI runs every check in {@code scripts/checks}, for each change or once a week. */
class CheckScriptsTest {
  private static final Path ROOT = Path.of("..");
  private static final Pattern CALL = Pattern.compile("scripts/checks/(check-[\\w.-]+)");

  @Test
  void theTestScriptOrTheWeeklyWorkflowRunsEachCheck() throws IOException {
    Set<String> called = new HashSet<>(calledBy("test"));
    called.addAll(calledBy(".github/workflows/checks.yml"));

    assertThat(called)
        .as("the checks that ./test or .github/workflows/checks.yml runs")
        .containsExactlyInAnyOrderElementsOf(checks());
  }

  private static List<String> checks() throws IOException {
    try (Stream<Path> files = Files.list(ROOT.resolve("scripts/checks"))) {
      return files
          .map(file -> file.getFileName().toString())
          .filter(name -> name.startsWith("check-"))
          .toList();
    }
  }

  private static List<String> calledBy(String file) throws IOException {
    return Files.readAllLines(ROOT.resolve(file)).stream()
        .filter(line -> !line.strip().startsWith("#"))
        .flatMap(line -> CALL.matcher(line).results())
        .map(call -> call.group(1))
        .toList();
  }
}
