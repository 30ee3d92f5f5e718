package io.github.serfhandler.app.faults;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.system.ConfigCluster;
import io.github.serfhandler.config.publish.ConfigMessage;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests a network partition between two halves of a cluster. */
@Tag("long")
class PartitionedIT {
  /** Serf takes 4 to 24 s or more for each failed node, and the guard must see them as one loss. */
  private static final String[] OPTIONS = {
    "--config-sync-max=5s", "--poll-members-max=1s", "--guard-window=2m"
  };

  @RegisterExtension final Programs programs = new Programs();

  @TempDir Path temp;

  /** Sends an update without starting a JVM. */
  private static void publish(SplitNetwork.Node by, String key, long version, String text) {
    byte[] message = ConfigMessage.of(ConfigCluster.update(key, version, text), true, false);
    String ignored =
        by.serf("event", "-coalesce=false", "config_updated", new String(message, UTF_8));
  }

  /** Returns all files of the product on a node, by name. */
  private static Map<String, String> keys(SplitNetwork.Node node) {
    Map<String, String> texts = new TreeMap<>();
    try (Stream<Path> found = Files.list(node.conf().file("p"))) {
      for (Path file : found.toList()) {
        texts.put(file.getFileName().toString(), Files.readString(file));
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return texts;
  }

  private static void awaitKey(List<SplitNetwork.Node> nodes, String key, String... texts) {
    for (SplitNetwork.Node node : nodes) {
      Waiting.until(
          key + " on " + node.name(),
          () -> assertThat(node.conf().text("p/" + key + ".json")).contains(texts));
    }
  }

  @Fault("a network partition splits the cluster in half, and both halves make changes")
  void allNodesAreInSyncAfterAPartition(Trial trial) {
    try (SplitNetwork network = new SplitNetwork(temp, programs)) {
      int each = trial.rounds(2, 3);
      network.start(each, OPTIONS);
      List<SplitNetwork.Node> left = network.side("left");
      List<SplitNetwork.Node> right = network.side("right");
      for (SplitNetwork.Node node : network.nodes()) {
        SplitNetwork.awaitMembers(node, "alive", 2 * each);
        node.agent().awaitErr("listening to user events and queries");
      }
      awaitEqualFiles(network, 80);
      int rounds = trial.rounds(1, 4);
      for (int round = 1; round <= rounds; round++) {
        publish(left.get(0), "both", 3 * round, "before " + round);
        awaitKey(network.nodes(), "both", "before " + round);
        network.cut();
        for (SplitNetwork.Node node : network.nodes()) {
          SplitNetwork.awaitMembers(node, "failed", each);
        }
        changeBothSides(left, right, round);
        // All nodes of the other side failed at once, so their last known instances are kept.
        for (SplitNetwork.Node node : network.nodes()) {
          boolean isLeft = node.side().equals("left");
          List<String> other = (isLeft ? right : left).stream().map(n -> n.name()).toList();
          String service = isLeft ? "right" : "left";
          Waiting.until(
              "what is held on " + node.name(),
              () -> assertThat((List<?>) node.conf().status().get("held")).isNotEmpty());
          assertThat(node.conf().nodes("p", service)).as(node.name()).isEqualTo(other);
        }
        network.heal();
        for (SplitNetwork.Node node : network.nodes()) {
          SplitNetwork.awaitMembers(node, "alive", 2 * each);
        }
        awaitKey(network.nodes(), "both", "left again " + round);
        awaitKey(network.nodes(), "left" + round, "left");
        awaitKey(network.nodes(), "right" + round, "right");
        awaitKey(network.nodes(), "same" + round, "of the");
        awaitEqualFiles(network, 80 + round);
      }
      for (SplitNetwork.Node node : network.nodes()) {
        assertThat(node.agent().err()).as(node.name()).doesNotContain("\tat ");
        node.conf().awaitStatus("held", List.of());
      }
      trial.report(
          "%d partitions of %d nodes, %d keys published on both sides, all equal on all nodes",
          rounds, 2 * each, keys(left.get(0)).size());
    }
  }

  @Fault("a network partition occurs during a rolling update")
  void bothHalvesEndWithTheSameVersion(Trial trial) throws IOException {
    try (SplitNetwork network = new SplitNetwork(temp, programs)) {
      ShiftedClock clock = new ShiftedClock(temp);
      network.start(2, clock.passing(), OPTIONS);
      List<SplitNetwork.Node> nodes = network.nodes();
      nodes.forEach(node -> node.agent().awaitErr("listening to user events and queries"));
      SplitNetwork.Node publisher = network.side("left").get(0);
      publish(publisher, "db", 1, "version 0");
      awaitKey(nodes, "db", "version 0");
      int rounds = trial.rounds(1, 4);
      int published = 0;
      for (int round = 1; round <= rounds; round++) {
        String before = "version " + published;
        String next = "version " + round;
        Path file = Files.writeString(temp.resolve("db.json"), "{\"text\": \"" + next + "\"}");
        PackagedProgram command =
            programs.start(
                publisher.enclosure().inside(),
                "config",
                "publish",
                "p",
                "db",
                file.toString(),
                "--rolling",
                "--soak=1s",
                "--timeout=20s",
                publisher.conf().option());
        int having = 1 + trial.random().nextInt(nodes.size() - 1);
        Waiting.until(
            having + " nodes with it",
            () ->
                assertThat(nodes.stream().map(PartitionedIT::keys).map(keys -> keys.get("db.json")))
                    .filteredOn(text -> text.contains(next))
                    .hasSizeGreaterThanOrEqualTo(having));
        network.cut();
        boolean isPublished = command.status() == 0;
        // The jump exceeds the time for which nodes wait for the publisher.
        clock.jump("+" + 5 * round + "m");
        if (!isPublished) {
          awaitKey(network.side("right"), "db", before);
        }
        network.heal();
        published = isPublished ? round : published;
        awaitKey(nodes, "db", "version " + published);
        Waiting.until(
            "the end on all nodes",
            () ->
                assertThat(
                        programs
                            .run(publisher.enclosure().inside(), "config", "status", "p", "db")
                            .status())
                    .isZero());
      }
      trial.report("%d partitions, the same version on all 4 nodes after each", rounds);
    }
  }

  private void changeBothSides(
      List<SplitNetwork.Node> left, List<SplitNetwork.Node> right, int round) {
    publish(left.get(0), "both", 3 * round + 1, "left " + round);
    publish(right.get(0), "both", 3 * round + 1, "right " + round);
    awaitKey(left, "both", "left " + round);
    publish(left.get(1), "both", 3 * round + 2, "left again " + round);
    publish(left.get(1), "left" + round, 1, "left");
    publish(right.get(1), "right" + round, 1, "right");
    publish(left.get(0), "same" + round, 1, "of the left");
    publish(right.get(0), "same" + round, 1, "of the right");
    awaitKey(left, "both", "left again " + round);
    awaitKey(right, "both", "right " + round);
    awaitKey(left, "same" + round, "of the left");
    awaitKey(right, "same" + round, "of the right");
    for (List<SplitNetwork.Node> side : List.of(left, right)) {
      SplitNetwork.Node changed = side.get(0);
      String port = String.valueOf(80 + round);
      String ignored =
          changed.serf("tags", "-set", "svc=p/web:" + port + ",p/" + changed.side() + ":" + port);
      for (SplitNetwork.Node node : side) {
        Waiting.until(
            "port " + port + " on " + node.name(),
            () -> assertThat(node.conf().text("services.json")).contains("\"port\": " + port));
      }
    }
  }

  /** Waits until all nodes have the same files, with all instances and the newest port. */
  private static void awaitEqualFiles(SplitNetwork network, int port) {
    String[] all = network.nodes().stream().map(n -> n.name()).sorted().toArray(String[]::new);
    SplitNetwork.Node first = network.nodes().get(0);
    for (SplitNetwork.Node node : network.nodes()) {
      node.conf().awaitNodes("p", "web", all);
      Waiting.until(
          "equal files on " + node.name(),
          () -> {
            assertThat(node.conf().texts()).isEqualTo(first.conf().texts());
            assertThat(node.conf().text("services.json").split("\"port\": " + port + "\\D", -1))
                .hasSizeGreaterThan(4);
            if (Files.exists(first.conf().file("p"))) {
              assertThat(keys(node)).isEqualTo(keys(first));
            }
          });
    }
  }
}
