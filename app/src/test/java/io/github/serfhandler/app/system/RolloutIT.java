package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.ShortTiming;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests what users and nodes may do during a rolling update, in a cluster that accepts only signed
 * configuration. Each test uses its own key.
 */
@Timeout(value = 30, unit = TimeUnit.MINUTES)
class RolloutIT {
  /** A soak time that outlasts the test. */
  private static final String LONG = "--soak=1h";

  /** A timeout that no node exceeds, however busy the machine is. */
  private static final String PATIENT = "--timeout=1h";

  /** A soak time that leaves room for the test to act during the rolling update. */
  private static final String SHORT = "--soak=5s";

  @RegisterExtension static final SerfCluster SERF = SerfCluster.create();
  @RegisterExtension static final Programs PROGRAMS = new Programs();
  @TempDir static Path temp;

  private static Path signingKey = Path.of("");
  private static ConfigCluster cluster = new ConfigCluster(SERF, PROGRAMS, Path.of(""));
  private static List<SerfNode> nodes = List.of();

  @BeforeAll
  static void start() {
    signingKey = temp.resolve("ops.key");
    Run keygen = Run.of("config", "keygen", "ops", "--out=" + signingKey);
    cluster =
        new ConfigCluster(
                SERF, PROGRAMS, temp, ShortTiming::substitute, "--trusted=" + keygen.out().strip())
            .withLanProfile();
    nodes = cluster.start("a", "b", "c");
  }

  @AfterEach
  void keepTheFirstNodes() {
    SERF.nodes().stream()
        .filter(node -> !nodes.contains(node) && node.isRunning())
        .forEach(SerfNode::leave);
  }

  private static String[] config(SerfNode by, String command, String... more) {
    List<String> args = new ArrayList<>(List.of("config"));
    args.addAll(List.of(command.split(" ")));
    args.addAll(List.of(more));
    args.add("--rpc-addr=" + by.rpcAddr());
    return args.toArray(new String[0]);
  }

  private static String[] publish(SerfNode by, String key, String content, String... options)
      throws IOException {
    Path file = Files.writeString(temp.resolve(content + ".json"), json(content));
    List<String> more = new ArrayList<>(List.of(file.toString(), "--signing-key=" + signingKey));
    more.add(cluster.conf(by).option());
    more.addAll(List.of(options));
    return config(by, "publish p " + key, more.toArray(new String[0]));
  }

  /**
   * Starts a rolling update in a separate process, because the command installs signal handlers.
   */
  private static PackagedProgram publishRolling(
      SerfNode by, String key, String content, String soak) throws IOException {
    return PROGRAMS.start(publish(by, key, content, "--rolling", soak, PATIENT));
  }

  private static String json(String content) {
    return "{\"text\": \"" + content + "\"}";
  }

  private static void done(PackagedProgram program) throws InterruptedException {
    assertThat(program.awaitStatus()).as(program::toString).isZero();
  }

  /** Runs a command in this process. */
  private static void done(String[] command) {
    Run run = Run.of(command);
    assertThat(run.status()).as(run.toString()).isZero();
  }

  /** Publishes the first version, and starts a rolling update to the next one. */
  private static PackagedProgram startRollout(String key, String soak) throws IOException {
    publishFirst(key);
    PackagedProgram rollout = publishRolling(nodes.get(0), key, "new", soak);
    awaitFirstBatch(key, "new");
    return rollout;
  }

  private static void publishFirst(String key) throws IOException {
    done(publish(nodes.get(0), key, "old"));
    awaitEverywhere(key, "old");
  }

  private static void awaitFirstBatch(String key, String content) {
    Waiting.until(
        "the first turn",
        () ->
            assertThat(nodes)
                .anyMatch(node -> cluster.files(node).getOrDefault(key, "").contains(content)));
  }

  private static PackagedProgram rollback(String key) {
    SerfNode by = nodes.get(1);
    String signed = "--signing-key=" + signingKey;
    return PROGRAMS.start(config(by, "rollback p " + key, signed, cluster.conf(by).option()));
  }

  private static void awaitEverywhere(String key, String content) {
    for (SerfNode node : nodes) {
      Waiting.until(
          content + " on " + node.name(),
          () -> assertThat(cluster.files(node).getOrDefault(key, "")).contains(content));
    }
  }

  /** Waits until all nodes have a published version and none has a staged version. */
  private static void awaitEnd(String key, String content) {
    awaitEverywhere(key, content);
    // Retried because gossip can lose the query to a node.
    Waiting.until("all the same", () -> done(config(nodes.get(0), "status p " + key)));
  }

