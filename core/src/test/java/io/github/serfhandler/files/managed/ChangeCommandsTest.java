package io.github.serfhandler.files.managed;

import static io.github.serfhandler.client.MemberStatus.ALIVE;
import static java.lang.System.Logger.Level.INFO;
import static java.lang.System.Logger.Level.WARNING;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.validation.ChangeCommands;
import io.github.serfhandler.config.validation.KeyPattern;
import io.github.serfhandler.config.validation.Rule;
import io.github.serfhandler.config.validation.TestRules;
import io.github.serfhandler.exec.Program;
import io.github.serfhandler.exec.ProgramResult;
import io.github.serfhandler.exec.ProgramRunner;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.TextRenderer;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testing.RecordingLog;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests when change commands run and what input they receive, with a manual clock and without
 * threads.
 */
class ChangeCommandsTest {
  private static final Duration QUIET = Duration.ofMillis(100);
  // The clock value overflows during the test.
  private static final long START = Long.MAX_VALUE - 5_000_000L;

  @TempDir Path folder;
  private final RecordingLog log = new RecordingLog();
  private final List<Run> runs = new ArrayList<>();
  private Supplier<ProgramResult> outcome = () -> exited(0);
  private long now = START;

  /** One run of a command. {@code at} is its start time in milliseconds. */
  private record Run(long at, Map<String, String> environment, String input) {
    List<String> changes() {
      List<String> all = new ArrayList<>();
      for (JsonValue change : JsonValue.parse(input).asArray()) {
        all.add(
            change.required("product").asText()
                + "/"
                + change.required("key").asText()
                + " "
                + change.required("version").asLong()
                + " "
                + change.required("change").asText());
      }
      return all;
    }
  }

  /** Runs the commands of a set of rules with the manual clock. */
  private final class Commands implements AutoCloseable {
    final ChangeCommands changes;
    final ManagedFiles files;

    Commands(Rule... rules) {
      FileStore store = new FileStore(Clock.systemUTC(), notice -> {});
      ProgramRunner runner =
          new ProgramRunner() {
            @Override
            public ProgramResult run(
                Program program,
                byte[] input,
                Duration grace,
                Runnable overdue,
                Meanwhile meanwhile) {
              assertThat(grace).isEqualTo(GroupCommand.GRACE);
              return finish(program, input);
            }
          };
      FileGroup.Context context =
          new FileGroup.Context(
              store,
              folder.resolve(".serf-handler"),
              new Scheduler(Clock.systemUTC(), () -> now),
              runner,
              log::log,
              false,
              FileGroup.Context.twoBuffers(),
              new FileGroups(Scheduler.SYSTEM));
      changes = new ChangeCommands(List.of(rules), store, folder, log);
      files =
          new ManagedFiles(List.of(), changes.followUps(), KeyWatchers.NONE, context, folder, log);
    }

    void changed(Key key, Version version) {
      changes.changed(key, version);
    }

    boolean isIdle() {
      return files.groups().stream().allMatch(FileGroup::isIdle);
    }

    @Override
    public void close() {
      files.close();
      changes.close();
    }
  }

  private Commands commands(Rule... rules) {
    return new Commands(rules);
  }

  private ProgramResult finish(Program program, byte[] input) {
    long at = Duration.ofNanos(now - START).toMillis();
    runs.add(new Run(at, program.environment(), new String(input, UTF_8)));
    return outcome.get();
  }

  /** Advances the time and runs each step when it is due. */
  private void pass(Commands commands, Duration time) throws InterruptedException {
    long end = now + time.toNanos();
    while (true) {
      long next = Long.MAX_VALUE;
      for (FileGroup command : commands.files.groups()) {
        next = Math.min(next, command.step());
      }
      if (next > end - now) {
        now = end;
        return;
      }
      now += next;
    }
  }

  private static Version version(long number) {
    return Version.of(number, JsonObject.EMPTY);
  }

  /**
   * A command may run {@code undrain --wait}, which waits until the files on all nodes are up to
   * date.
   */
  @Test
  void aCommandHoldsUpNoFile() throws Exception {
    Commands commands = commands(rule("*/*"));
    List<String> pending = new ArrayList<>();
    outcome =
        () -> {
          commands.files.submit(TextRenderer.snapshot("while it runs"));
          pending.add(commands.files.progress().reason());
          return exited(0);
        };
    commands.changed(new Key("shop", "a"), version(1));
    pass(commands, Duration.ofSeconds(10));
    assertThat(pending).containsExactly("");
  }

