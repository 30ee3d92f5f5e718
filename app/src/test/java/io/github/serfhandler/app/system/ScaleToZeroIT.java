package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.app.publish.LastCopies;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Follows the warning about ephemeral copies, and its remedy, through a scale to zero. */
@Timeout(600)
@Tag("long")
class ScaleToZeroIT {
  private static final String CODE = "config_only_ephemeral";

  @RegisterExtension final SerfCluster serf = SerfCluster.create();
  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path temp;

  private String signing = "";

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aPermanentNodeKeepsTheValuesForNewWorkers(boolean isSigned) throws IOException {
    Files.writeString(temp.resolve("secret"), "a secret of many characters\n");
    Path large =
        Files.writeString(temp.resolve("large.json"), "{\"a\": \"" + "x".repeat(100_000) + "\"}");
    if (isSigned) {
      Path key = temp.resolve("ops.key");
      signing =
          "config.trusted: ['%s']\nconfig.signing_key_file: %s\nconfig.fleet: test"
              .formatted(Run.of("config", "keygen", "ops", "--out=" + key).out().strip(), key);
    }
    SerfNode lb =
        serf.start(SerfOptions.named("lb").withProfile("local").withTag("products", "shop"));
    PackagedProgram keeper = start(lb);
    SerfNode first = worker("first", lb);
    PackagedProgram firstDaemon = start(first);
    Waiting.until(
        "the peer port",
        () -> assertThat(lb.cli(List.of("members"))).containsPattern("first .*config_peer="));
    assertThat(leaveWarnings(first)).isEmpty();

    assertThat(run(lb, "config set jobs queue a=1").err())
        .contains("add jobs to the setting config.keep");
    assertThat(run(first, "config publish jobs large " + large).err()).contains("config.keep");
    for (SerfNode node : List.of(lb, first)) {
      Waiting.until(
          "the warning", () -> assertThat(run(node, "status --json").out()).contains(CODE));
    }
    assertThat(leaveWarnings(first)).contains("last copy of the configuration of jobs");

    Files.writeString(settings(lb), Files.readString(settings(lb)) + "config.keep: jobs\n");
    keeper.signal("HUP");
    awaitValues(lb, 1);
    run(lb, "config set shop db a=1").assertDone();
    PackagedProgram rolling =
        programs.run(arguments(lb, "config set jobs queue a=2 --rolling --soak=1s"));
    assertThat(rolling.status()).as(rolling.toString()).isZero();
    assertThat(rolling.out()).contains("of 1 nodes");
    assertThat(rolling.err()).doesNotContain("config.keep");
    awaitValues(lb, 2);
    assertThat(run(first, "status --json").out()).doesNotContain(CODE);
    assertThat(leaveWarnings(first)).isEmpty();

    keeper.signal("STOP");
    try {
      assertThat(run(first, "config set jobs queue a=9 --dry-run").err())
          .doesNotContain("config.keep");
    } finally {
      keeper.signal("CONT");
    }

    assertThat(firstDaemon.terminate()).isZero();
    first.kill();
    lb.awaitStatus(first, "failed");
    assertThat(run(lb, "remove first --dry-run").err())
        .contains("configuration of idle; if any was published, the last copy is on first")
        .doesNotContain("jobs");
    assertThat(run(lb, "remove first").status()).isZero();
    assertThat(keeper.terminate()).isZero();
    start(lb);
    run(lb, "config set jobs queue a=3 --wait").assertDone();
    run(lb, "config publish jobs other " + large).assertDone();
    assertThat(run(lb, "config status jobs queue").out()).containsPattern("lb +3 ");
    assertThat(leaveWarnings(lb)).contains("of jobs", "of shop");

    List<SerfNode> workers = List.of(worker("second", lb), worker("third", lb));
    for (SerfNode node : workers) {
      launch(node);
    }
    workers.forEach(node -> awaitValues(node, 3));
  }

  private SerfNode worker(String name, SerfNode member) {
    SerfNode node =
        serf.start(
            SerfOptions.named(name)
                .withProfile("local")
                .withTag("products", "jobs:idle")
                .withTag("ephemeral", "true"));
    node.join(member);
    return node;
  }

  private Path settings(SerfNode node) {
    return temp.resolve(node.name() + ".yml");
  }

  private PackagedProgram launch(SerfNode node) throws IOException {
    if (Files.notExists(settings(node))) {
      Files.writeString(
          settings(node),
          "rpc.addr: %s\nconf_dir: %s\npeer.listen: %s:7947\npeer.secret_file: %s\n%s\n"
              .formatted(
                  node.rpcAddr(),
                  temp.resolve(node.name()),
                  node.host(),
                  temp.resolve("secret"),
                  signing));
    }
    return programs.start(arguments(node, "agent --log-level=debug"));
  }

  private PackagedProgram start(SerfNode node) throws IOException {
    PackagedProgram daemon = launch(node);
    daemon.awaitEvents(node);
    return daemon;
  }

  private String[] arguments(SerfNode node, String command) {
    return (command + " --config=" + settings(node)).split(" ", -1);
  }

  private Run run(SerfNode node, String command) {
    return Run.of(arguments(node, command));
  }

  private void awaitValues(SerfNode node, int value) {
    Path folder = temp.resolve(node.name()).resolve("jobs");
    Waiting.until(
        "the values on " + node.name(),
        () -> {
          assertThat(folder.resolve("queue.json")).exists().content().contains("\"a\": " + value);
          assertThat(folder.resolve("large.json")).exists().content().hasSizeGreaterThan(100_000);
        });
  }

  /** Runs only the check of {@code leave}, because the command needs an installed machine. */
  private String leaveWarnings(SerfNode node) {
    Run run =
        Run.action(
            invocation -> {
              try (SerfClient client = Factories.client(invocation.settings())) {
                LastCopies.warnBeforeLeave(invocation, client, Duration.ZERO);
              }
              return 0;
            },
            "--config=" + settings(node));
    assertThat(run.status()).isZero();
    return run.out() + run.err();
  }
}
