package io.github.serfhandler.schedule;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardWatchEventKinds.ENTRY_CREATE;
import static java.nio.file.StandardWatchEventKinds.ENTRY_DELETE;
import static java.nio.file.StandardWatchEventKinds.ENTRY_MODIFY;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.WatchEvent;
import java.nio.file.WatchKey;
import java.nio.file.WatchService;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Makes files the inputs of {@link Reactions}, with one inotify instance for the process.
 * Thread-safe. Tracking may wait for the disk, and does nothing outside a task.
 *
 * <p>inotify watches inodes, but a task reads a path. Each directory and link on that path is
 * therefore watched as well, which covers a renamed parent and the update of a Kubernetes
 * ConfigMap. A file is polled if its directory cannot be watched, or if it can change without an
 * event in that directory: on a network share, as a bind mount, or through another hard link.
 *
 * <p>inotify reports each write to each file of a directory, so a busy log beside a tracked file
 * would cost a tenth of a core. Above {@value #MAX_OTHER_WRITES} writes a second to other files,
 * the directory's files are therefore polled for {@link #BUSY_PAUSE}. Events still report a file
 * that is created, replaced or deleted.
 */
public final class FileEvents {
  private static final Duration POLL_INTERVAL = Duration.ofSeconds(3);

  /** How long a reader should wait after an event, because editors write files in several steps. */
  public static final Duration SETTLE_TIME = Duration.ofMillis(500);

  /** The highest rate of writes to untracked files, per second, at which writes are watched. */
  public static final int MAX_OTHER_WRITES = 100;

  /** How long writes are not watched in a directory that has exceeded that rate. */
  public static final Duration BUSY_PAUSE = Duration.ofSeconds(30);

  private static final long SECOND = Duration.ofSeconds(1).toNanos();

  /** The prefix of serf-handler's temporary files, whose writes are part of a real change. */
  public static final String TEMPORARY_PREFIX = ".serf-handler-";

  private static final int MAX_LINKS = 40;

  /** Other programs change these directories too often to watch them for a rare rename. */
  private static final Set<String> BUSY = Set.of("/tmp", "/var/tmp", "/run", "/dev/shm");

  /** The prefixes of the types of file systems that other machines can change. */
  private static final List<String> REMOTE =
      List.of("nfs", "cifs", "smb", "ceph", "9p", "virtiofs", "vboxsf", "fuse");

  /** The watched directories, by device and inode. */
  private static final Map<Object, Watch> BY_INODE = new ConcurrentHashMap<>();

  private static final Map<WatchKey, Watch> BY_KEY = new ConcurrentHashMap<>();

  /** When the {@link #BUSY_PAUSE} of each directory ends. */
  private static final Map<Path, Long> PAUSED = new ConcurrentHashMap<>();

  private static final Tracked<String> FAILURE = new Tracked<>("");
  private static @Nullable WatchService service;

  private FileEvents() {}

  /** Runs the current task again when a file, or the target of a link, appears, changes or goes. */
  @SuppressWarnings("try") // The body does not reference the access.
  public static void track(Path file) {
    if (Reactions.current() != null) {
      try (DiskAccess access = DiskAccess.begin(file)) {
        Path target = follow(file);
        if (target != null
            && Files.isRegularFile(target)
            && (Mounts.TYPES.containsKey(target.toString())
                || !Files.getAttribute(target, "unix:nlink").equals(1))) {
          Reactions.pollIn(POLL_INTERVAL);
        }
      } catch (IOException e) {
        Reactions.pollIn(POLL_INTERVAL);
      }
    }
  }

  /** Like {@link #track}, for all entries of a directory, but not for those of subdirectories. */
  public static void trackEntries(Path directory) {
    if (Reactions.current() != null) {
      try {
        Watch watch = watchEntries(directory);
        if (watch != null) {
          watch.track(watch.anyEntry);
        }
      } catch (IOException e) {
        Reactions.pollIn(POLL_INTERVAL);
      }
    }
  }

  /** Collects the names that change in a directory, for a reader of many files. Thread-safe. */
  public static final class Changes implements AutoCloseable {
    private static final int MAX_NAMES = 10_000;
    private static final long FLUSH_NANOS = Duration.ofSeconds(1).toNanos();

    private final Path directory;
    private final Predicate<String> filter;
    private final Trigger trigger = new Trigger();
    private volatile @Nullable Watch watch;

    /** Whether writes were not watched at the last {@link #track}. */
    private volatile boolean missesWrites;

    /** Null if any name may have changed. */
    @GuardedBy("this")
    private @Nullable Set<String> names;

    /** The file for whose event {@link #flush} waits; otherwise empty. */
    @GuardedBy("this")
    private String marker = "";

    /** Creates a collector of the names that a filter accepts. It starts with {@link #track}. */
    public Changes(Path directory, Predicate<String> filter) {
      this.directory = directory;
      this.filter = filter;
    }

    /** Runs the current task again after the next change. */
    public void track() {
      try {
        Watch next = watchEntries(directory);
        if (missesWrites || !Objects.equals(next, watch)) {
          close();
          watch = next;
        }
        missesWrites = next != null && !next.seesWrites();
        if (next != null) {
          next.collectors.add(this);
          next.track(trigger);
        }
      } catch (IOException e) {
        close();
        Reactions.pollIn(POLL_INTERVAL);
      }
    }

    /** Returns the names since the last call; empty if they are unknown, as after an overflow. */
    public synchronized Optional<Set<String>> take() {
      Optional<Set<String>> taken = Optional.ofNullable(names);
      names = new HashSet<>();
      return taken;
    }

    /**
     * Waits for the events of all earlier changes, and returns whether they have arrived. It
     * creates a temporary file, whose event follows them. Only one thread at a time may call this.
     */
    @SuppressWarnings("try") // The body does not reference the access.
    public boolean flush() throws InterruptedException {
      if (watch == null) {
        return false;
      }
      String name = ".flush" + System.nanoTime();
      synchronized (this) {
        marker = name;
      }
      try (DiskAccess access = DiskAccess.begin(directory)) {
        Files.delete(Files.createFile(directory.resolve(name)));
      } catch (IOException e) {
        return false;
      }
      long end = System.nanoTime() + FLUSH_NANOS;
      synchronized (this) {
        for (long left = FLUSH_NANOS;
            left > 0 && !marker.isEmpty();
            left = end - System.nanoTime()) {
          wait(left / 1_000_000 + 1);
        }
        return marker.isEmpty();
      }
    }

    private void add(@Nullable String name) {
      synchronized (this) {
        if (name == null || name.equals(marker)) {
          marker = "";
          notifyAll();
        }
        if (name != null && !filter.test(name)) {
          return;
        } else if (name != null && names != null && names.size() < MAX_NAMES) {
          names.add(name);
        } else {
          names = null;
        }
      }
      trigger.fire();
    }

    /** Stops collecting until the next {@link #track}. */
    @Override
    public synchronized void close() {
      Watch last = watch;
      if (last != null) {
        last.collectors.remove(this);
      }
      watch = null;
      names = null;
    }
  }

  /** A watched directory and its readers. */
  private static final class Watch {
    final WatchKey key;
    final Map<String, Trigger> entries = new ConcurrentHashMap<>();
    final Trigger anyEntry = new Trigger();
    final Set<Changes> collectors = ConcurrentHashMap.newKeySet();

    /** The path under which writes are watched; null if they are not. */
    volatile @Nullable Path writesPath;

    // Confined to the thread file-events.
    private long countedSince = System.nanoTime();
    private int otherWrites;

    Watch(WatchKey key) {
      this.key = key;
    }

    boolean seesWrites() {
      return writesPath != null;
    }

    /** Counts writes to a file, and ends this watch if too many are of no interest. */
    void countWrites(String name, int count) {
      Path directory = writesPath;
      if (directory == null || isExpected(name)) {
        return;
      }
      long now = System.nanoTime();
      if (now - countedSince > SECOND) {
        countedSince = now;
        otherWrites = 0;
      }
      otherWrites += count;
      if (otherWrites > MAX_OTHER_WRITES) {
        PAUSED.values().removeIf(end -> now - end >= 0);
        PAUSED.put(directory, now + BUSY_PAUSE.toNanos());
        key.cancel(); // All readers run again, and register the directory without its writes.
      }
    }

    private boolean isExpected(String name) {
      return entries.containsKey(name)
          || name.startsWith(TEMPORARY_PREFIX)
          || collectors.stream().anyMatch(collector -> collector.filter.test(name));
    }

    void track(Trigger trigger) {
      trigger.track();
      if (!key.isValid()) {
        Reactions.dueIn(0);
      }
    }

    /** Notifies the readers of an entry, or all readers if the name is null. */
    void fire(@Nullable String name) {
      collectors.forEach(collector -> collector.add(name));
      anyEntry.fire();
      if (name == null) {
        entries.values().forEach(Trigger::fire);
      } else {
        entries.getOrDefault(name, anyEntry).fire();
      }
    }
  }

  /** The file systems at the first use. The safety net covers those that are mounted later. */
  private static final class Mounts {
    static final Map<String, String> TYPES = read();

    private static Map<String, String> read() {
      Map<String, String> types = new HashMap<>();
      try {
        for (String line :
            new String(Files.readAllBytes(Path.of("/proc/self/mounts")), UTF_8).split("\n", -1)) {
          String[] fields = line.split(" ", 4);
          if (fields.length == 4) {
            types.put(fields[1].replace("\\040", " "), fields[2]);
          }
        }
        return types;
      } catch (IOException e) {
        return Map.of();
      }
    }

    static boolean isRemote(Path directory) {
      for (Path at = directory; at != null; at = at.getParent()) {
        String type = TYPES.get(at.toString());
        if (type != null) {
          return REMOTE.stream().anyMatch(type::startsWith);
        }
      }
      return false;
    }
  }

  /** Returns the system's limit that last prevented a watch; empty once a watch has succeeded. */
  public static String failure() {
    return FAILURE.get();
  }

  public static Input failures() {
    return FAILURE;
  }

  @SuppressWarnings("try") // The body does not reference the access.
  private static @Nullable Watch watchEntries(Path directory) throws IOException {
    try (DiskAccess access = DiskAccess.begin(directory)) {
      Path target = follow(directory);
      return target != null && Files.isDirectory(target)
          ? watch(target, /* needsWrites= */ true)
          : null;
    }
  }

  /** Tracks each step of a path, and returns the path without links; null if it does not exist. */
  private static @Nullable Path follow(Path path) throws IOException {
    Deque<Path> names = new ArrayDeque<>();
    path.toAbsolutePath().forEach(names::add);
    Path at = Path.of("/");
    for (int links = 0; !names.isEmpty(); ) {
      String name = names.remove().toString();
      Path next = at.resolve(name).normalize();
      BasicFileAttributes found = attributes(next);
      boolean isParent = found != null && found.isDirectory() && !names.isEmpty();
      if (!isParent || (!BUSY.contains(at.toString()) && Files.isReadable(at))) {
        // Writes to a device, such as /dev/null, cause events too.
        Watch watch = watch(at, found != null && found.isRegularFile());
        watch.track(watch.entries.computeIfAbsent(name, any -> new Trigger()));
        if (!Objects.equals(inode(found), inode(attributes(next)))) {
          Reactions.dueIn(0); // The entry changed before it was tracked.
        }
      }
      if (found == null || links > MAX_LINKS) {
        return null;
      } else if (found.isSymbolicLink()) {
        links++;
        Path target = Files.readSymbolicLink(next);
        for (int i = target.getNameCount() - 1; i >= 0; i--) {
          names.addFirst(target.getName(i));
        }
        at = target.isAbsolute() ? Path.of("/") : at;
      } else {
        at = next;
      }
    }
    return at;
  }

  private static @Nullable BasicFileAttributes attributes(Path file) throws IOException {
    try {
      return Files.readAttributes(file, BasicFileAttributes.class, LinkOption.NOFOLLOW_LINKS);
    } catch (NoSuchFileException e) {
      return null;
    }
  }

  private static Object inode(@Nullable BasicFileAttributes found) {
    return found == null ? "" : Objects.requireNonNullElse(found.fileKey(), "");
  }

  private static Watch watch(Path directory, boolean needsWrites) throws IOException {
    Long pauseEnd = PAUSED.get(directory);
    boolean seesWrites = needsWrites && (pauseEnd == null || System.nanoTime() - pauseEnd >= 0);
    if (needsWrites && !seesWrites) {
      Reactions.pollIn(POLL_INTERVAL);
    }
    Object inode = inode(attributes(directory));
    Watch watch = BY_INODE.get(inode);
    if (watch != null && watch.key.isValid() && (watch.seesWrites() || !seesWrites)) {
      return watch;
    } else if (Mounts.isRemote(directory)) {
      throw new IOException(directory + " is on a network share");
    }
    try {
      watch = register(directory, seesWrites);
    } catch (IOException e) {
      if (!(e instanceof FileSystemException)) { // Those concern only this directory.
        FAILURE.set(String.valueOf(e.getMessage()));
      }
      throw e;
    }
    FAILURE.set("");
    if (inode.equals(inode(attributes(directory)))) {
      BY_INODE.put(inode, watch);
    }
    return watch;
  }

  private static synchronized Watch register(Path directory, boolean seesWrites)
      throws IOException {
    // A registration replaces the earlier one, so it begins with all kinds of events.
    WatchKey key = directory.register(service(), ENTRY_CREATE, ENTRY_DELETE, ENTRY_MODIFY);
    Watch watch = BY_KEY.computeIfAbsent(key, Watch::new);
    if (seesWrites) {
      watch.writesPath = directory;
    } else if (!watch.seesWrites()) {
      WatchKey unused = directory.register(service(), ENTRY_CREATE, ENTRY_DELETE);
    }
    return watch;
  }

  private static synchronized WatchService service() throws IOException {
    if (service == null) {
      WatchService opened = FileSystems.getDefault().newWatchService();
      new WorkerThread(Activity.FILE_EVENTS, /* timer= */ null)
          .start(() -> dispatch(opened), System.getLogger(FileEvents.class.getPackageName()));
      service = opened;
    }
    return service;
  }

  private static long dispatch(WatchService events) throws InterruptedException {
    WatchKey key = events.take();
    Watch watch = BY_KEY.computeIfAbsent(key, Watch::new);
    for (WatchEvent<?> event : key.pollEvents()) {
      // An event without a name reports an overflow.
      String name = event.context() instanceof Path file ? file.toString() : null;
      if (name != null && event.kind().equals(ENTRY_MODIFY)) {
        watch.countWrites(name, event.count());
      }
      watch.fire(name);
    }
    if (!key.reset()) {
      BY_INODE.values().remove(watch);
      BY_KEY.remove(key);
      watch.fire(null);
    }
    return 0;
  }
}
