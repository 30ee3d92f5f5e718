package io.github.serfhandler.app.control;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.schedule.DiskAccess;
import io.github.serfhandler.service.tags.LocalTags;
import io.github.serfhandler.util.FileLock;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The daemon's exclusive lock on its configuration directory. Without it, two daemons with
 * different products would rewrite each other's files forever. Confined to one thread.
 *
 * <p>The lock file holds the process ID and a shutdown marker. A new daemon waits if the holder is
 * shutting down, and fails otherwise. Commands test the lock through {@link AgentClient}.
 */
public final class AgentLock implements AutoCloseable {
  /** How long to wait for the lock, since another command may be probing it at the same moment. */
  private static final Duration TIMEOUT = Duration.ofMillis(200);

  private static final String STOPPING = " stopping";

  private final Path confDir;
  private final @Nullable FileChannel channel;
  private final @Nullable FileLock lock;

  private AgentLock(Path confDir, @Nullable FileChannel channel, @Nullable FileLock lock) {
    this.confDir = confDir;
    this.channel = channel;
    this.lock = lock;
  }

  /**
   * Locks a directory. If the file system does not support locks, this only logs a warning.
   *
   * @param log receives that warning, and a message when this method waits for another process
   * @param stopped whether to give up waiting
   * @throws FailedException if another process holds the lock and is not shutting down
   */
  public static AgentLock acquire(
      Path confDir, BiConsumer<Level, String> log, BooleanSupplier stopped)
      throws InterruptedException {
    boolean waits = false;
    try {
      while (true) {
        FileChannel channel = AgentClient.openLock(confDir);
        String other = read(channel);
        Optional<FileLock> lock = FileLock.acquire(channel, TIMEOUT);
        if (lock.isPresent()) {
          write(channel, "");
          LocalTags.awaitCommand(confDir, warning -> log.accept(Level.WARNING, warning));
          return new AgentLock(confDir, channel, lock.get());
        }
        if (stopped.getAsBoolean()) {
          throw new InterruptedException("stopped while waiting for another process");
        }
        String pid = other.replace(STOPPING, "");
        String process = pid.matches("[0-9]+") ? ", process " + pid : "";
        if (!other.endsWith(STOPPING)) {
          throw new FailedException(
              "%s is locked by another serf-handler daemon%s; stop it, or choose another directory with --conf-dir. To make that daemon watch a configuration source, set etcd.endpoints or watch.dir in its settings."
                  .formatted(SafeText.escape(confDir.toString()), process));
        }
        if (!waits) {
          waits = true;
          log.accept(
              Level.INFO,
              "waiting for the previous daemon to exit%s; its handlers are still running"
                  .formatted(process));
        }
      }
    } catch (IOException e) {
      log.accept(
          Level.WARNING,
          "cannot lock %s (%s); continuing, but make sure that no other daemon uses the same directory"
              .formatted(
                  SafeText.escape(AgentClient.lockFile(confDir).toString()),
                  FailedException.describe(e)));
      return new AgentLock(confDir, null, null);
    }
  }

  /**
   * Returns the content of the lock file: the holder's process ID and, during its shutdown, a
   * marker.
   */
  private static String read(FileChannel channel) throws IOException {
    ByteBuffer text = ByteBuffer.allocate(40);
    channel.read(text, 0);
    return new String(text.array(), 0, text.position(), US_ASCII).strip();
  }

  /** Writes this process's ID and state to the lock file, for the messages of other processes. */
  private static void write(FileChannel channel, String state) {
    try {
      channel.truncate(0);
      String text = ProcessHandle.current().pid() + state + "\n";
      channel.write(ByteBuffer.wrap(text.getBytes(US_ASCII)), 0);
    } catch (IOException e) {
      return; // The disk is full; the lock is effective without the content.
    }
  }

  /** Returns whether this lock belongs to the given directory. */
  public boolean isOf(Path other) {
    return confDir.equals(other);
  }

  /** Returns whether the lock file has been deleted while the directory is in use again. */
  public boolean isLost() {
    return channel != null
        && Files.notExists(AgentClient.lockFile(confDir))
        && Files.exists(confDir.resolve(StateFile.FOLDER));
  }

  /**
   * Marks this process as shutting down, so that the next one waits for the lock instead of
   * failing.
   */
  public void markStopping() {
    if (channel != null) {
      write(channel, STOPPING);
    }
  }

  /** Rewrites and syncs the lock file, which returns only when its disk responds. */
  @SuppressWarnings("try") // The body does not reference the access.
  public void sync() {
    if (channel == null) {
      return;
    }
    try (DiskAccess access = DiskAccess.beginSync(AgentClient.lockFile(confDir))) {
      write(channel, "");
      channel.force(/* metaData= */ true);
    } catch (IOException e) {
      return; // The disk has responded.
    }
  }

  /** Releases the lock. */
  @Override
  public void close() {
    try {
      if (lock != null) {
        lock.close();
      }
    } catch (IOException e) {
      return; // The lock is released when the process exits.
    }
  }
}
