package io.github.serfhandler.app.commands.config;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.config.ClusterIdentity;
import io.github.serfhandler.config.ConfigStatus;
import io.github.serfhandler.config.ConfigStatus.KeyStatus;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.Trust;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateValidator;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.kv.PlainPair;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.legacy.ResponseToken;
import io.github.serfhandler.testkit.Request;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/** Tests {@code config publish} and {@code config delete} with a fake agent. */
class PublishCommandTest {
  private static final int AUTHOR_BYTES = (",\"by\":\"" + Invocation.user() + "@node1\"").length();

  private static final JsonObject CONTENT =
      JsonValue.parse("{\"user\": \"me\", \"port\": 5432}").asObject();

  @TempDir Path folder;

  private final FakeProductNodes cluster = new FakeProductNodes();

  @AfterEach
  void stop() {
    cluster.close();
  }

  private Path content(String text) throws IOException {
    return Files.writeString(folder.resolve("db.json"), text);
  }

  private Run publish(String... more) throws IOException {
    Path file = content(CONTENT.indented());
    String[] all = {"config", "publish", "shop", "db", file.toString(), cluster.option(), conf()};
    String[] args = Arrays.copyOf(all, all.length + more.length);
    System.arraycopy(more, 0, args, all.length, more.length);
    return Run.of(args);
  }

  private String conf() {
    return "--conf-dir=" + folder.resolve("conf");
  }

  @Test
  void refusesToHideAPairOfTheSameName() throws IOException {
    Path pair = PlainPair.key("shop", "shop/db").file(folder.resolve("conf"));
    Files.createDirectories(pair.getParent());
    Files.writeString(pair, "{\"_version\": 1, \"key\": \"shop/db\", \"text\": \"1\"}");
    publish().assertFailed(1, "serf-handler config delete shop db");
    cluster.assertNothingSent();
  }

  @Test
  void publishesTheVersionAfterTheNewestReportedOne() throws IOException {
    cluster.holds("node1", 11).holds("node2", 12).doesNotHold("node10");
    Run run = publish().assertDone();
    Update update = FakeProductNodes.message(cluster.event()).update();
    assertThat(update).isEqualTo(Update.of(new Key("shop", "db"), 13, CONTENT));
    assertThat(cluster.event().field("Name")).isEqualTo("config_updated");
    assertThat(cluster.event().field("Coalesce")).isEqualTo(false);
    assertThat(run.out())
        .isEqualTo("published shop/db version 13 (%d bytes sent)\n".formatted(58 + AUTHOR_BYTES));
  }

  /** Serf does not keep the message, so the update would be lost. */
  @Test
  void failsIfNoNodeCanStoreIt() throws IOException {
    ConfigStatus.KeyStatus full =
        new ConfigStatus.KeyStatus(
            Optional.of(new Version(12, false, "0".repeat(64))),
            "",
            Optional.empty(),
            Optional.empty(),
            false,
            0,
            "cannot write db.record: No space left on device");
    cluster.key("node1", full);
    publish()
        .assertFailed(
            1,
            "shop/db version 13 was not published: no node has stored it; node1: cannot write db.record: No space left on device");
    // node2 can store the update, and the other nodes fetch it from there.
    cluster.holds("node2", 12);
    assertThat(publish().assertDone().out()).startsWith("published shop/db version 13");
  }

  @Test
  void sendsNothingIfTheNodesHaveThisContent() throws IOException {
    String hash = Update.of(new Key("shop", "db"), 12, CONTENT).version().sha256();
    for (String node : List.of("node1", "node2")) {
      cluster.key(node, FakeProductNodes.status(12, hash, "", Optional.empty()));
    }
    assertThat(publish().assertDone().out())
        .isEqualTo("unchanged shop/db version 12: the nodes already have this content\n");
    Run run = publish("--wait", "--wait-for=node1,node2", "--format=json").assertDone();
    assertThat(run.out()).contains("\"state\": \"unchanged\"", "\"result\": \"applied\"");
    cluster.assertNothingSent();
    cluster.key("node1", FakeProductNodes.status(12, hash, "edited", Optional.empty()));
    assertThat(publish().assertDone().out()).startsWith("published shop/db version 13 (");
  }

  /** Makes all nodes report that they have this signed version. */
  private void allHave(Update held, Optional<String> identity) {
    ConfigStatus.KeyStatus status =
        FakeProductNodes.status(
            held.version().number(),
            held.version().sha256(),
            "",
            Optional.empty(),
            held.signature(),
            false);
    for (String node : List.of("node1", "node2", "node10")) {
      cluster.status(
          node, new ConfigStatus(List.of(), false, Optional.of(status), identity, false));
    }
  }

  /** Otherwise new nodes, which do not trust the old key, would reject the value. */
  @Test
  void publishesTheSameContentOnceMoreWithANewKey() throws IOException {
    Update held = Update.of(new Key("shop", "db"), 12, CONTENT);
    Optional<String> identity = ClusterIdentity.of("production").known();
    List<String> states = new ArrayList<>();
    SigningKey.Pair old = SigningKey.generate("old");
    SigningKey signer = SigningKey.parse(old.text()).forCluster(identity.orElseThrow());
    allHave(signer.sign(held), identity);
    for (SigningKey.Pair pair : List.of(old, SigningKey.generate("new"))) {
      Path file = Files.writeString(folder.resolve(pair.publicKey().name() + ".key"), pair.text());
      String out = publish("--signing-key=" + file).assertDone().out();
      states.add(out.substring(0, out.indexOf(' ')));
    }
    assertThat(states).containsExactly("unchanged", "published");
  }

