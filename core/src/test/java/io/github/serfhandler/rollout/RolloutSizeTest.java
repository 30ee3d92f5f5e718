package io.github.serfhandler.rollout;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/**
 * Checks that docs/rollout.csv, the source of docs/img/rollout.svg, matches the simulation, and
 * that both match the documented limits.
 */
class RolloutSizeTest {
  private static final Path FILE = Path.of("..", "docs", "rollout.csv");
  private static final String COMMAND =
      "./test RolloutSizeTest -Dregenerate && scripts/docs/convergence-plot";

  /**
   * All cluster sizes in the file. The larger sizes are not tested, because they take about two
   * minutes.
   */
  private static final int[] SIZES = {3, 10, 20, 50, 100, 300, 1000, 3000};

  @BeforeAll
  static void regenerate() throws IOException {
    if (System.getProperty("regenerate") != null) {
      Stream<String> lines = IntStream.of(SIZES).mapToObj(nodes -> RolloutSize.of(nodes).line());
      Files.writeString(
          FILE,
          Stream.concat(Stream.of(RolloutSize.COLUMNS), lines)
              .collect(Collectors.joining("\n", "", "\n")));
    }
  }

  @Test
  void theFileHasTheFiguresOfTheSimulation() throws IOException {
    assertThat(read()).as("Regenerate it: %s", COMMAND).contains(RolloutSize.of(10).line());
  }

  @Test
  void allSizesStayWithinTheDocumentedLimits() throws IOException {
    List<String> lines = read();
    assertThat(lines).hasSize(1 + SIZES.length).first().isEqualTo(RolloutSize.COLUMNS);
    assertThat(figure("seconds_median", 3)).isLessThanOrEqualTo(60);
    assertThat(figure("seconds_median", 20)).isLessThanOrEqualTo(180);
    assertThat(figure("seconds_median", 1000)).isLessThanOrEqualTo(300);
    for (int nodes : SIZES) {
      assertThat(figure("nodes_with_a_broken_version", nodes)).isEqualTo(1);
    }
  }

  private static int figure(String column, int nodes) throws IOException {
    int index = List.of(RolloutSize.COLUMNS.split(",")).indexOf(column);
    return read().stream()
        .map(line -> line.split(","))
        .filter(line -> line[0].equals(String.valueOf(nodes)))
        .map(line -> Integer.parseInt(line[index]))
        .findFirst()
        .orElseThrow();
  }

  private static List<String> read() throws IOException {
    assertThat(FILE).as("Regenerate it: %s", COMMAND).exists();
    return Files.readAllLines(FILE);
  }
}
