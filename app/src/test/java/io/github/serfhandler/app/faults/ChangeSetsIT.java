package io.github.serfhandler.app.faults;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.config.ChangeSet;
import io.github.serfhandler.config.ConfigStore;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.Trust;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateValidator;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.testkit.EtcdNode;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.FutureTask;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests how change sets reach the templates of real nodes, and how they are undone. */
@Timeout(600)
class ChangeSetsIT {
  private record Machine(HistoryNode node, SetWitness witness) {}

  @RegisterExtension final SerfCluster serf = SerfCluster.create();
  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path temp;

  private final List<Machine> machines = new ArrayList<>();

  /** Starts a node, which joins the first one. */
  private HistoryNode start(String name, boolean hasPeerPort, String more) throws IOException {
    return start(name, hasPeerPort, more, process -> {});
  }

  private HistoryNode start(
      String name, boolean hasPeerPort, String more, Consumer<ProcessBuilder> changes)
      throws IOException {
    SerfNode agent =
        serf.start(SerfOptions.named(name).withProfile("local").withTag("products", "s"));
    if (!machines.isEmpty()) {
      agent.join(machines.get(0).node().serf);
    }
    SetWitness witness = new SetWitness(temp, name);
    String peer = hasPeerPort ? HistoryNode.peerSettings(agent) : "";
    HistoryNode node =
        new HistoryNode(agent, programs, temp, peer + witness.settings() + more, changes);
    machines.add(new Machine(node, witness));
    Waiting.until(
        "the start of " + name,
        () -> {
          assertThat(node.get("kv/absent").status()).isEqualTo(404);
          assertThat(machines.get(0).node().serf.cli(List.of("members")))
              .containsPattern("(?m)^" + name + " .*" + (hasPeerPort ? "config_peer=" : "alive"));
        });
    return node;
  }

  private Run importSet(HistoryNode node, int generation, int size, String... options)
      throws IOException {
    return node.command(importOf(generation, size, options));
  }

  private String[] importOf(int generation, int size, String... options) throws IOException {
    Path file = Files.writeString(temp.resolve("backup.json"), SetWitness.backup(generation, size));
    return Stream.concat(
            Stream.of("config", "import", file.toString(), "--force"), Stream.of(options))
        .toArray(String[]::new);
  }

  @CanIgnoreReturnValue
  private static Run done(Run run) {
    assertThat(run.status()).as(run.toString()).isZero();
    return run;
  }

  private static String setOf(String output) {
    Matcher found = Pattern.compile("(?:--set=|\"set\": \")(\\p{XDigit}{8})").matcher(output);
    assertThat(found.find()).as(output).isTrue();
    return "--set=" + found.group(1);
  }

  /** Waits until each application has loaded a set, and checks that none ever loaded a part. */
  private void awaitWhole(int generation, int size) {
    for (Machine machine : machines) {
      Waiting.until(
          "set %d on %s".formatted(generation, machine.node().serf.name()),
          () -> assertThat(machine.witness().hasLoaded(generation, size)).isTrue());
      assertThat(machine.witness().partialLoads()).isEmpty();
    }
  }

  @Test
  void aSignedImportArrivesWholeOnRunningReturningAndNewNodes() throws IOException {
    SigningKey.Pair key = SigningKey.generate("ops");
    HistoryNode.writePrivate(temp.resolve("ops.key"), key.text());
    String trust = "config.fleet: sets\nconfig.trusted: ['%s']\n".formatted(key.publicKey().text());
    HistoryNode a = start("a", true, trust + "config.signing_key_file: " + temp.resolve("ops.key"));
    HistoryNode b = start("b", true, trust);

    assertThat(done(importSet(a, 1, 300, "--wait")).out()).containsPattern("b +applied");
    awaitWhole(1, 300);

    assertThat(b.daemon().terminate()).isZero();
    done(importSet(a, 2, 250, "--delete"));
    b.start();
    var unused = start("c", true, trust);
    awaitWhole(2, 250);
  }

