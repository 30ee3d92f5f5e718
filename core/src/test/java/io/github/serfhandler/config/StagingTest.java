package io.github.serfhandler.config;

import static io.github.serfhandler.config.Updates.SECURITY;
import static io.github.serfhandler.config.Updates.deletion;
import static io.github.serfhandler.config.Updates.store;
import static io.github.serfhandler.config.Updates.update;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.config.ConfigStore.Drift;
import io.github.serfhandler.config.UpdateResult.Result;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.testing.Damage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests staged versions, which a node uses before they are published. */
class StagingTest {
  @TempDir Path folder;

  private final List<String> notices = new ArrayList<>();
  private LocalStore store;
  private Path file;

  @BeforeEach
  void open() {
    store = store(folder, notices::add);
    file = SECURITY.file(folder);
  }

  private static StagedVersion staged(Update update) {
    return new StagedVersion(update.version(), 3, "0abc", "web1");
  }

  private void stage(Update update) throws InterruptedException {
    store.facade().stage(update, staged(update));
  }

  private void assertShows(Update update) throws InterruptedException {
    assertThat(file).hasBinaryContent(update.fileBytes());
    assertThat(store.state(SECURITY).shown()).contains(update.version());
  }

  @Test
  void programsSeeItAndOtherNodesDoNot() throws Exception {
    store.apply(update(1, "a"), "event");
    stage(update(2, "b"));
    assertShows(update(2, "b"));
    assertThat(store.state(SECURITY).version()).contains(update(1, "a").version());
    assertThat(store.state(SECURITY).drift()).contains(Drift.TRYING);
    assertThat(store.content(SECURITY, update(2, "b").version())).isPresent();
    assertThat(store.newest(SECURITY)).contains(update(1, "a").version());
    assertThat(store.staged()).containsEntry(SECURITY, staged(update(2, "b")));
    LocalReplica replica = new LocalReplica(store, Trust.EVERYONE, UpdateValidator.ACCEPT_ALL);
    assertThat(replica.status("product1/security", Set.of("product1")))
        .get()
        .extracting(status -> status.key().orElseThrow().drift())
        .isEqualTo("trying 2");
    assertThat(notices).isEmpty();
  }

  /**
   * Rendered files must use the field order of the staged version. Otherwise they would change
   * again when the version is published.
   */
  @Test
  void renderedFilesHaveItsOrder() throws Exception {
    store.apply(update(1, "a"), "event");
    JsonObject content = JsonValue.parse("{\"b\":1,\"a\":2}").asObject();
    stage(Update.of(SECURITY, 2, content));
    PublishedConfig rendered =
        new PublishedConfig(List.of(folder), new FileStore(Clock.systemUTC(), notice -> {}));
    assertThat(rendered.read(SECURITY.product(), SECURITY.name()).orElseThrow().compact())
        .isEqualTo(content.compact())
        .startsWith("{\"b\"");
  }

  @Test
  void itsPublicationChangesNothingHere() throws Exception {
    store.apply(update(1, "a"), "event");
    stage(update(2, "b"));
    assertThat(store.apply(update(2, "b"), "event").result()).isEqualTo(Result.RENEWED);
    assertShows(update(2, "b"));
    assertThat(store.state(SECURITY).drift()).isEmpty();
    assertThat(store.staged()).isEmpty();
    assertThat(store.history(SECURITY)).hasSize(2);
    assertThat(notices).isEmpty();
  }

  @Test
  void anotherPublicationReplacesIt() throws Exception {
    store.apply(update(1, "a"), "event");
    stage(update(2, "b"));
    assertThat(store.apply(update(2, "c"), "event").result()).isEqualTo(Result.APPLIED);
    assertShows(update(2, "c"));
    stage(update(3, "d"));
    // This content equals that in the history file, but differs from the staged file.
    assertThat(store.apply(update(4, "c"), "event").result()).isEqualTo(Result.APPLIED);
    assertShows(update(4, "c"));
    assertThat(notices).isEmpty();
    assertThatThrownBy(() -> stage(update(4, "e")))
        .hasMessageContaining("the node already has version 4");
  }

  @Test
  void isRolledBackOnce() throws Exception {
    store.apply(update(1, "a"), "event");
    stage(update(2, "b"));
    assertThat(store.facade().giveBack(SECURITY, "")).isTrue();
    assertShows(update(1, "a"));
    assertThat(store.state(SECURITY).drift()).isEmpty();
    assertThat(store.facade().giveBack(SECURITY, "")).isFalse();
    assertThat(store.staged(SECURITY).orElseThrow().isReturned()).isTrue();
    assertThat(store.staged(SECURITY).orElseThrow().version()).isEqualTo(update(2, "b").version());
    assertThat(notices).isEmpty();
  }