  @Test
  void runsOnceNothingHasChangedForTheQuietTime() throws Exception {
    Commands commands = commands(rule("shop/*"));
    commands.changed(new Key("shop", "db"), version(7));
    commands.changed(new Key("other", "db"), version(1));
    pass(commands, Duration.ofMillis(99));
    assertThat(runs).isEmpty();
    pass(commands, Duration.ofSeconds(100));
    assertThat(runs).hasSize(1);
    assertThat(runs.get(0).at()).isEqualTo(100);
    assertThat(runs.get(0).environment())
        .isEqualTo(
            Map.of(
                "SERF_HANDLER_PRODUCT", "shop",
                "SERF_HANDLER_KEY", "db",
                "SERF_HANDLER_VERSION", "7",
                "SERF_HANDLER_FILE", folder + "/shop/db.json",
                "SERF_HANDLER_CHANGE", "updated",
                "SERF_HANDLER_CHANGES",
                    "[{\"change\":\"updated\",\"key\":\"db\",\"product\":\"shop\",\"version\":7}]"));
    assertThat(runs.get(0).input())
        .isEqualTo(runs.get(0).environment().get("SERF_HANDLER_CHANGES") + "\n");
    assertThat(commands.isIdle()).isTrue();
  }

  @Test
  void waitsForItsSlotExceptDuringARollingUpdate() throws Exception {
    Catalog catalog =
        Catalog.of(
            Stream.of("a", "b")
                .map(name -> new Member(name, null, 0, Map.of("products", "shop"), ALIVE))
                .toList());
    Rule rule = rule("shop/*");
    Rule spread =
        new Rule(
            rule.match(),
            rule.schema(),
            rule.check(),
            rule.run(),
            QUIET,
            Duration.ofMinutes(10),
            false,
            Optional.empty());
    List<Long> seconds = new ArrayList<>();
    List<String> reasons = new ArrayList<>();
    for (String self : List.of("a", "b")) {
      Commands commands = commands(spread);
      commands.files.submit(new Snapshot(self, catalog, View.EMPTY, Map.of()));
      commands.files.setRolling(List.of("shop/db"), true);
      commands.changed(new Key("shop", "db"), version(1));
      pass(commands, Duration.ofSeconds(1));
      assertThat(runs).hasSize(1);
      commands.files.setRolling(List.of("shop/db"), false);
      commands.changed(new Key("shop", "db"), version(2));
      long changed = Duration.ofNanos(now - START).toSeconds();
      pass(commands, Duration.ofSeconds(2));
      reasons.add(commands.files.progress("shop/db").reason());
      pass(commands, Duration.ofMinutes(11));
      seconds.add(runs.get(1).at() / 1000 - changed);
      runs.clear();
    }
    assertThat(seconds).containsExactlyInAnyOrder(0L, 300L);
    assertThat(reasons)
        .anyMatch(String::isEmpty)
        .anyMatch(
            reason -> reason.matches("waiting for .*, which is scheduled on this node in 29\\d s"));
  }

  @Test
  void runsAfterTenQuietTimesIfChangesContinue() throws Exception {
    Commands commands = commands(rule("*/*"));
    for (int i = 1; i <= 300; i++) {
      commands.changed(new Key("shop", "k" + i % 10), version(i));
      pass(commands, Duration.ofMillis(10));
    }
    pass(commands, Duration.ofSeconds(2));
    assertThat(runs).hasSizeBetween(3, 4);
    assertThat(runs.get(0).at()).isEqualTo(1000);
    Run last = runs.get(runs.size() - 1);
    assertThat(last.changes()).endsWith("shop/k9 299 updated", "shop/k0 300 updated");
  }

  /**
   * Gossip delivers a key to a new node every 100 to 200 ms, but a service may restart only 5 times
   * in 10 s.
   */
  @Test
  void runsOnceForAllKeysOfANewNodeByDefault() throws Exception {
    Program program = Program.of(List.of("/bin/false"), Rule.DEFAULT_TIMEOUT);
    Commands commands =
        commands(
            TestRules.of(
                KeyPattern.parse("*/*"), Optional.empty(), Optional.empty(), Optional.of(program)));
    for (int i = 0; i < 20; i++) {
      commands.changed(new Key("shop", "k" + i), version(1));
      pass(commands, Duration.ofMillis(200));
    }
    pass(commands, Duration.ofSeconds(1));
    assertThat(runs).singleElement().satisfies(run -> assertThat(run.changes()).hasSize(20));
  }

