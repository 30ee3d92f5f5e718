package io.github.serfhandler.files.managed;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.TextRenderer;
import io.github.serfhandler.render.Renderer;
import io.github.serfhandler.testing.RecordingLog;
import io.github.serfhandler.util.Utf8Buffer;
import java.lang.System.Logger.Level;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a template, disk or network share that hangs does not block other files. */
@Timeout(value = 60, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class SlowFileTest {
  @TempDir Path folder;
  private final RecordingLog log = new RecordingLog();
  private final FileStore store = new FileStore(Clock.systemUTC(), notice -> {});

  /** A renderer that runs a callback before it renders. */
  private record Slow(Runnable before) implements Renderer {
    @Override
    public String fileName() {
      return "slow";
    }

    @Override
    public void render(Snapshot snapshot, Utf8Buffer out) {
      before.run();
      out.ascii(snapshot.self());
    }
  }

  private FileSpec file(String name, Renderer renderer) {
    return FileSpec.of(folder.resolve(name), renderer).build();
  }

  @Test
  void delaysNoOtherFileAndNoSnapshot() throws Exception {
    CountDownLatch answers = new CountDownLatch(1);
    Slow hanging = new Slow(() -> waitFor(answers));
    List<FileSpec> files =
        List.of(file("a", hanging), file("b", new Slow(() -> {})), file("c", hanging));
    try (ManagedFiles managed = FilesWithoutRules.start(files, store, folder, log)) {
      for (String text : List.of("one", "two", "three")) {
        managed.offer(TextRenderer.snapshot(text));
        await().until(() -> Files.readString(folder.resolve("b")).equals(text));
      }
      assertThat(managed.progress().reason()).isEqualTo("updating a");
      assertThat(folder.resolve("a")).doesNotExist();
      answers.countDown();
      await().until(() -> managed.progress().isDone());
      assertThat(folder.resolve("a")).hasContent("three");
      assertThat(folder.resolve("c")).hasContent("three");
    }
  }

  /**
   * Commands wait on the same progress report, so they would otherwise run before the file contains
   * the change.
   */
  @Test
  void aFileIsNotDoneIfItsRenderingBeginsWhileItsProgressIsRead() {
    TextRenderer text = new TextRenderer(Set.of("shop/db"));
    CountDownLatch begun = new CountDownLatch(1);
    CountDownLatch answered = new CountDownLatch(1);
    AtomicReference<Runnable> whenAsked = new AtomicReference<>(() -> {});
    Thread asker = Thread.currentThread();
    Renderer renderer =
        new Renderer() {
          @Override
          public String fileName() {
            return "a";
          }

          @Override
          public Set<String> configuration() {
            return text.configuration();
          }

          @Override
          public boolean isStale() {
            if (Thread.currentThread().equals(asker)) {
              whenAsked.get().run();
            }
            return text.isStale();
          }

          @Override
          public void render(Snapshot snapshot, Utf8Buffer out) {
            text.render(snapshot, out);
            if (text.rendered == 2) {
              begun.countDown();
              waitFor(answered);
            }
          }
        };
    try (ManagedFiles managed =
        FilesWithoutRules.start(List.of(file("a", renderer)), store, folder, log)) {
      managed.offer(TextRenderer.snapshot("one"));
      await()
          .until(() -> Files.exists(folder.resolve("a")) && managed.progress("shop/db").isDone());
      await().until(() -> managed.status().get(0).counters().updates() == 1);
      text.stale = true;
      whenAsked.set(() -> {
        managed.configurationChanged("shop/db");
        waitFor(begun);
      });
      assertThat(managed.progress("shop/db")).isEqualTo(Progress.inProgress("updating a"));
      answered.countDown();
    }
  }

  private static void waitFor(CountDownLatch latch) {
    try {
      latch.await();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** A handler that runs next must find the files up to date. */
  @Test
  void writesQuickFilesBeforeAnythingElseSeesTheSnapshot() {
    List<FileSpec> files = List.of(file("a", new Slow(() -> {})), file("b", new Slow(() -> {})));
    try (ManagedFiles managed = FilesWithoutRules.start(files, store, folder, log)) {
      // The first snapshot is slow because classes are loaded.
      managed.offer(TextRenderer.snapshot("first"));
      await().until(() -> managed.progress().isDone());
      for (int i = 0; i < 20; i++) {
        managed.offer(TextRenderer.snapshot("text" + i));
        assertThat(folder.resolve("a")).hasContent("text" + i);
        assertThat(folder.resolve("b")).hasContent("text" + i);
      }
    }
  }

  @Test
  void closingEndsASlowTemplate() {
    CountDownLatch begun = new CountDownLatch(1);
    Slow endless =
        new Slow(() -> {
          begun.countDown();
          while (!Thread.currentThread().isInterrupted()) {
            Thread.onSpinWait();
          }
        });
    try (ManagedFiles managed =
        FilesWithoutRules.start(List.of(file("a", endless)), store, folder, log)) {
      managed.offer(TextRenderer.snapshot("one"));
      await().until(() -> begun.getCount() == 0);
    }
    assertThat(Thread.getAllStackTraces().keySet()).noneMatch(t -> t.getName().equals("files-a"));
    assertThat(log.lines(Level.ERROR)).isEmpty();
  }

  @Test
  void warnsOnceOfADiskThatDoesNotRespond() {
    FileGroupFixture[] fixture = new FileGroupFixture[1];
    Slow slow =
        new Slow(() -> {
          fixture[0].group.reportHanging();
          fixture[0].now += Duration.ofSeconds(31).toNanos();
          fixture[0].group.reportHanging();
          fixture[0].group.reportHanging();
        });
    fixture[0] = new FileGroupFixture(folder, file("a", slow));
    fixture[0].offer("one");
    assertThat(fixture[0].log.lines(Level.WARNING))
        .singleElement()
        .asString()
        .contains("writing a takes longer than 30 s: its disk or network share does not respond");
  }
}
