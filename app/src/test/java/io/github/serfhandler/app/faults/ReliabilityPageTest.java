package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Checks that docs/reliability.md says what each class of fault tests shows. */
class ReliabilityPageTest {
  private static final Path PAGE = Path.of("..", "docs", "reliability.md");

  private static final Pattern TEST = Pattern.compile("`(\\w+IT)`");

  @Test
  void namesEachTestOnce() throws Exception {
    assertThat(tests()).hasSizeGreaterThan(10);
    assertThat(TEST.matcher(Files.readString(PAGE)).results().map(name -> name.group(1)))
        .containsExactlyInAnyOrderElementsOf(tests());
  }

  /** Returns the classes that cause faults. */
  private static Set<String> tests() throws Exception {
    Path folder = Path.of(Fault.class.getResource("Fault.class").toURI()).getParent();
    List<Path> files = new ArrayList<>();
    try (Stream<Path> all = Files.list(folder)) {
      all.filter(file -> file.toString().endsWith("IT.class")).forEach(files::add);
    }
    Set<String> tests = new TreeSet<>();
    for (Path file : files) {
      String name = file.getFileName().toString().replace(".class", "");
      Class<?> suite = Class.forName(Fault.class.getPackageName() + "." + name);
      for (Method method : suite.getDeclaredMethods()) {
        if (method.isAnnotationPresent(Fault.class)) {
          tests.add(name);
        }
      }
    }
    return tests;
  }
}