  /** systemd refuses the sixth start within 10 s, after it has already stopped the service. */
  @Test
  void restartsLessOftenThanSystemdAllows() throws Exception {
    Program program = Program.of(List.of("systemctl", "restart", "app"), Rule.DEFAULT_TIMEOUT);
    Commands commands =
        commands(
            TestRules.of(
                KeyPattern.parse("*/*"), Optional.empty(), Optional.empty(), Optional.of(program)));
    for (int i = 1; i <= 30; i++) {
      commands.changed(new Key("shop", "db"), version(i));
      pass(commands, Duration.ofMillis(1100));
    }
    pass(commands, Duration.ofSeconds(3));
    assertThat(runs.get(0).at()).isEqualTo(500);
    assertThat(runs.get(runs.size() - 1).changes()).containsExactly("shop/db 30 updated");
    for (int i = 4; i < runs.size(); i++) {
      assertThat(runs.get(i).at() - runs.get(i - 4).at()).isGreaterThan(10_000);
    }
  }

  @Test
  void writesWhichCommandsFail() throws Exception {
    Path file = folder.resolve(".serf-handler/" + ChangeCommands.STATUS_FILE);
    Commands commands = commands(rule("shop/*"));
    outcome = () -> exited(1);
    commands.changed(new Key("shop", "db"), version(7));
    pass(commands, Duration.ofMillis(200));
    assertThat(file)
        .content()
        .contains("\"name\": \"shop/*\"", "failed: /bin/false exited with status 1\"");
    outcome = () -> exited(0);
    pass(commands, Duration.ofSeconds(2));
    assertThat(file).content().contains("\"failing\": []");
    commands.close();
    assertThat(file).doesNotExist();
  }

  @Test
  void reportsDeletions() throws Exception {
    Commands commands = commands(rule("*/*"));
    commands.changed(new Key("shop", "a"), version(1));
    commands.changed(new Key("shop", "a"), Version.ofDeletion(2));
    pass(commands, QUIET);
    assertThat(runs.get(0).environment()).containsEntry("SERF_HANDLER_CHANGE", "deleted");
    assertThat(runs.get(0).changes()).containsExactly("shop/a 2 deleted");
  }

  @Test
  void aKeyIsPendingUntilARunHasHandledItsLastChange() throws Exception {
    Commands commands = commands(rule("*/*"));
    outcome =
        () -> {
          commands.changed(new Key("shop", "again"), version(2));
          return exited(0);
        };
    commands.changed(new Key("shop", "once"), version(1));
    commands.changed(new Key("shop", "again"), version(1));
    assertThat(commands.files.progress("shop/once").isDone()).isFalse();
    assertThat(commands.files.progress("shop/other").isDone()).isTrue();

    pass(commands, QUIET);
    assertThat(commands.files.progress("shop/once").isDone()).isTrue();
    assertThat(commands.files.progress("shop/again").isDone()).isFalse();

    pass(commands, Duration.ofSeconds(100));
    assertThat(commands.files.progress("shop/again").isDone()).isTrue();
  }

  @Test
  void passesTheNewestThousandKeys() throws Exception {
    Commands commands = commands(rule("*/*"));
    for (int i = 1; i <= 1500; i++) {
      commands.changed(new Key("shop", "a-rather-long-name-of-a-key-" + i), version(i));
    }
    pass(commands, QUIET);
    assertThat(runs.get(0).changes())
        .hasSize(1000)
        .last()
        .asString()
        .endsWith("-1500 1500 updated");
    assertThat(runs.get(0).environment())
        .containsEntry("SERF_HANDLER_MORE_CHANGES", "true")
        // The list of changes is too long for an environment variable.
        .doesNotContainKey("SERF_HANDLER_CHANGES");
  }