  @Test
  void rollbackUndoesAnImportOrADeletionAndKeepsLaterChanges() throws IOException {
    HistoryNode a = start("a", true, "");
    HistoryNode b = start("b", true, "");
    done(importSet(a, 1, 20, "--wait"));
    String set = setOf(done(importSet(a, 2, 25, "--wait", "-m", "five more")).out());
    awaitWhole(2, 25);
    Waiting.until(
        "one entry in the history",
        () ->
            assertThat(b.command("history", "s").out())
                .containsOnlyOnce("five more")
                .contains("changed 25 keys of s (")
                .doesNotContain("member17"));

    assertThat(done(b.command("config", "rollback", "s", set, "--dry-run")).out())
        .contains(
            "member24", "of-20-in-set-1", "25 keys of s as one change set, deleting 5 of them")
        .containsOnlyOnce("REASON");
    assertThat(b.get("kv/s/member24").status()).isEqualTo(200);
    done(b.command("config", "rollback", "s", set, "--wait"));
    awaitWhole(1, 20);

    assertThat(a.send("DELETE", "kv/s/?recurse", "").body()).isEqualTo("true");
    String deletion = setOf(a.command("config", "history", "s", "member3", "--json").out());
    Waiting.until(
        "the deletion in the history",
        () -> assertThat(b.command("history", "s").out()).contains("deleted 20 keys of s ("));
    done(b.command("config", "rollback", "s", deletion, "--wait"));
    awaitWhole(1, 20);

    String third = setOf(done(importSet(a, 3, 20, "--wait")).out());
    done(a.command("config", "set", "s", "member3", "v=later", "--wait"));
    assertThat(done(b.command("config", "rollback", "s", third, "--wait")).err())
        .contains("keeping the later changes of s/member3");
    assertThat(a.get("kv/s/member3?raw").body()).contains("later");
    assertThat(a.get("kv/s/member4?raw").body()).contains("of-20-in-set-1");
  }

  @Test
  void anImportWithConflictsDeletesNothing() throws IOException {
    HistoryNode a = start("a", true, "");
    done(importSet(a, 1, 20, "--wait"));
    Path file = Files.writeString(temp.resolve("other.json"), SetWitness.backup(2, 10));
    Run run = a.command("config", "import", file.toString(), "--delete");
    assertThat(run.status()).isEqualTo(1);
    assertThat(run.err()).contains("no key is deleted");
    assertThat(a.get("kv/s/?keys").json().asArray()).hasSize(20);
  }

  @Test
  void aRollingImportStagesAndRollsBackTheWholeSet() throws IOException {
    HistoryNode a = start("a", true, "");
    var unused = start("b", true, "");
    done(importSet(a, 1, 40, "--wait"));
    awaitWhole(1, 40);

    Run failed = importSet(a, 2, 30, "--delete", "--rolling", "--soak=1s", "--verify=false");
    assertThat(failed.status()).isEqualTo(1);
    assertThat(failed.err()).contains("staged on a", "was not published");
    awaitWhole(1, 40);

    done(importSet(a, 3, 30, "--delete", "--rolling", "--soak=1s"));
    awaitWhole(3, 30);

    String set = setOf(a.command("config", "history", "s", "member3", "--json").out());
    done(a.command("config", "rollback", "s", set, "--rolling", "--soak=1s"));
    awaitWhole(1, 40);
  }

  @Test
  void aRecursiveReadSeesOnlyWholeSets() throws Exception {
    HistoryNode a = start("a", true, "");
    HistoryNode b = start("b", true, "");
    done(importSet(a, 1, 300, "--wait"));
    Set<Map<String, Long>> seen = new HashSet<>();

    for (int generation = 2; generation <= 4; generation++) {
      String[] command = importOf(generation, 300, "--wait");
      FutureTask<Run> run = new FutureTask<>(() -> a.command(command));
      new Thread(run).start();
      while (!run.isDone()) {
        countValues(a).ifPresent(seen::add);
        countValues(b).ifPresent(seen::add);
      }
      done(run.get());
      countValues(a).ifPresent(seen::add);
    }

    assertThat(seen)
        .hasSizeGreaterThan(2)
        .allSatisfy(counts -> assertThat(counts.values()).containsExactly(300L));
  }

  /** Returns nothing if the node is too slow to read the latest set, and says so. */
  private static Optional<Map<String, Long>> countValues(HistoryNode node) {
    HistoryNode.Reply reply = node.get("kv/s/?recurse");
    if (reply.status() == 500 && reply.body().startsWith("cannot read the latest change")) {
      return Optional.empty();
    }
    return Optional.of(
        reply.json().asArray().elements().stream()
            .map(pair -> pair.required("Value").asText())
            .collect(Collectors.groupingBy(value -> value, Collectors.counting())));
  }

