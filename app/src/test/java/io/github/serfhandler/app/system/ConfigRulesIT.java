package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests rules and change commands with real agents and processes. */
@Timeout(600)
class ConfigRulesIT {
  @RegisterExtension final SerfCluster serf = SerfCluster.create();

  @RegisterExtension final Programs programs = new Programs();

  @TempDir Path temp;

  private Run publish(ConfigCluster cluster, SerfNode by, String key, String json, String... more)
      throws IOException {
    Path file = Files.writeString(temp.resolve("content.json"), json);
    List<String> args =
        new java.util.ArrayList<>(
            List.of("config", "publish", "p", key, file.toString(), "--wait", Waiting.PATIENT));
    args.add("--rpc-addr=" + by.rpcAddr());
    args.add(cluster.conf(by).option());
    args.addAll(List.of(more));
    return Run.of(args.toArray(new String[0]));
  }

  @Test
  void rejectsInvalidUpdatesAndRunsCommandsForValidOnes() throws IOException {
    Path schema =
        Files.writeString(
            temp.resolve("schema.json"),
            "{\"type\": \"object\", \"required\": [\"port\"],"
                + " \"properties\": {\"port\": {\"type\": \"integer\"}}}");
    Path check = temp.resolve("check");
    Files.writeString(check, "#!/bin/sh\nexec grep -q '\"port\": [1-9]' \"$1\"\n");
    Files.setPosixFilePermissions(check, PosixFilePermissions.fromString("rwxr-xr-x"));
    Path reacted = temp.resolve("reacted");
    Path config =
        Files.writeString(
            temp.resolve("conf.yml"),
            """
            config:
              rules:
                - match: p/db
                  schema: %s
                  check: [%s, "{}"]
                  run: [/bin/sh, -c, 'echo "$SERF_HANDLER_KEY $SERF_HANDLER_VERSION" >> "$0"', %s]
                  quiet: 10ms
                - match: p/other
                  rolling: required
            """
                .formatted(schema, check, reacted));
    ConfigCluster cluster = new ConfigCluster(serf, programs, temp, "--config=" + config);
    SerfNode node = cluster.start("a").get(0);

    Run wrong = publish(cluster, node, "db", "{\"port\": \"hunter2\"}");
    assertThat(wrong.status()).isEqualTo(1);
    assertThat(wrong.out())
        .containsPattern("a +rejected +/port must be an integer, not a string \\(.*schema.json")
        .doesNotContain("hunter2");
    Run unfit = publish(cluster, node, "db", "{\"port\": 0}");
    assertThat(unfit.out()).containsPattern("a +rejected +check failed \\(status 1\\)");
    assertThat(cluster.conf(node).file("p/db.json")).doesNotExist();
    Run status =
        Run.of("config", "status", "p", "db", Waiting.PATIENT, "--rpc-addr=" + node.rpcAddr());
    assertThat(status.out()).containsPattern("a +- +- +rejected 2");

    Run right = publish(cluster, node, "db", "{\"port\": 5432}");
    assertThat(right.status()).as(right.toString()).isZero();
    assertThat(cluster.conf(node).text("p/db.json")).contains("5432");
    Waiting.until("the reaction", () -> assertThat(reacted).content().startsWith("db "));
    Run sudden = publish(cluster, node, "other", "{\"port\": \"any\"}");
    assertThat(sudden.status()).isEqualTo(1);
    assertThat(sudden.err()).contains("p/other", " --rolling");
    assertThat(cluster.conf(node).file("p/other.json")).doesNotExist();
    Run other = publish(cluster, node, "other", "{\"port\": \"any\"}", "--all-at-once");
    assertThat(other.status()).as(other.toString()).isZero();
    cluster.program(node).awaitErr("version 1 applied immediately, without a rolling update");
    assertThat(cluster.program(node).err()).doesNotContain("hunter2");
  }

