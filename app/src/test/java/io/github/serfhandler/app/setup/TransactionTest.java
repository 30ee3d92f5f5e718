package io.github.serfhandler.app.setup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.setup.SystemFile.Access;
import io.github.serfhandler.exec.ProgramResult;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class TransactionTest {
  private static final SystemFile UNIT = SystemFile.of("/etc/systemd/system/a.service", "new\n");
  private static final SystemFile KEY = new SystemFile("/etc/a/key", "hunter2", Access.ROOT);

  private final List<String> output = new ArrayList<>();
  private final List<String> calls = new ArrayList<>();

  /** The states of the only unit. */
  private final Set<String> states = new HashSet<>();

  @TempDir Path root;

  private ProgramResult systemctl(List<String> argv) {
    String verb = argv.get(argv.contains("sync") ? 0 : 1);
    switch (verb) {
      case "start", "restart", "reload-or-restart" -> states.add("active");
      case "stop" -> states.remove("active");
      case "enable" -> states.add("enabled");
      case "disable" -> states.remove("enabled");
      default -> {}
    }
    if (!verb.startsWith("is-")) {
      calls.add(verb);
    }
    return new ProgramResult(ProgramResult.End.EXITED, 0, Duration.ZERO, List.copyOf(states), "");
  }

  private Machine machine() {
    return new Machine(root, /* isRoot= */ true, this::systemctl);
  }

  private boolean run(boolean isDryRun, Transaction.Work work)
      throws IOException, InterruptedException {
    calls.clear();
    return Transaction.run(machine(), "test", isDryRun, output::add, work);
  }

  private static void install(Transaction transaction) throws IOException, InterruptedException {
    boolean isChanged = transaction.write(KEY);
    isChanged |= transaction.write(UNIT);
    transaction.start("a", isChanged);
    transaction.enable("a");
  }

  private String mode(String file) throws IOException {
    return PosixFilePermissions.toString(Files.getPosixFilePermissions(machine().path(file)));
  }

  @Test
  void changesNothingTheSecondTime() throws Exception {
    assertThat(run(false, TransactionTest::install)).isTrue();
    assertThat(calls).containsExactly("daemon-reload", "start", "enable", "sync");
    assertThat(mode(KEY.path())).isEqualTo("rw-------");
    assertThat(run(false, TransactionTest::install)).isFalse();
    assertThat(calls).containsExactly("sync");
  }

  @Test
  void reportsAFailedSyncAndKeepsTheChanges() throws Exception {
    Machine failing =
        new Machine(
            root, /* isRoot= */ true, argv -> Machine.local().programs().run(List.of("false")));
    assertThatThrownBy(() ->
            Transaction.run(failing, "test", false, output::add, changes -> changes.write(KEY)))
        .hasMessageContainingAll(
            "sync -f " + root.resolve("etc"), "a power failure could undo them");
    assertThat(failing.read(KEY.path())).contains(KEY.content());
  }

  @Test
  void leavesNoStoppedUnitFailed() throws Exception {
    states.add("active");
    run(true, transaction -> transaction.stop("a"));
    assertThat(calls).isEmpty();
    run(false, transaction -> transaction.stop("a"));
    assertThat(calls).containsExactly("stop", "reset-failed", "sync");
    assertThat(run(false, transaction -> transaction.stop("a"))).isFalse();
    assertThat(calls).as("a unit that had failed before").containsExactly("reset-failed", "sync");
  }

  @Test
  void aDryRunShowsEverythingButSecrets() throws Exception {
    assertThat(run(true, TransactionTest::install)).isTrue();
    assertThat(output).contains("would write /etc/a/key", "    +new", "would start a.service");
    assertThat(output).noneMatch(line -> line.contains("hunter2"));
    assertThat(calls).isEmpty();
    assertThat(root.resolve("etc")).doesNotExist();
  }

  @ParameterizedTest
  @ValueSource(strings = {"it failed", "it failed."})
  void undoesEverythingAfterAFailure(String reason) throws Exception {
    run(false, first -> first.write(new SystemFile(UNIT.path(), "old", Access.ROOT)));
    assertThatThrownBy(() ->
            run(
                false,
                transaction -> {
                  install(transaction);
                  throw new FailedException(reason);
                }))
        .hasMessage("it failed. The changes to configuration files and services were undone");
    assertThat(machine().read(UNIT.path())).contains("old");
    assertThat(mode(UNIT.path())).isEqualTo("rw-------");
    assertThat(root.resolve("etc/a")).doesNotExist();
    assertThat(states).isEmpty();
    assertThat(calls).endsWith("daemon-reload", "sync");
  }

  @Test
  void restartsAUnitThatAnInterruptedRunLeftWithItsOldFiles() throws Exception {
    states.addAll(List.of("active", "enabled"));
    assertThatThrownBy(() ->
            run(
                false,
                transaction -> {
                  transaction.write(KEY);
                  transaction.write(UNIT);
                  throw new InterruptedException();
                }))
        .isInstanceOf(InterruptedException.class);
    assertThat(run(false, TransactionTest::install)).isTrue();
    assertThat(calls).containsExactly("daemon-reload", "restart", "sync");
    assertThat(run(false, TransactionTest::install)).isFalse();
  }

  @Test
  void refusesToRunBesideAnother() {
    assertThatThrownBy(() -> run(false, outer -> run(false, TransactionTest::install)))
        .hasMessageStartingWith("another serf-handler command is setting up this machine");
  }
}