  @Test
  @Tag("long")
  void statusShowsARollingUpdateOf2000KeysAsOneLine() throws IOException {
    HistoryNode a = start("a", true, "");
    HistoryNode b = start("b", true, "");
    done(importSet(a, 1, 2000, "--wait"));
    Path pass = temp.resolve("pass");
    String verify = "--verify=until [ -e %s ]; do sleep 0.1; done".formatted(pass);
    PackagedProgram update = a.startCommand(importOf(2, 2000, "--rolling", "--soak=1s", verify));
    Waiting.until(
        "the rolling update",
        () ->
            assertThat(b.command("status").out())
                .containsOnlyOnce("rolling update of a change set of s to version 2")
                .doesNotContain("may not list"));
    Files.createFile(pass);
    assertThat(update.status()).as(update.toString()).isZero();
    awaitWhole(2, 2000);
  }

  @Test
  @Tag("long")
  void aSlowNodeDoesNotGetTheKeysByGossipToo() throws IOException {
    InjectedFaults disk = new InjectedFaults(programs, temp);
    HistoryNode a = start("a", true, "");
    var unused = start("b", true, "", disk::preload);
    disk.disturbSyncs(1, "s/member", Duration.ofSeconds(50), /* fails= */ false);

    done(importSet(a, 1, 100, "--wait", "--timeout=3m"));

    disk.disarm();
    assertThat(disk.hits()).isOne();
    awaitWhole(1, 100);
    assertThat(a.serf.log()).contains("config_digest").doesNotContain("config_updated");
  }

  @Test
  @Tag("long")
  void aNodeThatCannotFetchASetGetsTheKeysByGossip() throws IOException {
    HistoryNode a = start("a", true, "");
    Consumer<ProcessBuilder> wrongSecret =
        process -> process.environment().put("SERF_HANDLER_PEER_SECRET", "another-example-secret");
    HistoryNode b = start("b", true, "", wrongSecret);

    done(importSet(a, 1, 20, "--wait", "--timeout=3m"));

    assertThat(b.get("kv/s/?keys").json().asArray()).hasSize(20);
    assertThat(a.serf.log()).contains("config_updated");
  }

  @Test
  void anImportWaitsForASilentOrRestartingDaemonInsteadOfPublishingKeyByKey() throws IOException {
    HistoryNode a = start("a", true, "");
    var unused = start("b", true, "");
    done(importSet(a, 1, 20, "--wait"));
    PackagedProgram stopped = a.daemon().signal("STOP");
    PackagedProgram command;
    try {
      command = a.startCommand(importOf(2, 20, "--wait")).awaitErr("warning");
    } finally {
      stopped = stopped.signal("CONT");
    }
    assertThat(command.status()).as(command.toString()).isZero();
    assertThat(command.err()).contains("waiting for the daemon").doesNotContain("in parts");
    awaitWhole(2, 20);

    assertThat(a.daemon().terminate()).isZero();
    command = a.startCommand(importOf(3, 20, "--wait")).awaitErr("warning");
    a.start();
    assertThat(command.status()).as(command.toString()).isZero();
    assertThat(command.err()).doesNotContain("in parts");
    awaitWhole(3, 20);
  }

  @Test
  @Tag("long")
  void aNodeThatLacksAVersionStillPublishesOneSet() throws IOException {
    HistoryNode a = start("a", true, "config.rules: [{match: s/extra, check: [/bin/false]}]");
    HistoryNode b = start("b", true, "");
    done(b.command("config", "set", "s", "extra", "v=", "--wait", "--wait-for=b"));
    Run run = done(importSet(a, 1, 20));
    assertThat(run.out()).contains("published change set");
    awaitWhole(1, 20);
  }

  @Test
  void anImportAsksForEachKeyOnlyIfTheRulesForRollingUpdatesDiffer() throws IOException {
    String rule = "config.rules: [{match: s/member%d, rolling: required}]";
    HistoryNode a = start("a", true, rule.formatted(20));
    var unused = start("b", true, rule.formatted(20));
    assertThat(done(importSet(a, 1, 20, "--wait")).err()).doesNotContain("takes a query");

    unused = start("c", true, rule.formatted(7));
    awaitWhole(1, 20);
    Run run = importSet(a, 2, 20);
    assertThat(run.status()).isEqualTo(1);
    assertThat(run.err())
        .contains("s/member7 was not imported: c requires rolling updates")
        .contains("have other rules for rolling updates: c");
  }

