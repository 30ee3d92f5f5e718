package io.github.serfhandler.app.commands.config;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.text.LineDiff;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.config.ConfigStatus;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.StagedVersion;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateResult;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.kv.PlainPair;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.rollout.BatchQuery;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the commands that read this node's copy, with a manual clock. */
class LocalCommandsTest {
  private static final Clock CLOCK =
      Clock.fixed(Instant.parse("2026-11-25T08:30:00Z"), ZoneOffset.UTC);

  @TempDir Path conf;

  private final FakeProductNodes cluster = new FakeProductNodes();

  @BeforeEach
  void publishTwoVersions() throws InterruptedException {
    apply(Update.of(new Key("shop", "db"), 12, json("{'port': 5432, 'user': 'me'}")));
    apply(Update.of(new Key("shop", "db"), 13, json("{'port': 5433, 'user': 'me'}")));
    for (String node : List.of("node1", "node2", "node10")) {
      FakeProductNodes unused = cluster.doesNotHold(node);
    }
  }

  @AfterEach
  void stop() {
    cluster.close();
  }

  private void apply(Update update) throws InterruptedException {
    FileStore files = new FileStore(CLOCK, notice -> {});
    UpdateResult applied =
        new LocalStore(conf, files, CLOCK, 10, notice -> {}).apply(update, "event");
    assertThat(applied.changed()).isTrue();
  }

  private static JsonObject json(String text) {
    return JsonValue.parse(text.replace('\'', '"')).asObject();
  }

  private Run run(String... words) {
    String[] args = new String[words.length + 2];
    args[0] = "config";
    System.arraycopy(words, 0, args, 1, words.length);
    args[args.length - 1] = "--conf-dir=" + conf;
    return Run.of(args);
  }

  private void edit(String text) throws IOException {
    Files.writeString(conf.resolve("shop/db.json"), text);
  }

  @Test
  void listsTheKeysOfThisNode() throws Exception {
    apply(Update.of(new Key("blog", "feed"), 1, JsonObject.EMPTY));
    apply(Update.ofDeletion(new Key("blog", "feed"), 2));
    Files.writeString(conf.resolve("shop/mine.json"), "{\"_version\": 3}");
    assertThat(run("list").assertDone().out())
        .isEqualTo(
            """
            PRODUCT   KEY    VERSION   BYTES   UPDATED                ORIGIN   STATE
            blog      feed   2         0       2026-11-25T08:30:00Z   gossip   deleted
            shop      db     13        25      2026-11-25T08:30:00Z   gossip   ok
            shop      mine   3         2       -                      -        unmanaged
            """);
    edit("{\"_version\": 13}");
    assertThat(run("list", "shop").out()).containsPattern("shop +db +13 .* edited");
    assertThat(run("list", "shop", "--format=json").assertDone().out())
        .startsWith(
            """
            [
                {
                    "bytes": 25,
                    "key": "db",
                    "origin": "event",
                    "product": "shop",
                    "state": "edited",
                    "updated": "2026-11-25T08:30:00Z",
                    "version": 13
                },
            """);
  }

  private Key applyPair(String name, String value) throws InterruptedException {
    Key key = PlainPair.key("shop", name);
    apply(Update.of(key, 1, new PlainPair(name, value.getBytes(UTF_8), 0).content()));
    return key;
  }

  @Test
  void listsPairsByTheirRealNames() throws Exception {
    Key key = applyPair("mail/WORKERS", "4");
    apply(Update.ofDeletion(applyPair("mail/OLD", "1"), 2));
    Key unused = applyPair("line\nbreak", "");
    List<String> lines = run("list").assertDone().out().lines().toList();
    assertThat(lines).hasSize(5);
    assertThat(lines.get(0)).matches("PRODUCT +KEY +VERSION +BYTES +UPDATED +ORIGIN +STATE +NAME");
    assertThat(lines.get(1)).matches("shop +db .* ok +-");
    assertThat(lines.get(3)).matches(".* deleted +mail/OLD");
    assertThat(lines.get(4)).matches("shop +" + key.name() + " .* ok +mail/WORKERS");
    assertThat(run("list", "--format=json").out())
        .contains("\"key\": \"" + key.name(), "\"name\": \"mail/WORKERS\"");
  }

