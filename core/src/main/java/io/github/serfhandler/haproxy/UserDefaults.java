package io.github.serfhandler.haproxy;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.github.serfhandler.exec.Program;
import io.github.serfhandler.schedule.DiskAccess;
import io.github.serfhandler.schedule.FileEvents;
import io.github.serfhandler.util.FileFingerprint;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Finds the user's {@code defaults} section that the generated sections inherit. It is in the
 * {@code head}, or in a file that the check command loads before the generated one. Immutable.
 *
 * @param check the check command, such as {@code haproxy -c -f haproxy.cfg -f {}}; may be empty
 */
record UserDefaults(Optional<Path> head, List<String> check) {
  /** The other sections that may contain timeouts or options for servers. */
  private static final Set<String> SECTIONS =
      Set.of(
          "frontend", "backend", "listen", "peers", "resolvers", "ring", "mailers", "log-forward");

  UserDefaults {
    check = List.copyOf(check);
  }

  /**
   * Returns the lines of the section, without comments and with single spaces. Empty if the section
   * cannot be found or read; an empty list if serf-handler generates the section.
   */
  Optional<List<String>> read() {
    if (head.isEmpty()) {
      return Optional.of(List.of());
    }
    return lines().flatMap(UserDefaults::lastSection);
  }

  /** Returns whether the user sets {@code mworker-max-reloads}, or a file cannot be read. */
  boolean mayLimitReloads() {
    // Another generated file may be among the files.
    Predicate<String> isLimit =
        line ->
            line.startsWith("mworker-max-reloads ")
                && !line.equals(HaproxyRenderer.NO_RELOAD_LIMIT);
    return lines().map(lines -> lines.stream().anyMatch(isLimit)).orElse(true);
  }

  private Optional<List<String>> lines() {
    List<String> lines = new ArrayList<>();
    try {
      for (Path file : files()) {
        DiskAccess.check(file);
        lines.addAll(Files.readAllLines(file, ISO_8859_1));
      }
    } catch (IOException e) {
      return Optional.empty(); // The generated file and the status say so.
    }
    lines.replaceAll(line -> line.split("#", 2)[0].strip().replaceAll("\\s+", " "));
    return Optional.of(lines);
  }

  /** Returns a value that changes when the user edits one of the files. */
  List<FileFingerprint> fingerprints() {
    List<Path> files = files();
    files.forEach(FileEvents::track);
    return files.stream().map(FileFingerprint::of).toList();
  }

  private List<Path> files() {
    List<String> words = Program.isShell(check) ? List.of(check.get(2).split("[\\s'\"]+")) : check;
    List<Path> files = new ArrayList<>();
    List<String> earlier = words.stream().takeWhile(word -> !word.contains(Program.FILE)).toList();
    for (Path path : new HaproxyArguments(earlier).configuration()) {
      DiskAccess.check(path);
      if (Files.isDirectory(path)) {
        FileEvents.trackEntries(path);
      }
      files.addAll(HaproxyArguments.filesAt(path));
    }
    head.ifPresent(DiskAccess::check);
    head.filter(Files::isRegularFile).ifPresent(files::add);
    return files;
  }

  private static Optional<List<String>> lastSection(List<String> lines) {
    List<String> section = new ArrayList<>();
    boolean isFound = false;
    boolean isInside = false;
    for (String line : lines) {
      String keyword = line.split(" ", 2)[0];
      if (keyword.equals("defaults")) {
        isFound = true;
        isInside = true;
        // If any section inherits or is conditional, the earlier ones may apply as well.
        if (lines.stream().noneMatch(one -> one.matches("\\s*(defaults\\b.*\\sfrom|\\.if)\\s.*"))) {
          section.clear();
        }
        // The other lines only suppress options, but StickyCookie would enable this one.
        section.removeIf(one -> one.startsWith("cookie "));
      } else if (SECTIONS.contains(keyword)) {
        isInside = false;
      } else if (isInside && !line.isEmpty()) {
        section.add(line);
      }
    }
    return isFound ? Optional.of(section) : Optional.empty();
  }
}
