package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.ShortTiming;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests two nodes, one of which watches a directory and publishes its changes as rolling updates.
 */
@Timeout(600)
class WatchRollingIT {
  /** Settings with a rule whose command, run on each node after a change, fails for a bad value. */
  private static final String SETTINGS =
      """
      config:
        rolling: required
        rules:
          - match: shop/db
            run: [/bin/sh, -c, "grep ' .n.:' FOLDER/shop/db.json >> FOLDER/runs; ! grep bad FOLDER/shop/db.json"]
            quiet: 10ms
      """;

  /**
   * Matches any version but the first. If both nodes start a rolling update at once, one of them
   * gives up, which uses up a version number.
   */
  private static final String NEXT = "shop/db version [2-9]";

  @RegisterExtension final SerfCluster serf = SerfCluster.create();
  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path folder;

  private List<SerfNode> nodes = List.of();

  /** Selects the timing of the daemons that the test starts. */
  private Consumer<ProcessBuilder> timing = ShortTiming::substitute;

  @BeforeEach
  void start() {
    nodes =
        serf.startJoined(
            Stream.of("web1", "web2")
                .map(n -> SerfOptions.named(n).withProfile("local").withTag("products", "shop"))
                .toList());
  }

  private Path directory(SerfNode node) {
    return folder.resolve(node.name());
  }

  private PackagedProgram agent(SerfNode node, String settings) throws IOException {
    Files.createDirectories(directory(node));
    Path file =
        Files.writeString(
            folder.resolve(node.name() + ".yml"),
            SETTINGS.replace("FOLDER", directory(node).toString()) + settings);
    return programs.start(
        timing,
        "agent",
        "--rpc-addr=" + node.rpcAddr(),
        "--conf-dir=" + directory(node),
        "--config=" + file);
  }

  private PackagedProgram follower(SerfNode node) throws IOException {
    return agent(node, "watch:\n  dir: %s\n  rolling: on\n".formatted(folder.resolve("tree")));
  }

  private void write(String content) throws IOException {
    Path file = folder.resolve("tree/shop/db.json");
    Files.createDirectories(file.getParent());
    Path next = Files.writeString(folder.resolve("next"), content);
    Path unused = Files.move(next, file, StandardCopyOption.ATOMIC_MOVE);
  }

  private void awaitEverywhere(String content) {
    for (SerfNode node : nodes) {
      Waiting.until(
          content + " on " + node.name(),
          () -> assertThat(directory(node).resolve("shop/db.json")).content().contains(content));
    }
  }

  /** Waits until the most recent run of the rule on each node has seen this value. */
  private void awaitLastRun(int value) {
    for (SerfNode node : nodes) {
      Waiting.until(
          "the last run on " + node.name(),
          () ->
              assertThat(directory(node).resolve("runs")).content().endsWith(": " + value + "\n"));
    }
  }

  /** Returns how many times the rule's command has run on each node. */
  private List<Integer> runs() throws IOException {
    List<Integer> runs = new ArrayList<>();
    for (SerfNode node : nodes) {
      runs.add(Files.readAllLines(directory(node).resolve("runs")).size());
    }
    return runs;
  }

  private Run status() {
    return Run.of(
        "status", "--rpc-addr=" + nodes.get(0).rpcAddr(), "--conf-dir=" + directory(nodes.get(0)));
  }

  @Test
  void rollsOutAGoodValueOneNodeAtATime() throws Exception {
    write("{\"n\": 1}");
    PackagedProgram other = agent(nodes.get(1), "");
    PackagedProgram follower = follower(nodes.get(0));
    awaitEverywhere("\"n\": 1");
    awaitLastRun(1);

    write("{\"n\": 2}");
    follower.awaitErr("shop/db version 2 is published");
    awaitEverywhere("\"n\": 2");
    assertThat(follower.err() + other.err())
        .contains("in batch 1 of a rolling update", "in batch 2 of a rolling update");
    awaitLastRun(2);
    assertThat(runs()).contains(2);
  }

