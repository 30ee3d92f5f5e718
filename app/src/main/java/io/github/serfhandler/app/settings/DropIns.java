package io.github.serfhandler.app.settings;

import io.github.serfhandler.app.settings.SettingsLoader.Value;
import io.github.serfhandler.client.SafeText;
import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Finds the drop-ins {@code FILE.d/*.yml} of a settings file, and combines the settings of several
 * files. Avoids lambdas, which would slow the startup of every command. Stateless.
 */
public final class DropIns {
  static final int MAX_FILES = 100;

  /** The lists to which each application on a machine has something to add. */
  private static final List<Setting<?>> COLLECTIONS =
      List.of(
          SettingsTable.SERVICES,
          SettingsTable.USES,
          SettingsTable.CONFIG_RULES,
          SettingsTable.HANDLERS_JARS,
          SettingsTable.HANDLERS_SCRIPTS);

  private DropIns() {}

  /** Returns the directory for the drop-ins of a settings file, whether or not it exists. */
  public static Path directory(Path file) {
    return Path.of(file.toString().concat(".d"));
  }

  /** Returns whether a settings file has a drop-in directory. A device or a pipe never has one. */
  public static boolean hasDirectory(Path file) {
    return Files.isDirectory(directory(file)) && Files.isRegularFile(file);
  }

  /**
   * Returns the drop-ins of a settings file that has a drop-in directory, in name order. Hidden
   * files, such as the lock files of editors, are skipped.
   *
   * @throws IllegalArgumentException if the directory cannot be read or has too many drop-ins
   */
  static List<Path> list(Path file) {
    Path directory = directory(file);
    String name = SafeText.escape(directory.toString());
    List<Path> found = new ArrayList<>();
    try (DirectoryStream<Path> entries = Files.newDirectoryStream(directory)) {
      for (Path entry : entries) {
        String entryName = entry.getFileName().toString();
        if (entryName.endsWith(".yml") && !entryName.startsWith(".")) {
          found.add(entry);
        }
        if (found.size() > MAX_FILES) {
          throw new IllegalArgumentException(
              name + ": has more than " + MAX_FILES + " drop-ins; combine some of them");
        }
      }
    } catch (IOException | DirectoryIteratorException e) {
      throw new IllegalArgumentException(
          name + ": cannot be listed; use sudo, or make it readable by this user", e);
    }
    Collections.sort(found);
    return found;
  }

  /**
   * Returns a word that changes when a drop-in is added, changed or removed; empty if there are no
   * drop-ins.
   */
  static String version(Path file) {
    StringBuilder versions = new StringBuilder();
    try {
      for (Path dropIn : hasDirectory(file) ? list(file) : List.<Path>of()) {
        versions.append(dropIn.getFileName()).append(Files.getLastModifiedTime(dropIn));
      }
    } catch (IOException | IllegalArgumentException e) {
      return "+unreadable";
    }
    return versions.isEmpty() ? "" : "+" + Integer.toHexString(versions.toString().hashCode());
  }

  /**
   * Applies the settings of one file over those of the files with lower precedence. A secret
   * replaces a secret file and vice versa, and the entries of {@code files.render} are combined.
   */
  static void apply(Map<Setting<?>, Value> own, Map<Setting<?>, Value> values) {
    for (Map.Entry<Setting<Secret>, Setting<Path>> pair : SettingsTable.SECRET_FILES) {
      if (own.containsKey(pair.getKey()) || own.containsKey(pair.getValue())) {
        values.remove(pair.getKey());
        values.remove(pair.getValue());
      }
    }
    Value earlier = values.get(SettingsTable.FILES_RENDER);
    Value later = own.get(SettingsTable.FILES_RENDER);
    values.putAll(own);
    if (earlier != null && later != null) {
      values.put(SettingsTable.FILES_RENDER, combine(later, earlier));
    }
  }

  /** Warns if the entries of one file replace those of another, where users expect a sum. */
  static List<String> warnings(Map<Setting<?>, Value> own, Map<Setting<?>, Value> values) {
    List<String> warnings = new ArrayList<>();
    for (Setting<?> setting : COLLECTIONS) {
      Value earlier = values.get(setting);
      Value later = own.get(setting);
      if (earlier != null
          && later != null
          && !List.of().equals(earlier.value())
          && !earlier.text().equals(later.text())) {
        warnings.add(
            "%s: %s is ignored, because %s sets it too; list all entries in one file%s"
                .formatted(
                    earlier.origin(),
                    setting.key(),
                    later.origin(),
                    setting.equals(SettingsTable.SERVICES) ? ", or use services_dir" : ""));
      }
    }
    return warnings;
  }

  private static Value combine(Value first, Value second) {
    if (!(second.value() instanceof List<?> more) || more.isEmpty()) {
      return first;
    }
    if (!(first.value() instanceof List<?> entries) || entries.isEmpty()) {
      return second;
    }
    Set<Object> all = new LinkedHashSet<>(entries);
    all.addAll(more);
    Origin origin = new Origin(Origin.Source.FILE, first.origin() + ", " + second.origin());
    return new Value(List.copyOf(all), origin, first.text() + second.text());
  }
}
