package io.github.serfhandler.config.validation;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.exec.Program;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.managed.KeyWatchers;
import io.github.serfhandler.files.managed.ManagedFiles;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testing.RecordingLog;
import java.lang.System.Logger.Level;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the commands that run after a configuration change, with real processes, threads and
 * clocks.
 */
@Timeout(value = 120, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class ChangeCommandsIT {
  private final long created = System.nanoTime();
  private static final Duration LONG = Duration.ofSeconds(60);
  private static final Key KEY = new Key("shop", "db");

  @TempDir Path folder;
  private final RecordingLog log = new RecordingLog();

  /** The objects that run the commands of a set of rules. */
  private record Commands(ChangeCommands changes, ManagedFiles files) implements AutoCloseable {
    void changed(Key key, Version version) {
      changes.changed(key, version);
    }

    @Override
    public void close() {
      files.close();
      changes.close();
    }
  }

  private Commands start(List<Rule> rules) {
    FileStore store = new FileStore(Clock.systemUTC(), notice -> {});
    ChangeCommands changes = new ChangeCommands(rules, store, folder, log);
    return new Commands(
        changes,
        ManagedFiles.start(
            Scheduler.SYSTEM,
            List.of(),
            changes.followUps(),
            KeyWatchers.NONE,
            () -> created,
            store,
            folder,
            log));
  }

  @Test
  void runsAFewTimesForAThousandChanges() throws Exception {
    try (Commands commands =
        start(List.of(rule("*/*", "echo >> runs; cat > last; echo $SERF_HANDLER_VERSION > v")))) {
      for (int i = 1; i <= 1000; i++) {
        commands.changed(KEY, version(i));
      }
      Path version = folder.resolve("v");
      Awaitility.await()
          .atMost(LONG)
          .until(() ->
              Files.exists(version)
                  && Files.readString(version).equals("1000\n")
                  && commands.files().progress("shop/db").reason().isEmpty());
      assertThat(Files.readString(folder.resolve("last"))).contains("\"version\":1000");
      assertThat(Files.readAllLines(folder.resolve("runs"))).hasSizeLessThan(20);
    }
    assertThat(log.lines(Level.WARNING)).isEmpty();
  }

  @Test
  void repeatsUntilItSucceeds() {
    Rule rule = rule("*/*", "test -e fixed && touch done");
    try (Commands commands = start(List.of(rule))) {
      commands.changed(KEY, version(1));
      Awaitility.await().atMost(LONG).until(() -> !log.lines(Level.WARNING).isEmpty());
      assertThat(folder.resolve("fixed").toFile().mkdir()).isTrue();
      Awaitility.await().atMost(LONG).until(() -> !log.lines(Level.INFO).isEmpty());
    }
    assertThat(folder.resolve("done")).exists();
    assertThat(log.lines(Level.WARNING)).hasSize(1);
    assertThat(log.lines(Level.INFO)).hasSize(1);
  }

  @Test
  void runsRulesInParallelAndKillsCommandsAtTheEnd() throws Exception {
    List<Rule> rules = new ArrayList<>();
    for (int i = 0; i < 3; i++) {
      String script = "cd %s; echo $$ > %d.pid; touch began%2$d; sleep 1000".formatted(folder, i);
      // The command's timeout exceeds that of the test, which shows that shutdown does not wait for
      // it.
      rules.add(rule(List.of("/bin/sh", "-c", script), Duration.ofHours(1)));
    }
    try (Commands commands = start(rules)) {
      commands.changed(KEY, version(1));
      for (int i = 0; i < 3; i++) {
        Path began = folder.resolve("began" + i);
        Awaitility.await().atMost(LONG).until(() -> Files.exists(began));
      }
    }
    for (int i = 0; i < 3; i++) {
      Path stat = Path.of("/proc", Files.readString(folder.resolve(i + ".pid")).strip());
      Awaitility.await().atMost(LONG).until(() -> !Files.exists(stat));
    }
    assertThat(log.lines(Level.WARNING)).hasSize(3).allMatch(line -> line.contains("next start"));
    Awaitility.await()
        .atMost(LONG)
        .untilAsserted(() ->
            assertThat(Thread.getAllStackTraces().keySet())
                .noneMatch(thread -> thread.getName().startsWith("files-the command")));
  }

  @Test
  void retriesCommandsThatFail() {
    List<Rule> rules = List.of(rule("*/*", "exit 1"), rule(List.of(folder + "/missing"), LONG));
    try (Commands commands = start(rules)) {
      commands.changed(KEY, version(1));
      Awaitility.await()
          .atMost(LONG)
          .until(
              () -> log.lines(Level.DEBUG).stream().filter(l -> l.contains("failed")).count() > 2);
    }
    assertThat(log.lines(Level.WARNING)).filteredOn(line -> line.contains(" failed: ")).hasSize(2);
  }

  /**
   * An application that starts more slowly than the timeout allows must not be stopped repeatedly.
   */
  @Test
  void letsARestartGoOnAfterItsTimeout() {
    String restart =
        "echo stopped >> app; until test -e go; do sleep 0.1; done; echo started >> app";
    Rule slow =
        rule(List.of("/bin/sh", "-c", "cd " + folder + "; " + restart), Duration.ofMillis(100));
    try (Commands commands = start(List.of(slow))) {
      commands.changed(KEY, version(1));
      Awaitility.await().atMost(LONG).until(() -> !log.lines(Level.INFO).isEmpty());
      assertThat(commands.files().finish()).as("new settings need not wait").isTrue();
      assertThat(folder.resolve("go").toFile().mkdir()).isTrue();
      Awaitility.await().atMost(LONG).until(() -> log.lines(Level.INFO).size() == 2);
    }
    assertThat(folder.resolve("app")).hasContent("stopped\nstarted");
    assertThat(log.lines(Level.INFO).get(0)).contains("has exceeded its timeout of 0.1 s");
  }

  /** A short-lived process exits soon, so nothing would retry a command that it killed. */
  @Test
  void leavesARestartAloneInAShortLivedProcess() {
    String restart = "until test -e go; do sleep 0.1; done; echo noise; echo started > app";
    for (boolean logsOutput : List.of(false, true)) {
      Rule plain =
          rule(List.of("/bin/sh", "-c", "cd " + folder + "; " + restart), Duration.ofMillis(100));
      Rule slow =
          new Rule(
              plain.match(),
              plain.schema(),
              plain.check(),
              plain.run(),
              LONG,
              Duration.ZERO,
              logsOutput,
              plain.rolling());
      ChangeCommands.runOnce(List.of(slow), folder, log).changed(KEY, version(1));
      assertThat(log.lines(Level.WARNING))
          .last()
          .asString()
          .contains("it continues in the background");
      assertThat(folder.resolve("go").toFile().mkdir()).isTrue();
      Awaitility.await().atMost(LONG).until(() -> Files.exists(folder.resolve("app")));
      assertThat(folder.resolve("go").toFile().delete()).isTrue();
      assertThat(folder.resolve("app").toFile().delete()).isTrue();
    }
  }

  @Test
  void runsOnceInAShortLivedProcess() throws Exception {
    List<Rule> rules =
        List.of(
            rule("shop/*", "cat > input; echo $SERF_HANDLER_CHANGE $SERF_HANDLER_FILE > env"),
            rule("other/*", "touch never"),
            rule("shop/*", "echo 5ecre7; exit 4"));
    ChangeCommands.runOnce(rules, folder, log).changed(KEY, version(3));
    assertThat(folder.resolve("input"))
        .hasContent("[{\"change\":\"updated\",\"key\":\"db\",\"product\":\"shop\",\"version\":3}]");
    assertThat(folder.resolve("env")).hasContent("updated " + folder + "/shop/db.json");
    assertThat(folder.resolve("never")).doesNotExist();
    assertThat(log.lines())
        .hasSize(1)
        .first()
        .asString()
        .contains("failed: /bin/sh -c 'echo ...' exited with status 4");
  }

  private static Version version(long number) {
    return Version.of(number, JsonObject.EMPTY);
  }

  private Rule rule(String pattern, String script) {
    return TestRules.of(
        KeyPattern.parse(pattern),
        Optional.empty(),
        Optional.empty(),
        Optional.of(
            new Program(List.of("/bin/sh", "-c", script), LONG, Map.of(), Optional.of(folder))));
  }

  private static Rule rule(List<String> argv, Duration timeout) {
    return TestRules.of(
        KeyPattern.parse("*/*"),
        Optional.empty(),
        Optional.empty(),
        Optional.of(Program.of(argv, timeout)));
  }
}