  /**
   * Otherwise new nodes would reject the value, because its signature names another cluster or
   * none.
   */
  @Test
  void republishesTheSameContentAfterTheClusterIdentityChanges() throws IOException {
    SigningKey.Pair pair = SigningKey.generate("ops");
    Path file = Files.writeString(folder.resolve("ops.key"), pair.text());
    SigningKey key = SigningKey.parse(pair.text());
    Optional<String> production = ClusterIdentity.of("production").known();
    Update held = Update.of(new Key("shop", "db"), 12, CONTENT);
    List<SigningKey> keys =
        List.of(key.withoutCluster(), key, key.forCluster(production.orElseThrow()));
    List<String> states = new ArrayList<>();
    for (SigningKey used : keys) {
      allHave(used.sign(held), production);
      String out = publish("--signing-key=" + file).assertDone().out();
      states.add(out.substring(0, out.indexOf(' ')));
    }
    assertThat(states).containsExactly("published", "published", "unchanged");
  }

  @Test
  void refusesToChangeAllNodesAtOnceIfOneRequiresARollingUpdate() throws IOException {
    // The other nodes agree with each other.
    cluster.holds("node1", 12).holds("node10", 12).missesOneQuery("node2");
    ConfigStatus.KeyStatus held =
        FakeProductNodes.status(12, "0123456789abcdef", "", Optional.empty());
    cluster.status(
        "node2",
        new ConfigStatus(
            List.of(), false, Optional.of(held), Optional.empty(), /* isRolling= */ true));
    Run run = publish();
    assertThat(run.status()).isEqualTo(1);
    assertThat(run.err())
        .startsWith(
            "serf-handler: shop/db was not published: node2 requires rolling updates; run: serf-handler config publish shop db /")
        .contains("db.json --rolling; in an emergency");
    cluster.assertNothingSent();
    publish("--all-at-once").assertDone();
    assertThat(FakeProductNodes.message(cluster.event()).update().version().number()).isEqualTo(13);
  }

  @Test
  void startsWithVersionOneIfNoNodeHasTheKey() throws IOException {
    cluster.doesNotHold("node1").doesNotHold("node2").doesNotHold("node10");
    assertThat(publish().assertDone().out()).startsWith("published shop/db version 1 (");
  }

  @Test
  void publishesAboveARejectedVersion() throws IOException {
    cluster.key("node1", FakeProductNodes.status(12, "0123456789abcdef", "", Optional.of(14L)));
    assertThat(publish().assertDone().out()).startsWith("published shop/db version 15 (");
  }

  /** Otherwise the version of the rolling update in progress would replace the published one. */
  @Test
  void publishesAboveAStagedVersion() throws IOException {
    cluster.key(
        "node1", FakeProductNodes.status(12, "0123456789abcdef", "trying 14", Optional.empty()));
    assertThat(publish().assertDone().out()).startsWith("published shop/db version 15 (");
  }

  @Test
  void ignoresAHighVersionReportedByASingleNode() throws IOException {
    cluster.holds("node1", 12).doesNotHold("node2").holds("node10", Version.MAX_NUMBER - 1);
    Run run = publish();
    assertThat(run.out()).startsWith("published shop/db version 13 (");
    assertThat(run.err())
        .contains(
            "warning: ignoring the response of node10, which reports version 9007199254740990");
  }

  @Test
  void acceptsHighVersionsReportedByMostNodes() throws IOException {
    long time = 20261217123000L;
    cluster.holds("node1", time).holds("node2", time).doesNotHold("node10");
    assertThat(publish().assertDone().out())
        .startsWith("published shop/db version 20261217123001 (");
  }

  @Test
  void acceptsOnlySignedVersionsIfThereAreTrustedKeys() throws IOException {
    SigningKey.Pair pair = SigningKey.generate("ops");
    Update held = SigningKey.parse(pair.text()).sign(Update.of(new Key("shop", "db"), 12, CONTENT));
    Optional<String> signature = held.signature();
    String hash = held.version().sha256();
    cluster.key("node1", FakeProductNodes.status(12, hash, "", Optional.of(99L), signature, false));
    cluster.key("node2", FakeProductNodes.status(13, hash, "", Optional.empty(), signature, false));
    cluster.holds("node10", 14);
    Path key = Files.writeString(folder.resolve("ops.key"), pair.text());
    Run run = publish("--trusted=" + pair.publicKey().text(), "--signing-key=" + key);
    assertThat(run.out()).startsWith("published shop/db version 13 (");
    assertThat(run.err()).contains("node2", "node10", "not signed by a trusted key");
  }

  @Test
  void signsSoThatNodesOfTheFirstFormatAcceptIt() throws IOException {
    SigningKey.Pair pair = SigningKey.generate("ops");
    Path key = Files.writeString(folder.resolve("ops.key"), pair.text());
    String trusted = "--trusted=" + pair.publicKey().text();
    for (String node : List.of("node1", "node2")) {
      cluster.holdsInFirstFormat(node, 12, "1111111111111111");
    }
    assertThat(publish(trusted, "--signing-key=" + key).assertDone().out())
        .startsWith("published shop/db version 13 (");
    String signature = FakeProductNodes.message(cluster.event()).update().signature().orElseThrow();
    assertThat(signature).as("without a fleet").hasSize(86);
  }

