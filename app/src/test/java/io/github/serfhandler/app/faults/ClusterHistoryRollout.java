package io.github.serfhandler.app.faults;

import static io.github.serfhandler.app.faults.ClusterHistoryNode.ABSENT;
import static io.github.serfhandler.app.faults.HistoryClients.pick;
import static java.util.Objects.requireNonNull;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.faults.ClusterHistory.Violation;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;

/**
 * A rolling update that may follow rolled-back attempts, and during which an operator may write the
 * key. Its verification command holds it after the canary. Used once, by one thread.
 */
final class ClusterHistoryRollout {
  /** The argument is a folder, through which the test sees the canary and sets the exit status. */
  private static final String VERIFY =
      "--verify=cd '%s' && touch staged && while [ -e staged ] && [ ! -s status ]; do sleep 0.2; done; grep -q 0 status";

  private final ClusterHistoryKey key;
  private final ClusterHistoryNodes nodes;
  private final Path temp;
  private final Random random;

  ClusterHistoryRollout(ClusterHistoryKey key, ClusterHistoryNodes nodes, Path temp) {
    this.key = key;
    this.nodes = nodes;
    this.temp = temp;
    this.random = key.random;
  }

  /** Rolls back, retries, and writes through the API while the retry is about to succeed. */
  void runWithRepair() throws IOException, InterruptedException {
    key.awaitInterval();
    key.judge(Violation.WRITE_LOST);
    rollBack(key.newValue());
    Update update = new Update(key.newValue());
    key.put();
    update.finish(/* passes= */ true);
    key.awaitInterval();
    key.judge(Violation.WRITE_DURING_ROLLING_UPDATE_LOST);
  }

  /** Chooses the number of rollbacks, the operator's write and the result of the verification. */
  void runAtRandom() throws IOException, InterruptedException {
    key.awaitInterval();
    key.judge(Violation.WRITE_LOST);
    String previous = anyNode().read(key.name).orElse(ABSENT);
    String value = key.newValue();
    for (int rollbacks = pick(List.of(0, 0, 1, 1, 2), random); rollbacks > 0; rollbacks--) {
      rollBack(value);
      value = random.nextBoolean() ? value : key.newValue();
    }
    Update update = new Update(value);
    if (random.nextInt(4) == 0) {
      boolean isPublished = update.finish(/* passes= */ true);
      nodes.history.countAttempt("ROLLING_UPDATE", isPublished);
      key.recordWrite("ROLLING_UPDATE", value, isPublished);
      key.judge(Violation.ROLLING_UPDATE_LOST);
    } else {
      key.write(anyNode(), repair(previous));
      update.finish(/* passes= */ random.nextInt(4) > 0);
      key.awaitInterval();
      key.judge(Violation.WRITE_DURING_ROLLING_UPDATE_LOST);
    }
  }

  private void rollBack(String value) throws IOException, InterruptedException {
    new Update(value).finish(/* passes= */ false);
    key.judge(Violation.ROLLBACK_INCOMPLETE);
  }

  /** Returns a random write, which sometimes restores the value from before the update. */
  private ClusterHistoryKey.Write repair(String previous) {
    ClusterHistoryKey.Write write = key.nextWrite();
    boolean restores =
        random.nextInt(4) == 0 && !previous.equals(ABSENT) && !write.value().equals(ABSENT);
    return restores ? new ClusterHistoryKey.Write(write.operation(), previous) : write;
  }

  private ClusterHistoryNode anyNode() {
    return pick(nodes.running(), random);
  }

  /** A command that has staged its value on the canary. */
  private final class Update {
    private final ClusterHistoryNode node = anyNode();
    private final Path folder;
    private @Nullable PackagedProgram command;

    Update(String value) throws IOException {
      folder = Files.createTempDirectory(temp, "rollout");
      nodes.repeatUntilAccepted(
          "%s: rolling update on %s".formatted(key.name, node), () -> stage(value));
    }

    private boolean stage(String value) {
      nodes.history.log("%s: rolling update to %s on %s".formatted(key.name, value, node));
      PackagedProgram started =
          node.startCommand(
              "config",
              "set",
              "p",
              key.name,
              "v=" + value,
              "--rolling",
              "--soak=1s",
              VERIFY.formatted(folder));
      command = started;
      Path staged = folder.resolve("staged");
      Awaitility.await("the canary of " + key.name)
          .atMost(Duration.ofMinutes(5))
          .until(() -> Files.exists(staged) || !started.isRunning());
      log(started);
      return Files.exists(staged);
    }

    /** Lets the verification pass or fail, and returns whether the command has succeeded. */
    @CanIgnoreReturnValue
    boolean finish(boolean passes) throws IOException, InterruptedException {
      Files.writeString(folder.resolve("status"), passes ? "0" : "1");
      PackagedProgram started = requireNonNull(command);
      int status = started.process().waitFor();
      log(started);
      return status == 0;
    }

    private void log(PackagedProgram started) {
      nodes.history.log(
          "%s: rolling update on %s: %s %s"
              .formatted(key.name, node, started.out(), started.err()));
    }
  }
}
