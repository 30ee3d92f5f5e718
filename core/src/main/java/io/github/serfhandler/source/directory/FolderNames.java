package io.github.serfhandler.source.directory;

import io.github.serfhandler.util.FileFingerprint;
import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Predicate;

/**
 * Lists the matching files in directories that may contain any number of other files. Confined to
 * one thread.
 *
 * <p>Reading 100,000 names takes about 50 ms, and a tree is listed every second. The matching names
 * of a large directory are therefore cached until its timestamp changes, but for at most a minute,
 * because not all file systems update that timestamp.
 */
final class FolderNames {
  /** Directories with at most this many entries are read on every listing. */
  private static final int LARGE = 1000;

  private static final long MAX_AGE = TimeUnit.MINUTES.toNanos(1);

  /** Thrown when a directory has more matching files than allowed. */
  static final class TooManyException extends IOException {}

  /**
   * The cached listing of a directory.
   *
   * @param files the matching files
   * @param isTooMany whether there are more matching files than allowed
   * @param isLarge whether the directory has many entries
   */
  private record Names(
      FileFingerprint fingerprint,
      long readAt,
      List<Path> files,
      boolean isTooMany,
      boolean isLarge) {}

  private final LongSupplier nanoTime;
  private final Map<Path, Names> cached = new HashMap<>();
  private final Set<Path> listed = new HashSet<>();
  private boolean isUnchanged;

  /** Whether all directories of the last scan are cached. */
  private boolean isComplete;

  FolderNames(LongSupplier nanoTime) {
    this.nanoTime = nanoTime;
  }

  /**
   * Returns the matching files in a directory, sorted, without those whose name begins with a dot.
   *
   * @throws TooManyException if there are more than {@code max}
   */
  List<Path> list(Path directory, Predicate<Path> wanted, int max) throws IOException {
    listed.add(directory);
    long millis = System.currentTimeMillis();
    FileFingerprint fingerprint = FileFingerprint.withStatusTime(directory);
    Names names = cached.get(directory);
    isUnchanged = names != null && names.fingerprint().equals(fingerprint);
    if (names == null
        || !isUnchanged
        || !names.isLarge()
        || nanoTime.getAsLong() - names.readAt() > MAX_AGE) {
      List<Path> before = names == null ? List.of() : names.files();
      names = read(directory, fingerprint, wanted, max);
      isUnchanged &= names.files().equals(before);
      if (fingerprint.isSettled(millis)) {
        cached.put(directory, names);
      } else {
        cached.remove(directory);
      }
    }
    if (names.isTooMany()) {
      throw new TooManyException();
    }
    return names.files();
  }

  /**
   * Returns whether the most recently listed directory has the same entries as in its previous
   * listing.
   */
  boolean isUnchanged() {
    return isUnchanged;
  }

  /** Returns whether all directories of the last scan are still unchanged. */
  boolean areAllUnchanged() {
    return isComplete
        && cached.entrySet().stream()
            .allMatch(each ->
                each.getValue().fingerprint().equals(FileFingerprint.withStatusTime(each.getKey()))
                    && nanoTime.getAsLong() - each.getValue().readAt() <= MAX_AGE);
  }

  /** Returns the directories of the last scan whose listings are cached. */
  Set<Path> cached() {
    return cached.keySet();
  }

  /** Returns whether the directory of a file was in the last scan. */
  boolean hasDirectoryOf(Path file) {
    Path directory = file.getParent();
    return directory != null && cached.containsKey(directory);
  }

  private Names read(Path directory, FileFingerprint fingerprint, Predicate<Path> wanted, int max)
      throws IOException {
    List<Path> files = new ArrayList<>();
    int count = 0;
    // Appending "." avoids blocking if the path is a named pipe.
    try (DirectoryStream<Path> entries = Files.newDirectoryStream(directory.resolve("."))) {
      for (Path entry : entries) {
        count++;
        Path file = directory.resolve(entry.getFileName());
        if (!entry.getFileName().toString().startsWith(".") && wanted.test(file)) {
          if (files.size() == max) {
            return new Names(fingerprint, nanoTime.getAsLong(), List.of(), true, true);
          }
          files.add(file);
        }
      }
    } catch (DirectoryIteratorException e) {
      throw e.getCause();
    }
    Collections.sort(files);
    return new Names(fingerprint, nanoTime.getAsLong(), files, false, count > LARGE);
  }

  /** Forgets the directories that were not listed since the last call. */
  void forgetOthers() {
    cached.keySet().retainAll(listed);
    isComplete = cached.size() == listed.size();
    listed.clear();
  }
}