  /** After config.trusted was set, the versions of most nodes are still unsigned. */
  @Test
  void continuesTheUnsignedVersionsOfMostNodes() throws IOException {
    SigningKey.Pair pair = SigningKey.generate("ops");
    Path key = Files.writeString(folder.resolve("ops.key"), pair.text());
    String[] signed = {"--trusted=" + pair.publicKey().text(), "--signing-key=" + key};
    cluster.holds("node1", 12);
    assertThat(publish(signed).out()).as("one answer").startsWith("published shop/db version 1 (");
    cluster.holds("node2", 12).holds("node10", 14);
    assertThat(publish(signed).out()).startsWith("published shop/db version 13 (");
    for (String node : List.of("node1", "node2", "node10")) {
      cluster.holds(node, Version.MAX_NUMBER - 1);
    }
    Run run = publish(signed);
    assertThat(run.out()).startsWith("published shop/db version 1 (");
    assertThat(run.err())
        .contains("not signed by a trusted key; if that version is genuine, use --version");
  }

  @Test
  void includesTheVersionOfThisNode() throws IOException {
    cluster.doesNotHold("node2");
    Path file = folder.resolve("conf/shop/db.json");
    Files.createDirectories(file.getParent());
    Files.write(file, Update.of(new Key("shop", "db"), 7, JsonObject.EMPTY).fileBytes());
    assertThat(publish().assertDone().out()).startsWith("published shop/db version 8 (");
  }

  @Test
  @Tag("slow")
  void warnsOfNumbersThatAProgramHasRounded() throws Exception {
    cluster.doesNotHold("node2");
    FileStore files = new FileStore(Clock.systemUTC(), line -> {});
    LocalStore store =
        new LocalStore(folder.resolve("conf"), files, Clock.systemUTC(), 2, line -> {});
    JsonObject before = JsonValue.parse("{\"id\":70000000023456781}").asObject();
    var unused =
        new LocalReplica(store, Trust.of(List.of()), UpdateValidator.ACCEPT_ALL)
            .apply(Update.of(new Key("shop", "db"), 7, before), "event");
    Path changed = content("{\"_version\": 7, \"id\": 70000000023456780}");
    Run run =
        Run.of("config", "publish", "shop", "db", changed.toString(), cluster.option(), conf());
    assertThat(run.err()).contains("numbers have different digits than in version 7: id.");
    assertThat(run.out()).startsWith("published shop/db version 8 (");
  }

  static Stream<Arguments> messages() {
    return Stream.of(
        Arguments.of("Subject\n\n" + "A body line.\n".repeat(500), "Subject"),
        Arguments.of("\r\n  Subject\r\nBody", "Subject"),
        Arguments.of("a\tb", "a b"),
        Arguments.of("\u267b\ufe0f Refactor \ud83d\ude80", "\u267b Refactor \ud83d\ude80"),
        Arguments.of("\u200f\u05e9\u05dc\u05d5\u05dd", "\u05e9\u05dc\u05d5\u05dd"),
        Arguments.of("", ""),
        Arguments.of(" \n", ""),
        Arguments.of("- item", "- item"),
        Arguments.of("--wip--", "--wip--"),
        Arguments.of("--wait is the default now", "--wait is the default now"));
  }

  @ParameterizedTest
  @MethodSource("messages")
  void keepsTheFirstLineOfAnyMessage(String message, String kept) throws IOException {
    cluster.holds("node1", 1).holds("node2", 1).holds("node10", 1);
    var unused = publish("-m", message).assertDone();
    assertThat(FakeProductNodes.message(cluster.event()).update().authorship().message())
        .isEqualTo(kept);
  }

  @Test
  void truncatesALongMessageWithAWarning() throws IOException {
    cluster.holds("node1", 1).holds("node2", 1).holds("node10", 1);
    Run run = publish("-m", "y".repeat(1000));
    assertThat(run.status()).isZero();
    assertThat(run.err()).contains("only the first 200 characters");
    assertThat(FakeProductNodes.message(cluster.event()).update().authorship().message())
        .isEqualTo("y".repeat(197) + "...");
  }

  @Test
  void doesNotTakeAnOptionForTheMessage() throws IOException {
    publish("-m", "--dry-run").assertFailed(2, "--message requires a value");
  }

  @Test
  void publishesAYamlFile() throws IOException {
    Path file = Files.writeString(folder.resolve("db.YML"), "zip: 01067\nport: 5432\n");
    Run run =
        Run.of(
            "config",
            "publish",
            "shop",
            "db",
            file.toString(),
            cluster.option(),
            conf(),
            "--version=1");
    assertThat(run.err()).contains("db.YML: the YAML is ambiguous", "line 1");
    assertThat(FakeProductNodes.message(cluster.event()).update().content())
        .contains(JsonValue.parse("{\"zip\":\"01067\",\"port\":5432}").asObject());
  }

  @Test
  void asksWhetherANewKeyIsTheNameOfAFile() throws IOException {
    cluster.doesNotHold("node2");
    String file = content(CONTENT.indented()).toString();
    String[] args = {
      "config", "publish", "shop", "k9.json", file, cluster.option(), conf(), "--version=1"
    };
    Run run = Run.of(args);
    assertThat(run.err())
        .isEqualTo(
            "serf-handler: warning: the file of shop/k9.json is k9.json.json; did you mean k9?\n");
    assertThat(run.out()).startsWith("published shop/k9.json version 1 (");
    args[3] = "k9";
    Run.of(args).assertDone();
  }

