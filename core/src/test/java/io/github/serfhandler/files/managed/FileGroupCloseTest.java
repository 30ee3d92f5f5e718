package io.github.serfhandler.files.managed;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.exec.Program;
import io.github.serfhandler.exec.ProgramResult;
import io.github.serfhandler.exec.ProgramRunner;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.TextRenderer;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.testing.RecordingLog;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FileGroupCloseTest {
  @TempDir Path folder;

  @Test
  void theReloadStaysPendingIfClosedDuringTheCheck() throws IOException, InterruptedException {
    RecordingLog log = new RecordingLog();
    Path file = folder.resolve("a.cfg");
    FileSpec spec =
        TextRenderer.file(file)
            .check(TextRenderer.program("judge", "{}"))
            .reload(TextRenderer.program("control", "reload"))
            .build();
    WorkerThread worker = Scheduler.SYSTEM.worker(Activity.FILES);
    FileGroup.Context context =
        new FileGroup.Context(
            new FileStore(Clock.systemUTC(), notice -> {}),
            folder.resolve(".serf-handler"),
            Scheduler.SYSTEM,
            new ProgramRunner() {
              @Override
              public ProgramResult run(Program program, byte[] input) {
                worker.close(); // The interrupt is too late for the check.
                return FileGroupFixture.exited(0);
              }
            },
            log::log,
            false,
            FileGroup.Context.twoBuffers(),
            new FileGroups(Scheduler.SYSTEM));
    FileGroup group = new FileGroup(List.of(spec), null, context, worker);
    group.offer(TextRenderer.snapshot("one"));
    worker.start(group::step, log);
    worker.join(Duration.ofSeconds(60));
    assertThat(file).hasContent("one");
    assertThat(log.visibleLines()).containsExactly("INFO updated a.cfg");
    assertThat(group.status().reloadPending()).isTrue();
    try (Stream<Path> own = Files.list(folder.resolve(".serf-handler"))) {
      assertThat(own.map(path -> String.valueOf(path.getFileName())))
          .filteredOn(name -> !name.equals("written"))
          .singleElement()
          .asString()
          .startsWith("reload-files-");
    }
  }
}
