package io.github.serfhandler.app.commands.config;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.config.Authorship;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.Trust;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateValidator;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonValue;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code config set} during concurrent publications, with a fake Serf agent. */
class SetCommandTest {
  private static final Update FIRST = update(12, "{\"port\": 5432, \"user\": \"me\"}");

  @TempDir Path folder;

  private final FakeProductNodes cluster = new FakeProductNodes();

  private static Update update(long version, String content) {
    return Update.of(new Key("shop", "db"), version, JsonValue.parse(content).asObject());
  }

  @BeforeEach
  void store() throws InterruptedException {
    store(FIRST);
    report(FIRST);
  }

  @AfterEach
  void stop() {
    cluster.close();
  }

  /** Applies an update on the local node. */
  private void store(Update update) throws InterruptedException {
    FileStore files = new FileStore(Clock.systemUTC(), line -> {});
    LocalStore store = new LocalStore(folder, files, Clock.systemUTC(), 2, line -> {});
    var unused =
        new LocalReplica(store, Trust.of(List.of()), UpdateValidator.ACCEPT_ALL)
            .apply(update, "event");
  }

  /** Makes node2 report that it has this update. */
  private void report(Update update) {
    String hash = update.version().sha256();
    var unused =
        cluster.key(
            "node2",
            FakeProductNodes.status(update.version().number(), hash, "", Optional.empty()));
  }

  private Run set(String key, String... changes) {
    List<String> args = new ArrayList<>(List.of("config", "set", "shop", key));
    args.addAll(List.of(changes));
    args.addAll(List.of(cluster.option(), "--conf-dir=" + folder));
    return Run.of(args.toArray(new String[0]));
  }

  /**
   * Runs {@code config set} on a node that receives a concurrent update slightly later than the
   * other nodes.
   */
  private Run setDuring(Update other) throws InterruptedException {
    report(other);
    CompletableFuture<Run> run = CompletableFuture.supplyAsync(() -> set("db", "port=5433"));
    Waiting.until("a question", () -> assertThat(cluster.queries("config_status")).isNotEmpty());
    store(other);
    return run.join();
  }

  @Test
  @Tag("slow")
  void changesWhatSomebodyElseHasJustPublished() throws InterruptedException {
    Run run = setDuring(update(13, "{\"port\": 5432, \"user\": \"you\"}"));
    assertThat(run.status()).as(run.toString()).isZero();
    assertThat(run.out()).startsWith("port: 5432 -> 5433\npublished shop/db version 14 (");
    assertThat(FakeProductNodes.message(cluster.event()).update())
        .isEqualTo(update(14, "{\"port\": 5433, \"user\": \"you\"}"));
  }

  @Test
  void doesNotOverwriteAnotherChangeOfTheSameMember() throws InterruptedException {
    Run run = setDuring(update(13, "{\"port\": 6000, \"user\": \"me\"}"));
    assertThat(run.status()).isEqualTo(1);
    assertThat(run.err())
        .contains("shop/db was not changed: the same field was changed concurrently in version 13")
        .contains("port: 6000 -> 5433");
    cluster.assertNothingSent();
  }

  @Test
  void publishesNothingWithoutAChange() {
    assertThat(set("db", "user=me").assertDone().out())
        .startsWith("user: already has this value\nunchanged shop/db version 12: ")
        .hasLineCount(2);
    cluster.assertNothingSent();
  }

  @Test
  void explainsWhatIsWrong() {
    set("bd", "--remove=port")
        .assertFailed(1, "key shop/bd was not found", "did you mean shop/db?");
    set("db").assertFailed(2, "missing argument NAME=VALUE, such as port=5433");
    set("db", "port", "5433").assertFailed(2, "write the assignment as one argument: port=5433");
    set("db", "port=high").assertFailed(1, "port: it is a number", "'port:=\"high\"'");
    cluster.assertNothingSent();
  }

  @Test
  @Tag("slow")
  void makesANewKeyFromFiles() throws IOException {
    var unused = cluster.doesNotHold("node2");
    Path cert = Files.writeString(folder.resolve("cert.pem"), "one\ntwo\n");

    assertThat(set("bd", "cert@" + cert, "port=1").assertDone().out())
        .startsWith("shop/bd is a new key; did you mean shop/db?\ncert: new\n")
        .contains("published shop/bd version 1");
    assertThat(FakeProductNodes.message(cluster.event()).update().content())
        .contains(JsonValue.parse("{\"cert\": \"one\\ntwo\\n\", \"port\": 1}").asObject());
  }

  @Test
  @Tag("slow")
  void namesTheNodesThatKeepNoMessage() {
    var unused = cluster.answer("config_status", "node10", "{\"products\":[]}");

    assertThat(set("db", "port=1", "--dry-run").out())
        .containsPattern("node10 +unknown +the node runs an older serf-handler");
    cluster.assertNoEvent();
    assertThat(set("db", "port=1", "-m", "a test").err())
        .endsWith("stores neither author nor message: node10\n");
    assertThat(FakeProductNodes.message(cluster.event()).update().authorship().message())
        .isEqualTo("a test");
  }

  @Test
  @Tag("slow")
  void leavesOutAMessageThatHasNoRoom() {
    Run run = set("db", "user=" + "x".repeat(700), "-m", "y".repeat(200));

    assertThat(run.status()).as(run.toString()).isZero();
    assertThat(run.err()).contains("are too large to send together");
    Authorship sent =
        FakeProductNodes.message(cluster.queries("config_updated").get(0)).update().authorship();
    assertThat(sent.by()).endsWith("@node1");
    assertThat(sent.message()).isEmpty();
  }
}