  @Test
  void acceptsTheRealNameOfAPair() throws Exception {
    for (String name : List.of("mail/WORKERS", "shop/PORT", "top", "db")) {
      Key unused = applyPair(name, "value of " + name);
    }
    apply(Update.ofDeletion(applyPair("mail/OLD", "1"), 2));
    assertThat(run("get", "shop", "mail/WORKERS").assertDone().out()).contains("of mail/WORKERS");
    assertThat(run("get", "shop", "shop/PORT").assertDone().out()).contains("of shop/PORT");
    assertThat(run("get", "shop", "PORT").assertDone().out()).contains("of shop/PORT");
    assertThat(run("get", "shop", "top").assertDone().out()).contains("of top");
    assertThat(run("get", "shop", "db").assertDone().out()).contains("5433");
    assertThat(run("history", "shop", "mail/OLD").assertDone().out()).contains("deleted");
    assertThat(run("get", "shop", "mail/NONE").status()).isEqualTo(2);
  }

  @Test
  void reportsAnEmptyConfiguration() {
    Run run = run("list", "none");
    assertThat(run.status()).isZero();
    assertThat(run.err())
        .isEqualTo("this node has no keys of the product none; see: serf-handler config list\n");
  }

  @Test
  void getPrintsContentThatCanBePublishedAgain() throws Exception {
    assertThat(run("get", "shop", "db").assertDone().out())
        .isEqualTo("{\n    \"_version\": 13,\n    \"port\": 5433,\n    \"user\": \"me\"\n}\n");
    assertThat(run("get", "shop", "db", "--version=12").assertDone().out()).contains("5432");
    Files.writeString(conf.resolve("shop/mine.json"), "{\"_version\": 3, \"a\": 1}");
    assertThat(run("get", "shop", "mine").assertDone().out())
        .isEqualTo("{\n    \"_version\": 3,\n    \"a\": 1\n}\n");
  }

  /** All messages and settings write a key as PRODUCT/KEY. */
  @Test
  void aKeyCanBeOneArgument() {
    assertThat(run("get", "shop/db").assertDone().out()).contains("5433");
    assertThat(run("diff", "shop/db", "12", "13").assertDone().out()).contains("5432", "5433");
    run("get", "shop", "a/b").assertFailed(2, "key \"a/b\"", NameRules.RULE);
    run("get", "shop/a/b").assertFailed(2, "KEY is missing");
  }

  @Test
  void getPrintsThePublishedNotTheEditedContent() throws IOException {
    edit("{\"_version\": 13, \"port\": 1}");
    Run run = run("get", "shop", "db");
    assertThat(run.status()).isZero();
    assertThat(run.out()).contains("5433");
    assertThat(run.err())
        .isEqualTo(
            "serf-handler: warning: the file of shop/db differs from the published version; using the published version 13; see: serf-handler config diff shop db --file\n");
  }

  @Test
  void explainsWhyGetFails() throws InterruptedException {
    run("get", "shop", "none")
        .assertFailed(
            1,
            "key shop/none was not found in " + conf,
            "run this command on a node of the product");
    run("get", "shop", "db", "--version=11")
        .assertFailed(
            1, "version 11 of shop/db is not in this node's history", "config history shop db");
    apply(Update.ofDeletion(new Key("shop", "db"), 14));
    run("get", "shop", "db").assertFailed(1, "shop/db was deleted in version 14");
  }

