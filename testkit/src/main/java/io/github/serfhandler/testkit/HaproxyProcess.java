package io.github.serfhandler.testkit;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * A real HAProxy in master-worker mode with a configuration file of the test. Needs no root.
 * Thread-safe. Closing it ends all its processes; they also end when the JVM is killed.
 *
 * <p>Each wait has a timeout of two minutes, and then fails with an {@link AssertionError} that
 * shows the end of the log.
 */
public final class HaproxyProcess implements AutoCloseable {
  private static final String RELOADING = "Reloading HAProxy";
  private static final String LOADED = "Loading success.";
  private static final String FAILED = "Loading failure!";
  private static final Duration RELOAD_TIMEOUT = Duration.ofSeconds(10);

  private final Path haproxy;
  private final Path config;
  private final Path folder;
  private final ChildLog log;
  private final List<String> options;

  @GuardedBy("this")
  private @Nullable GuardedProcess process;

  private HaproxyProcess(Path config, Path folder, List<String> options) {
    this.options = options;
    this.haproxy = find();
    this.config = config;
    this.folder = folder;
    this.log = new ChildLog(folder.resolve("haproxy.log"), "haproxy", "haproxy");
  }

  /**
   * Starts HAProxy and waits until it listens.
   *
   * @param config its configuration file, read at each start and reload
   * @param folder an existing folder, for the log
   * @param options further arguments
   */
  public static HaproxyProcess start(Path config, Path folder, String... options) {
    HaproxyProcess haproxy = new HaproxyProcess(config, folder, List.of(options));
    haproxy.restart();
    return haproxy;
  }

  /**
   * Checks a configuration file. Returns HAProxy's error messages, or an empty text if it is valid.
   */
  public static String check(Path config) {
    try {
      String unused = ShortCommand.run(List.of(find().toString(), "-c", "-f", config.toString()));
      return "";
    } catch (IllegalStateException e) {
      return String.valueOf(e.getMessage());
    }
  }

  /** Returns the process id of the master. */
  public synchronized long pid() {
    return running().pid();
  }

  /**
   * Reloads the file and waits for the result. Returns whether HAProxy accepted the file.
   *
   * <p>Repeats the signal when there is no reaction: a master that has just started can miss it
   * (HAProxy 2.6, about one in a hundred under load).
   */
  public boolean reload() {
    int reloading = count(RELOADING);
    int loaded = count(LOADED);
    int failed = count(FAILED);
    long begin = System.nanoTime();
    AtomicInteger sent = new AtomicInteger();
    log.await(
        "haproxy to reload",
        () -> {
          if (count(RELOADING) == reloading
              && System.nanoTime() - begin >= sent.get() * RELOAD_TIMEOUT.toNanos()) {
            sent.incrementAndGet();
            signalReload();
          }
          return count(LOADED) > loaded || count(FAILED) > failed;
        });
    return count(LOADED) > loaded;
  }

  private synchronized void signalReload() {
    running().signal("USR2");
  }

  /** Kills the master with SIGKILL; its workers end too. */
  public synchronized void kill() {
    endProcess();
  }

  /** Starts HAProxy again. Kills it first if it is running. */
  public void restart() {
    int loaded = count(LOADED);
    synchronized (this) {
      endProcess();
      List<String> argv =
          new ArrayList<>(List.of(haproxy.toString(), "-W", "-f", config.toString()));
      argv.addAll(options);
      process = GuardedProcess.start(argv, folder, log.file());
    }
    log.await("haproxy to listen", () -> isLoaded(loaded));
  }

  /** Returns how often HAProxy has loaded its file since its first start. */
  public int loads() {
    return count(LOADED);
  }

  /** Returns all output since the first start. */
  public String log() {
    return log.text();
  }

  @Override
  public synchronized void close() {
    endProcess();
  }

  private boolean isLoaded(int before) {
    synchronized (this) {
      if (process == null || !process.isRunning()) {
        throw new AssertionError("haproxy ended at once; " + log.tail());
      }
    }
    return count(LOADED) > before;
  }

  private int count(String text) {
    return (int) log().lines().filter(line -> line.contains(text)).count();
  }

  @GuardedBy("this")
  private GuardedProcess running() {
    if (process == null || !process.isRunning()) {
      throw new IllegalStateException("haproxy does not run; " + log.tail());
    }
    return process;
  }

  @GuardedBy("this")
  private void endProcess() {
    if (process != null) {
      process.close();
      process = null;
    }
  }

  /** Returns the haproxy on the PATH, or else Debian's, which is only on root's PATH. */
  private static Path find() {
    Path usual = Path.of("/usr/sbin/haproxy");
    return Installed.find("haproxy").isEmpty() && Files.isExecutable(usual)
        ? usual
        : ShortCommand.find("haproxy", "apt-get install -y haproxy");
  }
}
