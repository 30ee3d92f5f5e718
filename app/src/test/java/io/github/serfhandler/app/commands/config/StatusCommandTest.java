package io.github.serfhandler.app.commands.config;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.config.ConfigStatus;
import io.github.serfhandler.config.ConfigStatus.KeyStatus;
import io.github.serfhandler.config.ConfigStatus.ProductStatus;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RolloutProgress;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests {@code config status} with a fake agent. */
class StatusCommandTest {
  private static final String ONE = "1111111111111111";
  private static final String TWO = "2222222222222222";

  private final FakeProductNodes cluster = new FakeProductNodes();

  @AfterEach
  void stop() {
    cluster.close();
  }

  private Run status(String... arguments) {
    String[] args = new String[3 + arguments.length];
    args[0] = "config";
    args[1] = "status";
    args[2] = cluster.option();
    System.arraycopy(arguments, 0, args, 3, arguments.length);
    return Run.of(args);
  }

  private static ProductStatus shop(String digest, int drift) {
    return new ProductStatus("shop", 3, digest, drift, 0, 9);
  }

  private static KeyStatus key(long version, String hash) {
    return FakeProductNodes.status(version, hash, "", Optional.empty());
  }

  @Test
  void succeedsIfAllNodesAreInSync() {
    cluster.products("node1", shop(ONE, 0)).products("node10", shop(ONE, 0));
    cluster.products("node2", shop(ONE, 0), new ProductStatus("blog", 1, TWO, 0, 0, 1));
    assertThat(status().assertDone().out())
        .isEqualTo(
            """
            NODE     PRODUCT   KEYS   DIGEST             DRIFT   STATE
            node2    blog      1      2222222222222222   0       in sync
            node1    shop      3      1111111111111111   0       in sync
            node2    shop      3      1111111111111111   0       in sync
            node10   shop      3      1111111111111111   0       in sync
            """);
  }

  @Test
  void repeatsTheQueryForNodesThatMissedIt() {
    cluster.products("node1", shop(ONE, 0)).products("node10", shop(ONE, 0));
    cluster.products("node2", shop(ONE, 0)).ignoresOneQuery();
    assertThat(status("shop").assertDone().out()).doesNotContain("silent");
    assertThat(cluster.queries("config_status")).hasSize(2);
  }

  @Test
  void queriesAllNodesAgainIfTheirNamesDoNotFitInAQuery() {
    cluster.silentNodes(100);
    assertThat(status("shop").err()).contains("nodes that do not respond: 100 of 100");
    assertThat(cluster.queries("config_status"))
        .hasSize(2)
        .allSatisfy(query -> assertThat(query.field("FilterNodes")).isEqualTo(List.of()));
    cluster.silentNodes(3);
    assertThat(status("shop").err()).contains("nodes that do not respond: 3 of 3");
    assertThat(cluster.queries("config_status").get(3).field("FilterNodes"))
        .isEqualTo(List.of("silent0", "silent1", "silent2"));
  }

  /** Each product that does not fit into a response needs a separate query. */
  @Test
  void waitsOnlyOnceForASilentNode() {
    ConfigStatus full =
        new ConfigStatus(List.of(), true, Optional.empty(), Optional.empty(), false);
    cluster.status("node1", full).status("node2", full);
    assertThat(status().out()).containsPattern("node10 +shop .* silent");
    assertThat(cluster.queries("config_status"))
        .as("all nodes, the silent one again, then blog and shop")
        .hasSize(4);
  }

  @Test
  void reportsNodesThatDifferOrDoNotRespond() {
    cluster.products("node2", shop(ONE, 0)).products("node10", shop(ONE, 1));
    Run run = status("shop");
    assertThat(run.status()).isEqualTo(1);
    assertThat(run.out())
        .isEqualTo(
            """
            NODE     PRODUCT   KEYS   DIGEST             DRIFT   STATE
            node1    shop      -      -                  -       silent
            node2    shop      3      1111111111111111   0       in sync
            node10   shop      3      1111111111111111   1       differs
            """);
    assertThat(run.err())
        .isEqualTo(
            "nodes that differ: 1 of 3, not responding: 1; see: serf-handler config status shop KEY\n");
  }