  @Test
  void rulesAndRunSeeOnlyWholeSets() throws IOException {
    Path ofRule = Files.createFile(temp.resolve("rule.loads"));
    Path ofRun = Files.createFile(temp.resolve("run.loads"));
    String count = "| grep -o 'of-[0-9]*-in-set-[0-9]*' | sort | uniq -c | xargs >>";
    Path script =
        Files.writeString(
            temp.resolve("rule"), "cat " + temp.resolve("b/s") + "/*.json " + count + ofRule);
    HistoryNode a = start("a", true, "");
    HistoryNode b =
        start("b", true, "config.rules: [{match: s/*, run: [sh, %s]}]".formatted(script));
    PackagedProgram run = null;
    for (int generation = 1; generation <= 3; generation++) {
      String value = "of-200-in-set-" + generation;
      String pair = "{\"key\": \"s/v%d\", \"value\": \"%s\"}";
      String encoded = Base64.getEncoder().encodeToString(value.getBytes(UTF_8));
      Path file =
          Files.writeString(
              temp.resolve("pairs.json"),
              IntStream.range(0, 200)
                  .mapToObj(i -> pair.formatted(i, encoded))
                  .collect(Collectors.joining(",", "[", "]")));
      done(a.command("config", "import", file.toString(), "--force", "--wait"));
      if (run == null) {
        run = b.startCommand("run", "s/", "--", "sh", "-c", "env " + count + ofRun + "; sleep 600");
      }
      for (Path loads : List.of(ofRule, ofRun)) {
        Waiting.until(value, () -> assertThat(loads).content().endsWith("200 " + value + "\n"));
      }
    }
    for (Path loads : List.of(ofRule, ofRun)) {
      assertThat(Files.readAllLines(loads))
          .containsExactly("200 of-200-in-set-1", "200 of-200-in-set-2", "200 of-200-in-set-3");
    }
  }

  @Test
  void aRuleAndTheHistoryGetASetThatWasStoredDuringARestart() throws Exception {
    Path runs = Files.createFile(temp.resolve("runs"));
    String rule = "config.rules: [{match: s/*, run: [sh, -c, 'grep -o member | wc -l >>%s']}]";
    HistoryNode a = start("a", true, rule.formatted(runs));
    done(importSet(a, 1, 20, "--wait"));
    assertThat(a.daemon().terminate()).isZero();

    FileStore files = new FileStore(Clock.systemUTC(), warning -> {});
    LocalStore store =
        LocalStore.of(new ConfigStore(temp.resolve("a"), files, Clock.systemUTC(), 10, any -> {}));
    try (ChangeSet set = new ChangeSet(store)) {
      JsonObject content = JsonObject.builder().put("v", "later").build();
      List.of("member1", "member2", "member20")
          .forEach(name -> set.add(Update.of(new Key("s", name), 2, Optional.of(content))));
      var unused =
          new LocalReplica(store, Trust.of(List.of()), UpdateValidator.ACCEPT_ALL)
              .publish(set, "publish");
    }
    a.start();
    Waiting.until("the command", () -> assertThat(runs).hasContent("20\n3"));

    assertThat(a.daemon().terminate()).isZero();
    a.start();
    Waiting.until("the daemon", () -> assertThat(a.get("kv/?keys").status()).isEqualTo(200));
    done(a.command("config", "set", "s", "member3", "v=last", "--wait"));
    assertThat(runs).as("a restart alone runs nothing").hasContent("20\n3\n1");
    assertThat(a.command("history", "s").out())
        .containsOnlyOnce("changed 20 keys")
        .containsOnlyOnce("changed 3 keys of s (member1, member2");
  }

  @Test
  void anImportShowsItsProgressOnATerminal() throws IOException {
    var unused = start("a", true, "");
    String command =
        String.join(" ", Programs.command(importOf(1, 250, "--config=" + temp.resolve("a.yml"))));
    PackagedProgram run =
        programs.run(child -> child.command("script", "-qefc", command, "/dev/null"));
    assertThat(run.status()).isZero();
    assertThat(run.out()).contains("comparing the keys of s: 200", "storing 250 keys of s");
  }

  @Test
  @Tag("long")
  void aNodeWithoutADaemonGetsEveryKeyAndTheCommandSaysSo() throws IOException {
    HistoryNode a = start("a", true, "");
    Programs.writeLauncher(temp);
    String handler =
        "user,query=%1$s/serf-handler event --config=/dev/null --conf-dir=%1$s/b --rpc-addr=$(cat %1$s/b.rpc)"
            .formatted(temp);
    SerfNode b =
        serf.start(
            SerfOptions.named("b")
                .withProfile("local")
                .withTag("products", "s")
                .withEventHandler(handler));
    Files.writeString(temp.resolve("b.rpc"), b.rpcAddr());
    b.join(a.serf);
    assertThat(done(importSet(a, 1, 10)).err()).containsPattern("in parts.* no daemon.*: b");
    for (String key : SetWitness.contents(1, 10).keySet()) {
      Path file = temp.resolve("b/s/" + key + ".json");
      Waiting.until(key, () -> assertThat(file).content().contains("of-10-in-set-1"));
    }
    awaitWhole(1, 10);
  }

