package io.github.serfhandler.app.settings;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.service.definition.ConsulFile;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.ServiceDefinitions;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The contents of a directory of Consul service definitions. An invalid file, for example one
 * truncated by a power failure, does not affect the other services.
 *
 * @param texts the text of each file, by path
 * @param services the services from the settings and from the files
 * @param problems why parts of the files cannot be used: one line each, naming the file
 * @param warnings likely mistakes, such as definitions in a file that is not read: one line each
 */
record ServicesDir(
    Map<String, String> texts,
    List<LocalService> services,
    List<String> problems,
    List<String> warnings) {
  /** Maximum size of all files together, in characters. Parsing takes many times that memory. */
  private static final int MAX_TOTAL = 4 * ConsulFile.MAX_BYTES;

  /** Matches the start of a definition in HCL, JSON or YAML, even in a template. */
  private static final Pattern DEFINITION =
      Pattern.compile("(?im)(?:^[ \t]*+|\")(?:service|check)s?\"?\\s*+(?:[:{]|=\\s*+[\\[{])");

  /**
   * Reads the service definitions in a directory, or in one file or pipe with any name. Tools such
   * as Ansible validate a temporary file before they install it.
   *
   * @param configured the services from the settings
   * @param isTrusted whether to accept files that other users can write, although their checks may
   *     run programs
   */
  static ServicesDir read(List<LocalService> configured, Path directory, boolean isTrusted) {
    Map<String, String> texts = new TreeMap<>();
    List<String> problems = new ArrayList<>();
    List<String> warnings = new ArrayList<>();
    int total = 0;
    try {
      boolean isOneFile = Files.exists(directory) && !Files.isDirectory(directory);
      for (Path file : isOneFile ? List.of(directory) : smallestFirst(directory)) {
        if (!isOneFile && !ConsulFile.hasExtension(file.toString())) {
          if (seemsToDefine(file)) {
            warnings.add(
                "%s is ignored, but seems to define services or checks; only .json and .hcl files directly in services_dir are read"
                    .formatted(SafeText.escape(file.toString())));
          }
          continue;
        }
        try {
          Optional<String> writer =
              isTrusted ? Optional.empty() : FilePermissions.otherWriter(file);
          if (writer.isEmpty()) {
            String text = SmallFile.read(file, ConsulFile.MAX_BYTES);
            if (total + text.length() > MAX_TOTAL) {
              problems.add(
                  "%s is not read, because the files exceed 4 MiB together; move large files that define no services elsewhere"
                      .formatted(SafeText.escape(file.toString())));
            } else {
              total += text.length();
              texts.put(file.toString(), text);
            }
          } else if (!hasOnlySettings(file)) {
            problems.add(
                "refusing to use these services as root: %s; copy the files to a directory that only root can write"
                    .formatted(SafeText.escape(writer.get())));
          }
        } catch (IllegalArgumentException e) {
          problems.add(String.valueOf(e.getMessage()));
        }
      }
    } catch (IOException | UncheckedIOException e) {
      problems.add(
          SafeText.escape(directory.toString()) + " is not a directory that this user can read");
    }
    ServiceDefinitions found = new ServiceDefinitions(configured, texts);
    problems.addAll(found.problems());
    warnings.addAll(found.warnings());
    return new ServicesDir(texts, found.services(), problems, warnings);
  }

  /** Lists a directory in such an order that misplaced data cannot crowd out the definitions. */
  private static List<Path> smallestFirst(Path directory) throws IOException {
    Map<Path, Long> sizes = new TreeMap<>();
    try (Stream<Path> files = Files.list(directory)) {
      files.forEach(file -> sizes.put(file, file.toFile().length()));
    }
    return sizes.entrySet().stream()
        .sorted(Map.Entry.comparingByValue())
        .map(Map.Entry::getKey)
        .toList();
  }

  /** Returns whether an HCL file defines nothing, like the one that Consul's package installs. */
  private static boolean hasOnlySettings(Path file) {
    if (!ConsulFile.isHcl(file.toString()) || !Files.isRegularFile(file)) {
      return false;
    }
    String text = SmallFile.read(file, ConsulFile.MAX_BYTES);
    ServiceDefinitions found = new ServiceDefinitions(List.of(), Map.of(file.toString(), text));
    return found.services().isEmpty() && found.problems().isEmpty();
  }

  /**
   * Returns whether a file, or a file directly in a directory, looks like a definition. Hidden
   * entries belong to editors, Git or Kubernetes.
   */
  private static boolean seemsToDefine(Path entry) {
    if (String.valueOf(entry.getFileName()).startsWith(".")) {
      return false;
    }
    try (Stream<Path> files = Files.isDirectory(entry) ? Files.list(entry) : Stream.of(entry)) {
      return files.filter(Files::isRegularFile).anyMatch(ServicesDir::hasDefinition);
    } catch (IOException | UncheckedIOException e) {
      return false; // Such as a directory of private keys.
    }
  }

  private static boolean hasDefinition(Path file) {
    try {
      return DEFINITION.matcher(SmallFile.read(file, ConsulFile.MAX_BYTES)).find();
    } catch (IllegalArgumentException e) {
      return false; // Such as a private key or a program.
    }
  }
}