  private static void assertNotPublished(PackagedProgram rollout, String reason)
      throws InterruptedException {
    assertThat(rollout.awaitStatus()).as(rollout::toString).isEqualTo(1);
    assertThat(rollout.err()).contains(" was not published: ").contains(reason);
  }

  @Test
  void ofTwoAtOnceOneGoesOnUntilARollbackEndsIt() throws Exception {
    publishFirst("two");
    PackagedProgram one = publishRolling(nodes.get(0), "two", "one", LONG);
    PackagedProgram other = publishRolling(nodes.get(1), "two", "other", LONG);
    Waiting.until(
        "the end of one of them",
        () -> assertThat(List.of(one.isRunning(), other.isRunning())).contains(false));
    boolean isFirst = one.isRunning();
    assertNotPublished(isFirst ? other : one, "is in progress");
    awaitFirstBatch("two", isFirst ? "one" : "other");
    PackagedProgram rollback = rollback("two");
    done(rollback);
    assertThat(rollback.out()).contains("version 2 was rolled back and its rolling update aborted");
    assertNotPublished(isFirst ? one : other, "another publisher has ");
    awaitEnd("two", "old");
    String conf = cluster.conf(nodes.get(1)).option();
    Waiting.until(
        "the history",
        () ->
            assertThat(Run.of("history", "p/two", "--since=1h", conf).out())
                .containsOnlyOnce("p/two was added")
                .containsPattern("p/two to version 2 was started by \\S+@[ab]")
                .contains("p/two to version 2 is being rolled back from b")
                .doesNotContain("p/two was changed"));
    assertThat(JsonValue.parse(Run.of("history", "--format=json", conf).out()).asArray())
        .anyMatch(change -> change.required("kind").asText().equals("rollout"));
    assertThat(Run.of("history", "--until=2020-01-01", "--format=json", conf).out())
        .isEqualTo("[]\n");
  }

  @Test
  void whatIsPublishedAtOnceWins() throws Exception {
    PackagedProgram rollout = startRollout("plain", LONG);
    done(publish(nodes.get(1), "plain", "urgent", "--wait", PATIENT));
    assertNotPublished(rollout, "");
    awaitEnd("plain", "urgent");
  }

  @Test
  @Tag("long")
  void nodesMayJoinLeaveAndReturn() throws Exception {
    SerfNode leaving = nodes.get(2);
    PackagedProgram rollout = startRollout("nodes", SHORT);
    SerfNode late = SERF.start(cluster.node("late").withTag("products", "p"));
    late.join(nodes.get(0));
    PackagedProgram unused = cluster.handle(late);
    leaving.leave();
    done(rollout);
    leaving.restart();
    leaving.join(nodes.get(0));
    awaitEnd("nodes", "new");
    Waiting.until(
        "the node that joined", () -> assertThat(cluster.files(late).get("nodes")).contains("new"));
  }

  @Test
  void anOlderNodeGetsItLast() throws Exception {
    Path received = temp.resolve("received");
    SerfNode older =
        SERF.start(
            cluster
                .node("older")
                .withTag("products", "p")
                .withEventHandler("user:config_updated,query:config_updated=cat >> " + received));
    older.join(nodes.get(0));
    PackagedProgram rollout = startRollout("older", "--soak=1s");
    String version = "\"new\"},\"k\":\"older\"";
    // The version is sent after all batches, however long they take.
    Awaitility.await("the version")
        .forever()
        .until(() ->
            !rollout.isRunning()
                || (Files.exists(received) && Files.readString(received).contains(version)));
    Waiting.until("the version", () -> assertThat(received).content().contains(version));
    for (SerfNode node : nodes) {
      assertThat(cluster.program(node).err()).contains("staged p/older version 2 in batch");
    }
    done(rollout);
    assertThat(rollout.out()).contains("stored on 3 of 4 nodes");
    assertThat(rollout.err()).contains("could not take part");
  }

  @Test
  void nobodyUsesAnUnsignedVersion() throws Exception {
    Path file = Files.writeString(temp.resolve("unsigned.json"), json("unsigned"));
    PackagedProgram rollout =
        PROGRAMS.start(
            config(
                nodes.get(0),
                "publish p unsigned",
                file.toString(),
                "--rolling",
                cluster.conf(nodes.get(0)).option()));
    assertNotPublished(rollout, "not signed");
  }
}