  @Test
  void rollsBackABadValueAndDoesNotRetryItUntilItIsCorrected() throws Exception {
    write("{\"n\": 1}");
    PackagedProgram unused = agent(nodes.get(1), "");
    PackagedProgram follower = follower(nodes.get(0));
    awaitEverywhere("\"n\": 1");
    awaitLastRun(1);

    write("{\"n\": \"bad\"}");
    String failure = "shop/db is skipped: the update failed on web";
    follower.awaitErr(failure);
    awaitEverywhere("\"n\": 1");
    awaitLastRun(1);
    List<Integer> runs = runs();
    assertThat(runs).as("one node had the bad value").containsOnlyOnce(1);
    Waiting.until(
        "the problem",
        () ->
            assertThat(status().out())
                .contains("shop/db: the update failed on web", "in the configuration source"));

    follower.signal("TERM");
    assertThat(follower.status()).isZero();
    PackagedProgram again = follower(nodes.get(0));
    again.awaitErr(failure);
    assertThat(runs()).isEqualTo(runs);

    write("{\"n\": 3}");
    awaitEverywhere("\"n\": 3");
    again.awaitErr("is published");
  }

  /**
   * Returns the index of the node that coordinates the rolling update, or -1 until the other node
   * has staged the version.
   */
  private static int leader(List<PackagedProgram> followers) {
    for (int i = 0; i < 2; i++) {
      String taken = "staged " + NEXT + " in batch .* started on web" + (i + 1);
      if (Pattern.compile(taken).matcher(followers.get(1 - i).err()).find()) {
        return i;
      }
    }
    return -1;
  }

  @Test
  @Tag("long")
  void anotherWatcherContinuesIfTheCoordinatorIsKilled() throws Exception {
    timing = program -> {}; // The coordinator must be killed within the default soak time.
    write("{\"n\": 1}");
    List<PackagedProgram> followers = List.of(follower(nodes.get(0)), follower(nodes.get(1)));
    awaitEverywhere("\"n\": 1");

    write("{\"n\": 2}");
    // A node whose batch has not started would wait two minutes before taking over, because the
    // coordinator may just be slow.
    Waiting.until(
        "the batch of the node that is not the coordinator",
        () -> assertThat(leader(followers)).isNotNegative());
    int leader = leader(followers);
    followers.get(leader).signal("KILL");
    PackagedProgram other = followers.get(1 - leader);
    Waiting.until(
        "the publication", () -> assertThat(other.err()).containsPattern(NEXT + " is published"));

    PackagedProgram unused = follower(nodes.get(leader));
    awaitEverywhere("\"n\": 2");
  }

  /** No node sees this failure itself, so only the replicated verdict prevents another attempt. */
  @Test
  @Tag("long")
  void anotherWatcherDoesNotRetryWhatTheVerificationCommandRejected() throws Exception {
    write("{\"n\": 1}");
    PackagedProgram other = agent(nodes.get(1), "");
    Path calls = folder.resolve("calls");
    PackagedProgram first =
        agent(
            nodes.get(0),
            "watch: {dir: %s, rolling: on, verify: [/bin/sh, -c, 'env >%s; echo secret $ROLLOUT_KEYS $ROLLOUT_BATCH $ROLLOUT_NODES | tee -a %s; exit 3']}\n"
                .formatted(folder.resolve("tree"), folder.resolve("variables"), calls));
    awaitLastRun(1);
    write("{\"n\": 2}");
    String failure = "the verification command exited with status 3; correct the value";
    first.awaitErr(failure);
    assertThat(calls).content().matches("secret db 1 web[12]\n");
    assertThat(first.err()).doesNotContain("secret db");
    assertHasReleasedVariables(folder.resolve("variables"));
    awaitLastRun(1);
    List<Integer> runs = runs();

    for (PackagedProgram daemon : List.of(first, other)) {
      daemon.signal("TERM");
      assertThat(daemon.status()).isZero();
    }
    PackagedProgram unused = agent(nodes.get(0), "");
    follower(nodes.get(1)).awaitErr(failure);
    assertThat(runs()).isEqualTo(runs);
  }

  /** Compares an environment with the one that the eighth release set for another key and node. */
  private void assertHasReleasedVariables(Path environment) {
    String command = "tar xzOf eighth.tar.gz serf-handler-data/expected/r9-variables.txt";
    PackagedProgram tar = programs.shell(Path.of("..", "compat", "data"), command);
    assertThat(tar.status()).isZero();
    String patterns =
        tar.out().replace("=app", "=db").replace("=r9", "=web[12]").replace("0.0.19", "[0-9.]+");
    for (String pattern : patterns.lines().toList()) {
      assertThat(environment).content().containsPattern("(?m)^" + pattern + "$");
    }
  }
}
