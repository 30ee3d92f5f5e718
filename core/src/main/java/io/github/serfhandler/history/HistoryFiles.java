package io.github.serfhandler.history;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.files.Directories;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.schedule.DiskAccess;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributeView;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The history on disk: numbered files to which the daemon appends lines. When it begins a file, it
 * deletes the oldest. Other processes can read at any time. Not thread-safe.
 */
public final class HistoryFiles {
  static final int MAX_FILES = 20;
  static final int MAX_FILE_BYTES = 1024 * 1024;
  private static final Comparator<Change> BY_TIME = Comparator.comparingLong(Change::time);

  private final Path folder;

  /** The number of bytes that have been read of each file. */
  private final Map<Path, Integer> positions = new HashMap<>();

  private final Set<Path> damaged = new TreeSet<>();

  /** The file to which this object has last appended. */
  private @Nullable Path current;

  public HistoryFiles(Path confDir) {
    folder = confDir.resolve(StateFile.FOLDER).resolve("history");
  }

  /** Returns the files, oldest first. */
  private List<Path> files() throws IOException {
    try (Stream<Path> all = Files.list(folder)) {
      return all.filter(file -> file.getFileName().toString().matches("\\d{9}")).sorted().toList();
    } catch (NoSuchFileException e) {
      return List.of();
    }
  }

  /** Passes on the matching changes that no earlier call has read, one file at a time. */
  public void readNew(Predicate<Change> filter, Consumer<List<Change>> receiver)
      throws IOException {
    List<Path> files = files();
    positions.keySet().retainAll(files);
    for (Path file : files) {
      receiver.accept(read(file, filter));
    }
  }

  /** Returns the last matching changes, oldest first. {@link #readNew} continues after them. */
  public List<Change> last(int count, Predicate<Change> filter) throws IOException {
    List<Change> found = new ArrayList<>();
    List<Path> files = files();
    for (int i = files.size() - 1; i >= 0; i--) {
      if (found.size() < count) {
        found.addAll(0, read(files.get(i), filter));
      } else {
        positions.put(files.get(i), (int) files.get(i).toFile().length());
      }
    }
    return found.subList(Math.max(0, found.size() - count), found.size());
  }

  private List<Change> read(Path file, Predicate<Change> filter) throws IOException {
    List<Change> found = new ArrayList<>();
    try (FileChannel in = Directories.openToRead(file)) {
      int known = positions.getOrDefault(file, 0);
      int position = known > in.size() ? 0 : known;
      byte[] bytes = read(in, position);
      int begin = 0;
      for (int end = lineEnd(bytes, 0); end < bytes.length; end = lineEnd(bytes, begin)) {
        Change change = Change.parse(bytes, begin, end);
        if (change == null) {
          damaged.add(file);
        } else if (filter.test(change)) {
          found.add(change);
        }
        begin = end + 1;
      }
      positions.put(file, position + begin); // The rest is still being written.
    } catch (NoSuchFileException e) {
      // The daemon has just deleted its oldest file.
    }
    found.sort(BY_TIME); // A summary is written some time after its last change.
    return found;
  }

  private static byte[] read(FileChannel in, long position) throws IOException {
    byte[] bytes = new byte[(int) Math.max(0, Math.min(MAX_FILE_BYTES, in.size()) - position)];
    int unused = Channels.newInputStream(in.position(position)).readNBytes(bytes, 0, bytes.length);
    return bytes;
  }

  private static int lineEnd(byte[] bytes, int from) {
    int end = from;
    while (end < bytes.length && bytes[end] != '\n') {
      end++;
    }
    return end;
  }

  /** Returns the files in which reading has skipped damaged lines. */
  public Set<Path> damaged() {
    return damaged;
  }

  /** Returns whether the disk is full, so that the latest changes may be missing. */
  public boolean isDiskFull() {
    return folder.toFile().getTotalSpace() > 0 && folder.toFile().getUsableSpace() == 0;
  }

  /** Returns when the daemon was last known to run; 0 if there is no history. */
  public long lastSeen() throws IOException {
    return newest().toFile().lastModified();
  }

  private Path newest() throws IOException {
    if (current != null && current.toFile().exists()) {
      return current;
    }
    List<Path> files = files();
    return files.isEmpty() ? file(1) : files.get(files.size() - 1);
  }

  private Path file(long number) {
    return folder.resolve(Long.toString(1_000_000_000 + number).substring(1));
  }

  private static FileChannel open(Path file) throws IOException {
    return Directories.open(
        file, "rw-r--r--", Set.of(StandardOpenOption.READ, StandardOpenOption.WRITE));
  }

  /** Appends changes, and removes each from the queue once it is written. */
  void append(Queue<Change> changes) throws IOException {
    Path file = newest();
    current = null;
    while (!append(file, changes)) {
      List<Path> files = files();
      for (Path old : files.subList(0, Math.max(0, files.size() + 1 - MAX_FILES))) {
        Files.delete(old);
      }
      file = file(Long.parseLong(file.getFileName().toString()) + 1);
    }
    current = file;
  }

  /** Returns false if the file is full. */
  @SuppressWarnings("try") // The body does not reference the access.
  private static boolean append(Path file, Queue<Change> changes) throws IOException {
    try (DiskAccess access = DiskAccess.begin(file);
        FileChannel out = open(file)) {
      long end = out.size();
      ByteBuffer last = ByteBuffer.allocate(1);
      while (end > 0 && out.read(last.clear(), end - 1) == 1 && last.get(0) != '\n') {
        end--; // A crash or a full disk has left a part of a line.
      }
      OutputStream stream = Channels.newOutputStream(out.truncate(end).position(end));
      for (; !changes.isEmpty(); changes.remove()) {
        byte[] line = changes.element().line().getBytes(UTF_8);
        end += line.length;
        if (end > MAX_FILE_BYTES) {
          out.force(false);
          return false;
        }
        stream.write(line);
      }
      return true;
    }
  }

  /** Sets {@link #lastSeen}, and makes the appended lines durable. */
  @SuppressWarnings("try") // The body does not reference the access.
  void touch(long time) throws IOException {
    Path file = newest();
    try (DiskAccess access = DiskAccess.beginSync(file);
        FileChannel out = open(file)) {
      Files.getFileAttributeView(file, BasicFileAttributeView.class, LinkOption.NOFOLLOW_LINKS)
          .setTimes(FileTime.fromMillis(time), null, null);
      out.force(true);
    }
  }

  @Override
  public String toString() {
    return folder.toAbsolutePath().toString();
  }
}
