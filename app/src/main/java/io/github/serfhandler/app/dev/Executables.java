package io.github.serfhandler.app.dev;

import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Finds programs in {@code PATH}. Stateless. */
public final class Executables {
  private Executables() {}

  /** Returns the absolute path of a program; empty if no directory of {@code PATH} has it. */
  public static Optional<Path> find(String name, Map<String, String> environment) {
    return directories(environment).stream()
        .map(directory -> directory.resolve(name).toAbsolutePath())
        .filter(file -> Files.isRegularFile(file) && Files.isExecutable(file))
        .findFirst();
  }

  /** Returns the directories of {@code PATH}, or a shell's default directories if it is not set. */
  public static List<Path> directories(Map<String, String> environment) {
    List<Path> directories = new ArrayList<>();
    String path = environment.getOrDefault("PATH", "/usr/local/bin:/usr/bin:/bin");
    for (String directory : path.split(File.pathSeparator, -1)) {
      directories.add(Path.of(directory));
    }
    return directories;
  }
}
