package io.github.serfhandler.template;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks that the template library is loaded only when a template is rendered, and that it prints
 * nothing.
 */
class LazyTemplateLibraryIT {
  @TempDir Path folder;

  @Test
  void loadsTheLibraryOnlyWhenATemplateIsRendered() throws Exception {
    Path template = Files.writeString(folder.resolve("x.peb"), "{{ products() | json }}");
    assertThat(loaded(template.toString())).noneMatch(LazyTemplateLibraryIT::isOfTheLibrary);
    assertThat(loaded(template.toString(), "now")).anyMatch(LazyTemplateLibraryIT::isOfTheLibrary);
  }

  private static boolean isOfTheLibrary(String line) {
    return line.contains("io.pebbletemplates")
        || line.contains("org.slf4j")
        || line.contains("org.unbescape");
  }

  /** Returns the lines of the JVM's class loading log. */
  private List<String> loaded(String... arguments) throws Exception {
    Path classes = folder.resolve("classes-" + arguments.length);
    Path printed = folder.resolve("printed");
    List<String> command =
        new ArrayList<>(
            List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Xlog:class+load:file=" + classes,
                "-cp",
                System.getProperty("java.class.path"),
                TemplateProbe.class.getName()));
    command.addAll(List.of(arguments));
    Process probe =
        new ProcessBuilder(command)
            .redirectErrorStream(true)
            .redirectOutput(printed.toFile())
            .start();
    assertThat(probe.waitFor()).isZero();
    assertThat(printed).isEmptyFile(); // Serf would send any output as the response to a query.
    try (Stream<String> lines = Files.lines(classes)) {
      return lines.toList();
    }
  }
}
