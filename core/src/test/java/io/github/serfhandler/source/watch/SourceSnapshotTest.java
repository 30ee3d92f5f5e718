package io.github.serfhandler.source.watch;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.source.SourceListing;
import io.github.serfhandler.testing.Damage;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Clock;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SourceSnapshotTest {
  private static final SourceListing LISTING = new SourceListing("one", 5, true);

  @TempDir Path folder;

  private Path file;
  private SourceSnapshot snapshot;

  @BeforeEach
  void create() {
    file = folder.resolve("etcd.json");
    snapshot = restarted();
    snapshot.listed(LISTING);
  }

  private SourceSnapshot restarted() {
    FileStore store = new FileStore(Clock.systemUTC(), warning -> {});
    SourceSnapshot next = new SourceSnapshot("etcd /PRODUCT/KEY", store, file, 2000);
    assertThat(next.load()).isEmpty();
    return next;
  }

  private static Key key(int number) {
    return new Key("shop", "k" + number);
  }

  @Test
  @Tag("slow")
  void knowsItsKeysAfterARestart() {
    Random random = new Random(1);
    Set<Key> keys = new HashSet<>();
    for (int i = 0; i < 2000; i++) {
      Key key = key(random.nextInt(500));
      if (random.nextInt(3) > 0) {
        snapshot.put(key, SourceValue.UNKNOWN);
        keys.add(key);
      } else {
        snapshot.remove(key);
        keys.remove(key);
      }
      snapshot.save();
      if (i % 50 == 0) {
        snapshot = restarted();
        assertThat(snapshot.keys()).isEqualTo(keys);
      }
    }
  }

  @Test
  @Tag("slow")
  void aNewKeyDoesNotWriteAllKeys() throws IOException {
    for (int i = 0; i < 1000; i++) {
      snapshot.put(key(i), SourceValue.UNKNOWN);
    }
    snapshot.save();
    byte[] before = Files.readAllBytes(file);
    for (int i = 1000; i < 1000 + SourceSnapshot.MAX_CHANGES; i++) {
      snapshot.put(key(i), SourceValue.UNKNOWN);
      snapshot.save();
    }
    assertThat(file).hasBinaryContent(before);
    snapshot.remove(key(1));
    snapshot.save();
    assertThat(file).content().contains("k1000").doesNotContain("\"shop/k1\"");
  }

  @Test
  void ignoresChangesOfAnotherFile() throws IOException {
    snapshot.put(key(1), SourceValue.UNKNOWN);
    snapshot.save();
    snapshot.put(key(2), SourceValue.UNKNOWN);
    snapshot.save();
    Path changes = folder.resolve("etcd.json.changes");
    Path old = Files.copy(changes, folder.resolve("old"));
    snapshot.retain(key(2));
    snapshot.save();
    Files.copy(old, changes, StandardCopyOption.REPLACE_EXISTING);
    snapshot = restarted();
    assertThat(snapshot.keys()).containsExactly(key(1));
    assertThat(snapshot.retained()).containsExactly(key(2));
  }

  @Test
  void readsAFileWithoutChanges() throws IOException {
    Files.writeString(
        file,
        "{\"source\":\"etcd /PRODUCT/KEY\",\"lineage\":\"one\",\"revision\":7,"
            + "\"keys\":[\"shop/db\"],\"retained\":[\"shop/old\"]}\n");
    snapshot = restarted();
    assertThat(snapshot.keys()).containsExactly(new Key("shop", "db"));
    snapshot.put(key(1), SourceValue.UNKNOWN);
    snapshot.save();
    assertThat(restarted().keys()).hasSize(2);
    assertThat(restarted().retained()).hasSize(1);
  }

  /** The file was written by commit 67d2ff01 while it watched two etcd prefixes. */
  @Test
  void noticesWhatWasDeletedSinceTheFirstFormat() throws IOException {
    try (InputStream saved = getClass().getResourceAsStream("first-etcd.json")) {
      Files.write(file, Objects.requireNonNull(saved).readAllBytes());
    }
    snapshot = restarted();
    assertThat(snapshot.keys()).hasSize(4).contains(new Key("shop", "only"));
    snapshot.save();
    assertThat(file).content().contains("retained");
    assertThat(snapshot.isDifferentStore(new SourceListing("cluster 1", 9, true))).isTrue();
    SourceListing listing = new SourceListing("cluster 1", 10, true);
    assertThat(snapshot.isDifferentStore(listing)).isFalse();
    snapshot.listed(listing);
    snapshot.save();
    assertThat(restarted().keys()).hasSize(4);
    assertThat(restarted().isDifferentStore(new SourceListing("cluster 2", 11, true))).isTrue();
  }

  @Test
  void hasRoomForKnownKeysOnly() {
    for (int i = 0; i < 2000; i++) {
      assertThat(snapshot.hasRoom(key(i))).isTrue();
      snapshot.put(key(i), SourceValue.UNKNOWN);
    }
    assertThat(snapshot.hasRoom(key(2000))).isFalse();
    assertThat(snapshot.hasRoom(key(7))).isTrue();
  }

  @Test
  void aDamagedFileIsIntactOrReported() throws Exception {
    file = folder.resolve(".serf-handler/watch/etcd.json");
    snapshot = restarted();
    snapshot.listed(LISTING);
    for (int i = 0; i < 3; i++) {
      snapshot.addIfMissing(key(i));
      snapshot.save();
    }
    FileStore store = new FileStore(Clock.systemUTC(), warning -> {});
    for (String name : List.of("watch/etcd.json", "watch/etcd.json.changes")) {
      Damage.assertIntactOrReported(
          folder,
          name,
          () -> {
            SourceSnapshot next = new SourceSnapshot("etcd /PRODUCT/KEY", store, file, 2000);
            return List.of(next.load(), next.keys(), next.revision());
          });
    }
  }
}
