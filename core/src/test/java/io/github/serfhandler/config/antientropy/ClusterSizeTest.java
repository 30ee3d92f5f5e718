package io.github.serfhandler.config.antientropy;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Checks that docs/convergence.csv, the source of docs/img/convergence.svg, matches the simulation,
 * and that both match the documented limits: a change reaches all nodes despite message loss within
 * a few rounds and with few messages, for any number of nodes.
 */
class ClusterSizeTest {
  private static final Path FILE = Path.of("..", "docs", "convergence.csv");
  private static final String COMMAND =
      "./test ClusterSizeTest -Dregenerate && scripts/docs/convergence-plot";

  /**
   * The cluster sizes in the CSV file. The larger sizes take most of a minute to simulate and are
   * not tested.
   */
  private static final int[] SIZES = {10, 20, 50, 100, 200, 500, 1000, 2000, 5000};

  /** Maximum number of rounds until all nodes have a change, for any run and cluster size. */
  private static final double ROUNDS = 6;

  /**
   * Maximum number of messages that the cluster sends until all nodes have a change, for any run
   * and cluster size.
   */
  private static final double MESSAGES = 60;

  /** Maximum messages per minute in a cluster that is in sync, without and with message loss. */
  private static final double IDLE = 3;

  private static final double IDLE_LOSSY = 8;

  @BeforeAll
  static void regenerate() throws IOException {
    if (System.getProperty("regenerate") != null) {
      Stream<String> lines = IntStream.of(SIZES).mapToObj(nodes -> ClusterSize.of(nodes).line());
      Files.writeString(
          FILE,
          Stream.concat(Stream.of(ClusterSize.COLUMNS), lines)
              .collect(Collectors.joining("\n", "", "\n")));
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {10, 50, 100})
  @Tag("slow")
  void theFileHasTheFiguresOfTheSimulation(int nodes) throws IOException {
    assertThat(read()).as("Regenerate it: %s", COMMAND).contains(ClusterSize.of(nodes).line());
  }

  @Test
  void allSizesStayWithinTheDocumentedLimits() throws IOException {
    List<String> lines = read();
    assertThat(lines).hasSize(1 + SIZES.length).first().isEqualTo(ClusterSize.COLUMNS);
    for (int i = 0; i < SIZES.length; i++) {
      String line = lines.get(i + 1);
      double[] figures = Stream.of(line.split(",")).mapToDouble(Double::parseDouble).toArray();
      assertThat((int) figures[0]).isEqualTo(SIZES[i]);
      assertThat(figures[column("rounds_worst")]).as(line).isLessThanOrEqualTo(ROUNDS);
      assertThat(figures[column("messages_worst")]).as(line).isLessThanOrEqualTo(MESSAGES);
      assertThat(figures[column("idle_messages_per_minute")]).as(line).isLessThanOrEqualTo(IDLE);
      assertThat(figures[column("idle_messages_per_minute_lossy")])
          .as(line)
          .isLessThanOrEqualTo(IDLE_LOSSY);
    }
  }

  private static int column(String name) {
    return List.of(ClusterSize.COLUMNS.split(",")).indexOf(name);
  }

  private static List<String> read() throws IOException {
    assertThat(FILE).as("Regenerate it: %s", COMMAND).exists();
    return Files.readAllLines(FILE);
  }
}
