package io.github.serfhandler.source.watch;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.config.Authorship;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.PurgeMarker;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.source.ConfigSource;
import io.github.serfhandler.source.DeletePolicy;
import io.github.serfhandler.source.directory.ManualDirectorySource;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.OptionalInt;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Two nodes without a history watch real clones of one repository. */
class OutdatedCloneIT {
  private static final Key DB = new Key("shop", "db");

  @TempDir Path temp;

  /** The time of the last commit, which precedes both the real clock and the nodes' clocks. */
  private long committed = 1_000_000_000;

  private final Watcher first = new Watcher("first");
  private final Watcher second = new Watcher("second");

  private final class Watcher {
    final String name;
    WatchingNode node;
    long seconds;

    Watcher(String name) {
      this.name = name;
    }

    void start(String disk) {
      if (node != null) {
        node.close();
      }
      ConfigSource source =
          ManualDirectorySource.of(temp.resolve(name), () -> Duration.ofSeconds(seconds).toNanos());
      node = new WatchingNode(temp.resolve(disk), source, DeletePolicy.ON);
      node.replica.store().configure(0, OptionalInt.empty());
    }

    void checkOut(String commit) throws Exception {
      run("cd %s; git fetch -q; git reset -q --hard %s".formatted(name, commit));
    }

    void watch() throws Exception {
      for (int i = 0; i < 3; i++) {
        seconds += 5;
        node.list();
      }
      node.settle();
    }

    /** Receives the versions as from the peer port, which does not say that they have a source. */
    void catchUpWith(Watcher other) throws InterruptedException {
      for (Key key : List.of(DB, PurgeMarker.keyFor(DB))) {
        node.replica.facade().applyAll(other.node.replica.newest(key).stream().toList(), "peer");
      }
    }

    void assertHas(String password) throws InterruptedException {
      assertThat(node.content("shop/db")).isEqualTo(password.isEmpty() ? "" : json(password));
    }
  }

  private static String json(String password) {
    return "{\"password\":\"%s\"}".formatted(password);
  }

  private void run(String script) throws Exception {
    ProcessBuilder builder =
        new ProcessBuilder("sh", "-ec", script).directory(temp.toFile()).redirectErrorStream(true);
    builder.environment().put("GIT_CONFIG_GLOBAL", "/dev/null");
    builder.environment().put("GIT_COMMITTER_DATE", committed + " +0000");
    Process process = builder.start();
    String output = new String(process.getInputStream().readAllBytes(), UTF_8);
    assertThat(process.waitFor()).as(output).isZero();
  }

  private void commit(String change) throws Exception {
    committed += 60;
    run(
        "cd repo; %s; git add -A; git -c user.name=test -c user.email=test@example.org commit -qm change"
            .formatted(change));
  }

  private void commitPassword(String password) throws Exception {
    commit("echo '%s' >shop/db.json".formatted(json(password)));
  }

  private void publishHead() throws Exception {
    first.checkOut("origin/main");
    first.watch();
  }

  private void exchange() throws Exception {
    second.catchUpWith(first);
    second.watch();
    first.catchUpWith(second);
    first.watch();
  }

  private void purge(long number) throws InterruptedException {
    Update marker = new PurgeMarker(DB, number).asUpdate(number);
    first.node.replica.apply(marker.with(Authorship.UNKNOWN.at(committed + 30)), "event");
  }

  @BeforeEach
  void publishTheFirstCommit() throws Exception {
    run("git init -q -b main repo; mkdir repo/shop; echo {} >repo/shop/web.json");
    commitPassword("old");
    run("git clone -q repo first; git clone -q repo second");
    first.start("disk1");
    second.start("disk2");
    first.watch();
    exchange();
  }

  @AfterEach
  void stop() {
    first.node.close();
    second.node.close();
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "disk2", "empty"})
  void anOldCloneYieldsUntilItHasARevert(String diskAfterRestart) throws Exception {
    commitPassword("new");
    publishHead();
    purge(1);
    if (!diskAfterRestart.isEmpty()) {
      second.start(diskAfterRestart);
    }
    exchange();
    assertThat(second.node.version("shop/db")).isEqualTo(2);
    assertThat(second.node.follower.problems()).singleElement().asString().contains("shop/db");

    second.checkOut("origin/main");
    exchange();
    assertThat(second.node.follower.problems()).isEmpty();
    commitPassword("old");
    second.checkOut("origin/main");
    exchange();
    first.assertHas("old");
  }

  @ParameterizedTest
  @ValueSource(strings = {"echo {} >shop/db.json", "rm shop/db.json"})
  void aCloneThatAdvancesToAnOldCommitChangesNothing(String change) throws Exception {
    commit(change);
    commitPassword("new");
    publishHead();
    exchange();
    second.checkOut("origin/main~1");
    exchange();
    assertThat(second.node.version("shop/db")).isEqualTo(2);
  }

  @Test
  void anOldCloneDoesNotRestoreADeletedKey() throws Exception {
    commit("rm shop/db.json");
    publishHead();
    second.start("empty");
    exchange();
    second.assertHas("");
  }

  @Test
  void aForcedPushAppliesWhicheverCloneGetsItFirst() throws Exception {
    commitPassword("new");
    publishHead();
    second.checkOut("origin/main");
    exchange();
    second.checkOut("origin/main~1");
    exchange();
    first.assertHas("old");
  }

  @Test
  void aRevertAppliesAlsoIfTheCloneHasSkippedTheRevertedCommit() throws Exception {
    commitPassword("new");
    publishHead();
    exchange();
    commitPassword("old");
    second.checkOut("origin/main");
    exchange();
    first.assertHas("old");
  }

  @Test
  void aPurgedValueStaysAwayAndItsReplacementArrives() throws Exception {
    commitPassword("new"); // Neither clone has this commit yet.
    first.node.receiveDeletion("shop/db", 2);
    purge(2);
    exchange();
    first.assertHas("");
    second.assertHas("");
    publishHead();
    exchange();
    second.assertHas("new");
  }

  @Test
  void aTouchedCopyWithoutGitDoesNotRestoreAPurgedValue() throws Exception {
    commitPassword("new");
    publishHead();
    purge(1);
    run("rm -rf second/.git; touch second/shop/db.json");
    second.start("disk2");
    exchange();
    first.assertHas("new");
    run("echo '%s' >second/shop/db.json".formatted(json("edited")));
    exchange();
    first.assertHas("edited");
  }

  @ParameterizedTest
  @CsvSource({"-1, published", "0, edited"})
  void aCopyWithoutGitYieldsOnlyIfItsFileIsOlder(int seconds, String winner) throws Exception {
    commitPassword("published");
    publishHead();
    run("rm -rf second/.git; echo '%s' >second/shop/db.json".formatted(json("edited")));
    run("touch -d @%d second/shop/db.json".formatted(committed + seconds));
    second.start("empty");
    exchange();
    first.assertHas(winner);
  }

  @Test
  void theWarningEndsWhenTheNodesReturnToTheValueOfAnOldClone() throws Exception {
    commitPassword("new");
    publishHead();
    exchange();
    assertThat(second.node.follower.problems()).isNotEmpty();
    commitPassword("old");
    publishHead();
    second.catchUpWith(first);
    assertThat(second.node.follower.problems()).isEmpty();
  }

  @Test
  void aCurrentCloneStillUndoesAManualChange() throws Exception {
    second.node.receive("shop/db", 5, json("manual"));
    second.watch();
    second.assertHas("old");
  }
}
