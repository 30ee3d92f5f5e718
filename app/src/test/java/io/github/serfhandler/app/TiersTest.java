package io.github.serfhandler.app;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.assertj.core.api.SoftAssertions;
import org.junit.jupiter.api.Test;

/** Checks that every test class and check belongs to a tier, and that a workflow runs each tier. */
class TiersTest {
  private static final Path ROOT = Path.of("..");
  private static final String LONG_TIER = "scripts/testing/long-tier.sh";
  private static final String TEST_FILE = ".*(Test|IT)\\.java";
  private static final String TEST_METHOD =
      "^\\s*@(\\w*Test|TestFactory|TestTemplate|Property|Example|Fault|PerRelease)\\b";

  @Test
  void aTierSelectsEachTestClass() throws IOException {
    List<String> modules = new ArrayList<>();
    for (String list : find("\\b(?:libraries|applications)=([\\w,/-]+)", "test")) {
      modules.addAll(List.of(list.split(",", -1)));
    }
    List<String> classes = testClasses();

    assertThat(classes).hasSizeGreaterThan(500);
    SoftAssertions all = new SoftAssertions();
    for (String file : classes) {
      String module = file.substring(0, file.indexOf("/src/"));
      all.assertThat(modules).as("add the module of %s to ./test", file).contains(module);
      all.assertThat(file).as("Maven runs only classes named *Test or *IT").matches(TEST_FILE);
      all.assertThat(
              find("@(?:Arch)?Tag\\(([^)]*)\\)", file).stream().map(tag -> tag.replace("\"", "")))
          .as("no tier selects a tag of %s; use one of those in CONTRIBUTING.md", file)
          .isSubsetOf(selectedTags(module, file));
      all.assertThat(find("^\\s*(@(?:En|Dis)abled\\w*)", file))
          .as("what keeps %s from running; use the tag long, or an assumption", file)
          .isEmpty();
    }
    all.assertAll();
  }

  /** Returns the tags with which some tier still runs a test of this file. */
  private static Set<String> selectedTags(String module, String file) {
    if (file.endsWith("IT.java")) {
      return module.equals("handler-test") ? Set.of("smoke") : Set.of("smoke", "long");
    }
    return module.equals("core") ? Set.of("slow", "simulation") : Set.of("slow");
  }

  @Test
  void aTierRunsEachCheckAndItsLongForm() throws IOException {
    // The shop's maintenance window is an addition to its long form.
    String call = "^[^#]*\\bcheck .*scripts/checks/(?!check-shop window)(check-[\\w-]+(?: all)?)";
    List<String> called = new ArrayList<>(find(call, "test"));
    called.addAll(find(call, LONG_TIER));

    List<String> checks = new ArrayList<>();
    try (Stream<Path> files = Files.list(ROOT.resolve("scripts/checks"))) {
      for (String name : files.map(file -> file.getFileName().toString()).toList()) {
        if (name.startsWith("check-")) {
          boolean hasLongForm =
              !find("^#.*(" + name + " all)\\b", "scripts/checks/" + name).isEmpty();
          checks.add(hasLongForm ? name + " all" : name);
        }
      }
    }
    assertThat(checks.stream().filter(check -> !called.contains(check)))
        .as("the checks in no tier; call each from ./test or from a part in %s", LONG_TIER)
        .isEmpty();
    assertThat(called)
        .as("the checks that a tier runs, in their short or long form")
        .isNotEmpty()
        .allMatch(check -> checks.contains(check) || checks.contains(check + " all"));
  }

  @Test
  void theScheduledWorkflowRunsEachPartOfTheLongTier() throws IOException {
    assertThat(find("^ +- part: (\\w+)$", ".github/workflows/long.yml"))
        .as("the matrix of .github/workflows/long.yml; list each part of %s there", LONG_TIER)
        .isNotEmpty()
        .containsExactlyInAnyOrderElementsOf(find("^part_(\\w+)\\(\\)", LONG_TIER));
  }

  /** Returns the paths of the test classes, relative to the root. */
  private static List<String> testClasses() throws IOException {
    List<String> classes = new ArrayList<>();
    for (Path parent : List.of(ROOT, ROOT.resolve("examples"))) {
      try (Stream<Path> modules = Files.list(parent)) {
        for (Path sources : modules.map(module -> module.resolve("src/test/java")).toList()) {
          for (String file : javaFiles(sources)) {
            if (file.matches(TEST_FILE) || (hasTests(file) && isRunnable(file))) {
              classes.add(file);
            }
          }
        }
      }
    }
    return classes;
  }

  private static boolean hasTests(String file) throws IOException {
    return !find(TEST_METHOD, file).isEmpty();
  }

  private static boolean isRunnable(String file) throws IOException {
    return find("^(?:public )?(abstract class|@?interface) ", file).isEmpty();
  }

  private static List<String> javaFiles(Path directory) throws IOException {
    if (!Files.isDirectory(directory)) {
      return List.of();
    }
    try (Stream<Path> files = Files.walk(directory)) {
      return files
          .map(file -> ROOT.relativize(file).toString())
          .filter(file -> file.endsWith(".java"))
          .toList();
    }
  }

  /** Returns the first group of each match in the lines of a file. */
  private static List<String> find(String regex, String file) throws IOException {
    Pattern pattern = Pattern.compile(regex);
    return Files.readAllLines(ROOT.resolve(file)).stream()
        .flatMap(line -> pattern.matcher(line).results())
        .map(match -> match.group(1))
        .toList();
  }
}
