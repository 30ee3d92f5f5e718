package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Stops {@code agent} while scripts are running, both its own and those of the Serf agent. */
@Timeout(600)
class StopIT {
  private static final String WAITING = "waiting up to 60 s for running handlers and reloads";

  @RegisterExtension static final SerfCluster serf = SerfCluster.create();
  private static SerfNode node;

  @RegisterExtension final Programs programs = new Programs();

  @TempDir Path temp;

  @BeforeAll
  static void startSerf() {
    node =
        serf.start(
            SerfOptions.named("a")
                .withTag("products", "p")
                .withTag("svc", "p/web:80")
                .withEventHandler("user:serf=sleep 1"));
  }

  private ConfDir conf() {
    return new ConfDir(temp.resolve("conf"));
  }

  private PackagedProgram start(String... more) {
    String[] args = new String[more.length + 3];
    args[0] = "agent";
    args[1] = "--rpc-addr=" + node.rpcAddr();
    args[2] = conf().option();
    System.arraycopy(more, 0, args, 3, more.length);
    return programs.start(args);
  }

  /** Starts a daemon with a script that runs until the file {@code go} exists. */
  private PackagedProgram startBusy(Path go, String... more) {
    String[] args = new String[more.length + 1];
    args[0] = "--script=user:slow=while [ ! -e " + go + " ]; do sleep 0.05; done";
    System.arraycopy(more, 0, args, 1, more.length);
    PackagedProgram program = start(args);
    program.awaitEvents(node);
    node.event("slow", "");
    awaitScripts(program, 1);
    return program;
  }

  private static void awaitScripts(PackagedProgram program, int count) {
    Waiting.until(
        count + " scripts",
        () -> assertThat(program.process().children().count()).isEqualTo(count));
  }

  @Test
  void allElseGoesOnWhileAScriptRuns() throws Exception {
    Path go = temp.resolve("go");
    Path out = temp.resolve("out");
    int port = FreePort.find();
    PackagedProgram old =
        startBusy(go, "--script=user:quick=cat >> " + out, "--api-listen=127.0.0.1:" + port);
    old.signal("TERM").awaitErr(WAITING);

    node.event("quick", "1");
    Waiting.until("an event for another handler", () -> assertThat(out).hasContent("1"));
    node.setTag("svc", "p/web:81");
    Waiting.until(
        "the new port", () -> assertThat(conf().text("services.json")).contains("\"port\": 81"));
    Waiting.until("the new port in the API", () -> assertThat(service(port)).contains(":81,"));

    PackagedProgram next = start();
    next.awaitErr("waiting for the previous daemon to exit, process " + old.process().pid());
    node.setTag("svc", "p/web:82");
    Waiting.until(
        "the old one writes",
        () -> assertThat(conf().text("services.json")).contains("\"port\": 82"));
    assertThat(next.isRunning()).isTrue();
    assertThat(next.err()).doesNotContain("answers");

    Files.createFile(go);
    assertThat(old.status()).isZero();
    next.awaitErr("answers");
    assertThat(old.err())
        .contains("p/web:82 entered rotation")
        .endsWith("stopped; files are kept\n");
    assertThat(old.logged("WARN")).isEmpty();
    assertThat(next.terminate()).isZero();
    assertThat(next.logged("WARN")).isEmpty();
  }

  /** The history holds back the changes of a flapping instance, so the stop has some to log. */
  @Test
  void logsThePendingHistoryBeforeItsLastLine() {
    SerfNode flapping = serf.start(SerfOptions.named("b").withTag("products", "p"));
    PackagedProgram program =
        programs.start(
            "agent",
            "--rpc-addr=" + flapping.rpcAddr(),
            "--poll-members-max=100ms",
            conf().option());
    program.awaitEvents(flapping);
    for (int i = 0; i < 12; i++) {
      int port = 8000 + i % 2;
      flapping.setTag("svc", "p/web:" + port);
      Waiting.until(
          "port " + port,
          () -> assertThat(conf().text("services.json")).contains("\"port\": " + port));
    }

    assertThat(program.terminate()).isZero();

    assertThat(program.err().lines())
        .filteredOn(line -> line.contains("p/web:8000"))
        .as("ten changes, and a summary of the other two unless they were far apart")
        .hasSizeGreaterThan(10);
    assertThat(program.err()).endsWith("stopped; files are kept\n");
  }

