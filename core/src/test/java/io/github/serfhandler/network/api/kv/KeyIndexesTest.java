package io.github.serfhandler.network.api.kv;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.network.api.kv.KeyTable.Pair;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class KeyIndexesTest {
  private static final Instant NOW = Instant.parse("2027-01-01T00:00:00Z");

  @TempDir Path folder;

  private KeyIndexes start(Instant now) {
    FileStore files = new FileStore(Clock.systemUTC(), notice -> {});
    return new KeyIndexes(files, folder, now, System.getLogger("test"));
  }

  private static Pair pair(int number, boolean isOwn) {
    return new Pair(
        new Key("shop", "db"), Optional.of(Version.of(number, JsonObject.EMPTY)), isOwn);
  }

  private void saveAsAnEarlierRelease(long reserved) throws IOException {
    Files.writeString(
        folder.resolve(StateFile.FOLDER).resolve(KeyIndexes.FILE),
        "{\"reserved\": " + reserved + "}");
  }

  @ParameterizedTest
  @ValueSource(strings = {"1970-01-01T00:00:00Z", "2027-01-01T00:00:00Z", "2199-01-01T00:00:00Z"})
  void continuesAfterAnEarlierReleaseWhateverTheClockSays(Instant now) throws IOException {
    Map<String, Pair> pairs = Map.of("a", pair(1, true));
    long last = start(NOW).update(pairs).last() + 1_000_000;
    saveAsAnEarlierRelease(last);
    assertThat(start(now).update(pairs).find("a").orElseThrow().modified())
        .isBetween(last + 1, last + 10_000);
  }

  @ParameterizedTest
  @ValueSource(strings = {KeyIndexes.FILE, "key-table.json"})
  void noIndexFallsIfOneFileIsLost(String name) throws IOException {
    long last = start(NOW).update(Map.of("a", pair(1, true))).last();
    Files.delete(folder.resolve(StateFile.FOLDER).resolve(name));
    assertThat(start(Instant.EPOCH).update(Map.of()).floor()).isGreaterThan(last);
  }

  @Test
  void startsAgainBeforeTheIndexesOverflow() throws IOException {
    KeyTable unused = start(NOW).update(Map.of());
    saveAsAnEarlierRelease(Integer.MAX_VALUE - 2000);
    assertThat(start(NOW).update(Map.of()).last()).isBetween(1L, 1L << 30);
  }

  /** With many other keys, the changes go to the journal. */
  @ParameterizedTest
  @ValueSource(ints = {0, 300})
  @Tag("slow")
  void anIndexRisesExactlyWhenTheResponseChanges(int others) {
    Random random = new Random(others);
    List<String> names = List.of("a", "a/", "a/b", "a/c", "ab", "a/\uffffx", "b");
    Map<String, Pair> pairs = new HashMap<>();
    IntStream.range(0, others).forEach(i -> pairs.put("other/" + i, pair(1, true)));
    KeyIndexes indexes = start(NOW);
    KeyTable before = indexes.update(pairs);
    for (int step = 0; step < 300; step++) {
      if (random.nextInt(10) == 0) {
        indexes = start(NOW);
      }
      String changed = names.get(random.nextInt(names.size()));
      if (random.nextInt(3) == 0) {
        pairs.remove(changed);
      } else {
        pairs.put(changed, pair(random.nextInt(3), !changed.endsWith("b")));
      }
      KeyTable now = indexes.update(pairs);
      for (String name : names) {
        for (int kind = 0; kind < 4; kind++) {
          KeySelection selection = new KeySelection(name, kind < 2, kind % 2 == 0);
          boolean isSame = now.items(selection).equals(before.items(selection));
          assertThat(isSame || selection.contains(changed)).isTrue();
          assertThat(Long.signum(now.index(selection) - before.index(selection)))
              .as("%s in step %d", selection, step)
              .isEqualTo(isSame ? 0 : 1);
        }
      }
      before = now;
    }
  }

  @Test
  void forgetsOldDeletionsWithoutLoweringAnIndex() {
    KeyIndexes indexes = start(NOW);
    Map<String, Pair> pairs = new HashMap<>();
    IntStream.range(0, KeyTable.MAX_DELETED + 1).forEach(i -> pairs.put("a/" + i, pair(1, true)));
    KeySelection tree = new KeySelection("a/", /* isPrefix= */ true, /* seesAll= */ true);
    long before = indexes.update(pairs).index(tree);
    assertThat(indexes.update(Map.of()).rows()).isEmpty();
    assertThat(start(NOW).update(Map.of()).index(tree)).isEqualTo(before + 1);
  }
}
