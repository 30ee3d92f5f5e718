package io.github.serfhandler.source.directory;

import io.github.serfhandler.source.ValueFormat;
import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;

/**
 * Searches directories without keys for files that look like configuration, to explain why they
 * yield nothing. The search is bounded, and its result is reused for some seconds. Confined to one
 * thread.
 */
final class UnreadFiles {
  /**
   * How long a search result is reused. It is shorter than the deletion delay, so that a moved file
   * is found before its key is deleted.
   */
  private static final long MAX_AGE = TimeUnit.SECONDS.toNanos(5);

  private static final int MAX_DIRECTORIES = 50;
  private static final int MAX_ENTRIES_EACH = 200;
  private static final int MAX_DEPTH = 4;

  private static final Pattern SECOND_EXTENSION = Pattern.compile("(?i).+\\.(?:json|ya?ml)\\..+");

  private List<Path> searched = List.of();
  private long searchedAt;
  private Map<String, String> found = Map.of();
  private int entriesLeft;

  /**
   * Returns the reason why each file is not read, by its path relative to the root.
   *
   * @param directories the top-level directories to search
   * @param now the current time in nanoseconds
   */
  Map<String, String> in(List<Path> directories, long now) {
    if (!directories.equals(searched) || now - searchedAt >= MAX_AGE) {
      searched = List.copyOf(directories);
      searchedAt = now;
      found = new TreeMap<>();
      for (Path directory : directories.subList(0, Math.min(directories.size(), MAX_DIRECTORIES))) {
        entriesLeft = MAX_ENTRIES_EACH;
        search(directory, directory.getFileName() + "/", 1);
      }
    }
    return found;
  }

  private void search(Path directory, String prefix, int depth) {
    // Appending "." avoids blocking if the path is a named pipe.
    try (DirectoryStream<Path> entries = Files.newDirectoryStream(directory.resolve("."))) {
      for (Path entry : entries) {
        if (entriesLeft-- <= 0) {
          return;
        }
        String name = entry.getFileName().toString();
        if (!Files.isDirectory(entry, LinkOption.NOFOLLOW_LINKS)) {
          String reason = reason(name, depth);
          if (!reason.isEmpty()) {
            found.put(prefix + name, reason);
          }
        } else if (depth < MAX_DEPTH && !name.startsWith(".")) {
          search(entry, prefix + name + "/", depth + 1);
        }
      }
    } catch (IOException | DirectoryIteratorException e) {
      return; // The scan reports a product that cannot be read.
    }
  }

  /** Returns why a file is not read; empty if it does not look like configuration. */
  private static String reason(String name, int depth) {
    String extension = name.substring(Math.max(0, name.lastIndexOf('.')));
    if (ValueFormat.ENDINGS.containsKey(extension)) {
      if (depth > 1) {
        return "nested too deeply; move the files to PRODUCT/KEY.json, or watch a subdirectory";
      }
      return name.startsWith(".") ? "hidden files are not read; remove the leading dot" : "";
    }
    return DirectoryScan.OTHER_FORMATS.contains(extension.toLowerCase(Locale.ROOT))
            || SECOND_EXTENSION.matcher(name).matches()
        ? "only .json, .yml and .yaml files are read; convert or rename the files"
        : "";
  }
}
