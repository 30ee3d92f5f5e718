package io.github.serfhandler.files;

import io.github.serfhandler.schedule.FileEvents;
import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.BiConsumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Names temporary files, and removes those of crashed processes. Thread-safe. */
final class TempFiles {
  /** The age after which a temporary file is assumed to be left over from a crashed process. */
  static final Duration STALE = Duration.ofHours(1);

  // Temporary names omit the target's name, which may already have the maximum length.
  static final String PREFIX = FileEvents.TEMPORARY_PREFIX;
  static final String SUFFIX = ".tmp";

  private static final String CHECKED = PREFIX + "new-";

  private final Clock clock;
  private final BiConsumer<Path, String> warnings;
  private final Map<Path, Instant> swept = new ConcurrentHashMap<>();

  TempFiles(Clock clock, BiConsumer<Path, String> warnings) {
    this.clock = clock;
    this.warnings = warnings;
  }

  /** Returns a random name for a file that a program checks, with the extension of the target. */
  static Path nameToCheck(Path target) {
    Matcher extension =
        Pattern.compile("\\.\\w{1,16}$").matcher(String.valueOf(target.getFileName()));
    return Path.of(
        CHECKED
            + Long.toHexString(ThreadLocalRandom.current().nextLong())
            + (extension.find() ? extension.group() : SUFFIX));
  }

  static boolean isTemporary(Path file) {
    String name = String.valueOf(file.getFileName());
    return name.startsWith(CHECKED) || (name.startsWith(PREFIX) && name.endsWith(SUFFIX));
  }

  /** Deletes a temporary file after an error. */
  static void delete(Path temp, Exception error) {
    try {
      Files.deleteIfExists(temp);
    } catch (IOException e) {
      error.addSuppressed(e);
    }
  }

  /** Removes stale temporary files from a directory, at most once an hour per directory. */
  void sweep(Path directory) {
    Instant now = clock.instant();
    Instant oldest = now.minus(STALE);
    Instant before = swept.get(directory);
    if (before != null && before.isAfter(oldest) && !before.isAfter(now)) {
      return;
    }
    swept.put(directory, now);
    // Appending "." prevents blocking if the directory was replaced with a pipe.
    try (DirectoryStream<Path> files = Files.newDirectoryStream(directory.resolve("."))) {
      for (Path file : files) {
        if (isTemporary(file)) {
          removeIfOlder(directory.resolve(file.getFileName()), oldest);
        }
      }
    } catch (IOException | DirectoryIteratorException e) {
      warnings.accept(directory, "cannot be searched for stale temporary files: " + e.getMessage());
    }
  }

  private void removeIfOlder(Path temp, Instant oldest) {
    try {
      if (Files.getLastModifiedTime(temp).toInstant().isBefore(oldest)) {
        if (Files.isDirectory(temp, LinkOption.NOFOLLOW_LINKS)) {
          PrivateDirectory.remove(temp);
        } else {
          Files.deleteIfExists(temp);
        }
      }
    } catch (NoSuchFileException e) {
      // The file was renamed to its target, or another process removed it.
    } catch (IOException e) {
      warnings.accept(temp, "a stale temporary file cannot be removed: " + e.getMessage());
    }
  }
}