  @Test
  void showsTheHistory() throws InterruptedException {
    apply(Update.ofDeletion(new Key("shop", "db"), 14));
    assertThat(run("history", "shop", "db").assertDone().out().lines())
        .satisfiesExactly(
            line ->
                assertThat(line)
                    .matches("VERSION +TIME +ORIGIN +BYTES +SHA256 +STATE +BY +MESSAGE"),
            line ->
                assertThat(line).matches("14 +2026-11-25T08:30:00Z +gossip +0 +- +deleted +- +-"),
            line ->
                assertThat(line)
                    .matches(
                        "13 +2026-11-25T08:30:00Z +gossip +25 +[0-9a-f]{12} +superseded +- +-"),
            line ->
                assertThat(line)
                    .matches(
                        "12 +2026-11-25T08:30:00Z +gossip +25 +[0-9a-f]{12} +superseded +- +-"));
    assertThat(run("history", "shop", "db", "--format=json").assertDone().out())
        .contains("\"state\": \"deleted\"", "\"state\": \"kept\"", "\"origin\": \"event\"")
        .containsPattern("\"sha256\": \"[0-9a-f]{64}\"");
  }

  @Test
  void historyMentionsAStagedOrRolledBackVersion() throws InterruptedException {
    Key key = new Key("shop", "db");
    Update bad = Update.of(key, 14, json("{'port': 1}"));
    LocalStore store =
        new LocalStore(conf, new FileStore(CLOCK, notice -> {}), CLOCK, 10, notice -> {});
    store.facade().stage(bad, new StagedVersion(bad.version(), 1, "1a", "node1"));
    assertThat(run("history", "shop", "db").err())
        .isEqualTo("version 14 is not listed: it is staged by a rolling update in progress\n");

    assertThat(store.facade().giveBack(key, "shop/web is unhealthy")).isTrue();
    Run rolledBack = run("history", "shop", "db");
    assertThat(rolledBack.out()).containsPattern("\n13 .* current ").doesNotContain("\n14 ");
    assertThat(rolledBack.err())
        .isEqualTo(
            "version 14 is not listed: it was rolled back and never published: shop/web is unhealthy\n");
    assertThat(run("history", "shop", "db", "--format=json").err()).isEmpty();

    apply(Update.of(key, 15, json("{'port': 2}")));
    assertThat(run("history", "shop", "db").err())
        .isEqualTo(
            "version 14 is not listed: it was rolled back or skipped, had the same content as the next one, or never reached this node\n");
  }

  @Test
  void describesOrigins() {
    assertThat(HistoryText.origin("query, signed by ops")).isEqualTo("gossip, signed by ops");
    assertThat(HistoryText.origin("publish")).isEqualTo("this node");
    assertThat(HistoryText.origin("store: event")).isEqualTo("source: gossip");
    assertThat(HistoryText.origin("peer event")).isEqualTo("peer event");
  }

  @Test
  void showsDifferences() throws IOException {
    assertThat(run("diff", "shop", "db").assertDone().out())
        .isEqualTo(
            """
            --- shop/db version 12
            +++ shop/db version 13
            @@ -1,4 +1,4 @@
             {
            -    "port": 5432,
            +    "port": 5433,
                 "user": "me"
             }
            """);
    assertThat(run("diff", "shop", "db", "13", "12").assertDone().out())
        .contains("+    \"port\": 5432");
    assertThat(run("diff", "shop", "db", "13").assertDone().out()).isEmpty();
    assertThat(run("diff", "shop", "db", "--file").assertDone().out()).isEmpty();
    edit("{\"_version\": 13,\n\"port\": \"\u001b[31m\"");
    assertThat(run("diff", "shop", "db", "--file").assertDone().out())
        .contains("+++ " + conf.resolve("shop/db.json"))
        .contains("+\"port\": \"\\u001b[31m\"");
  }

  @Test
  void explainsWhyDiffFails() throws InterruptedException {
    apply(Update.of(new Key("shop", "one"), 1, JsonObject.EMPTY));
    run("diff", "shop", "one").assertFailed(1, "has only one version of shop/one (version 1)");
    run("diff", "shop", "db", "11")
        .assertFailed(1, "version 11 of shop/db is not in this node's history");
    run("diff", "shop", "db", "x").assertFailed(2, "\"x\" is not a version");
    run("diff", "shop", "db", "12", "--file").assertFailed(2, "omit the version numbers");
  }

  @Test
  void coloursDifferencesLikeGit() {
    assertThat(LineDiff.coloured(List.of("--- a", "+++ b", "@@ -1 +1 @@", "-x", "+y", " z", "")))
        .containsExactly(
            "--- a",
            "+++ b",
            "\u001b[36m@@ -1 +1 @@\u001b[0m",
            "\u001b[31m-x\u001b[0m",
            "\u001b[32m+y\u001b[0m",
            " z",
            "");
  }