  private static String service(int port) throws IOException, InterruptedException {
    URI uri = URI.create("http://127.0.0.1:" + port + "/v1/health/service/web");
    return HttpClient.newHttpClient()
        .send(HttpRequest.newBuilder(uri).build(), BodyHandlers.ofString())
        .body();
  }

  @Test
  void aSecondSignalEndsTheScripts() {
    PackagedProgram program = startBusy(temp.resolve("never"));
    node.event("slow", "waits");
    Waiting.until(
        "the event that waits",
        () -> assertThat(conf().text(".serf-handler/handlers.json")).contains("\"waiting\": 1"));
    List<ProcessHandle> scripts = program.process().children().toList();
    program.signal("TERM").awaitErr(WAITING);
    Waiting.until(
        "the end",
        () -> {
          if (program.isRunning()) {
            program.signal("TERM"); // A repeated signal is ignored during the first second.
          }
          assertThat(program.isRunning()).isFalse();
        });
    assertThat(program.status()).isZero();
    assertThat(scripts).isNotEmpty().noneMatch(ProcessHandle::isAlive);
    assertThat(program.err())
        .contains("1 queued events were discarded at shutdown")
        .endsWith("stopped; files are kept\n");
  }

  /**
   * Simulates a rule that runs {@code systemctl restart serf-handler} after the service's own
   * settings change. That command waits for the service to stop. If the service also waited for the
   * command, and ran it again at the next start, it would restart forever.
   */
  @Test
  void aCommandThatRestartsTheServiceRunsOnce() throws Exception {
    Path runs = temp.resolve("runs");
    Path end = temp.resolve("end");
    Path started = temp.resolve("started");
    Path settings =
        Files.writeString(
            temp.resolve("settings.yml"),
            """
            handlers.timeout: 24h
            config:
              rules:
                - match: p/*
                  run: [sh, -c, 'echo "$SERF_HANDLER_CHANGES" >>%s; while [ ! -e %s ]; do sleep 0.05; done; echo goes on && touch %s', restart, serf-handler]
            """
                .formatted(runs, end, started));
    PackagedProgram first = start("--config=" + settings);
    first.awaitEvents(node);
    publish("a");
    Waiting.until("the command", () -> assertThat(runs).isNotEmptyFile());
    assertThat(first.terminate()).isZero();
    Files.createFile(end);
    Waiting.until("the rest of the command", () -> assertThat(started).exists());
    PackagedProgram next = start("--config=" + settings);
    next.awaitEvents(node);
    publish("b");
    Waiting.until("its next run", () -> assertThat(runs).content().contains("\"key\":\"b\""));
    assertThat(Files.readAllLines(runs)).hasSize(2);
    assertThat(next.terminate()).isZero();
  }

  private void publish(String key) throws IOException {
    Path file = Files.writeString(temp.resolve("content"), "{}");
    Run program =
        Run.of(
            "config",
            "publish",
            "p",
            key,
            file.toString(),
            "--version=1",
            "--rpc-addr=" + node.rpcAddr(),
            conf().option());
    assertThat(program.status()).as(program.toString()).isZero();
  }

  /**
   * The Serf agent writes to the event streams either before or after it runs its scripts, and the
   * order varies between runs.
   */
  @Test
  void theSerfAgentSurvivesWhileItsScriptRuns() {
    for (int i = 0; i < 3; i++) {
      PackagedProgram program = start();
      program.awaitEvents(node);
      int earlier = scriptsOf(node);
      node.event("serf", "1 of " + i);
      node.event("serf", "2 of " + i);
      Waiting.until("its script", () -> assertThat(scriptsOf(node)).isGreaterThan(earlier));
      assertThat(program.terminate()).isZero();
      assertThat(program.logged("WARN")).isEmpty();
      assertThat(node.isRunning()).isTrue();
      assertThat(node.members()).containsEntry("a", "alive");
    }
  }

  private static int scriptsOf(SerfNode node) {
    return (int)
        node.log()
            .lines()
            .filter(line -> line.contains("Received event: user-event: serf"))
            .count();
  }
}
