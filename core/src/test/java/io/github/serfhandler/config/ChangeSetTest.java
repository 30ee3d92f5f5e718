package io.github.serfhandler.config;

import static io.github.serfhandler.config.Updates.store;
import static io.github.serfhandler.config.Updates.update;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.config.ChangeSetId.Membership;
import io.github.serfhandler.config.UpdateResult.Result;
import io.github.serfhandler.files.FileTransaction;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The keys of a change set are stored together, and readers see all of them or none. */
class ChangeSetTest {
  private static final String PRODUCT = "product1";
  private static final int KEYS = 20;

  @TempDir Path folder;

  private static List<Update> updates(long version) {
    return IntStream.range(0, KEYS)
        .mapToObj(i -> update(PRODUCT, "k" + i, version, "v" + version))
        .toList();
  }

  private static ChangeSet.Result publish(LocalReplica replica, List<Update> updates)
      throws InterruptedException {
    try (ChangeSet set = new ChangeSet(replica.store())) {
      updates.forEach(set::add);
      return replica.publish(set, "publish");
    }
  }

  private LocalReplica replica() {
    return new LocalReplica(store(folder), Trust.EVERYONE, UpdateValidator.ACCEPT_ALL);
  }

  private Path journal() {
    return folder.resolve(".serf-handler/change-set");
  }

  /** Returns the distinct values that a template would see. */
  private Set<JsonObject> rendered() {
    PublishedConfig config = new PublishedConfig(List.of(folder), Updates.files());
    Set<JsonObject> values = new HashSet<>();
    config.readWhole(() -> {
      values.clear();
      config.begin();
      config.keys(PRODUCT).forEach(name -> config.read(PRODUCT, name).ifPresent(values::add));
    });
    return values;
  }

  private List<Path> temporaryFiles() throws IOException {
    try (Stream<Path> files = Files.walk(folder)) {
      return files.filter(file -> file.toString().endsWith(".tmp")).toList();
    }
  }

  @Test
  void eachVersionNamesItsSetAndTheVersionThatItReplaces() throws Exception {
    LocalReplica replica = replica();
    var unused =
        publish(
            replica, List.of(update(PRODUCT, "changed", 7, "a"), update(PRODUCT, "same", 3, "a")));
    Authorship author = new Authorship("alice@web1", "new limits");
    ChangeSetId id =
        publish(
                replica,
                Stream.of(
                        update(PRODUCT, "changed", 8, "b"),
                        update(PRODUCT, "same", 4, "a"),
                        update(PRODUCT, "added", 5, "b"))
                    .map(update -> update.with(author))
                    .toList())
            .id()
            .orElseThrow();
    for (Map.Entry<String, Long> key : Map.of("changed", 7L, "same", 4L, "added", -1L).entrySet()) {
      Authorship stored =
          replica.store().entry(new Key(PRODUCT, key.getKey())).orElseThrow().authorship();
      assertThat(ChangeSetId.membership(stored))
          .contains(new Membership(id, key.getValue(), false));
      assertThat(stored.describe()).isEqualTo(" by alice@web1: new limits");
    }
    assertThat(id.size()).isEqualTo(3);
    assertThat(publish(replica, List.of(update(PRODUCT, "alone", 1, "a"))).id()).isEmpty();
  }

  @Test
  void leavesOutARejectedValueAndStoresTheRest() throws Exception {
    UpdateValidator rules =
        update -> Optional.of("bad").filter(any -> update.key().name().equals("k3"));
    ChangeSet.Result result =
        publish(new LocalReplica(store(folder), Trust.EVERYONE, rules), updates(1));
    assertThat(result.keys().get(new Key(PRODUCT, "k3")).result()).isEqualTo(Result.REJECTED);
    assertThat(result.id().orElseThrow().size()).isEqualTo(KEYS - 1);
    assertThat(store(folder).names(PRODUCT)).hasSize(KEYS - 1).doesNotContain("k3");
  }

  @Test
  void leavesOutAVersionWhoseNumberHasBeenTaken() throws Exception {
    Update taken = update(PRODUCT, "k3", 1, "other");
    var unused = store(folder).apply(taken, "event");
    ChangeSet.Result result = publish(replica(), updates(1));
    assertThat(result.keys().get(taken.key()).stored()).isEqualTo(taken.version());
    assertThat(result.id().orElseThrow().size()).isEqualTo(KEYS - 1);
    assertThat(temporaryFiles()).isEmpty();
  }

  @Test
  void storesNothingIfOneFileCannotBePrepared() throws Exception {
    var unused = store(folder).applyAll(updates(1), "test");
    ConfigFiles failing =
        new ConfigFiles(folder, Updates.files(), OptionalInt.empty()) {
          @Override
          ConfigFiles within(FileTransaction open) {
            ConfigFiles deferred = super.within(open);
            return new ConfigFiles(folder, Updates.files(), OptionalInt.empty()) {
              @Override
              void writeRecord(Key key, KeyHistoryFile record) {
                deferred.writeRecord(key, record);
              }

              @Override
              void writeFile(Key key, byte[] bytes, String access) {
                if (key.name().equals("k9")) {
                  throw new StoreException(
                      "cannot write", file(key), new IOException("No space left on device"));
                }
                deferred.writeFile(key, bytes, access);
              }
            };
          }
        };
    assertThat(store(failing, Duration.ofSeconds(5), 1000).applyAll(updates(2), "test"))
        .allMatch(result -> result.result() == Result.FAILED);
    assertThat(rendered()).containsExactly(updates(1).get(0).content().orElseThrow());
    assertThat(temporaryFiles()).isEmpty();
  }