  @Test
  @Tag("slow")
  void rollbackPublishesANewVersion() {
    Run run = run("rollback", "shop", "db", cluster.option());
    assertThat(run.assertDone().out()).startsWith("published shop/db version 14 (");
    assertThat(FakeProductNodes.message(cluster.event()).update())
        .isEqualTo(Update.of(new Key("shop", "db"), 14, json("{'port': 5432, 'user': 'me'}")));
  }

  /**
   * Creates the status of a key with the numbers of a rolled-back version and of the previous
   * version. After a failed rolling update, all nodes have the good version again, so {@code
   * rollback} must not choose the one before it.
   */
  private static ConfigStatus.KeyStatus status(
      Version version, Optional<Long> takenBack, Optional<Long> previous) {
    return new ConfigStatus.KeyStatus(
        Optional.of(version),
        "",
        Optional.empty(),
        Optional.empty(),
        false,
        0,
        "",
        Optional.empty(),
        takenBack,
        previous,
        /* isPlanned= */ false);
  }

  @Test
  void rollbackAfterAFailedRolloutChangesNothing() {
    Version good = new Version(13, false, "0".repeat(64));
    FakeProductNodes unused =
        cluster.key("node2", status(good, Optional.of(14L), Optional.empty()));
    assertThat(run("rollback", "shop", "db", cluster.option()).assertDone().out())
        .isEqualTo(
            "shop/db version 14 was already rolled back: all nodes have the published version; to roll back further, add --to=VERSION (serf-handler config history shop db)\n");
    cluster.assertNoEvent();
    run("rollback", "shop", "db", cluster.option(), "--to=12").assertDone();
    assertThat(FakeProductNodes.message(cluster.event()).update().content())
        .contains(json("{'port': 5432, 'user': 'me'}"));
  }

  /** Node2 may be the only node with version 14, in which case version 13 is the good one. */
  @Test
  @Tag("slow")
  void rollbackNeverTreatsSilenceAsAResponse() {
    cluster.answer("config_status", "node2", "error: busy");
    run("rollback", "shop", "db", cluster.option())
        .assertFailed(1, "node2 may have staged a newer version", "rollback shop db --to=VERSION");
    cluster.assertNoEvent();
    assertThat(cluster.queries(BatchQuery.NAME)).isEmpty();
    cluster.hasHeard("node1"); // No rolling update is in progress.
    assertThat(run("rollback", "shop", "db", cluster.option()).assertDone().out())
        .startsWith("published shop/db version 14 ");
  }

  @Test
  @Tag("slow")
  void rollbackRestoresADeletedKey() throws InterruptedException {
    apply(Update.ofDeletion(new Key("shop", "db"), 14));
    run("rollback", "shop", "db", cluster.option()).assertDone();
    assertThat(FakeProductNodes.message(cluster.event()).update().content().orElseThrow())
        .isEqualTo(json("{'port': 5433, 'user': 'me'}"));
  }

  @Test
  @Tag("slow")
  void rollbackSkipsVersionsWithThePresentContent() throws InterruptedException {
    apply(Update.ofDeletion(new Key("shop", "db"), 14));
    apply(Update.of(new Key("shop", "db"), 15, json("{'port': 5433, 'user': 'me'}")));
    run("rollback", "shop", "db", cluster.option()).assertDone();
    assertThat(FakeProductNodes.message(cluster.event()).update().content())
        .contains(json("{'port': 5432, 'user': 'me'}"));
  }

