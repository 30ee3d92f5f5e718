package io.github.serfhandler.run;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.files.Directories;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.util.FileLock;
import io.github.serfhandler.util.Sha256;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The file that holds this process's {@link Report}. Confined to one thread.
 *
 * <p>A lock on the file shows the daemon that the process is alive, even from inside a container.
 * The same command reuses the same file, and concurrent runs of it use the next free one. The
 * program does not depend on the file, so any error with it only causes one warning.
 */
final class ReportFile implements AutoCloseable {
  private static final int MAX_COPIES = 256;

  /** How long to wait for the lock, which the daemon may be probing at the same moment. */
  private static final Duration LOCK_TIMEOUT = Duration.ofMillis(20);

  private final Path folder;
  private final String name;
  private final Consumer<String> log;
  private Path file;
  private @Nullable FileChannel channel;
  private @Nullable Report last;
  private boolean isWarned;
  private boolean followsFailure;

  /**
   * Creates the object without opening a file.
   *
   * @param command a string that distinguishes this command from others
   */
  ReportFile(Path confDir, String command, Consumer<String> log) {
    this.folder = confDir.resolve(StateFile.FOLDER).resolve(Report.FOLDER);
    this.name = HexFormat.of().formatHex(Sha256.of(command.getBytes(UTF_8)), 0, 8);
    this.log = log;
    this.file = folder;
  }

  /** Returns whether the previous process left a failure report in the file. */
  boolean followsFailure() {
    return followsFailure;
  }

  /** Writes a report if it has changed or the file was removed. */
  void write(Report report) throws InterruptedException {
    if (report.equals(last) && (channel == null || Files.exists(file))) {
      return;
    }
    last = report;
    try {
      FileChannel open = channel != null && Files.exists(file) ? channel : open();
      // Write in one call and pad to the old length, so that the daemon never reads parts of two
      // reports.
      byte[] bytes = report.bytes();
      byte[] padded =
          Arrays.copyOf(
              bytes, Math.max(bytes.length, (int) Math.min(open.size(), Report.MAX_BYTES)));
      Arrays.fill(padded, bytes.length, padded.length, (byte) ' ');
      open.write(ByteBuffer.wrap(padded), 0);
    } catch (IOException e) {
      if (!isWarned) {
        log.accept(
            "cannot write to %1$s, so --wait and --rolling do not wait for %2$s; as root, run: install -d -o %3$s %1$s"
                .formatted(folder.toAbsolutePath(), report.program(), user()));
      }
      isWarned = true;
    }
  }

  /** Returns the name of this user, or the number if it has none, as in many containers. */
  private static String user() {
    try {
      return Files.getOwner(Path.of("/proc/self")).getName();
    } catch (IOException e) {
      return "USER";
    }
  }

  private FileChannel open() throws IOException, InterruptedException {
    if (channel != null) {
      channel.close();
      channel = null;
    }
    for (int copy = 0; copy < MAX_COPIES; copy++) {
      file = folder.resolve(name + "-" + copy + ".json");
      FileChannel open =
          Directories.open(
              file, "rw-r--r--", Set.of(StandardOpenOption.READ, StandardOpenOption.WRITE));
      if (FileLock.acquire(open, LOCK_TIMEOUT).isPresent()) { // Held until the channel is closed.
        channel = open;
        followsFailure = Report.read(open).filter(Report::isFailure).isPresent();
        return open;
      }
    }
    throw new IOException("all files are locked");
  }

  /** Truncates the file, unless it reports a failure or an exhausted heap. */
  @Override
  public void close() throws IOException {
    try (FileChannel open = channel) {
      if (open != null && (last == null || !(last.isFailure() || last.isOom()))) {
        open.truncate(0);
      }
    }
  }
}