  /** Other nodes resend a rejected version at increasing intervals. */
  @Test
  void getsARejectedValueAfterTheReloadThatAllowsIt() throws IOException {
    Path settings = Files.writeString(temp.resolve("conf.yml"), "products: p\n");
    ConfigCluster cluster = new ConfigCluster(serf, programs, temp, "--config=" + settings);
    List<SerfNode> nodes = cluster.start("a", "b");
    PackagedProgram strict = cluster.program(nodes.get(1));
    Files.writeString(
        settings, "products: p\nconfig.rules: [{match: p/*, check: [test, -e, /none]}]\n");
    strict.signal("HUP").awaitErr("settings reloaded (SIGHUP); changed: config.rules");
    assertThat(publish(cluster, nodes.get(0), "db", "{\"x\": 1}").out())
        .containsPattern("b +rejected +check failed");
    String repeated = "config_updated p/db version 1 rejected";
    Waiting.until(
        "some repetitions",
        () ->
            assertThat(strict.err().lines().filter(line -> line.contains(repeated)))
                .hasSizeGreaterThan(4));
    Files.writeString(settings, "products: p\n");
    strict.signal("HUP");
    Waiting.until(
        "the second reload",
        () -> assertThat(strict.err().split("settings reloaded", -1)).hasSize(3));
    Waiting.until(
        "the value", () -> assertThat(cluster.conf(nodes.get(1)).file("p/db.json")).exists());
  }

  /** The application may have started with the edited file. */
  @Test
  void runsTheCommandWhenAnEditIsUndone() throws IOException {
    Path reacted = temp.resolve("reacted");
    String rule = "config.rules: [{match: p/*, run: [tee, -a, %s], quiet: 10ms}]\n";
    Path settings = Files.writeString(temp.resolve("conf.yml"), rule.formatted(reacted));
    ConfigCluster cluster = new ConfigCluster(serf, programs, temp, "--config=" + settings);
    SerfNode node = cluster.start("a").get(0);
    String content = "{\"port\": 5432}";
    assertThat(publish(cluster, node, "db", content).status()).isZero();
    assertThat(reacted).content().hasLineCount(1);
    for (int edits = 1; edits <= 2; edits++) {
      Files.writeString(
          cluster.conf(node).file("p/db.json"), "{\"port\": 1, \"_version\": " + edits + "}");
      int times = edits;
      Waiting.until(
          "the edit",
          () ->
              assertThat(cluster.program(node).err().lines())
                  .filteredOn(line -> line.contains("p/db.json was edited by hand"))
                  .hasSize(times));
      if (edits == 1) {
        assertThat(publish(cluster, node, "db", content).status()).isZero();
        assertThat(reacted).content().hasLineCount(2);
      } else {
        Run unused = Run.of("config", "restore", "p", "db", cluster.conf(node).option());
        Waiting.until("the command", () -> assertThat(reacted).content().hasLineCount(3));
      }
    }
  }

  @Test
  void saysWhyAChangeIsNotInEffect() throws IOException {
    Path ready = temp.resolve("ready");
    Path config =
        Files.writeString(
            temp.resolve("conf.yml"),
            """
            config.rules: [{match: p/*, run: [test, -e, %s], quiet: 10ms}]
            """
                .formatted(ready));
    ConfigCluster cluster = new ConfigCluster(serf, programs, temp, "--config=" + config);
    SerfNode node = cluster.start("a").get(0);
    Path file = Files.writeString(temp.resolve("content.json"), "{\"port\": 5432}");
    Waiting.until(
        "the reason",
        () -> {
          Run waits =
              Run.of(
                  "config",
                  "publish",
                  "p",
                  "db",
                  file.toString(),
                  "--wait",
                  "--timeout=2s",
                  "--rpc-addr=" + node.rpcAddr(),
                  cluster.conf(node).option());
          assertThat(waits.status()).isEqualTo(1);
          assertThat(waits.out()).containsPattern("a +stored +stored, but .*test");
        });
    Run status =
        Run.of("config", "status", "p", "db", Waiting.PATIENT, "--rpc-addr=" + node.rpcAddr());
    assertThat(status.out()).containsPattern("a +1 +\\w+ +newest +.*test");
    Run all = Run.of("config", "status", Waiting.PATIENT, "--rpc-addr=" + node.rpcAddr());
    assertThat(all.status()).isEqualTo(1);
    assertThat(all.out())
        .containsPattern("a +p +1 .* not applied +db: .*test exited with status 1");
    Files.createFile(ready);
    Run again = publish(cluster, node, "db", "{\"port\": 5432}");
    assertThat(again.status()).as(again.toString()).isZero();
    assertThat(again.out()).startsWith("unchanged p/db version 1").containsPattern("a +applied");
  }
}
