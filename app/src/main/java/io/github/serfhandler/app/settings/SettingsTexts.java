package io.github.serfhandler.app.settings;

import io.github.serfhandler.client.SafeText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Reads the texts of a settings file and its drop-ins. Used once, by one thread. */
final class SettingsTexts {
  /** The texts that are not empty, in increasing order of precedence. */
  final Map<Path, String> texts = new LinkedHashMap<>();

  /** See {@link Settings#files}. */
  final List<Path> files = new ArrayList<>();

  /** The {@link #version(Path)} of the settings file when it was read. */
  String version = "";

  private final boolean acceptsInsecureFile;
  private final List<String> problems;

  /**
   * Creates a reader.
   *
   * @param acceptsInsecureFile whether root may use files that other users can modify
   * @param problems receives the errors, one line each
   */
  SettingsTexts(boolean acceptsInsecureFile, List<String> problems) {
    this.acceptsInsecureFile = acceptsInsecureFile;
    this.problems = problems;
  }

  /** See {@link SettingsLoader#fileVersion}. */
  static String version(Path file) {
    try {
      return Files.isRegularFile(file)
          ? file + " " + Files.getLastModifiedTime(file) + DropIns.version(file)
          : "";
    } catch (IOException e) {
      return "";
    }
  }

  /** Reads a settings file and its drop-ins, and returns whether the file itself is usable. */
  boolean read(Path file, String hintIfUnreadable) {
    files.add(file);
    String text;
    if (!isTrusted(file)) {
      return false;
    }
    // Record the version before reading, so that no change is missed.
    version = version(file.toAbsolutePath());
    try {
      text = SmallFile.read(file, SettingsFile.MAX_BYTES);
    } catch (IllegalArgumentException e) {
      problems.add(e.getMessage() + hintIfUnreadable);
      return false;
    }
    if (DropIns.hasDirectory(file) && isTrusted(DropIns.directory(file))) {
      files.add(DropIns.directory(file));
      try {
        for (Path dropIn : DropIns.list(file)) {
          readDropIn(dropIn);
        }
      } catch (IllegalArgumentException e) {
        problems.add(e.getMessage() + hintIfUnreadable);
      }
    }
    add(file, text);
    return true;
  }

  private void readDropIn(Path dropIn) {
    files.add(dropIn);
    try {
      if (isTrusted(dropIn)) {
        add(dropIn, SmallFile.read(dropIn, SettingsFile.MAX_BYTES));
      }
    } catch (IllegalArgumentException e) {
      problems.add(String.valueOf(e.getMessage()));
    }
  }

  private void add(Path file, String text) {
    // Skipping an empty file, such as /dev/null, avoids loading the YAML library.
    if (!text.isEmpty()) {
      texts.put(file, text);
    }
  }

  /** Call this before reading, because afterwards another user could have replaced the file. */
  private boolean isTrusted(Path path) {
    Optional<String> writer =
        acceptsInsecureFile || !FilePermissions.isRoot()
            ? Optional.empty()
            : FilePermissions.otherWriter(path);
    if (writer.isPresent()) {
      problems.add(
          "refusing to run as root with these settings: %s; make root its owner and remove write permission for other users"
              .formatted(SafeText.escape(writer.get())));
    }
    return writer.isEmpty();
  }
}
