package io.github.serfhandler.app.reference;

import static java.util.stream.Collectors.toSet;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Checks that the production checklist and {@code doctor} use the same names for their checks. */
class ChecklistTest {
  private static final Path PAGE = Path.of("../docs/how-to/production-checklist.md");
  private static final Path DOCTOR = Path.of("src/main/java/io/github/serfhandler/app/doctor");

  /** Matches the subject of a finding, as a literal argument or as a constant. */
  private static final Pattern SUBJECT =
      Pattern.compile("(?:\\.(?:ok|warn|fail)\\(|String (?:SUBJECT|CONF_DIR) =)\\s*\"([a-z ]+)\"");

  private static final Pattern NAME = Pattern.compile("`([^`]+)`");

  /** The checks that diagnose a fault, and so ask for no precaution in the checklist. */
  private static final Set<String> DIAGNOSTIC =
      Set.of(
          "agent",
          "agent health",
          "api",
          "api socket",
          "background",
          "cluster",
          "conf dir",
          "dns",
          "file owners",
          "files",
          "guard",
          "guard memory",
          "handlers",
          "java",
          "own tags",
          "programs",
          "resident agent",
          "serf program",
          "setup",
          "subscription",
          "tags of others",
          "watch");

  @Test
  void namesOnlyChecksThatDoctorHas() throws IOException {
    assertThat(listedChecks()).isNotEmpty().isSubsetOf(doctorsChecks());
  }

  @Test
  void listsEachCheckThatIsNotOnlyDiagnostic() throws IOException {
    Set<String> precautions = doctorsChecks();
    precautions.removeAll(DIAGNOSTIC);
    assertThat(listedChecks()).containsAll(precautions);
  }

  /** Returns the names in the last column of the page's table. */
  private static Set<String> listedChecks() throws IOException {
    return Files.readAllLines(PAGE).stream()
        .dropWhile(line -> !line.startsWith("|---"))
        .filter(line -> line.startsWith("| "))
        .flatMap(row -> names(NAME, row.substring(row.lastIndexOf(" | "))))
        .collect(toSet());
  }

  private static Set<String> doctorsChecks() throws IOException {
    Set<String> subjects = new HashSet<>();
    try (Stream<Path> files = Files.list(DOCTOR)) {
      for (Path file : files.toList()) {
        names(SUBJECT, Files.readString(file)).forEach(subjects::add);
      }
    }
    return subjects;
  }

  private static Stream<String> names(Pattern pattern, String text) {
    return pattern.matcher(text).results().map(match -> match.group(1));
  }
}