  @Test
  void repeatsAFailureAfterGrowingDelaysAndLogsItOnce() throws Exception {
    Commands commands = commands(rule("shop/*"));
    outcome = () -> exited(3);
    commands.changed(new Key("shop", "a"), version(1));
    pass(commands, Duration.ofMinutes(5));
    List<Long> pauses = new ArrayList<>();
    for (int i = 1; i < runs.size(); i++) {
      pauses.add((runs.get(i).at() - runs.get(i - 1).at()) / 1000);
      assertThat(runs.get(i).changes()).containsExactly("shop/a 1 updated");
    }
    assertThat(pauses).startsWith(1L, 2L, 4L, 8L, 16L, 32L, 60L, 60L).hasSize(9);
    assertThat(log.lines(WARNING))
        .singleElement()
        .asString()
        .contains("the command for changes of shop/* failed: /bin/false exited with status 3")
        .doesNotContain("secret output");
    assertThat(commands.isIdle()).as("only retries").isTrue();

    outcome = () -> exited(0);
    pass(commands, Duration.ofMinutes(2));
    assertThat(log.lines(INFO)).hasSize(1);
    assertThat(runs).hasSize(11);
  }

  @Test
  void runsSoonAfterAFailureIfSomethingChanges() throws Exception {
    Commands commands = commands(rule("shop/*"));
    outcome = () -> exited(1);
    commands.changed(new Key("shop", "a"), version(1));
    pass(commands, Duration.ofSeconds(20));
    int before = runs.size();
    commands.changed(new Key("shop", "b"), version(1));
    outcome = () -> exited(0);
    pass(commands, QUIET);
    assertThat(runs).hasSize(before + 1);
    assertThat(runs.get(before).changes()).containsExactly("shop/a 1 updated", "shop/b 1 updated");
    pass(commands, Duration.ofMinutes(5));
    assertThat(runs).hasSize(before + 1);
  }

  @Test
  void logsOutputOnlyIfTheRuleAllowsIt() throws Exception {
    Rule plain = rule("*/*");
    Commands commands =
        commands(
            new Rule(
                plain.match(),
                plain.schema(),
                plain.check(),
                plain.run(),
                QUIET,
                Duration.ZERO,
                true,
                plain.rolling()));
    outcome = () -> exited(1);
    commands.changed(new Key("shop", "a"), version(1));
    pass(commands, Duration.ofSeconds(10));
    assertThat(log.lines(WARNING)).singleElement().asString().contains("secret output");
  }

  @Test
  void retriesAfterAnInternalError() throws Exception {
    Commands commands = commands(rule("*/*"));
    outcome =
        () -> {
          throw new IllegalStateException("no thread");
        };
    commands.changed(new Key("shop", "a"), version(1));
    assertThatThrownBy(() -> pass(commands, QUIET)).hasMessage("no thread");
    outcome = () -> exited(0);
    pass(commands, Duration.ofSeconds(1));
    assertThat(runs).hasSize(2);
  }

  @Test
  void runsPendingCommandsAfterARestart() throws Exception {
    Commands first = commands(rule("shop/*"), rule("other/*"));
    outcome = () -> exited(1);
    first.changed(new Key("shop", "a"), version(1));
    pass(first, QUIET);
    first.close();
    assertThat(log.lines(WARNING)).last().asString().contains("shop/*, other/*", "pending");
    runs.clear();
    commands().close(); // Another process without rules uses the same directory.
    outcome = () -> exited(0);
    pass(commands(rule("shop/*")), QUIET);
    assertThat(runs).singleElement().satisfies(run -> assertThat(run.changes()).hasSize(1));
    pass(commands(rule("shop/*")), QUIET);
    assertThat(runs).hasSize(1);
  }

  @Test
  void runsPendingCommandsIfThePatternOfTheRuleHasChanged() throws Exception {
    Commands first = commands(rule("shop/*"), rule("*/b"));
    first.changed(new Key("shop", "a"), version(1));
    first.close();
    pass(commands(rule("*/b"), rule("*/a")), QUIET);
    assertThat(runs)
        .singleElement()
        .satisfies(run -> assertThat(run.changes()).containsExactly("shop/a 1 updated"));
  }

  @Test
  void savesAllPendingChangesForACrash() throws Exception {
    Commands crashing = commands(rule("shop/*"));
    crashing.changed(new Key("shop", "a"), version(1));
    pass(crashing, Duration.ZERO);
    crashing.changed(new Key("shop", "b"), version(1));
    pass(crashing, Duration.ZERO);
    pass(commands(rule("shop/*")), QUIET);
    assertThat(runs).singleElement().satisfies(run -> assertThat(run.changes()).hasSize(2));
  }

