package io.github.serfhandler.app.settings;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.ServiceDefinitions;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * The contents of a directory of Consul service definitions. An invalid file, for example one
 * truncated by a power failure, does not affect the other services.
 *
 * @param texts the text of each file, by path
 * @param services the services from the settings and from the files
 * @param problems why parts of the files cannot be used: one line each, naming the file
 */
record ServicesDir(Map<String, String> texts, List<LocalService> services, List<String> problems) {
  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.health");
  private static final String PATTERN = "*.{json,JSON,Json,hcl}";

  /**
   * Reads the service definitions in a directory.
   *
   * @param configured the services from the settings
   * @param isTrusted whether to accept files that other users can write, although their checks may
   *     run programs
   */
  static ServicesDir read(List<LocalService> configured, Path directory, boolean isTrusted) {
    Map<String, String> texts = new TreeMap<>();
    List<String> problems = new ArrayList<>();
    try (DirectoryStream<Path> files = Files.newDirectoryStream(directory, PATTERN)) {
      for (Path file : files) {
        // The checks in an HCL file are never run, so its permissions do not matter.
        boolean isHcl = file.toString().endsWith(".hcl");
        if (isHcl && !Files.isReadable(file)) {
          LOG.log(
              Level.WARNING,
              "services_dir: cannot read %s, which may define services; copy the JSON service definitions to a separate directory"
                  .formatted(SafeText.escape(file.toString())));
          continue;
        }
        Optional<String> writer =
            isTrusted || isHcl ? Optional.empty() : FilePermissions.otherWriter(file);
        if (writer.isPresent()) {
          problems.add(
              "refusing to use these services as root: %s; copy the files to a directory that only root can write"
                  .formatted(SafeText.escape(writer.get())));
          continue;
        }
        try {
          texts.put(file.toString(), SmallFile.read(file, SettingsFile.MAX_BYTES));
        } catch (IllegalArgumentException e) {
          problems.add(String.valueOf(e.getMessage()));
        }
      }
    } catch (IOException e) {
      problems.add(
          SafeText.escape(directory.toString()) + " is not a directory that this user can read");
    }
    ServiceDefinitions found = new ServiceDefinitions(configured, texts);
    found.warnings().forEach(line -> LOG.log(Level.WARNING, "services_dir: " + line));
    problems.addAll(found.problems());
    return new ServicesDir(texts, found.services(), problems);
  }
}
