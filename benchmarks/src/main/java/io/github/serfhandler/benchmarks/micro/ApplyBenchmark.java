package io.github.serfhandler.benchmarks.micro;

import io.github.serfhandler.config.ConfigStore;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateResult;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.util.Comparator;
import java.util.stream.Stream;
import org.openjdk.jmh.annotations.Benchmark;
import org.openjdk.jmh.annotations.Scope;
import org.openjdk.jmh.annotations.Setup;
import org.openjdk.jmh.annotations.State;
import org.openjdk.jmh.annotations.TearDown;

/**
 * Measures one configuration update of about 150 bytes: validation, writing the history file,
 * fsync, and the rename of its file.
 */
@State(Scope.Thread)
public class ApplyBenchmark {
  private static final int KEYS = 50;

  private Path folder = Path.of("");
  private LocalStore store = store(folder);
  private long version;

  private static LocalStore store(Path folder) {
    return new LocalStore(
        folder,
        new FileStore(Clock.systemUTC(), warning -> {}),
        Clock.systemUTC(),
        ConfigStore.DEFAULT_HISTORY,
        warning -> {});
  }

  /** Creates an empty folder. */
  @Setup
  public void prepare() throws IOException {
    folder = Files.createTempDirectory("apply");
    store = store(folder);
  }

  /** Deletes the folder. */
  @TearDown
  public void remove() throws IOException {
    try (Stream<Path> files = Files.walk(folder)) {
      for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
        Files.delete(file);
      }
    }
  }

  /** Applies a newer version. */
  @Benchmark
  public UpdateResult newer() throws InterruptedException {
    version++;
    return store.apply(update(version), "benchmark");
  }

  /** Ignores an older version. */
  @Benchmark
  public UpdateResult older() throws InterruptedException {
    if (version == 0) {
      version = 1;
      UpdateResult unused = store.apply(update(1_000_001), "benchmark");
    }
    return store.apply(update(1), "benchmark");
  }

  private static Update update(long version) {
    JsonObject content =
        JsonObject.builder()
            .put("user", "user" + version)
            .put("password", "not-a-secret-" + version)
            .put("url", "jdbc:postgresql://db.example.org:5432/name")
            .put("pool", 10)
            .build();
    return Update.of(new Key("product1", "key-" + (version % KEYS)), version, content);
  }
}
