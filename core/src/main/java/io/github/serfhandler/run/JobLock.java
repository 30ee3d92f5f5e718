package io.github.serfhandler.run;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import io.github.serfhandler.util.BootId;
import io.github.serfhandler.util.Sha256;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * Prevents a user from starting a job while its previous run is alive. Confined to one thread.
 *
 * <p>A file records the job's process: its ID, start time, PID namespace and boot. The job counts
 * as running exactly as long as that process exists. A crash therefore leaves nothing to clean up,
 * and a daemon that the job leaves behind does not block the next run. The file is locked only from
 * the check until the record is written.
 *
 * <p>The file is in a directory such as {@code /tmp}, where another user could take any fixed name.
 * Its name therefore ends in a random number, and only the user's own private files count. If two
 * first runs each create a file, at least one run sees and locks both.
 */
public final class JobLock implements AutoCloseable {
  private static final int MAX_RECORD_BYTES = 256;

  /** The mode of a regular file that only its owner can read and write. */
  private static final int PRIVATE_FILE = 0100600;

  private final List<FileChannel> files = new ArrayList<>();

  private JobLock() {}

  /**
   * Locks the record of a job. Only this user's other starts of the job can cause a wait.
   *
   * @param directory has the sticky bit if other users can write to it
   * @param job identifies the job and the node
   */
  public static JobLock acquire(Path directory, String job) throws IOException {
    String prefix =
        "serf-handler-once-" + HexFormat.of().formatHex(Sha256.of(job.getBytes(UTF_8)), 0, 8) + "-";
    // Creating a file shows which owner this user's files get here.
    Path probe = Files.createTempFile(directory, "serf-handler-", ".tmp");
    Object owner;
    try {
      owner = Files.getAttribute(probe, "unix:uid");
    } finally {
      Files.delete(probe);
    }
    if (ownFiles(directory, prefix, owner).isEmpty()) {
      Files.createTempFile(directory, prefix, ".pid");
    }
    JobLock lock = new JobLock();
    try {
      for (Path file : ownFiles(directory, prefix, owner)) {
        FileChannel channel = FileChannel.open(file, READ, WRITE, NOFOLLOW_LINKS);
        lock.files.add(channel);
        var unused = channel.lock(); // Closing the channel releases it.
      }
      if (lock.files.isEmpty()) {
        throw new IOException("files created in that directory are accessible to other users");
      }
      return lock;
    } catch (IOException e) {
      lock.close();
      throw e;
    }
  }

  private static SortedSet<Path> ownFiles(Path directory, String prefix, Object owner)
      throws IOException {
    SortedSet<Path> own = new TreeSet<>();
    try (DirectoryStream<Path> all = Files.newDirectoryStream(directory, prefix + "*")) {
      for (Path file : all) {
        try {
          if (Files.readAttributes(file, "unix:uid,mode,nlink", NOFOLLOW_LINKS)
              .equals(Map.of("uid", owner, "mode", PRIVATE_FILE, "nlink", 1))) {
            own.add(file);
          }
        } catch (NoSuchFileException e) {
          // Another user has just removed a file.
        }
      }
    }
    return own;
  }

  /** Returns the process ID of the previous run, if that process is still alive. */
  public OptionalLong running() throws IOException {
    for (FileChannel file : files) {
      ByteBuffer bytes = ByteBuffer.allocate(MAX_RECORD_BYTES);
      file.read(bytes, 0);
      String record = new String(bytes.array(), 0, bytes.position(), ISO_8859_1);
      String pid = record.split(" ", 2)[0];
      if (pid.matches("[0-9]{1,10}") && identity(Long.parseLong(pid)).equals(Optional.of(record))) {
        return OptionalLong.of(Long.parseLong(pid));
      }
    }
    return OptionalLong.empty();
  }

  /** Records the process that runs the job, and releases the lock. */
  public void started(long pid) throws IOException {
    try {
      byte[] record = identity(pid).orElse("").getBytes(ISO_8859_1);
      for (FileChannel file : files) {
        file.truncate(0).write(ByteBuffer.wrap(record), 0);
      }
    } finally {
      close();
    }
  }

  /** Returns what distinguishes a live process from all others that ever had its ID. */
  private static Optional<String> identity(long pid) throws IOException {
    Path namespace = Files.readSymbolicLink(Path.of("/proc/self/ns/pid"));
    String boot = BootId.current(); // Empty with ProcSubset=pid.
    return ProcessStat.of(Long.toString(pid))
        .filter(stat -> !stat.isZombie())
        .map(stat -> "%d %d %s %s\n".formatted(pid, stat.startTime(), namespace, boot));
  }

  @Override
  public void close() throws IOException {
    for (FileChannel file : files) {
      file.close();
    }
  }
}
