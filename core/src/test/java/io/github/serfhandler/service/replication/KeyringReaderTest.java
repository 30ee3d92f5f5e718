package io.github.serfhandler.service.replication;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.membership.Keyring;
import io.github.serfhandler.membership.KeyringFile;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.Scheduler;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class KeyringReaderTest {
  @Test
  void readsTheFileOnlyWhenItChanges(@TempDir Path folder) throws IOException {
    Keyring old = Keyring.generate();
    Keyring next = Keyring.generate();
    Path path = Files.writeString(folder.resolve("keyring"), old.json());
    KeyringFile file = KeyringFile.open(path);
    AtomicInteger reads = new AtomicInteger();
    Supplier<List<byte[]>> keys =
        () -> {
          reads.incrementAndGet();
          return file.current().decoded();
        };
    try (KeyringReader reader =
        new KeyringReader(Scheduler.SYSTEM, keys, System.getLogger("test"))) {
      assertThat(reader.read(Duration.ofMinutes(1))).containsExactly(old.primary());
      assertThat(reader.cached()).containsExactly(old.primary());
      assertThat(reads).hasValue(1);

      Files.writeString(path, next.json());

      await()
          .atMost(Reactions.COMPARISON.dividedBy(2))
          .untilAsserted(() -> assertThat(reader.cached()).containsExactly(next.primary()));
    }
  }
}
