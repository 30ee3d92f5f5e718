package io.github.serfhandler.config.sync;

import static io.github.serfhandler.problem.Problem.Severity.CRITICAL;
import static io.github.serfhandler.problem.Problem.Severity.WARNING;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.groups.Tuple.tuple;

import io.github.serfhandler.config.ConfigIndex;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Trust;
import io.github.serfhandler.config.UpdateValidator;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Reactions;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ConfigProblemsTest {
  @TempDir Path folder;

  private PeerNode node;
  private long now;
  private String peerPort = "";
  private ConfigProblems problems;

  @BeforeEach
  void start() throws InterruptedException {
    node = new PeerNode(folder, UpdateValidator.ACCEPT_ALL);
    problems = new ConfigProblems(node.replica, node.index, () -> peerPort, () -> now);
    refresh();
  }

  /** Rescans the configuration directory, as {@code ConfigSync} does. */
  private void refresh() throws InterruptedException {
    for (ConfigIndex.Change change : node.index.refresh(Set.of("shop")).changes()) {
      problems.changed(change.key(), change.now());
    }
  }

  private List<String> all() {
    return problems.all().stream().map(one -> one.code().word() + " " + one).toList();
  }

  @Test
  void joinsWhatSeveralKeysHaveInCommon() throws Exception {
    List<String> names = List.of("a", "b", "c", "d");
    for (String name : names) {
      node.store(PeerNode.update(name, 1, 1));
    }
    refresh();
    assertThat(all()).isEmpty();
    Files.writeString(folder.resolve("shop/c.json"), "{\"_version\": 1, \"text\": \"mine\"}");
    refresh();
    assertThat(all())
        .containsExactly(
            "key_file_edited shop/c was edited by hand; revert the file: serf-handler config restore shop c");
    for (String name : names) {
      Files.writeString(
          folder.resolve("shop/" + name + ".json"), "{\"_version\": 1, \"text\": \"my\"}");
    }
    refresh();
    assertThat(all())
        .containsExactly(
            "key_file_edited 4 keys of shop were edited by hand: a, b, c and 1 more; revert the file: serf-handler config restore shop a");
    Files.writeString(folder.resolve("shop/d.json"), "{");
    refresh();
    assertThat(problems.all())
        .extracting(Problem::severity, Problem::code, Problem::about)
        .containsExactly(
            tuple(WARNING, ProblemCode.KEY_FILE_EDITED, "shop"),
            tuple(CRITICAL, ProblemCode.KEY_FILE_DAMAGED, "shop/d"));
    assertThat(problems.all().get(0).text()).startsWith("3 keys");
    assertThat(problems.all().get(1).text()).isEqualTo("shop/d is damaged");
    for (String name : names) {
      var unused = node.replica.apply(PeerNode.update(name, 2, 1), "test");
    }
    refresh();
    assertThat(all()).isEmpty();
  }

  @Test
  void namesWhatThisNodeLacksUntilItHasIt() throws Exception {
    node.store(PeerNode.update("old", 1, 1));
    for (String name : List.of("old", "new")) {
      node.replica.missed(
          new Key("shop", name), PeerNode.update(name, 2, 1).version(), "another peer secret");
    }
    node.replica.missed(
        new Key("other", "a"), PeerNode.update("a", 2, 1).version(), "not subscribed");
    assertThat(problems.all())
        .extracting(Problem::severity, Problem::code, Problem::toString)
        .containsExactly(
            tuple(CRITICAL, ProblemCode.KEY_MISSING, "shop/new is missing: another peer secret"),
            tuple(
                WARNING, ProblemCode.KEY_OUTDATED, "shop/old is out of date: another peer secret"));
    node.store(PeerNode.update("old", 2, 1), PeerNode.update("new", 3, 1));
    assertThat(all()).isEmpty();
  }

  @Test
  void namesWhyAValueIsRejectedAndWhatToDo() throws Exception {
    node.store(PeerNode.update("db", 1, 1));
    LocalReplica replica =
        new LocalReplica(
            node.replica.store(), Trust.EVERYONE, update -> Optional.of("/ needs host"));
    problems = new ConfigProblems(replica, node.index, () -> peerPort, () -> now);
    assertThatThrownBy(() -> replica.apply(PeerNode.update("db", 2, 1), "event"))
        .isInstanceOf(RejectedException.class);
    assertThat(problems.all())
        .singleElement()
        .extracting(Problem::code, Problem::about, Problem::reason, Problem::remedy)
        .containsExactly(
            ProblemCode.KEY_OUTDATED,
            "shop/db",
            "the node rejects version 2: / needs host",
            "publish a value that the node accepts, or correct the node's settings; to see all nodes, run: serf-handler config status shop db");
  }

  /** Other nodes keep resending the version as long as this node does not have it. */
  @Test
  void namesAVersionThatIsNotTrustedWhileItComes() throws Exception {
    Trust trust = Trust.of(List.of(SigningKey.generate("ops").publicKey()));
    LocalReplica replica =
        new LocalReplica(node.replica.store(), trust, UpdateValidator.ACCEPT_ALL);
    problems = new ConfigProblems(replica, node.index, () -> peerPort, () -> now);
    assertThat(all()).isEmpty();
    for (int i = 0; i < 3; i++) {
      assertThatThrownBy(() -> replica.apply(PeerNode.update("db", 1, 1), "event"))
          .isInstanceOf(RejectedException.class);
      assertThat(all())
          .singleElement()
          .asString()
          .startsWith("key_untrusted a version of shop/db is not trusted: ")
          .contains("not signed");
      now += Duration.ofMinutes(9).toNanos();
    }
    now += Duration.ofMinutes(1).toNanos();
    assertThat(all()).isEmpty();
  }

  @Test
  void forgetsAVersionThatIsNotTrustedAfterATrustedOne() throws Exception {
    SigningKey.Pair pair = SigningKey.generate("ops");
    Trust trust = Trust.of(List.of(pair.publicKey()));
    LocalReplica replica =
        new LocalReplica(node.replica.store(), trust, UpdateValidator.ACCEPT_ALL);
    problems = new ConfigProblems(replica, node.index, () -> peerPort, () -> now);
    assertThatThrownBy(() -> replica.apply(PeerNode.update("db", 1, 1), "event"))
        .isInstanceOf(RejectedException.class);
    assertThat(all()).hasSize(1);
    var unused =
        replica.apply(SigningKey.parse(pair.text()).sign(PeerNode.update("db", 2, 1)), "event");
    assertThat(all()).isEmpty();
  }

  @Test
  void forgetsWhatIsInSyncAgain() throws Exception {
    problems.compared("shop", "request rejected");
    problems.sent(new Key("shop", "big"), "too long for gossip");
    peerPort = "another process serves it";
    problems.limit(Optional.of("9000 of 10000"));
    assertThat(all())
        .containsExactly(
            "key_not_replicated shop/big cannot be replicated to all nodes: too long for gossip",
            "config_missing the configuration of shop is missing: request rejected",
            "peer_port_unavailable other nodes cannot fetch configuration from this node: another process serves it",
            "key_limit_near the number of configuration keys is close to the limit: 9000 of 10000");
    node.store(PeerNode.update("a", 1, 1));
    assertThat(all())
        .contains(
            "config_incomplete the configuration of shop may be incomplete: request rejected");
    problems.forget("shop");
    peerPort = "";
    problems.limit(Optional.empty());
    assertThat(all()).isEmpty();
  }

  @Test
  void namesAProductThatCannotBeReadUntilTheNodeLeavesIt() throws Exception {
    Files.createSymbolicLink(folder.resolve("shop"), Files.createDirectory(folder.resolve("else")));
    refresh();
    assertThat(all())
        .singleElement()
        .asString()
        .startsWith("config_unreadable the configuration of shop is unreadable: ")
        .contains("link");
    var unused = node.index.refresh(Set.of());
    assertThat(all()).isEmpty();
  }

  @Test
  void wakesItsReaderOnlyForAChange() throws Exception {
    node.store(PeerNode.update("a", 1, 1));
    List<Integer> seen = new ArrayList<>();
    Reactions tasks = new Reactions(() -> 0, () -> {});
    tasks.add("problems", Duration.ZERO, problems.changes(), () -> seen.add(all().size()));
    tasks.run();
    refresh();
    problems.limit(Optional.empty());
    problems.compared("shop", "");
    tasks.run();
    Files.writeString(folder.resolve("shop/a.json"), "{");
    refresh();
    tasks.run();
    node.replica.missed(new Key("shop", "b"), PeerNode.update("b", 1, 1).version(), "timeout");
    tasks.run();
    problems.compared("shop", "timeout");
    tasks.run();
    problems.limit(Optional.of("nearly full"));
    tasks.run();
    assertThat(seen).containsExactly(0, 1, 2, 3, 4);
  }
}