  @Test
  void aNodeWithoutThePeerPortGetsEveryKeyAndTheCommandSaysSo() throws IOException {
    HistoryNode a = start("a", true, "");
    HistoryNode b = start("b", false, "");

    Run run = done(importSet(a, 1, 20, "--wait"));

    assertThat(run.err()).contains("no peer port or an older serf-handler: b");
    assertThat(b.get("kv/s/?keys").json().asArray()).hasSize(20);
  }

  @Test
  void waitingEndsAlthoughAKeyOfTheSetChangesAgain() throws Exception {
    HistoryNode a = start("a", true, "");
    Path hold = temp.resolve("hold");
    String check = "    check: [/bin/sh, -c, 'while [ -e %s ]; do sleep 0.1; done', '{}']\n";
    HistoryNode b = start("b", true, check.formatted(hold));
    done(importSet(a, 1, 20, "--wait"));
    Files.createFile(hold);

    FutureTask<Run> run = new FutureTask<>(() -> importSet(a, 2, 21, "--wait", "--timeout=1h"));
    new Thread(run).start();
    Waiting.until("the set", () -> assertThat(b.get("kv/s/member20").status()).isEqualTo(200));
    done(a.command("config", "set", "s", "member3", "v=later"));
    Waiting.until("the key", () -> assertThat(b.get("kv/s/member3?raw").body()).contains("later"));
    Files.delete(hold);

    assertThat(done(run.get()).out()).containsPattern("b +applied");
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2})
  void anEtcdTransactionArrivesWhole(int patterns) throws Exception {
    List<String> folders = List.of("/site", "/all").subList(0, patterns);
    String keys = "watch.keys: " + folders.stream().map(one -> one + "/PRODUCT/KEY").toList();
    try (EtcdNode etcd = EtcdNode.start(Files.createDirectory(temp.resolve("etcd")))) {
      transact(etcd, folders, 1);
      var unused = start("a", true, "etcd.endpoints: [%s]\n".formatted(etcd.endpoint()) + keys);
      HistoryNode b = start("b", true, "");
      awaitWhole(1, 100);
      transact(etcd, folders, 2);
      awaitWhole(2, 100);

      String set = setOf(b.command("config", "history", "s", "member3", "--json").out());
      assertThat(setOf(b.command("config", "history", "s", "member4", "--json").out()))
          .isEqualTo(set);
      Run rollback = b.command("config", "rollback", "s", set);
      assertThat(rollback.status()).isEqualTo(1);
      assertThat(rollback.err()).contains("nothing was rolled back", "revert the change there");
    }
  }

  private void transact(EtcdNode etcd, List<String> folders, int generation) throws IOException {
    StringBuilder input = new StringBuilder("\n");
    for (Map.Entry<String, String> key : SetWitness.contents(generation, 100).entrySet()) {
      String folder = folders.get(Math.floorMod(key.getKey().hashCode(), folders.size()));
      input.append(
          "put %s/s/%s %s\n".formatted(folder, key.getKey(), key.getValue().replace(" ", "")));
    }
    Files.writeString(temp.resolve("transaction"), input + "\n\n");
    String command = "ETCDCTL_API=3 etcdctl --endpoints=%s txn <transaction";
    assertThat(programs.shell(temp, command.formatted(etcd.endpoint())).status()).isZero();
  }

  @Test
  void waitingEndsWhenANodeHasRejectedTheFile() throws IOException {
    HistoryNode a = start("a", true, "");
    var unused = start("b", true, "    check: [/bin/sh, -c, '! grep -q bad $0', '{}']\n");
    done(a.command("config", "set", "s", "db", "v=good", "--wait"));

    // A command that waited for its timeout would exceed the timeout of the test.
    Run run = a.command("config", "set", "s", "db", "v=bad", "--wait", "--timeout=1h");
    assertThat(run.status()).isEqualTo(1);
    assertThat(run.out() + run.err()).containsPattern("b .*b.rendered");
  }
}