  @Test
  void requiresAVersionIfNoNodeResponds() throws IOException {
    publish().assertFailed(1, "cannot determine the next version of shop/db", "specify --version");
    assertThat(cluster.queries("config_status")).hasSize(6);
    cluster.assertNothingSent();
    assertThat(publish("--version=1").out()).startsWith("sent shop/db version 1 (");
  }

  @Test
  void sendsAGivenVersionToASilentNodeThatMaySubscribeInItsSettings() throws IOException {
    String file = content("{}").toString();
    Run run =
        Run.of(
            "config",
            "publish",
            "mail",
            "db",
            file,
            cluster.option(),
            conf(),
            "--version=1",
            "--json");
    assertThat(run.status()).isZero();
    assertThat(run.out()).contains("\"stored\": false");
    assertThat(FakeProductNodes.message(cluster.event()).product()).isEqualTo("mail");
  }

  @Test
  void asksOnlyThisNodeForTheConfirmation() throws IOException {
    cluster.holds("node1", 1).holds("node2", 1).holds("node10", 1);
    publish().assertDone();
    assertThat(cluster.queries("config_status")).hasSize(2);
    assertThat(cluster.queries("config_status").get(1).field("FilterNodes"))
        .isEqualTo(List.of("node1"));
  }

  @Test
  void repeatsTheQueryBeforeItFailsWithoutAResponse() throws IOException {
    cluster.holds("node1", 12).missesOneQuery("node1").missesOneQuery("node1");
    assertThat(publish().assertDone().out()).startsWith("published shop/db version 13 (");
  }

  @Test
  void requiresAVersionIfTheResponsesContainNone() throws IOException {
    for (String node : List.of("node1", "node2", "node10")) {
      cluster.answer("config_status", node, "error: config_status failed on " + node);
    }
    publish().assertFailed(1, "cannot determine the next version of shop/db", "specify --version");
    cluster.assertNothingSent();
  }

  @Test
  void rejectsAVersionThatTheNodesWouldIgnore() throws IOException {
    cluster.holds("node1", 12);
    publish("--version=11")
        .assertFailed(
            1, "cannot publish shop/db version 11: version 12 already exists", "--version");
    publish("--version=12").assertFailed(1, "version 12 already exists with different content");
    cluster.assertNothingSent();
  }

  @Test
  @Tag("slow")
  void publishesAChangeOnlyOfTheNewestVersion() throws IOException {
    cluster.holds("node1", 12);
    String[] args = {"config", "publish", "shop", "db", "", cluster.option(), conf()};
    args[4] = content("{\"_version\": 11, \"a\": 1}").toString();
    Run.of(args)
        .assertFailed(
            1,
            "based on version 11, but version 12 has been published since. Get the key again",
            "or use: serf-handler config edit shop db.",
            "remove _version");
    cluster.assertNothingSent();
    args[4] = content("{\"_version\": 12, \"a\": 1}").toString();
    Run.of(args).assertDone();
    assertThat(FakeProductNodes.message(cluster.event()).update())
        .isEqualTo(Update.of(new Key("shop", "db"), 13, JsonObject.builder().put("a", 1).build()));
  }

  @Test
  void explainsThatTheHighestVersionCannotBeReplaced() throws IOException {
    for (String node : List.of("node1", "node2", "node10")) {
      cluster.holds(node, Version.MAX_NUMBER);
    }
    publish("--version=5").assertFailed(1, "no version can replace the highest possible number");
    publish().assertFailed(1, "no version can replace the highest possible number");
    cluster.assertNothingSent();
  }

  @Test
  void canSendTheSameVersionAgain() throws IOException {
    String hash = CONTENT.sha256();
    cluster.key("node1", FakeProductNodes.status(12, hash, "", Optional.empty()));
    publish("--version=12").assertDone();
    assertThat(FakeProductNodes.message(cluster.event()).update().version().number()).isEqualTo(12);
  }

  @Test
  @Tag("slow")
  void waitsForTheNodesAndReportsThoseWithoutTheUpdate() throws IOException {
    cluster.holds("node2", 12);
    cluster.answer("config_updated", "node10", "ok");
    cluster.answer("config_updated", "node2", "error: user is missing\nmore");
    Run run = publish("--wait");
    assertThat(run.status()).isEqualTo(1);
    assertThat(run.out())
        .isEqualTo(
            """
            published shop/db version 13 (%d bytes sent)
            NODE     RESULT     REASON
            node10   applied    -
            node1    silent     serf-handler does not respond on that node
            node2    rejected   user is missing
            """
                .formatted(67 + AUTHOR_BYTES));
    assertThat(run.err())
        .isEqualTo(
            "serf-handler: 2 of 3 nodes have not confirmed the change; correct the reported errors, start serf-handler on nodes that do not respond, then run: serf-handler config status shop db\n");
    assertThat(FakeProductNodes.message(cluster.queries("config_updated").get(0)).wantsAnswer())
        .isTrue();
  }

