package io.github.serfhandler.util;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CpuShortageTest {
  @Test
  void comparesTheTimesSinceTheLastSample(@TempDir Path folder) throws IOException {
    Path file = folder.resolve("schedstat");
    AtomicLong now = new AtomicLong();
    CpuShortage shortage =
        new CpuShortage(file, () -> now.addAndGet(Duration.ofSeconds(3).toNanos()));
    assertThat(shortage.getAsBoolean()).as("without statistics").isFalse();
    List<Boolean> found = new ArrayList<>();
    for (String sample : List.of("1000 10 1", "1100 900 2", "1200 950 3")) {
      Files.writeString(file, sample);
      found.add(shortage.getAsBoolean());
    }
    assertThat(found).containsExactly(false, true, false);
  }
}