  /**
   * A user who runs "config rollback" just after a staged version was rolled back does not mean the
   * version before the published one.
   */
  @Test
  void theNodeReportsTheRollbackForSomeMinutes() throws Exception {
    store.apply(update(1, "a"), "event");
    stage(update(2, "b"));
    assertThat(takenBack(store)).isEmpty();
    store.facade().giveBack(SECURITY, "it failed");
    assertThat(takenBack(store)).contains(2L);
    Clock later = Clock.offset(Updates.CLOCK, Duration.ofMinutes(10));
    FileStore files = new FileStore(later, notice -> {});
    assertThat(takenBack(new LocalStore(folder, files, later, 10, notices::add))).isEmpty();
    store.apply(update(3, "c"), "event");
    assertThat(takenBack(store)).isEmpty();
  }

  private static Optional<Long> takenBack(LocalStore store) throws InterruptedException {
    byte[] answer =
        new LocalReplica(store, Trust.EVERYONE, UpdateValidator.ACCEPT_ALL)
            .status("product1/security", Set.of("product1"))
            .orElseThrow()
            .payload();
    return ConfigStatus.parse(answer).key().orElseThrow().takenBack();
  }

  @Test
  void aNewOrDeletedKeyIsGoneAfterwards() throws Exception {
    stage(update(1, "a"));
    assertShows(update(1, "a"));
    assertThat(store.newest(SECURITY)).isEmpty();
    store.facade().giveBack(SECURITY, "");
    assertThat(file).doesNotExist();

    store.apply(update(2, "a"), "event");
    store.apply(deletion(3), "event");
    stage(update(4, "b"));
    assertShows(update(4, "b"));
    store.facade().giveBack(SECURITY, "");
    assertThat(file).doesNotExist();
    assertThat(store.state(SECURITY).drift()).isEmpty();
    assertThat(store.apply(update(5, "b"), "event").result()).isEqualTo(Result.APPLIED);
    assertThat(notices).isEmpty();
  }

  @Test
  void aFirstVersionCanBePublishedAfterwards() throws Exception {
    stage(update(1, "a"));
    assertThat(store.apply(update(1, "a"), "event").result()).isEqualTo(Result.RENEWED);
    assertThat(store.history(SECURITY)).hasSize(1);
    assertThat(store.state(SECURITY).drift()).isEmpty();
  }

  @Test
  void editsAreKept() throws Exception {
    store.apply(update(1, "a"), "event");
    stage(update(2, "b"));
    Files.writeString(file, "{\"mine\": 1}");
    assertThat(store.state(SECURITY).drift()).contains(Drift.BROKEN);
    store.facade().giveBack(SECURITY, "");
    assertShows(update(1, "a"));
    assertThat(folder.resolve(".serf-handler/config/product1/security.edited"))
        .hasContent("{\"mine\": 1}");
  }

  @Test
  void aFileOfAnotherProgramIsNotTouched() throws Exception {
    Files.createDirectories(file.getParent());
    Files.writeString(file, "{\"mine\": 1}");
    assertThatThrownBy(() -> stage(update(1, "a"))).hasMessageContaining("without --rolling");
    assertThat(file).hasContent("{\"mine\": 1}");
  }

  @Test
  void theTimeOfThePublisherSurvives() throws Exception {
    store.apply(update(1, "a"), "event");
    stage(update(2, "b"));
    store.touchStaged(SECURITY);
    assertThat(store.stagedTouchMillis(SECURITY)).isEqualTo(Updates.CLOCK.millis());
  }

  @Test
  void listenersSeeStagingAndRollbackButNotThePublication() throws Exception {
    LocalReplica replica = new LocalReplica(store, Trust.EVERYONE, UpdateValidator.ACCEPT_ALL);
    List<Long> changes = new ArrayList<>();
    replica.addListener(
        new Replica.Listener() {
          @Override
          public void changed(Key key, Version version) {
            changes.add(version.number());
          }

          @Override
          public void renewed(Key key, Version version) {}
        });
    replica.apply(update(1, "a"), "event");
    replica.facade().stage(update(2, "b"), staged(update(2, "b")));
    replica.facade().giveBack(SECURITY, "");
    replica.facade().stage(update(3, "b"), staged(update(3, "b")));
    replica.apply(update(3, "b"), "event");
    assertThat(changes).containsExactly(1L, 2L, 1L, 3L);
  }

  /** Fails to write the files of keys while {@code isFull} is set. */
  private static final class FullDisk extends ConfigFiles {
    private boolean isFull;