  @Test
  void unreadableFilesCountAsADifference() {
    cluster.products("node1", shop(ONE, 0)).products("node10", shop(ONE, 0));
    cluster.products("node2", new ProductStatus("shop", 3, ONE, 1, 1, 9));
    Run run = status("shop");
    assertThat(run.status()).isEqualTo(1);
    assertThat(run.out()).containsPattern("node2 .* 1 +unreadable\n");
    assertThat(run.err())
        .startsWith(
            "nodes that differ: 1 of 3; serf-handler has no permission to read its files on node2: ")
        .contains("chown -R --reference=DIR DIR");
    assertThat(status("shop", "--format=json").out()).contains("\"state\": \"unreadable\"");
  }

  @Test
  void comparesWithTheMajorityOrWithItsOwnCopy() {
    cluster.products("node1", shop(TWO, 0)).products("node2", shop(ONE, 0));
    assertThat(status("shop").out())
        .containsPattern("node1 .* in sync\n")
        .containsPattern("node2 .* differs\n");
    cluster.products("node10", shop(ONE, 0));
    Run run = status();
    assertThat(run.out())
        .containsPattern("node1 .* differs\n")
        .containsPattern("node2 .* shop .* in sync\n");
    assertThat(run.err()).endsWith("; see: serf-handler config status shop\n");
  }

  @Test
  void nodesWithoutTheNewestVersionDiffer() {
    ProductStatus newest = new ProductStatus("shop", 4, TWO, 0, 0, 10);
    cluster.products("node1", shop(ONE, 0)).products("node2", newest);
    cluster.products("node10", shop(ONE, 0));
    assertThat(status("shop").out())
        .containsPattern("node1 .* differs\n")
        .containsPattern("node2 .* in sync\n")
        .containsPattern("node10 .* differs\n");
  }

  @Test
  void requestsProductsMissingInATruncatedResponse() {
    cluster.products("node1", shop(ONE, 0)).products("node10", shop(ONE, 0));
    ConfigStatus cut =
        new ConfigStatus(
            List.of(new ProductStatus("blog", 1, TWO, 0, 0, 1)),
            true,
            Optional.empty(),
            Optional.empty(),
            false);
    cluster.status("node2", cut);
    assertThat(status().out()).contains("blog");
    assertThat(cluster.queries("config_status"))
        .extracting(q ->
            q.field("Payload") instanceof byte[] payload
                ? new String(payload, StandardCharsets.UTF_8)
                : "")
        .containsExactly("", "shop");
  }

  @Test
  void showsEachStateOfAKey() {
    cluster.key("node1", key(12, ONE));
    cluster.key("node2", FakeProductNodes.status(13, TWO, "edited", Optional.empty()));
    cluster.key("node10", FakeProductNodes.status(12, ONE, "", Optional.of(13L)));
    Run run = status("shop", "db");
    assertThat(run.status()).isEqualTo(1);
    assertThat(run.out())
        .isEqualTo(
            """
            NODE     VERSION   HASH               STATE
            node1    12        1111111111111111   behind
            node2    13        2222222222222222   edited
            node10   12        1111111111111111   rejected 13
            """);
    assertThat(run.err())
        .isEqualTo(
            "nodes that differ: 3 of 3; if a node rejects the value, correct the value or that node's settings, and publish it again; on nodes where the file was edited, run: serf-handler config diff shop db --file, and to revert the edit: serf-handler config restore shop db\n");
  }

  /** A file that lacks {@code _version} or is not valid JSON is also treated as edited. */
  @Test
  void saysHowToRestoreABrokenFile() {
    cluster.key("node1", key(12, ONE));
    cluster.key("node2", FakeProductNodes.status(12, ONE, "broken", Optional.empty()));
    cluster.key("node10", key(12, ONE));
    assertThat(status("shop", "db").err())
        .isEqualTo(
            "nodes that differ: 1 of 3; on nodes where the file was edited, run: serf-handler config diff shop db --file, and to revert the edit: serf-handler config restore shop db\n");
  }

