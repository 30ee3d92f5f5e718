package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.PurgeMarker;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateResult;
import io.github.serfhandler.config.kv.PlainPair;
import io.github.serfhandler.config.metadata.NodeMetadata;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Clock;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Follows the manual's procedure for erasing a secret, and searches all nodes' files for it. */
@Timeout(600)
class PurgeIT {
  private static final String SECRET = "hunter2hunter2x";

  @RegisterExtension final SerfCluster serf = SerfCluster.create();
  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path temp;

  private ConfigCluster cluster(String... options) {
    return new ConfigCluster(serf, programs, temp, options);
  }

  private List<String> copies() {
    String base64 = Base64.getEncoder().encodeToString(SECRET.getBytes(StandardCharsets.UTF_8));
    PackagedProgram grep =
        programs.shell(temp, "grep -rlasF -D skip -e " + SECRET + " -e " + base64 + " .");
    assertThat(grep.status()).isBetween(0, 2);
    return grep.out().lines().toList();
  }

  private void awaitErasure() {
    Waiting.until("the erasure", () -> assertThat(copies()).isEmpty());
  }

  @Test
  @Tag("long")
  void reachesANodeThatReturnsAfterTheKeyWasPublishedAgain() {
    Path key = temp.resolve("ops.key");
    String signed = "--signing-key=" + key;
    ConfigCluster cluster =
        cluster("--trusted=" + Run.of("config", "keygen", "ops", "--out=" + key).out().strip());
    List<SerfNode> nodes = cluster.start("a", "b");
    SerfNode a = nodes.get(0);
    SerfNode b = nodes.get(1);
    cluster.config(a, "set p db --wait password=" + SECRET, signed).assertDone();
    Run unsigned = cluster.config(a, "delete p db --purge --wait");
    assertThat(unsigned.status()).isEqualTo(1);
    assertThat(unsigned.out()).containsPattern("b +error +not signed");
    assertThat(copies()).hasSize(4);

    assertThat(cluster.program(b).terminate()).isZero();
    Run silent = cluster.config(a, "delete p db --purge --timeout=1s", signed);
    assertThat(silent.status()).isEqualTo(1);
    assertThat(silent.out()).containsPattern("b +silent");
    b.kill();
    a.awaitStatus(b, "failed");
    Run failed = cluster.config(a, "delete p db --purge --wait", signed);
    assertThat(failed.status()).isEqualTo(1);
    assertThat(failed.out()).containsPattern("a +erased").containsPattern("b +failed");
    assertThat(failed.err())
        .contains("not confirmed by b;", "config delete p db --purge --version=2");

    cluster.config(a, "set p db --wait password=later", signed).assertDone();
    b.restart();
    b.join(a);
    PackagedProgram unused = cluster.handle(b);
    awaitErasure();
    cluster.config(a, "delete p db --purge --version=2 --wait", signed).assertDone();
    Waiting.until(
        "the later value", () -> assertThat(cluster.config(b, "get p db").out()).contains("later"));
    assertThat(cluster.config(b, "list").out()).doesNotContain("service.node");

    // Checking an earlier purge again must not weaken a later one.
    cluster.config(a, "delete p db --purge --wait", signed).assertDone();
    Map<String, String> before = cluster.files(a);
    cluster.config(a, "delete p db --purge --version=2 --wait", signed).assertDone();
    assertThat(cluster.files(a)).isEqualTo(before);
  }