  /**
   * Waiting for such nodes would never end. {@code serf-handler status} does not report them as
   * missing either.
   */
  @Test
  @Tag("slow")
  void doesNotWaitForNodesThatHaveOnlySerf() throws IOException {
    Path known = knowNoHandlerOnNode10();
    assertThat(publish("--wait", "--timeout=300ms").status()).as("no node has it").isEqualTo(1);
    for (String node : List.of("node1", "node2")) {
      cluster.holds(node, 12).answer("config_updated", node, "ok");
    }
    int before = cluster.queries("config_status").size();
    assertThat(publish("--wait", "--timeout=10m").assertDone().out())
        .endsWith("node10   absent    serf-handler has never run on that node\n");
    assertThat(cluster.queries("config_status").stream().skip(before))
        .as("one question and its repetition, however long --timeout is")
        .hasSize(2);
    String unasked = Files.readString(known);
    Files.writeString(known, unasked.replace("false", "false,\"silent_until\":" + Long.MAX_VALUE));
    before = cluster.queries("config_status").size();
    assertThat(publish("--wait").assertDone().out()).contains("node10   absent");
    assertThat(cluster.queries("config_status").stream().skip(before))
        .as("no repetition for a node that the agent has found silent")
        .hasSize(1);
    assertThat(
            Run.of("config", "status", "shop", "db", cluster.option(), conf()).assertDone().out())
        .containsPattern("node10 +- +- +absent +serf-handler has never run on that node");
    assertThat(publish("--wait", "--wait-for=node10", "--timeout=300ms").status()).isEqualTo(1);
    Files.delete(known);
    assertThat(publish("--wait", "--timeout=300ms").out())
        .contains("node10   silent    serf-handler does not respond on that node");
  }

  /**
   * A node with an earlier release appears to run only Serf, and may need more than a second to
   * respond.
   */
  @Test
  void waitsForASlowNodeThatSeemsToHaveOnlySerf() throws IOException {
    Path unused = knowNoHandlerOnNode10();
    for (String node : List.of("node1", "node2")) {
      cluster.holds(node, 12).answer("config_updated", node, "ok");
    }
    cluster.isSlow("node10").holds("node10", 12);
    Run run = publish("--wait", "--timeout=300ms");
    assertThat(run.status()).as(run.toString()).isEqualTo(1);
    assertThat(run.out()).containsPattern("node10 +silent ");
  }

  /** The saved finding about a node is outdated as soon as a daemon starts there. */
  @Test
  void waitsForADaemonThatHasJustStartedOnASerfOnlyNode() throws IOException {
    Path known = knowNoHandlerOnNode10();
    Files.writeString(
        known,
        Files.readString(known).replace("false", "false,\"silent_until\":" + Long.MAX_VALUE));
    for (String node : List.of("node1", "node2")) {
      cluster.holds(node, 12).answer("config_updated", node, "ok");
    }
    cluster.answer("service_use", "node10", "ok");
    Run run = publish("--wait", "--timeout=300ms");
    assertThat(run.status()).as(run.toString()).isEqualTo(1);
    assertThat(run.out()).containsPattern("node10 +silent ");
    assertThat(Run.of("config", "status", "shop", "db", cluster.option(), conf()).out())
        .containsPattern("node10 +- +- +silent");
  }

  /** Records that node10 runs only Serf, and returns the file with that entry. */
  private Path knowNoHandlerOnNode10() throws IOException {
    Path own = Files.createDirectories(folder.resolve("conf/.serf-handler"));
    String known =
        "{\"address\":\"127.0.0.1:7946\",\"listed\":true,\"since\":0,\"status\":\"alive\",";
    return Files.writeString(
        own.resolve("nodes.json"),
        "{\"self\":\"node1\",\"address\":\"127.0.0.1:7946\",\"nodes\":{\"node2\":%s\"handler\":true},\"node10\":%s\"handler\":false}}}"
            .formatted(known, known));
  }

  @Test
  void printsAReasonOnceForAllItsNodes() throws IOException {
    cluster.holds("node1", 12);
    cluster.answer("config_updated", "node1", "ok");
    for (String node : List.of("node2", "node10")) {
      cluster.answer("config_updated", node, "error: user is missing");
    }
    assertThat(publish("--wait").out())
        .endsWith(
            """
            NODE            RESULT     REASON
            node1           applied    -
            node2, node10   rejected   user is missing
            """);
    assertThat(publish("--wait", "--format=json").out().split("user is missing", -1)).hasSize(3);
  }

  /** The fetch outlasts the timeout of a node that reports an error. */
  @Test
  @Tag("slow")
  void keepsWaitingAfterOneErrorDuringALongFetch() throws IOException {
    KeyStatus fetching =
        new KeyStatus(
            Optional.empty(),
            "missing",
            Optional.empty(),
            Optional.empty(),
            false,
            0,
            "a newer version is being fetched");
    cluster.holds("node2", 12);
    for (int query = 0; query < 7; query++) {
      cluster.then(() -> cluster.key("node2", fetching));
    }
    cluster.then(() -> cluster.answer("config_status", "node2", "error: cannot lock config.lock"));
    cluster.then(() ->
        cluster.key("node2", FakeProductNodes.status(13, CONTENT.sha256(), "", Optional.empty())));
    assertThat(publish("--wait", "--wait-for=node2").assertDone().out())
        .endsWith("node2   applied   -\n");
  }