  @Test
  void reportsARollingUpdateInProgress() {
    cluster.key("node1", key(12, ONE));
    cluster.key("node2", FakeProductNodes.status(12, ONE, "trying 13", Optional.empty()));
    cluster.key("node10", key(12, ONE));
    FakeProductNodes unused =
        cluster
            .hasHeard("node1")
            .hasHeard("node10")
            .hasHeard(
                "node2", new RolloutProgress(new Key("shop", "db"), 13, 1, 3, "node1", false));
    Run run = status("shop", "db");
    assertThat(run.out()).contains("node2    12        1111111111111111   trying 13");
    assertThat(run.err())
        .isEqualTo(
            "rolling update to version 13 of shop/db is in progress; wait for it, or abort it: serf-handler config rollback shop db\n");

    unused = cluster.hasHeard("node2");
    assertThat(status("shop", "db").err())
        .startsWith(
            "rolling update to version 13 of shop/db is in progress, but has no coordinator; publish");
  }

  @Test
  void succeedsIfAllNodesHaveTheNewestVersion() {
    for (String node : List.of("node1", "node2", "node10")) {
      cluster.key(node, key(13, ONE));
    }
    assertThat(status("shop", "db", "--format=json").assertDone().out())
        .startsWith(
            """
            [
                {
                    "hash": "1111111111111111",
                    "node": "node1",
                    "state": "newest",
                    "version": 13
                },
            """);
  }

  @Test
  void saysWhyAVersionIsNotInEffect() {
    KeyStatus stored = key(13, ONE);
    cluster.key("node1", stored).key("node10", stored);
    cluster.key(
        "node2",
        new KeyStatus(
            stored.version(), "", Optional.empty(), Optional.empty(), false, 0, "web.txt: failed"));
    Run run = status("shop", "db");
    assertThat(run.status()).isEqualTo(1);
    assertThat(run.out())
        .isEqualTo(
            """
            NODE     VERSION   HASH               STATE    REASON
            node1    13        1111111111111111   newest   -
            node2    13        1111111111111111   newest   web.txt: failed
            node10   13        1111111111111111   newest   -
            """);
    assertThat(run.err())
        .isEqualTo("nodes that have not applied all changes: 1 of 3; fix the reported errors\n");
  }

  /** With {@code spread}, the nodes run the command one after the other. */
  @Test
  void suggestsNoFixWhileNodesWaitForTheirBatch() {
    String reason = "waiting for the reload of a.cfg, whose turn on this node is in 40 s";
    KeyStatus stored = key(13, ONE);
    KeyStatus waiting =
        new KeyStatus(stored.version(), "", Optional.empty(), Optional.empty(), false, 0, reason);
    cluster.key("node1", stored).key("node2", waiting).key("node10", waiting);
    Run run = status("shop", "db");
    assertThat(run.status()).isEqualTo(1);
    assertThat(run.err())
        .isEqualTo(
            "nodes that have not applied all changes: 2 of 3; wait for them, no action is needed\n");
    cluster.products("node1", shop(ONE, 0)).products("node10", shop(ONE, 0));
    cluster.products("node2", new ProductStatus("shop", 3, ONE, 0, 0, 9, "db: " + reason));
    assertThat(status("shop").err()).endsWith("; wait for them, no action is needed\n");
    cluster.products("node10", new ProductStatus("shop", 3, ONE, 0, 0, 9, "db: a.cfg is rejected"));
    assertThat(status("shop").err()).contains(": 2 of 3; ");
  }

