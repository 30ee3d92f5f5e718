package io.github.serfhandler.app.faults;

import io.github.serfhandler.app.LiveFiles;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.function.Predicate;

/**
 * Files that interrupted writers left in a configuration directory. Immutable.
 *
 * @param folder the directory
 */
record LeftoverFiles(Path folder) {
  /** Temporary files, of running or killed writers. */
  List<Path> temporary() {
    return found(name -> name.endsWith(".tmp") || name.startsWith(".serf-handler-new-"));
  }

  /**
   * Returns the corrupt history files and the files that were treated as edited. A crash must not
   * cause either.
   */
  List<Path> damage() {
    return found(name -> name.endsWith(".broken") || name.endsWith(".edited"));
  }

  /** Adds one temporary file of each kind to each of these folders, and returns their number. */
  int plant(String... folders) {
    int planted = 0;
    for (String each : folders) {
      for (String name : List.of(".serf-handler-1.tmp", ".serf-handler-new-1.cfg")) {
        try {
          Path ignored = Files.createFile(folder.resolve(each).resolve(name));
          planted++;
        } catch (IOException e) {
          throw new UncheckedIOException(e);
        }
      }
    }
    return planted;
  }

  /** Makes temporary files and the directories with them two hours old. */
  void age() {
    FileTime old = FileTime.from(Instant.now().minus(Duration.ofHours(2)));
    for (Path file : temporary()) {
      try {
        Path ignored = Files.setLastModifiedTime(file, old);
        Path parent = file.getParent();
        if (parent != null && parent.toString().endsWith(".tmp")) {
          ignored = Files.setLastModifiedTime(parent, old);
        }
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }

  private List<Path> found(Predicate<String> which) {
    return LiveFiles.below(folder, which);
  }
}
