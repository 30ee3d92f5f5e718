package io.github.serfhandler.network.api.kv;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class KeyIndexesTest {
  private static final Instant NOW = Instant.parse("2027-01-01T00:00:00Z");

  @TempDir Path folder;

  private KeyIndexes start(Instant now) {
    FileStore files = new FileStore(Clock.systemUTC(), notice -> {});
    return new KeyIndexes(
        new StateFile(files, folder, KeyIndexes.FILE, System.getLogger("test")), now);
  }

  @ParameterizedTest
  @ValueSource(strings = {"1970-01-01T00:00:00Z", "2027-01-01T00:00:00Z", "2199-01-01T00:00:00Z"})
  void continuesAfterTheLastIndexWhateverTheClockSays(Instant now) {
    KeyIndexes before = start(NOW);
    long last = before.first() + 1_000_000;
    before.reserve(before.first());
    before.reserve(last);
    assertThat(start(now).first()).isBetween(last + 1, last + 10_000);
  }

  @Test
  void startsAgainBeforeTheIndexesOverflow() {
    start(NOW).reserve(Integer.MAX_VALUE - 2000);
    assertThat(start(NOW).first()).isBetween(1L, 1L << 30);
  }
}