  @Test
  @Tag("slow")
  void rollbackDeletesOnlyIfTheVersionIsADeletion() throws InterruptedException {
    apply(Update.ofDeletion(new Key("shop", "db"), 14));
    apply(Update.of(new Key("shop", "db"), 15, json("{'port': 1}")));
    run("rollback", "shop", "db", cluster.option()).assertDone();
    assertThat(FakeProductNodes.message(cluster.event()).update().content())
        .contains(json("{'port': 5433, 'user': 'me'}"));
    assertThat(run("rollback", "shop", "db", cluster.option(), "--to=14").assertDone().out())
        .startsWith("deleted shop/db version ");
    apply(Update.ofDeletion(new Key("shop", "new"), 1));
    apply(Update.of(new Key("shop", "new"), 2, JsonObject.EMPTY));
    run("rollback", "shop", "new", cluster.option())
        .assertFailed(
            1,
            "cannot roll back shop/new: this node's history has no content that differs from version 2");
  }

  @Test
  void doesNotRollBackAnOutdatedCopy() {
    cluster.holds("node2", 15);
    run("rollback", "shop", "db", cluster.option())
        .assertFailed(1, "this node has version 13, but version 15 exists", "--to");
    cluster.assertNothingSent();
    run("rollback", "shop", "db", cluster.option(), "--to=13").assertDone();
    assertThat(FakeProductNodes.message(cluster.event()).update().version().number()).isEqualTo(16);
  }

  /** This node was down when version 14 was published, so it would roll back to version 13. */
  @Test
  void doesNotRollBackFurtherThanOthers() throws InterruptedException {
    Update newest = Update.of(new Key("shop", "db"), 15, json("{'port': 1}"));
    apply(newest);
    FakeProductNodes unused =
        cluster.key("node2", status(newest.version(), Optional.empty(), Optional.of(14L)));
    run("rollback", "shop", "db", cluster.option())
        .assertFailed(
            1,
            "this node never received the previous version, 14",
            "run the command on node2, or specify --to");
    cluster.assertNothingSent();
    run("rollback", "shop", "db", cluster.option(), "--to=13").assertDone();
  }

  @Test
  void explainsWhyRollbackFails() throws InterruptedException {
    apply(Update.of(new Key("shop", "one"), 1, JsonObject.EMPTY));
    run("rollback", "shop", "one", cluster.option())
        .assertFailed(
            1,
            "cannot roll back shop/one: this node's history has no content that differs from version 1");
    run("rollback", "shop", "db", cluster.option(), "--to=11")
        .assertFailed(1, "is not in this node's history");
    run("rollback", "shop", "none", cluster.option()).assertFailed(1, "was not found");
    cluster.assertNothingSent();
  }

  @Test
  void restoresAnEditedFile() throws IOException {
    assertThat(run("restore", "shop", "db").assertDone().out())
        .isEqualTo("unchanged shop/db version 13\n");
    edit("{}");
    Run run = run("restore", "shop", "db");
    assertThat(run.status()).isZero();
    assertThat(run.out()).isEqualTo("restored shop/db version 13\n");
    assertThat(run.err()).contains("; replaced by version 13, the old file is kept as ");
    assertThat(Files.readString(conf.resolve("shop/db.json"))).contains("5433");
    run("restore", "shop", "none").assertFailed(1, "key shop/none was not found", "--conf-dir");
  }

  @Test
  void doesNotMistakeAStagedVersionForAnEdit() throws InterruptedException {
    Update next = Update.of(new Key("shop", "db"), 14, json("{'a': 1}"));
    new LocalStore(conf, new FileStore(CLOCK, notice -> {}), CLOCK, 10, notice -> {})
        .facade()
        .stage(next, new StagedVersion(next.version(), 1, "0abc", "web1"));
    assertThat(run("get", "shop", "db").err()).contains("has staged a newer version");
    run("restore", "shop", "db").assertFailed(1, "not a local edit", "config rollback shop db");
  }

  @Test
  void namesTheNearCommands() {
    Run.of("confg", "get", "shop", "db").assertFailed(2, "did you mean config?");
    run("gte", "shop", "db").assertFailed(2, "did you mean config get?");
  }

  @Test
  void commandsThatAlwaysPrintJsonAcceptTheJsonOption() {
    assertThat(run("get", "shop/db", "--json").assertDone()).isEqualTo(run("get", "shop/db"));
    assertThat(run("export", "--format=json")).isEqualTo(run("export"));
    run("get", "shop/db", "--format=table").assertFailed(2, "json");
  }
}
