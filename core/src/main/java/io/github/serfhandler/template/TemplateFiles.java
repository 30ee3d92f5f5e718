package io.github.serfhandler.template;

import io.github.serfhandler.schedule.FileEvents;
import io.github.serfhandler.util.FileFingerprint;
import io.github.serfhandler.util.advice.ForeignFile;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The files that a rendering has read. Nothing else is kept of a rendering, because Pebble's engine
 * uses much memory and references the snapshot. One thread adds files; any thread may query them.
 */
final class TemplateFiles {
  private final Map<Path, FileFingerprint> files = new ConcurrentHashMap<>();
  private final Map<Path, String> warnings = new ConcurrentHashMap<>();
  private volatile boolean readsDistances;

  /** Records the fingerprint of a file before it is read, even if the file is missing. */
  void add(Path file) {
    files.put(file, FileFingerprint.of(file));
  }

  /** Inspects the text of a file for foreign syntax and for the use of distances. */
  void read(Path file, String text) {
    ForeignFile.acceptedTemplate(text).ifPresent(advice -> warnings.put(file, file + " " + advice));
    if (text.contains("nearest") || text.contains("distance")) {
      readsDistances = true;
    }
  }

  /** Returns whether all files are unchanged since they were read. */
  boolean areCurrent() {
    files.keySet().forEach(FileEvents::track);
    return files.entrySet().stream()
        .allMatch(file -> file.getValue().equals(FileFingerprint.of(file.getKey())));
  }

  /** Returns one line for each file that seems to be meant for another tool. */
  List<String> warnings() {
    return warnings.values().stream().sorted().toList();
  }

  /** Returns whether one of the files uses distances. */
  boolean readsDistances() {
    return readsDistances;
  }
}
