package io.github.serfhandler.config;

import static io.github.serfhandler.config.Updates.update;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.config.TombstoneArchive.Deletion;
import io.github.serfhandler.config.UpdateResult.Result;
import io.github.serfhandler.util.FileFingerprint;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the archiving of tombstones on a node that holds at most 20 keys, while one key is created
 * and deleted every minute.
 */
class TombstoneArchiveTest {
  private static final String SIGNATURE = "s".repeat(SignatureFormat.LENGTH);

  @TempDir Path folder;

  private final List<String> notices = new ArrayList<>();
  private long minute;

  private LocalStore store() {
    Clock clock = Clock.fixed(Instant.ofEpochSecond(60 * minute), ZoneOffset.UTC);
    return new LocalStore(
        Updates.configFiles(folder), Duration.ofSeconds(5), 20, clock, 10, notices::add);
  }

  private static Key key(int number) {
    return new Key("branches", "b" + number);
  }

  /** Creates and deletes {@code count} keys. */
  private void use(int count) throws Exception {
    for (int i = 0; i < count; i++) {
      minute++;
      Update update = update("branches", "b" + minute, 1, "x");
      assertThat(store().apply(update, "test").changed()).isTrue();
      Update deletion = Update.ofDeletion(key((int) minute), 2);
      Update signed = minute % 2 == 0 ? deletion : deletion.withSignature(Optional.of(SIGNATURE));
      assertThat(store().apply(signed, "test").changed()).isTrue();
    }
  }

  @Test
  @Tag("slow")
  void aNewKeyIsAcceptedHoweverManyWereDeleted() throws Exception {
    store().apply(update("shop", "db", 1, "x"), "test");
    use(100);
    assertThat(store().states("branches")).hasSizeBetween(15, 20).containsKey("b100");
    assertThat(store().states("shop")).containsOnlyKeys("db");
    assertThat(notices).isEmpty();
  }

  @Test
  @Tag("slow")
  void anOldUpdateDoesNotBringAKeyBack() throws Exception {
    use(100);
    assertThat(store().state(key(3)).newest()).isEmpty();
    assertThat(store().newest(key(3))).contains(Version.ofDeletion(2));
    UpdateResult result = store().apply(update("branches", "b3", 1, "old"), "test");
    assertThat(result.result()).isEqualTo(Result.OLDER_OR_EQUAL);
    assertThat(result.stored()).isEqualTo(Version.ofDeletion(2));
    assertThat(folder.resolve("branches/b3.json")).doesNotExist();
    // The tombstone has a history file again, so that anti-entropy repairs the node that sent the
    // old update.
    Entry deletion = store().state(key(3)).newest().orElseThrow();
    assertThat(deletion.version()).isEqualTo(Version.ofDeletion(2));
    assertThat(deletion.signature()).contains(SIGNATURE);
    assertThat(store().state(key(4)).newest()).isEmpty();
  }

  @Test
  @Tag("slow")
  void aNewerUpdateCreatesTheKeyAgain() throws Exception {
    use(100);
    assertThat(store().apply(update("branches", "b3", 3, "new"), "test").changed()).isTrue();
    assertThat(folder.resolve("branches/b3.json")).content().contains("new");
    assertThat(store().apply(Update.ofDeletion(key(3), 4), "test").changed()).isTrue();
    use(100);
    assertThat(store().newest(key(3))).contains(Version.ofDeletion(4));
  }

  @Test
  @Tag("slow")
  void theSameDeletionNeedsNoRecord() throws Exception {
    use(100);
    assertThat(store().apply(Update.ofDeletion(key(3), 2), "test").result())
        .isEqualTo(Result.OLDER_OR_EQUAL);
    assertThat(store().state(key(3)).newest()).isEmpty();
  }

  @Test
  void archivesOnlyDeletionsOnRequest() throws Exception {
    use(3);
    store().apply(update("branches", "live", 1, "x"), "test");
    assertThat(store().archivesDeletions()).isFalse();
    store().archive("branches", List.of("b1", "b2", "live", "none"));
    assertThat(store().archivesDeletions()).isTrue();
    assertThat(store().states("branches")).containsOnlyKeys("b3", "live");
    assertThat(store().newest(key(1))).contains(Version.ofDeletion(2));
  }

  @Test
  void saysThatTheLimitIsNearBeforeItRejects() throws Exception {
    assertThat(store().limit().warning()).isEmpty();
    for (int i = 0; i < 20; i++) {
      store().apply(update("branches", "k" + i, 1, "x"), "test");
    }
    assertThat(notices)
        .hasSize(4)
        .first()
        .asString()
        .startsWith(
            "this node stores 16 keys and will reject new keys at its limit of 20; delete unused keys");
    assertThat(store().limit().warning().orElse(""))
        .startsWith("this node stores 20 keys and will reject");
    for (int i = 0; i < 5; i++) {
      store().apply(Update.ofDeletion(new Key("branches", "k" + i), 2), "test");
    }
    assertThat(store().limit().warning()).isEmpty();
    notices.clear();
    use(10);
    assertThat(store().states("branches")).containsKeys("k5", "k19");
  }

  private static Deletion deletion(int number, long version) {
    Entry entry = new Entry(Version.ofDeletion(version), "t", "", Optional.empty(), 0);
    return new Deletion(key(number), entry);
  }

  @Test
  @Tag("slow")
  void theOldestGoWhenAFileIsFull() throws Exception {
    TombstoneArchive archive = new TombstoneArchive(Updates.files(), folder.resolve("a"), 1000);
    for (int first = 0; first < 5000; first += 100) {
      archive.add(IntStream.range(first, first + 100).mapToObj(i -> deletion(i, i)).toList());
    }
    assertThat(archive.find(key(4999)).orElseThrow().version().number()).isEqualTo(4999);
    assertThat(archive.find(key(0))).isEmpty();
    try (Stream<Path> files = Files.list(folder.resolve("a"))) {
      assertThat(files.map(FileFingerprint::of)).allMatch(file -> file.size() <= 1000).hasSize(64);
    }
  }

  @Test
  void aDamagedLineConcernsNoOther() throws Exception {
    TombstoneArchive archive = new TombstoneArchive(Updates.files(), folder.resolve("a"));
    archive.add(List.of(deletion(1, 7)));
    try (Stream<Path> files = Files.list(folder.resolve("a"))) {
      Path file = files.findFirst().orElseThrow();
      Files.writeString(
          file, "\n \nx\nbranches/b2 x t -\n" + Files.readString(file) + "branches/b");
    }
    assertThat(archive.find(key(1)).orElseThrow().version().number()).isEqualTo(7);
    assertThat(archive.find(key(2))).isEmpty();
  }
}
