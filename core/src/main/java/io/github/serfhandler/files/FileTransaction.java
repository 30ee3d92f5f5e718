package io.github.serfhandler.files;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.schedule.DiskAccess;
import io.github.serfhandler.util.Content;
import io.github.serfhandler.util.FileFingerprint;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Replaces and removes many files below one directory, so that a crash leaves all changes or none.
 * Confined to one thread, which must hold a lock that excludes other transactions. Used once.
 *
 * <p>Each new content is written to a private directory beside its target, and all are synced at
 * once. Writing the journal, which lists the renames and removals, then commits the transaction. It
 * is emptied when they are durable. After a crash, {@link #complete} repeats them.
 */
public final class FileTransaction implements AutoCloseable {
  /** Up to this many files are synced one by one, which does not wait for other programs' data. */
  private static final int FEW_FILES = 16;

  /** A file system with much unwritten data takes longer than syncing the files one by one. */
  private static final Duration SYNC_TIMEOUT = Duration.ofSeconds(3);

  private static final int MAX_JOURNAL_BYTES = 128 << 20;

  /** A line of the journal: the temporary file, if any, and a target that cannot leave the root. */
  private static final Pattern STEP =
      Pattern.compile("(\\.[\\w-]+\\.tmp/\\.[\\w-]+\\.tmp)?\t((?:(?!\\.\\./)[^/]+/)+[^/]+)");

  private final FileStore store;
  private final Path root;
  private final StringBuilder steps = new StringBuilder();
  private final List<Path> temporary = new ArrayList<>();

  /** The private directory within each directory that has a target. */
  private final Map<Path, PrivateDirectory> directories = new HashMap<>();

  private boolean isCommitted;

  public FileTransaction(FileStore store, Path root) {
    this.store = store;
    this.root = root;
  }

  /**
   * Returns a value that changes when a transaction is committed, and again when it is complete.
   * Readers compare it before and after they read several files.
   */
  public static FileFingerprint state(Path root) {
    return FileFingerprint.of(journal(root));
  }

  /** Returns whether a {@link #state} means that only some files may have changed so far. */
  public static boolean isIncomplete(FileFingerprint state) {
    return state.size() > 0;
  }

  private static Path journal(Path root) {
    return root.resolve(StateFile.FOLDER).resolve("change-set");
  }

  /**
   * Prepares the replacement of a file. One that can only be overwritten in place is skipped.
   *
   * @param options must not request a sync
   */
  public void write(Path file, ByteBuffer bytes, StagedFile.Options options) {
    Path parent = file.resolveSibling("");
    try {
      if (!directories.containsKey(parent)) {
        store.prepare(file);
        directories.put(parent, PrivateDirectory.in(SafePath.of(parent)));
      }
      PrivateDirectory own = Objects.requireNonNull(directories.get(parent));
      Path name =
          store
              .stage(file, Content.of(bytes), options, own)
              .flatMap(StagedFile::temporaryName)
              .map(own.name()::resolve)
              .orElse(null);
      if (name != null) {
        temporary.add(parent.resolve(name));
        steps.append(name).append('\t').append(root.relativize(file)).append('\n');
      }
    } catch (IOException e) {
      throw new StoreException(StoreException.CANNOT_WRITE, file, e);
    }
  }

  /** Prepares the removal of a file. */
  public void remove(Path file) {
    steps.append('\t').append(root.relativize(file)).append('\n');
  }

  /** Makes the changes durable. From then on, only {@link #complete} remains to be done. */
  public void commit() {
    if (temporary.size() <= FEW_FILES || !syncFileSystems()) {
      temporary.forEach(store::syncContent);
    }
    WriteBatch batch = store.batch();
    directories.forEach((parent, own) -> {
      own.handOver(); // The daemon must be able to complete what root has begun.
      batch.unsynced.add(parent);
      batch.unsynced.add(parent.resolve(own.name()));
      remove(parent.resolve(own.name()));
    });
    batch.sync();
    var unused = batch.writePrivate(journal(root), UTF_8.encode(steps.toString()));
    isCommitted = true;
    batch.sync();
  }

  /** Runs {@code sync -f}, because Java cannot call syncfs(2). Returns whether that succeeded. */
  private boolean syncFileSystems() {
    List<String> command = new ArrayList<>(List.of("sync", "-f"));
    directories.keySet().forEach(directory -> command.add(directory.toAbsolutePath() + "/."));
    try {
      Process sync =
          new ProcessBuilder(command)
              .redirectErrorStream(true)
              .redirectOutput(Redirect.DISCARD)
              .start();
      return sync.waitFor(SYNC_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS) && sync.exitValue() == 0;
    } catch (IOException e) {
      return false; // The program is missing.
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  /**
   * Performs the changes of the last committed transaction, unless it is complete.
   *
   * @return the files that could not be changed, with the reasons
   */
  public static Map<Path, StoreException> complete(FileStore store, Path root) {
    Map<Path, StoreException> failures = new HashMap<>();
    if (!isIncomplete(state(root))) {
      return failures;
    }
    WriteBatch batch = store.batch();
    byte[] text = store.read(journal(root), MAX_JOURNAL_BYTES).orElse(new byte[0]);
    for (String line : new String(text, UTF_8).lines().toList()) {
      Matcher step = STEP.matcher(line);
      if (step.matches()) {
        Path file = root.resolve(step.group(2));
        // A process that crashed may have made the change without syncing it.
        batch.unsynced.add(file.resolveSibling(""));
        try {
          if (step.group(1) == null) {
            boolean unused = batch.remove(file);
          } else {
            batch.replace(file, step.group(1));
          }
        } catch (StoreException e) {
          failures.put(file, e);
        }
      }
    }
    batch.unsynced.removeIf(Files::notExists); // A removed file need not have existed.
    batch.sync();
    empty(journal(root));
    return failures;
  }

  /** Truncates the journal, which also works on a full disk. */
  @SuppressWarnings("try") // The body does not reference the access.
  private static void empty(Path journal) {
    try (DiskAccess access = DiskAccess.beginSync(journal);
        FileChannel file =
            Directories.open(SafePath.of(journal), Set.of(StandardOpenOption.WRITE))) {
      file.truncate(0).force(true);
    } catch (IOException e) {
      throw new StoreException(StoreException.CANNOT_WRITE, journal, e);
    }
  }

  /** Removes the temporary files, unless the transaction is committed. */
  @Override
  public void close() {
    for (PrivateDirectory own : directories.values()) {
      try {
        own.release(/* removes= */ !isCommitted);
      } catch (IOException e) {
        store.warn(
            root,
            "cannot remove the temporary files in %s: %s".formatted(own.name(), e.getMessage()));
      }
    }
  }
}