  /** Commits a set, performs some of its renames, and then stops like a machine without power. */
  private void crashAfter(int renames, List<Update> updates) throws IOException {
    ConfigFiles crashing =
        new ConfigFiles(folder, Updates.files(), OptionalInt.empty()) {
          @Override
          Map<Path, StoreException> completeTransaction() {
            throw new AssertionError("crash");
          }
        };
    assertThatThrownBy(() -> store(crashing, Duration.ofSeconds(5), 1000).applyAll(updates, "test"))
        .hasMessage("crash");
    for (String line : Files.readAllLines(journal()).subList(0, renames)) {
      Path target = folder.resolve(line.split("\t", -1)[1]);
      Files.move(
          target.resolveSibling(line.split("\t", -1)[0]), target, StandardCopyOption.ATOMIC_MOVE);
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2, 21, 2 * KEYS})
  void aTemplateCompletesASetThatACrashHasInterrupted(int renames) throws Exception {
    var unused = store(folder).applyAll(updates(1), "test");
    crashAfter(renames, updates(2));
    assertThat(rendered()).containsExactly(updates(2).get(0).content().orElseThrow());
    assertThat(store(folder).states(PRODUCT).values())
        .allMatch(state -> state.drift().isEmpty() && state.version().orElseThrow().number() == 2);
    assertThat(journal()).isEmptyFile();
    assertThat(temporaryFiles()).isEmpty();
  }

  @Test
  void aLaterWriteIsNotOverwrittenByTheInterruptedSet() throws Exception {
    crashAfter(3, updates(1));
    Update later = update(PRODUCT, "k19", 2, "later");
    assertThat(store(folder).apply(later, "event").changed()).isTrue();
    assertThat(rendered()).hasSize(2);
    assertThat(later.key().file(folder)).hasBinaryContent(later.fileBytes());
  }

  @Test
  void theIndexCompletesASetThatACrashHasInterrupted() throws Exception {
    crashAfter(5, updates(1));
    try (ConfigIndex index = new ConfigIndex(store(folder).facade(), Clock.systemUTC())) {
      assertThat(index.refresh(Set.of(PRODUCT)).changes()).hasSize(KEYS);
    }
  }

  @Test
  void aJournalCannotNameFilesOutsideTheDirectory() throws Exception {
    Path outside = Files.writeString(folder.resolve("outside"), "kept");
    Path conf = Files.createDirectories(folder.resolve("conf/.serf-handler")).getParent();
    Files.createDirectory(conf.resolve("shop"));
    Files.writeString(
        conf.resolve(".serf-handler/change-set"),
        "\t../outside\n\tshop/../../outside\n\t" + outside + "\n");
    assertThat(store(conf).apply(update(1, "a"), "event").changed()).isTrue();
    assertThat(outside).hasContent("kept");
  }

  @Test
  void readersNeverSeeAPartOfTheSetsThatAnotherThreadStores() throws Exception {
    LocalStore store = store(folder);
    var unused = store.applyAll(updates(1), "test");
    CompletableFuture<Void> writer =
        CompletableFuture.runAsync(() -> {
          try {
            for (int version = 2; version <= 15; version++) {
              assertThat(store.applyAll(updates(version), "test")).allMatch(UpdateResult::changed);
            }
          } catch (InterruptedException e) {
            throw new IllegalStateException(e);
          }
        });
    try (ConfigIndex index = new ConfigIndex(store.facade(), Clock.systemUTC())) {
      do {
        assertThat(rendered()).hasSize(1);
        var ignored = index.refresh(Set.of(PRODUCT));
        assertThat(
                index.keys(PRODUCT).values().stream()
                    .map(state -> state.version().orElseThrow())
                    .distinct())
            .hasSize(1);
      } while (!writer.isDone());
    }
    writer.get();
  }

  @Test
  void keepsLargeValuesInAFileWithoutAName() throws Exception {
    List<Update> large =
        IntStream.range(0, 5)
            .mapToObj(i -> update(PRODUCT, "k" + i, 1, i + "x".repeat(200_000)))
            .toList();
    try (ChangeSet set = new ChangeSet(store(folder))) {
      large.forEach(set::add);
      assertThat(set).containsExactlyElementsOf(large);
      assertThat(folder.resolve(".serf-handler")).isEmptyDirectory();
    }
  }

  @Test
  void countsPendingKeysTowardsTheLimit() throws Exception {
    List<String> notices = new ArrayList<>();
    ConfigFiles files = new ConfigFiles(folder, Updates.files(), OptionalInt.empty());
    LocalStore small =
        new LocalStore(
            files,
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