  @Test
  void onlyARunningCommandDelaysAReload() throws Exception {
    Commands first = commands(rule("shop/*"));
    first.changed(new Key("shop", "a"), version(1));
    pass(first, Duration.ofMillis(99));
    assertThat(first.isIdle()).as("waits for the quiet time").isTrue();
    first.close();
    Commands next = commands(rule("shop/*"));
    outcome =
        () -> {
          assertThat(next.isIdle())
              .as("only a retry runs")
              .isEqualTo(!runs.isEmpty() && runs.size() > 1);
          return exited(runs.size() == 1 ? 1 : 0);
        };
    pass(next, QUIET);
    assertThat(runs).singleElement().satisfies(run -> assertThat(run.changes()).hasSize(1));
    assertThat(next.isIdle()).as("waits for the retry").isTrue();
    pass(next, Duration.ofSeconds(2));
    assertThat(runs).hasSize(2);
    assertThat(next.isIdle()).isTrue();
  }

  /** During a settings reload, the remaining old components can take seconds to close. */
  @Test
  void startsNoCommandAfterTheBeginningOfAReload() throws Exception {
    Commands first = commands(rule("shop/*"));
    first.changed(new Key("shop", "a"), version(1));
    assertThat(first.files.finish()).isTrue();
    first.changed(new Key("shop", "b"), version(1));
    pass(first, Duration.ofSeconds(10));
    assertThat(runs).isEmpty();
    first.close();
    assertThat(log.lines(WARNING)).isEmpty();
    pass(commands(rule("shop/*")), QUIET);
    assertThat(runs).singleElement().satisfies(run -> assertThat(run.changes()).hasSize(2));
  }

  @Test
  void runsAgainForTheSameVersionIfTheKeyWasRemoved() throws Exception {
    Commands commands = commands(rule("shop/*"));
    Key key = new Key("shop", "a");
    commands.changed(key, version(1));
    commands.changed(key, version(1));
    pass(commands, QUIET);
    commands.changes.removed(key);
    commands.changed(key, version(1));
    pass(commands, QUIET);
    assertThat(runs).hasSize(2);
  }

  @Test
  void runsNothingForANewVersionWithTheSameContent() throws Exception {
    Commands commands = commands(rule("shop/*"));
    Key key = new Key("shop", "a");
    commands.changed(key, version(1));
    pass(commands, QUIET);
    commands.changes.renewed(key, version(2));
    commands.changed(key, version(2)); // The same version is also detected in the files.
    pass(commands, Duration.ofMinutes(1));
    assertThat(runs).hasSize(1);
  }

  /**
   * Checks that the last state of each key is eventually delivered, whatever changes and failures
   * occur.
   */
  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5, 6, 7, 8})
  @Tag("slow")
  void alwaysDeliversTheLastState(long seed) throws Exception {
    Random random = new Random(seed);
    Commands commands = commands(rule("*/*"));
    Map<String, String> last = new HashMap<>();
    Map<String, String> delivered = new HashMap<>();
    outcome =
        () -> {
          boolean works = random.nextInt(3) > 0;
          if (works) {
            for (String change : runs.get(runs.size() - 1).changes()) {
              delivered.put(change.substring(0, change.indexOf(' ')), change);
            }
          }
          if (random.nextInt(3) == 0) { // A key changes while the command is running.
            commands.changed(new Key("p", "late"), version(runs.size()));
            last.put("p/late", "p/late " + runs.size() + " updated");
          }
          return exited(works ? 0 : 1);
        };
    for (int i = 1; i <= 100; i++) {
      String key = "k" + random.nextInt(5);
      commands.changed(new Key("p", key), version(i));
      last.put("p/" + key, "p/" + key + " " + i + " updated");
      pass(commands, Duration.ofMillis(random.nextInt(3) == 0 ? random.nextInt(1500) : 1));
    }
    pass(commands, Duration.ofHours(1));
    assertThat(delivered).isEqualTo(last);
  }

  private static Rule rule(String pattern) {
    Program program = Program.of(List.of("/bin/false"), Rule.DEFAULT_TIMEOUT);
    return new Rule(
        KeyPattern.parse(pattern),
        Optional.empty(),
        Optional.empty(),
        Optional.of(program),
        QUIET,
        Duration.ZERO,
        false,
        Optional.empty());
  }

  private static ProgramResult exited(int status) {
    return new ProgramResult(
        ProgramResult.End.EXITED, status, Duration.ofMillis(5), List.of("secret output"), "");
  }
}
