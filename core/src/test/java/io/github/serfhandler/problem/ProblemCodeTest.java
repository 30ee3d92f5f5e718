package io.github.serfhandler.problem;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ProblemCodeTest {
  private static final Pattern HEADING = Pattern.compile("## Kind `(\\w+)`");
  private static final Pattern ROW = Pattern.compile("\\| `(\\w+)` \\| \\S.* \\|");

  @Test
  void findsEachCodeByItsNameAndByItsNumber() {
    for (ProblemCode code : ProblemCode.values()) {
      assertThat(ProblemCode.of(code.word())).isEqualTo(code);
      assertThat(ProblemCode.of(code.number())).isEqualTo(code);
    }
  }

  @Test
  void referencePageDefinesEachCodeUnderItsKind() throws IOException {
    List<String> defined = new ArrayList<>();
    String kind = "any";
    for (String line : Files.readAllLines(Path.of("..", "docs/reference/problems.md"))) {
      Matcher heading = HEADING.matcher(line);
      Matcher row = ROW.matcher(line);
      if (heading.matches()) {
        kind = heading.group(1);
      } else if (row.matches()) {
        defined.add(kind + " " + row.group(1));
      }
    }
    assertThat(defined)
        .containsExactlyInAnyOrderElementsOf(
            Stream.of(ProblemCode.values())
                .map(code ->
                    (code == ProblemCode.OTHER ? "any" : code.kind().word()) + " " + code.word())
                .toList());
  }
}
