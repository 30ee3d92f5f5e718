package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.system.ConfDir;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Kills and stops a script that handles events, and the program that waits for it. */
class ScriptFaultsIT {
  // A blocking script records its process id; the others record their payload.
  private static final String SCRIPT =
      """
      read -r payload
      case $payload in
        stay*) echo $$ >"$1/$payload.new"; mv "$1/$payload.new" "$1/$payload"; exec sleep 600 ;;
        *) echo "$payload" >>"$1/done" ;;
      esac
      """;

  @RegisterExtension final SerfCluster serf = SerfCluster.create();

  @RegisterExtension final Programs programs = new Programs();

  @TempDir Path temp;

  private SerfNode node;
  private ConfDir conf;
  private Path notes;
  private final List<String> sent = new ArrayList<>();
  private boolean killed;
  private int crashes;

  @BeforeEach
  void start() throws IOException {
    node = serf.start(SerfOptions.named("a").withTag("products", "p"));
    conf = new ConfDir(temp.resolve("conf"));
    notes = Files.createDirectory(temp.resolve("notes"));
    Path ignored = Files.writeString(temp.resolve("work.sh"), SCRIPT);
  }

  private PackagedProgram handle(String timeout) {
    PackagedProgram program =
        programs.start(
            "agent",
            "--rpc-addr=" + node.rpcAddr(),
            conf.option(),
            "--log-level=debug",
            "--handler-timeout=" + timeout,
            "--script=user:work=exec /bin/sh '" + temp.resolve("work.sh") + "' '" + notes + "'");
    Waiting.until(
        "the program to receive events",
        () -> {
          // Checked here rather than right after the previous kill, because Serf takes time to
          // exit.
          revive();
          assertThat(program.err()).contains("listening to user events and queries");
        });
    return program;
  }

  /** Restarts Serf if it crashed because a client of its event stream disconnected. */
  private void revive() {
    if (killed && !node.isRunning()) {
      assertThat(node.log()).contains("send on closed channel");
      crashes++;
      node.restart();
    }
  }

  /** Sends an event whose script blocks, and returns the process of the script. */
  private ProcessHandle block(int round) {
    node.event("work", "stay" + round);
    Path file = notes.resolve("stay" + round);
    Waiting.until("the script of round " + round, () -> assertThat(file).exists());
    try {
      return ProcessHandle.of(Long.parseLong(Files.readString(file).strip())).orElseThrow();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Sends events whose scripts exit normally. */
  private void send(int round, Random random) {
    for (int i = random.nextInt(3); i >= 0; i--) {
      sent.add("go" + round + "-" + i);
      node.event("work", "go" + round + "-" + i);
    }
  }

  private void assertAllDoneOnce() {
    Waiting.until(
        "all events",
        () ->
            assertThat(Files.readAllLines(notes.resolve("done")))
                .as("events handled")
                .containsExactlyInAnyOrderElementsOf(sent));
  }

  private void awaitCount(String name, long count) {
    Waiting.until(
        name,
        () ->
            assertThat(conf.text(".serf-handler/handlers.json"))
                .contains("\"" + name + "\": " + count + ","));
  }

  @Fault("SIGKILL of a script")
  void handlesLaterEventsWhenAScriptIsKilled(Trial trial) {
    PackagedProgram program = handle("1m");
    int kills = trial.rounds(5, 60);
    for (int i = 0; i < kills; i++) {
      ProcessHandle script = block(i);
      send(i, trial.random());
      assertThat(script.destroyForcibly()).isTrue();
    }
    assertAllDoneOnce();
    awaitCount("failed", kills);
    awaitCount("handled", sent.size());
    Waiting.until(
        "a warning for each kill",
        () ->
            assertThat(program.logged("WARN"))
                .filteredOn(line -> line.contains("user:work="))
                .hasSize(kills));
    trial.report(
        "%d kills, all counted as failed and logged; %d later events, each handled once",
        kills, sent.size());
  }

  @Fault("SIGSTOP of a script")
  void killsAStoppedScriptAfterItsTimeout(Trial trial) throws IOException {
    // Much longer than the other scripts take, even on a slow machine.
    PackagedProgram program = handle("10s");
    int stops = trial.rounds(1, 5);
    for (int i = 0; i < stops; i++) {
      ProcessHandle script = block(i);
      // Use the shell's builtin, because a minimal Debian has no kill program.
      Process kill = new ProcessBuilder("/bin/sh", "-c", "kill -STOP " + script.pid()).start();
      assertThat(kill.onExit().join().exitValue()).isZero();
      send(i, trial.random());
      CompletableFuture<ProcessHandle> end = script.onExit();
      Waiting.until("the end of the script", () -> assertThat(end).isDone());
    }
    assertAllDoneOnce();
    awaitCount("timedOut", stops);
    assertThat(program.isRunning()).isTrue();
    trial.report(
        "%d stops, each script killed after its timeout; %d later events, each handled once",
        stops, sent.size());
  }

  @Fault("SIGKILL of serf-handler agent while a script runs")
  void handlesLaterEventsWhenKilledDuringAScript(Trial trial) {
    int kills = trial.rounds(2, 20);
    for (int i = 0; i < kills; i++) {
      PackagedProgram program = handle("1m");
      send(2 * i, trial.random());
      ProcessHandle script = block(i);
      assertAllDoneOnce();
      program.process().destroyForcibly();
      assertThat(program.status()).isEqualTo(137);
      // The daemon is dead, so nothing else would stop the script.
      boolean ended = script.destroyForcibly();
      assertThat(ended || !script.isAlive()).isTrue();
      killed = true;
    }
    PackagedProgram last = handle("1m");
    send(2 * kills, trial.random());
    assertAllDoneOnce();
    assertThat(last.logged("ERROR")).isEmpty();
    trial.report(
        "%d kills, %d other events, each handled once; %d crashes of Serf",
        kills, sent.size(), crashes);
  }
}
