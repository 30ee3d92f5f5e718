package io.github.serfhandler.app.commands.config;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.upgrade.FrozenRelease;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Runs {@code config status} against the responses of released nodes, from {@code compat/messages}.
 */
class FrozenStatusResponsesTest {
  /** Returns the summary that the command prints when all nodes give the same response. */
  private static String summary(FrozenRelease release, String part, String... subject)
      throws IOException {
    String response =
        Files.readAllLines(release.messages("config_status.txt")).stream()
            .filter(line -> line.startsWith("response ") && line.contains(part))
            .map(line -> line.split(" ", 4)[3])
            .findFirst()
            .orElseThrow();
    try (FakeProductNodes cluster = new FakeProductNodes()) {
      for (String node : List.of("node1", "node2", "node10")) {
        cluster.answer("config_status", node, response);
      }
      List<String> args = new ArrayList<>(List.of("config", "status", cluster.option()));
      args.addAll(List.of(subject));
      return Run.of(args.toArray(String[]::new)).err();
    }
  }

  @ParameterizedTest
  @EnumSource(from = "FOURTH")
  void decidesByTheReasonWhetherTheNodesOnlyNeedTime(FrozenRelease release) throws IOException {
    assertThat(summary(release, "\"why\":\"waiting for ", "shop", "slow")).contains("; wait");
    assertThat(summary(release, ": waiting for ", "shop")).contains("; wait");
    assertThat(summary(release, "version 1: check failed", "shop")).contains("; fix");
  }
}
