package io.github.serfhandler.app.commands;

import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.files.Directories;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.util.FileLock;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.Set;

/**
 * A file that records the newest change of a key reported by one {@code etcdctl exec-watch} (v2)
 * process. The file stays locked until this object is closed.
 *
 * <p>{@code exec-watch} starts a command for each change without waiting for the previous one, so
 * changes can arrive out of order. A late change and the first change from a rebuilt etcd both have
 * a lower index than the nodes' version. They can be told apart because only the late change comes
 * from the same {@code etcdctl} process as the newer one.
 */
final class LastChange implements AutoCloseable {
  private static final Duration TIMEOUT = Duration.ofSeconds(10);
  private static final int MAX_BYTES = 128;

  private final FileLock lock;

  private LastChange(FileLock lock) {
    this.lock = lock;
  }

  /**
   * Records a change, after waiting for any other process that is publishing the same key.
   *
   * @param etcdctl identifies the process that reports the change, see {@link #etcdctl()}
   * @throws RejectedException if that process has already reported a newer change
   */
  static LastChange remember(Path confDir, Update update, String etcdctl)
      throws IOException, InterruptedException {
    Path file =
        confDir
            .resolve(StateFile.FOLDER)
            .resolve("etcd")
            .resolve(update.key().product())
            .resolve(update.key().name());
    FileChannel channel =
        Directories.open(
            file, "rw-------", Set.of(StandardOpenOption.READ, StandardOpenOption.WRITE));
    FileLock lock =
        FileLock.acquire(channel, TIMEOUT)
            .orElseThrow(() -> new IOException(file + " is locked by another process"));
    boolean isRemembered = false;
    try {
      ByteBuffer bytes = ByteBuffer.allocate(MAX_BYTES);
      int length = Math.max(0, channel.read(bytes, 0));
      String last = new String(bytes.array(), 0, length, StandardCharsets.US_ASCII);
      if (isNewer(last, etcdctl, update.version().number())) {
        throw new RejectedException("a newer change to this key arrived first");
      }
      channel.truncate(0);
      String line = etcdctl + " " + update.version().number() + "\n";
      int unused = channel.write(ByteBuffer.wrap(line.getBytes(StandardCharsets.US_ASCII)), 0);
      isRemembered = true;
      return new LastChange(lock);
    } finally {
      if (!isRemembered) {
        lock.close();
      }
    }
  }

  private static boolean isNewer(String last, String etcdctl, long index) {
    String[] parts = last.split(" ", -1);
    return parts.length == 2
        && !etcdctl.isEmpty()
        && parts[0].equals(etcdctl)
        && parts[1].matches("[0-9]{1,16}\n")
        && Long.parseLong(parts[1].strip()) > index;
  }

  /**
   * Returns the process ID and start time of the {@code etcdctl} ancestor of this process; empty if
   * there is none.
   */
  static String etcdctl() {
    try {
      String id = "self";
      while (!id.equals("0")) {
        // See proc(5): PID (NAME) STATE PARENT ... The name may contain any character.
        String stat = Files.readString(Path.of("/proc", id, "stat"), StandardCharsets.ISO_8859_1);
        int end = stat.lastIndexOf(')');
        String[] fields = stat.substring(end + 2).split(" ", -1);
        if (stat.substring(0, end).endsWith("(etcdctl")) {
          return id + "@" + fields[19];
        }
        id = fields[1];
      }
    } catch (IOException e) {
      return ""; // An ancestor has just exited, or is hidden from this user.
    }
    return "";
  }

  @Override
  public void close() {
    try {
      lock.close();
    } catch (IOException e) {
      return; // The lock is released when this process exits.
    }
  }
}
