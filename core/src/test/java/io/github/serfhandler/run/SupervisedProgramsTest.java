package io.github.serfhandler.run;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testing.RecordingLog;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SupervisedProgramsTest {
  @TempDir Path conf;

  private final FileStore store = new FileStore(Clock.systemUTC(), warning -> {});
  private SupervisedPrograms programs;

  @BeforeEach
  void start() throws IOException {
    Files.createDirectories(conf.resolve(StateFile.FOLDER).resolve(Report.FOLDER));
    programs = new SupervisedPrograms(Scheduler.SYSTEM, conf, store, new RecordingLog());
    programs.offer(Snapshot.of(View.EMPTY));
  }

  private Set<String> rollingKeys() {
    return NodeInfo.read(store, conf).orElseThrow().rollingKeys();
  }

  @Test
  void writesARollingKeyBeforeItReturns() {
    programs.setRolling(List.of("shop/db"), true);
    assertThat(rollingKeys()).containsExactly("shop/db");
    programs.setRolling(List.of("shop/db"), false);
    assertThat(rollingKeys()).isEmpty();
  }

  @Test
  void losesNoRollingKeyToAConcurrentWrite() {
    for (int count = 1; count <= 50; count++) {
      CompletableFuture<?> other = CompletableFuture.runAsync(programs::writeStatus);
      programs.setRolling(List.of("shop/key" + count), true);
      other.join();
      assertThat(rollingKeys()).hasSize(count);
    }
  }
}