  /** A node may need longer than the query timeout to validate the update. */
  @Test
  @Tag("slow")
  void asksASilentNodeForTheReason() throws IOException {
    cluster.holds("node1", 12);
    cluster.answer("config_status", "node2", "error: busy: the handler ConfigHandler still works");
    assertThat(publish("--wait", "--wait-for=node2", "--timeout=700ms").out())
        .endsWith("node2   silent   busy: the handler ConfigHandler still works\n");
    String hash = CONTENT.sha256();
    cluster.key("node2", FakeProductNodes.status(13, hash, "", Optional.empty()));
    assertThat(publish("--wait", "--wait-for=node2", "--version=13").assertDone().out())
        .endsWith("node2   applied   -\n");
  }

  @Test
  @Tag("slow")
  void saysWhyAStoredUpdateIsNotInEffect() throws IOException {
    String reason = "the reload of db.env failed";
    KeyStatus stored = FakeProductNodes.status(13, CONTENT.sha256(), "", Optional.empty());
    KeyStatus pending =
        new KeyStatus(stored.version(), "", Optional.empty(), Optional.empty(), false, 0, reason);
    cluster.key("node2", pending).answer("config_updated", "node2", "ok\npending: " + reason);
    Run run = publish("--wait", "--wait-for=node2", "--timeout=700ms", "--version=13");
    assertThat(run.status()).isEqualTo(1);
    assertThat(run.out()).endsWith("node2   stored   stored, but the reload of db.env failed\n");
    assertThat(run.err()).endsWith("; or roll back: serf-handler config rollback shop db\n");
    cluster.key("node2", stored);
    run = publish("--wait", "--wait-for=node2", "--timeout=9s", "--version=13").assertDone();
    assertThat(run.out()).endsWith("node2   applied   -\n");
  }

  /** A restart takes time, and nodes that restart in sequence have to wait for each other. */
  @Test
  @Tag("slow")
  void whatGoesAsPlannedIsNoFailure() throws IOException {
    String reason = "waiting for the reload of db.env";
    KeyStatus planned =
        new KeyStatus(
            FakeProductNodes.status(13, CONTENT.sha256(), "", Optional.empty()).version(),
            "",
            Optional.empty(),
            Optional.empty(),
            false,
            0,
            reason,
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            /* isPlanned= */ true);
    cluster.key("node2", planned).answer("config_updated", "node2", "ok\npending: " + reason);
    Run run = publish("--wait", "--wait-for=node2", "--timeout=700ms", "--version=13");
    assertThat(run.status()).isEqualTo(1);
    assertThat(run.out()).endsWith("node2   stored   stored, but " + reason + "\n");
    assertThat(run.err())
        .contains("1 of 1 nodes are still applying the change")
        .doesNotContain("roll back");
  }

  @Test
  void failsIfTheNodesKeepAnotherContentOfTheVersion() throws IOException {
    cluster.holds("node1", 12);
    cluster.answer("config_updated", "node1", "ok");
    cluster.answer("config_updated", "node2", ResponseToken.CONFLICT);
    cluster.answer("config_updated", "node10", ResponseToken.CONFLICT);
    Run run = publish("--wait");
    assertThat(run.status()).isEqualTo(1);
    assertThat(run.out())
        .contains("node2, node10   rejected   the node has different content with the same");
    assertThat(run.err())
        .contains("different content was published as shop/db version 13", "; publish again");
  }

  @Test
  void succeedsWhenAllNodesHaveApplied() throws IOException {
    cluster.holds("node1", 12);
    for (String node : List.of("node1", "node2", "node10")) {
      cluster.answer("config_updated", node, "ok");
    }
    assertThat(publish("--wait", "--format=json").assertDone().out())
        .isEqualTo(
            """
            {
                "bytes": %d,
                "key": "db",
                "nodes": [
                    {
                        "node": "node1",
                        "reason": "",
                        "result": "applied"
                    },
                    {
                        "node": "node2",
                        "reason": "",
                        "result": "applied"
                    },
                    {
                        "node": "node10",
                        "reason": "",
                        "result": "applied"
                    }
                ],
                "product": "shop",
                "room": 881,
                "state": "published",
                "stored": true,
                "version": 13,
                "way": "query"
            }
            """
                .formatted(67 + AUTHOR_BYTES));
  }

