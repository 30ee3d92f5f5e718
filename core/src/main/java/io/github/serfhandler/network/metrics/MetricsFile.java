package io.github.serfhandler.network.metrics;

import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.Tracked;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.LongSupplier;

/**
 * Writes the metrics to a file for the textfile collector of node_exporter. Confined to one thread.
 * The file is kept when serf-handler exits; its timestamps show its age.
 */
public final class MetricsFile {
  private static final Duration INTERVAL = Duration.ofSeconds(15);

  private final Path file;
  private final Metrics metrics;
  private final FileStore store;
  private final LongSupplier nanoTime;
  private final Logger log;
  private long next;
  private final Tracked<String> problem = new Tracked<>("");

  /**
   * Creates a writer without writing the file yet.
   *
   * @param nanoTime a monotonic clock in nanoseconds
   */
  public MetricsFile(
      Path file, Metrics metrics, FileStore store, LongSupplier nanoTime, Logger log) {
    this.file = file;
    this.metrics = metrics;
    this.store = store;
    this.nanoTime = nanoTime;
    this.log = log;
    this.next = nanoTime.getAsLong();
  }

  /**
   * Writes the file if the last attempt was at least 15 seconds ago. This is a task of {@link
   * Reactions}.
   */
  public void update() {
    long now = nanoTime.getAsLong();
    if (!Reactions.isDue(next - now)) {
      return;
    }
    next = now + INTERVAL.toNanos();
    Reactions.pollIn(INTERVAL);
    try {
      var unused = store.write(file, metrics.textForNodeExporter());
      problem.set("");
    } catch (StoreException e) {
      String text = String.valueOf(e.getMessage());
      log.log(text.equals(problem.get()) ? Level.DEBUG : Level.WARNING, text);
      problem.set(text);
    }
  }

  /** Returns a warning if the last write has failed. Thread-safe. */
  public List<Problem> problems() {
    String reason = problem.get();
    return reason.isEmpty()
        ? List.of()
        : List.of(
            Problem.warning(ProblemCode.METRICS_FILE_OUTDATED, "the metrics file is out of date")
                .because(reason));
  }

  public Input problemChanges() {
    return problem;
  }
}
