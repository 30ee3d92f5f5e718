package io.github.serfhandler.config;

import static io.github.serfhandler.config.Updates.store;
import static io.github.serfhandler.config.Updates.update;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.config.UpdateResult.Result;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalInt;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A batch writes with several threads. An error of one key must not affect the others. */
class ConfigBatchTest {
  private static final String BAD = "k3";
  private static final int KEYS = 20;

  @TempDir Path folder;

  /** The threads that wrote files. */
  private final Set<Thread> threads = ConcurrentHashMap.newKeySet();

  private class Watched extends ConfigFiles {
    Watched() {
      super(folder, Updates.files(), OptionalInt.empty());
    }

    @Override
    void writeRecord(Key key, KeyHistoryFile record) {
      threads.add(Thread.currentThread());
      super.writeRecord(key, record);
    }
  }

  private List<UpdateResult> apply(ConfigFiles files, long version) throws InterruptedException {
    return store(files, Duration.ofSeconds(5), 1000).applyAll(updates(version), "test");
  }

  private static List<Update> updates(long version) {
    List<Update> updates = new ArrayList<>();
    for (int i = 0; i < KEYS; i++) {
      updates.add(update("product1", "k" + i, version, "a"));
    }
    return updates;
  }

  private Path file(String key) {
    return folder.resolve("product1/" + key + ".json");
  }

  private Path record(String key) {
    return folder.resolve(".serf-handler/config/product1/" + key + ".record");
  }

  @AfterEach
  void endsItsThreads() {
    threads.remove(Thread.currentThread());
    await().untilAsserted(() -> assertThat(threads).noneMatch(Thread::isAlive));
  }

  @Test
  void writesWithAFewThreads() throws Exception {
    assertThat(apply(new Watched(), 1)).allMatch(UpdateResult::changed).hasSize(KEYS);
    assertThat(threads).hasSizeBetween(1, 4).allMatch(Thread::isDaemon);
    assertThat(threads).extracting(Thread::getName).containsOnly("config-write");
    for (Update update : updates(1)) {
      assertThat(file(update.key().name())).hasBinaryContent(update.fileBytes());
      assertThat(record(update.key().name())).exists();
    }
  }

  @Test
  void writesASingleUpdateInTheCallersThread() throws Exception {
    ConfigStore one = store(new Watched(), Duration.ofSeconds(5), 1000);
    assertThat(one.apply(update(1, "a"), "test").changed()).isTrue();
    assertThat(one.applyAll(List.of(update(2, "a")), "test")).allMatch(UpdateResult::changed);
    assertThat(threads).containsExactly(Thread.currentThread());
  }

  private final class RecordFails extends Watched {
    @Override
    Path record(Key key) {
      return key.name().equals(BAD) ? folder.resolve("taken/record") : super.record(key);
    }
  }

  @Test
  void doesNotWriteAFileIfItsRecordFailed() throws Exception {
    Files.writeString(folder.resolve("taken"), "no directory");
    List<UpdateResult> applied = apply(new RecordFails(), 1);
    for (int i = 0; i < KEYS; i++) {
      boolean bad = ("k" + i).equals(BAD);
      assertThat(applied.get(i).result()).isEqualTo(bad ? Result.FAILED : Result.APPLIED);
      assertThat(Files.exists(file("k" + i))).isEqualTo(!bad);
    }
    ConfigStore alone = store(new RecordFails(), Duration.ofSeconds(5), 1000);
    assertThatThrownBy(() -> alone.apply(update("product1", BAD, 1, "a"), "test"))
        .isInstanceOf(io.github.serfhandler.files.StoreException.class);
    assertThat(file(BAD)).doesNotExist();
    assertThat(store(folder).applyAll(updates(1), "test").get(3).changed()).isTrue();
  }

  @Test
  void writesTheOtherKeysBeforeItThrowsAnError() throws Exception {
    ConfigFiles faulty =
        new Watched() {
          @Override
          void writeFile(Key key, byte[] bytes, String access) {
            if (key.name().equals(BAD)) {
              throw new IllegalStateException("a fault");
            }
            super.writeFile(key, bytes, access);
          }
        };
    assertThatThrownBy(() -> apply(faulty, 1)).hasRootCauseMessage("a fault");
    for (Update update : updates(1)) {
      assertThat(Files.exists(file(update.key().name())))
          .isEqualTo(!update.key().name().equals(BAD));
    }
    assertThat(apply(new Watched(), 2)).allMatch(UpdateResult::changed);
  }

  @Test
  void anInterruptOfTheCallerTakesEffectAfterTheWrites() throws Exception {
    Thread caller = Thread.currentThread();
    ConfigFiles interrupting =
        new Watched() {
          @Override
          void writeRecord(Key key, KeyHistoryFile record) {
            caller.interrupt();
            super.writeRecord(key, record);
          }
        };
    List<UpdateResult> applied = apply(interrupting, 1);
    assertThat(Thread.interrupted()).isTrue();
    assertThat(applied).allMatch(UpdateResult::changed);
    assertThat(file("k19")).exists();
  }

  @Test
  void anInterruptOfOneThreadFailsAtMostOneKey() throws Exception {
    ConfigFiles interrupting =
        new Watched() {
          @Override
          void writeFile(Key key, byte[] bytes, String access) {
            if (key.name().equals(BAD)) {
              Thread.currentThread().interrupt();
            }
            super.writeFile(key, bytes, access);
          }
        };
    List<UpdateResult> applied = apply(interrupting, 1);
    assertThat(applied).filteredOn(one -> !one.changed()).hasSize(1);
    assertThat(applied.get(3).result()).isEqualTo(Result.FAILED);
    assertThat(applied.get(3).notice().orElseThrow()).contains("cannot write");
  }

  @Test
  void countsPendingUpdates() throws Exception {
    List<String> notices = new ArrayList<>();
    ConfigStore small =
        new ConfigStore(
            new Watched(),
            Duration.ofSeconds(5),
            5,
            Clock.systemUTC(),
            ConfigStore.DEFAULT_HISTORY,
            notices::add);
    List<UpdateResult> applied = small.applyAll(updates(1), "test");
    assertThat(notices).singleElement().asString().contains("this node stores 4 keys");
    assertThat(applied).filteredOn(UpdateResult::changed).hasSize(5);
    assertThat(applied).filteredOn(one -> one.result() == Result.REJECTED).hasSize(KEYS - 5);
  }
}