  @Test
  void waitsOnlyForTheSelectedNodes() throws IOException {
    cluster.holds("node1", 12).answer("config_updated", "node2", "ok");
    Run run = publish("--wait", "--nodes=node2", "--timeout=5s").assertDone();
    assertThat(run.out())
        .contains("node2   applied")
        .containsSubsequence("all nodes of shop receive the change", "use --rolling\nNODE");
    Request query = cluster.queries("config_updated").get(0);
    // Zero would select Serf's default timeout.
    assertThat(query.field("Timeout")).isNotEqualTo(0L);
    publish("--wait", "--wait-for=gone").assertFailed(1, "no alive node is named \"gone\"");
    String[] tags = {"--tag=role=^we", "--tag=products=blog"};
    run = publish("--wait", tags[0], tags[1]).assertDone();
    assertThat(run.out()).contains("node2   applied", "all nodes of shop receive the change");
    publish("--wait", "--tag=role=db").assertFailed(1, "nothing was published", "with this tag");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "--nodes=a | --nodes requires --wait",
        "--timeout=5s | --timeout requires --wait",
        "--tag=role=web | --tag requires --wait",
        "--tag=role | is not KEY=REGEX",
        "--version=x | --version: \"x\"",
        "--timeout=1ms | --timeout: \"1ms\"",
      })
  void rejectsConflictingOptions(String option, String problem) throws IOException {
    publish(option).assertFailed(2, problem);
    cluster.assertNothingSent();
  }

  @Test
  void requiresAProductAndAKey() {
    Run.of("config", "publish", "shop").assertFailed(2, "KEY is missing");
    Run.of("config", "publish", "../etc", "db").assertFailed(2, "product \"..\"", NameRules.RULE);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "{'a': 1,,}| db.json: not JSON: line 1, column",
        "[1]| db.json: contains an array; expected a JSON object",
        "{'_version': 'x'}| _version is not a valid version",
        "' '| db.json: is empty",
        "{'a': 1} x| db.json: not JSON: line 1, column",
      },
      quoteCharacter = '^')
  void explainsWhatIsWrongWithTheContent(String text, String problem) throws IOException {
    Path file = content(text.equals("' '") ? " " : text.replace('\'', '"'));
    Run.of("config", "publish", "shop", "db", file.toString(), cluster.option())
        .assertFailed(1, problem);
    Run.of("config", "publish", "shop", "db", folder + "/none.json", cluster.option())
        .assertFailed(1, "serf-handler: cannot read " + folder + "/none.json: no such file");
    cluster.assertNothingSent();
  }

  @Test
  void rejectsContentThatIsNestedTooDeep() throws IOException {
    Path file = content("{\"a\":".repeat(127) + "{}" + "}".repeat(127));
    Run.of("config", "publish", "shop", "db", file.toString(), cluster.option(), "--version=1")
        .assertFailed(1, "nested deeper than 64 levels of arrays and objects");
    cluster.assertNothingSent();
  }

  @Test
  void signsUpdatesAndRequiresAKeyIfThereAreTrustedKeys() throws IOException {
    cluster.doesNotHold("node2");
    SigningKey.Pair pair = SigningKey.generate("ops");
    Path key = Files.writeString(folder.resolve("ops.key"), pair.text());
    String trusted = "--trusted=" + pair.publicKey().text();
    publish("--version=1", trusted)
        .assertFailed(
            1, "cannot publish shop/db version 1: not signed", "specify --signing-key=FILE");
    cluster.assertNothingSent();
    publish("--version=1", trusted, "--signing-key=" + key).assertDone();
    Update update = FakeProductNodes.message(cluster.event()).update();
    assertThat(
            Trust.of(List.of(pair.publicKey()))
                .check(update.key(), update.version(), update.signature()))
        .contains("ops");
  }

  @Test
  void signsWithANewClusterIdentityIfTheNodesKnowNone() throws IOException {
    cluster.doesNotHold("node2");
    Path key = Files.writeString(folder.resolve("ops.key"), SigningKey.generate("ops").text());
    publish("--version=1", "--signing-key=" + key).assertDone();
    String first = FakeProductNodes.message(cluster.event()).update().signature().orElseThrow();
    try (FakeProductNodes staging = new FakeProductNodes().doesNotHold("node2")) {
      publish("--version=1", "--signing-key=" + key, staging.option()).assertDone();
      String second = FakeProductNodes.message(staging.event()).update().signature().orElseThrow();
      assertThat(second.substring(0, 8)).isNotEqualTo(first.substring(0, 8));
    }
  }

  /** The nodes of a new product do not know the cluster identity yet. */
  @Test
  void signsWithTheClusterIdentityThatNodesOfOtherProductsReport() throws IOException {
    Path key = Files.writeString(folder.resolve("ops.key"), SigningKey.generate("ops").text());
    Optional<String> identity = ClusterIdentity.of("production").known();
    cluster.status("other", new ConfigStatus(List.of(), false, Optional.empty(), identity, false));
    cluster.ignoresOneQuery(); // The ignored query is the one about the key.
    publish("--version=1", "--signing-key=" + key).assertDone();
    assertThat(FakeProductNodes.message(cluster.event()).update().signature().orElseThrow())
        .startsWith(identity.orElseThrow());
  }

  @Test
  void explainsWhatIsWrongWithTheKey() throws IOException {
    Path key = Files.writeString(folder.resolve("ops.key"), "a-secret-that-is-none");
    Run run = publish("--version=1", "--signing-key=" + key);
    run.assertFailed(2, "--signing-key: " + key + ": it is not a private key");
    assertThat(run.err()).doesNotContain("a-secret");
    publish("--version=1", "--signing-key=" + folder + "/none")
        .assertFailed(2, "--signing-key: ", "/none: no such file");
  }

  @Test
  void reportsTheSizeOfATooLongUpdate() throws IOException {
    Path file = content(JsonObject.builder().put("a", "x".repeat(2000)).build().compact());
    Run.of(
            "config",
            "publish",
            "shop",
            "db",
            file.toString(),
            cluster.option(),
            conf(),
            "--version=1")
        .assertFailed(1, "cannot publish shop/db version 1: its message is 2", "peer.listen");
    cluster.assertNothingSent();
    assertThat(folder.resolve("conf/shop")).doesNotExist();
  }

  @Test
  @Tag("slow")
  void announcesLongUpdatesIfThisNodeServesPeers() throws IOException {
    JsonObject content = JsonObject.builder().put("a", "x".repeat(2000)).build();
    Path file = content(content.compact());
    cluster.servingPeers();
    Version revision = Version.of(1, content);
    for (String node : List.of("node1", "node2", "node10")) {
      cluster.doesNotHold(node);
    }
    String[] args = {
      "config",
      "publish",
      "shop",
      "db",
      file.toString(),
      cluster.option(),
      conf(),
      "--wait",
      "--timeout=600ms"
    };
    Run run = Run.of(args);
    assertThat(run.status()).isEqualTo(1);
    assertThat(run.out())
        .contains(
            "published shop/db version 1 (2008 bytes, too large for gossip: nodes fetch it from the peer port)")
        .contains("the node does not have the key yet");
    assertThat(cluster.event().field("Name")).isEqualTo("config_announced");
    assertThat(FakeProductNodes.message(cluster.event()).announcement().version())
        .isEqualTo(revision);
    assertThat(Files.readString(folder.resolve("conf/shop/db.json"))).contains("\"_version\": 1");
  }

  @Test
  void waitsUntilTheNodesHaveFetchedTheUpdate() throws IOException {
    JsonObject content = JsonObject.builder().put("a", "x".repeat(2000)).build();
    Path file = content(content.compact());
    String hash = content.sha256();
    cluster.servingPeers();
    for (String node : List.of("node1", "node2", "node10")) {
      cluster.key(node, FakeProductNodes.status(4, hash, "", Optional.empty()));
    }
    Run.of(
            "config",
            "publish",
            "shop",
            "db",
            file.toString(),
            cluster.option(),
            conf(),
            "--wait",
            "--version=4")
        .assertDone();
  }

  @Test
  void doesNotAnnounceUpdatesThatItCannotServe() throws IOException {
    Path file = content(JsonObject.builder().put("a", "x".repeat(2000)).build().compact());
    cluster.servingPeers();
    Run.of(
            "config",
            "publish",
            "blog",
            "db",
            file.toString(),
            cluster.option(),
            conf(),
            "--version=1")
        .assertFailed(
            1, "this node, which does not belong to blog", "publish it on a node of blog");
    cluster.assertNothingSent();
  }

  @Test
  void failsIfNoNodeBelongsToTheProduct() throws IOException {
    Path file = content("{}");
    Run run = Run.of("config", "publish", "shpo", "db", file.toString(), cluster.option(), conf());
    assertThat(run.status()).isEqualTo(1);
    assertThat(run.err()).contains("no node has confirmed", "did you mean shop?");
    assertThat(run.out()).isEmpty();
  }

  @Test
  void deletesWithTheNextVersion() {
    cluster.holds("node1", 12);
    Run run = Run.of("config", "delete", "shop", "db", cluster.option(), conf()).assertDone();
    assertThat(cluster.event().field("Name")).isEqualTo("config_deleted");
    assertThat(FakeProductNodes.message(cluster.event()).deletion())
        .isEqualTo(Update.ofDeletion(new Key("shop", "db"), 13));
    assertThat(run.out()).startsWith("deleted shop/db version 13 (");
  }

  @Test
  void doesNotDeleteAnUnknownKey() {
    cluster.doesNotHold("node1");
    Run.of("config", "delete", "shop", "db", cluster.option(), conf())
        .assertFailed(1, "cannot delete shop/db: no node has it", "config status shop");
    cluster.assertNothingSent();
  }

  @Test
  void waitsForTheNodesToDelete() {
    cluster.holds("node1", 12);
    for (String node : List.of("node1", "node2", "node10")) {
      cluster.answer("config_deleted", node, "ok");
    }
    Run run = Run.of("config", "delete", "shop", "db", cluster.option(), conf(), "--wait");
    assertThat(run.assertDone().out())
        .startsWith("deleted shop/db version 13 (")
        .containsPattern("node1 +applied");
  }

  @Test
  void warnsIfANodeReportsThatAStoreOwnsTheKey() throws IOException {
    String hash = "0123456789abcdef";
    cluster.key(
        "node2", FakeProductNodes.status(3, hash, "", Optional.empty(), Optional.empty(), true));
    assertThat(publish().err())
        .contains(
            "shop/db is synced from a configuration source, which will overwrite this change");
  }

  @Test
  void suggestsASimilarProduct() {
    Run run = Run.of("config", "delete", "shpo", "db", "--version=1", cluster.option(), conf());
    assertThat(run.err()).contains("no alive node has the product shpo", "did you mean shop?");
  }

  @Test
  @Tag("slow")
  void doesNotCallAFetchingNodeSilentAndPollsOnlyThatNode() throws IOException {
    for (String node : List.of("node1", "node10")) {
      cluster.holds(node, 12).answer("config_updated", node, "ok");
    }
    cluster.answer(
        "config_status",
        "node2",
        "{\"products\":[],\"n\":1,\"key\":{\"drift\":\"missing\",\"why\":\"a newer version is being fetched\"}}");
    Run run = publish("--wait", "--timeout=3s");
    assertThat(run.status()).isEqualTo(1);
    assertThat(run.out()).containsPattern("node2 +fetching ").doesNotContain("silent");
    assertThat(run.err()).contains("1 of 3 nodes are still applying the change");
    assertThat(cluster.queries("config_status").stream().skip(1))
        .isNotEmpty()
        .allMatch(query -> List.of("node2").equals(query.field("FilterNodes")));
  }
}