  @Test
  void leavesNeitherALaterCopyNorAHash() {
    ConfigCluster cluster = cluster();
    SerfNode a = cluster.start("a").get(0);
    for (String password : List.of(SECRET, "other", SECRET, "last")) {
      cluster.config(a, "set p db --wait password=" + password).assertDone();
    }

    String hash = JsonObject.builder().put("password", SECRET).build().sha256().substring(0, 12);
    Key verdict = NodeMetadata.key("p", "", "db\nfailed 1");
    ConfigCluster.publish(
        a, Update.of(verdict, 1, JsonObject.builder().put("failed", hash).build()));
    Waiting.until(
        "the verdict", () -> assertThat(cluster.conf(a).file(verdict + ".json")).exists());

    Run partial = cluster.config(a, "delete p db --purge --version=1");
    assertThat(partial.status()).isEqualTo(1);
    assertThat(partial.err()).contains("version 3 has the same value");

    cluster.config(a, "delete p db --purge --version=3").assertDone();
    assertThat(copies()).isEmpty();
    PackagedProgram grep = programs.shell(temp, "grep -rlasF -D skip " + hash + " .");
    assertThat(grep.status()).isBetween(1, 2);
    assertThat(grep.out()).isEmpty();
  }

  @Test
  void namesAMemberThatSeemsToRunOnlySerf() {
    ConfigCluster cluster = cluster();
    SerfNode a = cluster.start("a").get(0);
    serf.start(SerfOptions.named("plain").withProfile("local")).join(a);
    ConfigCluster.publish(a, ConfigCluster.update("db", 1, SECRET));
    Waiting.until("the value", () -> assertThat(copies()).isNotEmpty());
    Waiting.until(
        "the survey",
        () ->
            assertThat(cluster.conf(a).file(".serf-handler/nodes.json"))
                .content()
                .containsPattern("silent_until\":[1-9]"));

    Run purge = cluster.config(a, "delete p db --purge --wait");
    assertThat(purge.status()).isZero();
    assertThat(purge.err()).contains("the erasure was not checked on plain");
  }

  @Test
  void erasesADeletedPairFromEventHandlersFormerSubscribersAndReplays() throws Exception {
    ConfigCluster cluster = cluster();
    // The queries of this profile wait long enough for a process per event on a busy machine.
    SerfNode a = serf.start(SerfOptions.named("a").withProfile("wan").withTag("products", "p"));
    cluster.handle(a).awaitEvents(a);
    Path script = Files.writeString(temp.resolve("handler"), "");
    SerfNode e =
        serf.start(
            SerfOptions.named("e")
                .withProfile("local")
                .withTag("products", "p")
                .withEventHandler("/bin/sh " + script));
    List<String> event =
        Programs.command("event", "--rpc-addr=" + e.rpcAddr(), cluster.conf(e).option());
    Files.writeString(
        script,
        "unset JAVA_TOOL_OPTIONS JDK_JAVA_OPTIONS\nexec '" + String.join("' '", event) + "'\n");
    e.join(a);
    PlainPair pair =
        new PlainPair("app/token", (SECRET + "ÿ").getBytes(StandardCharsets.ISO_8859_1), 0);
    ConfigCluster.publish(a, Update.of(PlainPair.key("p", pair.name()), 1, pair.content()));
    Waiting.until("the pair", () -> assertThat(copies()).hasSize(4));
    e.setTag("products", "other");
    cluster.config(a, "delete p app/token --wait --wait-for=a").assertDone();

    assertThat(cluster.config(a, "delete p app/token --purge --wait").assertDone().out())
        .containsPattern("e +erased");
    assertThat(copies()).isEmpty();

    // The next member event finds a marker that was stored but not applied.
    LocalStore store =
        new LocalStore(
            temp.resolve("e"),
            new FileStore(Clock.systemUTC(), text -> {}),
            Clock.systemUTC(),
            10,
            text -> {});
    Update value = ConfigCluster.update("db", 1, SECRET);
    assertThat(store.applyAll(List.of(value, new PurgeMarker(value.key(), 2).asUpdate(2)), "test"))
        .allMatch(UpdateResult::changed);

    SerfNode late =
        serf.start(SerfOptions.named("late").withProfile("local").withTag("products", "p"));
    cluster.handle(late).awaitEvents(late);
    String unused = late.cli(List.of("join", "-replay", a.gossipAddr()));
    Key marker = PurgeMarker.keyFor(PlainPair.key("p", pair.name()));
    Waiting.until(
        "the replay", () -> assertThat(cluster.conf(late).file(marker + ".json")).exists());
    awaitErasure();
  }

