package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Runs every documented line for Serf's {@code event_handlers} in a real Serf agent, with a
 * stand-in for the program. Includes the texts of {@code --help}.
 */
class EventHandlersDocsIT {
  private static final Path ROOT = Path.of("..").toAbsolutePath().normalize();
  private static final Pattern LIST = Pattern.compile("\"event_handlers\":\\s*\\[([^\\]]*)]");
  private static final Pattern TEXT = Pattern.compile("\"([^\"]*)\"");

  /** Matches an optional event filter, the program and its arguments. */
  private static final Pattern LINE = Pattern.compile("([^= ]*=)?(\\S+)(.*)");

  @RegisterExtension final SerfCluster serf = SerfCluster.create();

  @TempDir Path temp;

  static List<String> documented() throws IOException {
    try (Stream<Path> files = Files.walk(ROOT)) {
      return files
          .filter(file -> !file.toString().contains("/target/"))
          .filter(file -> file.toString().matches(".*[.]md|.*/help/.*[.]txt"))
          .flatMap(file -> all(LIST, read(file)))
          .flatMap(list -> all(TEXT, list))
          .distinct()
          .toList();
    }
  }

  @ParameterizedTest
  @MethodSource("documented")
  void theAgentRunsTheProgram(String documented) throws IOException {
    Matcher line = LINE.matcher(documented);
    assertThat(line.matches()).isTrue();
    String filter = line.group(1) == null ? "" : line.group(1);
    Path called = temp.resolve("called");
    Path program = temp.resolve("program");
    Files.writeString(program, "#!/bin/sh\necho \"called $*\" >>" + called + "\n");
    Files.setPosixFilePermissions(program, PosixFilePermissions.fromString("rwxr-xr-x"));

    SerfNode node =
        serf.start(
            SerfOptions.named("documented").withEventHandler(filter + program + line.group(3)));
    if (filter.startsWith("user:")) {
      node.event(filter.substring("user:".length(), filter.length() - 1), "");
    } else if (filter.startsWith("query:")) {
      node.cli(List.of("query", filter.substring("query:".length(), filter.length() - 1)));
    }
    Waiting.until(
        "the call",
        () -> assertThat(called).content().startsWith("called " + line.group(3).strip() + "\n"));
  }

  private static Stream<String> all(Pattern pattern, String text) {
    return pattern.matcher(text).results().map((MatchResult result) -> result.group(1));
  }

  private static String read(Path file) {
    try {
      return Files.readString(file);
    } catch (IOException e) {
      throw new java.io.UncheckedIOException(e);
    }
  }
}
