package io.github.serfhandler.app.log;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Scheduler;
import java.io.IOException;
import java.io.OutputStream;
import java.lang.System.Logger.Level;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
class BackgroundLogTest {
  private final CountDownLatch writing = new CountDownLatch(1);
  private final CompletableFuture<Boolean> reader = new CompletableFuture<>();
  private final List<String> lines = new CopyOnWriteArrayList<>();
  private final AtomicLong now = new AtomicLong();
  private final BackgroundLog log =
      new BackgroundLog(new Scheduler(Clock.systemUTC(), now::get), new FullPipe());

  private final class FullPipe extends OutputStream {
    @Override
    public void write(int oneByte) {
      write(new byte[] {(byte) oneByte}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int offset, int length) {
      writing.countDown();
      assertThat(reader.join()).isTrue();
      lines.add(new String(bytes, offset, length, UTF_8).strip());
    }
  }

  private void log(String line) throws IOException {
    log.write((line + "\n").getBytes(UTF_8));
  }

  @Test
  void dropsAndCountsTheLinesThatDoNotFitWhileTheLogIsNotRead() throws Exception {
    log("first");
    writing.await();
    String half = "x".repeat(BackgroundLog.MAX_BYTES / 2 - 1);
    for (String line : List.of(half, half, "third", "fourth")) {
      log(line);
    }
    assertThat(log.problems()).isEmpty();
    now.set(Duration.ofSeconds(8).toNanos());
    assertThat(log.problems()).map(Problem::code).containsExactly(ProblemCode.LOG_STALLED);

    reader.complete(true);
    await().until(() -> lines.size() == 4);
    log("last");
    await().until(() -> lines.size() == 5);

    assertThat(lines).hasSize(5).startsWith("first", half, half).endsWith("last");
    assertThat(lines.get(3)).contains("2 log lines were dropped");
    assertThat(log.problems()).isEmpty();
  }

  @Test
  void writesNothingAfterTheLastEntry() throws IOException {
    OutputStream before = StderrLoggerFinder.target;
    System.Logger logger = new StderrLogger("test");
    StderrLoggerFinder.redirect(log);
    try {
      log("queued");
      log.endWith(() -> logger.log(Level.ERROR, "last"));
      log("from a thread that is still running");
      reader.complete(true);
      await().until(() -> lines.size() >= 2);
      log.close();
      logger.log(Level.ERROR, "after the log was closed");
    } finally {
      StderrLoggerFinder.redirect(before);
    }

    assertThat(lines).hasSize(2).startsWith("queued");
    assertThat(lines.get(1)).endsWith("last");
  }
}