  @Test
  void namesAnOlderReleaseAndHidesTheMarkerFromScripts() throws IOException {
    Path seen = temp.resolve("seen");
    Path settings =
        Files.writeString(
            temp.resolve("settings.yml"),
            "handlers.scripts: [{on: 'user:config_updated', run: [sh, -c, 'cat >>%s']}]\n"
                .formatted(seen));
    ConfigCluster cluster = cluster("--config=" + settings);
    SerfNode a = cluster.start("a").get(0);
    cluster.config(a, "set p db --wait password=" + SECRET).assertDone();
    serf.start(
            SerfOptions.named("old")
                .withProfile("local")
                .withTag("products", "p")
                .withEventHandler("query:config_updated=printf ok"))
        .join(a);

    Run run = cluster.config(a, "delete p db --purge --wait");
    assertThat(run.status()).isEqualTo(1);
    assertThat(run.out()).containsPattern("old +unsupported");
    ConfigCluster.publish(a, ConfigCluster.update("db", 3, "later"));
    Waiting.until("the script", () -> assertThat(seen).content().contains("later"));
    assertThat(seen).content().doesNotContain("purged");
  }

  @Test
  void doesNotConfirmWhileAFileRemains() throws IOException {
    Path template =
        Files.writeString(temp.resolve("db.tpl"), "{{ config(\"p\", \"db\").password }}\n");
    Path settings =
        Files.writeString(
            temp.resolve("settings.yml"),
            "files.render: [{format: template, template: %s, path: %s}]\n"
                .formatted(template, temp.resolve("db.conf")));
    ConfigCluster cluster = cluster("--config=" + settings);
    SerfNode a = cluster.start("a").get(0);
    cluster.config(a, "set p db --wait password=" + SECRET).assertDone();
    Files.setLastModifiedTime(
        Files.writeString(temp.resolve(".serf-handler-1.tmp"), SECRET), FileTime.fromMillis(0));
    Path obstacle =
        Files.createDirectories(cluster.conf(a).file(".serf-handler/config/p/db.edited/obstacle"));
    assertThat(cluster.config(a, "delete p db --purge --wait").out())
        .containsPattern("a +error +.*cannot remove");
    Waiting.until(
        "the problem",
        () ->
            assertThat(
                    Run.of(
                            "status",
                            "--json",
                            "--rpc-addr=" + a.rpcAddr(),
                            cluster.conf(a).option())
                        .out())
                .contains("values_not_erased"));
    Files.delete(obstacle);

    assertThat(cluster.program(a).terminate()).isZero();
    cluster.handle(a).awaitEvents(a);
    Run pending = cluster.config(a, "delete p db --purge --timeout=2s");
    assertThat(pending.status()).isEqualTo(1);
    assertThat(pending.out()).containsPattern("a +pending");
    assertThat(copies()).containsExactly("./db.conf");

    cluster.config(a, "set p db --wait password=later").assertDone();
    cluster.config(a, "delete p db --purge --version=2 --wait").assertDone();
    assertThat(copies()).isEmpty();
  }

  @Test
  void erasesADeletedValueWhenTheHistoryIsTurnedOff() throws IOException {
    Path settings = Files.writeString(temp.resolve("settings.yml"), "config.history: 10\n");
    ConfigCluster cluster = cluster("--config=" + settings);
    SerfNode a = cluster.start("a").get(0);
    cluster.config(a, "set p db --wait password=" + SECRET).assertDone();
    cluster.config(a, "delete p db --wait").assertDone();
    assertThat(copies()).hasSize(1);
    Files.writeString(settings, "config.history: 0\n");
    PackagedProgram unused = cluster.program(a).signal("HUP");
    awaitErasure();
    assertThat(cluster.config(a, "get p db --version=1").status()).isEqualTo(1);
  }
}