  @Test
  void aProductIsNotInSyncWhileANodeDoesNotUseIt() {
    cluster.products("node1", shop(ONE, 0)).products("node10", shop(ONE, 0));
    cluster.products("node2", new ProductStatus("shop", 3, ONE, 0, 0, 9, "db: a.cfg is rejected"));
    Run run = status("shop");
    assertThat(run.status()).isEqualTo(1);
    assertThat(run.out())
        .isEqualTo(
            """
            NODE     PRODUCT   KEYS   DIGEST             DRIFT   STATE         REASON
            node1    shop      3      1111111111111111   0       in sync       -
            node2    shop      3      1111111111111111   0       not applied   db: a.cfg is rejected
            node10   shop      3      1111111111111111   0       in sync       -
            """);
    assertThat(run.err())
        .isEqualTo("nodes that have not applied all changes: 1 of 3; fix the reported errors\n");
  }

  @Test
  void asksNodesOfTheFirstFormatInTheirForm() {
    cluster.key("node1", key(13, ONE)).holdsInFirstFormat("node2", 13, ONE);
    cluster.holdsInFirstFormat("node10", 12, TWO);
    Run run = status("shop", "db");
    assertThat(run.out())
        .isEqualTo(
            """
            NODE     VERSION   HASH               STATE
            node1    13        1111111111111111   newest
            node2    13        1111111111111111   newest
            node10   12        2222222222222222   behind
            """);
    assertThat(run.err()).startsWith("nodes that differ: 1 of 3;");
  }

  @Test
  void comparesProductsWithNodesOfTheFirstFormat() {
    cluster.products("node1", shop(ONE, 0));
    for (String node : List.of("node2", "node10")) {
      cluster.answer(
          "config_status", node, "{\"products\":[[\"shop\",3,\"%s\",0]]}".formatted(ONE));
    }
    assertThat(status().assertDone().out()).containsPattern("node2 +shop +3 +1+ +0 +in sync\n");
  }

  @Test
  void distinguishesADeletedFromAMissingKey() {
    KeyStatus deleted = FakeProductNodes.status(14, "", "", Optional.empty());
    cluster.key("node1", deleted).key("node2", deleted).doesNotHold("node10");
    Run run = status("shop", "db");
    assertThat(run.status()).isEqualTo(1);
    assertThat(run.out())
        .containsPattern("node1 +14 +- +deleted")
        .containsPattern("node10 +- +- +missing");
    cluster.key("node10", deleted);
    status("shop", "db").assertDone();
  }

  @Test
  void reportsThatNoNodeHasTheKey() {
    cluster.doesNotHold("node1").doesNotHold("node2");
    Run run = status("shop", "db");
    assertThat(run.status()).isEqualTo(1);
    assertThat(run.err()).isEqualTo("no responding node has shop/db; not responding: node10\n");
    cluster.doesNotHold("node10");
    assertThat(status("shop", "db").err()).isEqualTo("no node has shop/db\n");
  }

  @Test
  void reportsThatNoNodeRespondedOrExists() {
    Run silent = status("shop");
    assertThat(silent.status()).isEqualTo(1);
    String summary =
        "nodes that do not respond: 3 of 3; node1, node2, node10: serf-handler does not respond on that node\n";
    assertThat(silent.err()).isEqualTo(summary);
    assertThat(status("shop", "db").err()).isEqualTo(summary);
    Run nobody = status("shpo");
    assertThat(nobody.status()).isEqualTo(1);
    assertThat(nobody.err())
        .isEqualTo(
            "no alive node belongs to shpo according to its tags; see: serf-handler nodes\n");
  }

  @Test
  void showsTheErrorOfANode() {
    cluster.answer("config_status", "node2", "error: the store is locked");
    assertThat(status("shop").out()).containsPattern("node2 .* error: the store is locked");
    assertThat(status("shop", "db").out()).containsPattern("node2 .* error: the store is locked");
  }

  @Test
  void requiresValidNames() {
    status("../etc").assertFailed(2, "product \"..\"", NameRules.RULE);
    status("shop", "a/b").assertFailed(2, "a/b", NameRules.RULE);
  }
}
