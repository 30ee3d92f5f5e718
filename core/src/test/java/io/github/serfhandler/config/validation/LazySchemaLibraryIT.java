package io.github.serfhandler.config.validation;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks that the JSON Schema library is loaded only when content is validated, and that no lambda
 * is used before then.
 */
class LazySchemaLibraryIT {
  @TempDir Path folder;

  @Test
  void loadsTheLibraryOnlyWhenASchemaIsUsed() throws Exception {
    assertThat(loaded("other")).noneMatch(line -> line.contains("dev.harrel"));
    assertThat(loaded("shop")).anyMatch(line -> line.contains("dev.harrel"));
  }

  @Test
  void usesNoLambdaOrThreadPoolBeforeASchemaIsUsed() throws Exception {
    assertThat(loaded("other"))
        .noneMatch(line -> line.contains("io.github.serfhandler") && line.contains("Lambda"))
        .noneMatch(line -> line.contains("serfhandler.util.WorkerThread"));
  }

  /** Returns the lines of the JVM's class loading log. */
  private List<String> loaded(String product) throws Exception {
    Path schema = folder.resolve("schema.json");
    Files.writeString(schema, "{\"properties\":{\"port\":{\"type\":\"integer\"}}}");
    Path classes = folder.resolve("classes-" + product);
    Process probe =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Xlog:class+load:file=" + classes,
                "-cp",
                System.getProperty("java.class.path"),
                RulesProbe.class.getName(),
                schema.toString(),
                product)
            .inheritIO()
            .start();
    assertThat(probe.waitFor()).isZero();
    try (Stream<String> lines = Files.lines(classes)) {
      return lines.toList();
    }
  }
}