    FullDisk(Path confDir) {
      super(confDir, Updates.files(), OptionalInt.empty());
    }

    @Override
    void writeFile(Key key, byte[] bytes, String access) {
      if (isFull) {
        throw new StoreException("cannot write", file(key), new IOException("No space left"));
      }
      super.writeFile(key, bytes, access);
    }
  }

  @Test
  void aFullDiskLeavesNothingHalfDone() throws Exception {
    FullDisk disk = new FullDisk(folder);
    store = new LocalStore(disk, Duration.ofSeconds(5), 1000, Updates.CLOCK, 10, notices::add);
    LocalReplica replica = new LocalReplica(store, Trust.EVERYONE, UpdateValidator.ACCEPT_ALL);
    List<Long> changes = new ArrayList<>();
    replica.addListener(
        new Replica.Listener() {
          @Override
          public void changed(Key key, Version version) {
            changes.add(version.number());
          }
        });
    replica.apply(update(1, "a"), "event");
    disk.isFull = true;
    assertThatThrownBy(() -> replica.facade().stage(update(2, "b"), staged(update(2, "b"))))
        .isInstanceOf(StoreException.class);
    disk.isFull = false;
    assertThat(store.staged()).isEmpty();
    assertShows(update(1, "a"));

    replica.facade().stage(update(2, "b"), staged(update(2, "b")));
    disk.isFull = true;
    assertThatThrownBy(() -> replica.facade().giveBack(SECURITY, ""))
        .isInstanceOf(StoreException.class);
    assertThatThrownBy(() -> replica.facade().giveBack(SECURITY, ""))
        .isInstanceOf(StoreException.class);
    disk.isFull = false;
    replica.facade().giveBack(SECURITY, "");
    assertShows(update(1, "a"));
    assertThat(changes).containsExactly(1L, 2L, 1L);
  }

  private static final class Crash extends Error {
    private static final long serialVersionUID = 1;
  }

  /** Simulates a crash after a given number of writes. */
  private static final class Limited extends ConfigFiles {
    private int left;

    Limited(Path confDir, int steps) {
      super(confDir, Updates.files(), OptionalInt.empty());
      left = steps;
    }

    private void step() {
      if (left-- == 0) {
        throw new Crash();
      }
    }

    @Override
    void writeStaged(Key key, StagingFile staged) {
      step();
      super.writeStaged(key, staged);
    }

    @Override
    void writeFile(Key key, byte[] bytes, String access) {
      step();
      super.writeFile(key, bytes, access);
    }
  }

  private interface Work {
    void in(LocalStore store) throws InterruptedException;
  }

  /**
   * Simulates a crash before each write of {@code work}, and returns the version that the next
   * process finds in each case.
   */
  private List<Optional<Version>> crash(boolean isStaged, Work work)
      throws IOException, InterruptedException {
    List<Optional<Version>> shown = new ArrayList<>();
    for (int steps = 0; steps < 2; steps++) {
      Path directory = folder.resolve("crash" + isStaged + steps);
      LocalStore before = store(directory);
      before.apply(update(1, "a"), "event");
      if (isStaged) {
        before.facade().stage(update(2, "b"), staged(update(2, "b")));
      }
      Limited files = new Limited(directory, steps);
      LocalStore store =
          new LocalStore(files, Duration.ofSeconds(5), 1000, Updates.CLOCK, 10, notices::add);
      try {
        work.in(store);
      } catch (Crash e) {
        LocalStore next = store(directory, notices::add);
        assertThat(next.staged()).isNotNull(); // The daemon makes the same call at startup.
        shown.add(next.state(SECURITY).shown());
        Version version = shown.get(steps).orElseThrow();
        assertThat(SECURITY.file(directory))
            .hasBinaryContent(
                (version.number() == 1 ? update(1, "a") : update(2, "b")).fileBytes());
      }
    }
    return shown;
  }

  @Test
  void theNextProcessCompletesWhatACrashInterrupted() throws Exception {
    Optional<Version> old = Optional.of(update(1, "a").version());
    Optional<Version> next = Optional.of(update(2, "b").version());
    assertThat(crash(false, store -> store.facade().stage(update(2, "b"), staged(update(2, "b")))))
        .containsExactly(old, next);
    assertThat(crash(true, store -> assertThat(store.facade().giveBack(SECURITY, "")).isTrue()))
        .containsExactly(next, old);
  }

  @Test
  void aDamagedFileIsIntactOrReported() throws Exception {
    store.apply(update(1, "a"), "event");
    stage(update(2, "b"));
    Damage.assertIntactOrReported(
        folder, "config/product1/security.turn", () -> store(folder, notices::add).staged());
  }
}
