package io.github.serfhandler.app.dev;

import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/** Finds programs in {@code PATH}. Stateless. */
public final class Executables {
  private Executables() {}

  /** Returns the absolute path of a program; empty if no directory of {@code PATH} has it. */
  public static Optional<Path> find(String name, Map<String, String> environment) {
    // Without PATH, a shell's default directories apply.
    String path = environment.getOrDefault("PATH", "/usr/local/bin:/usr/bin:/bin");
    return Stream.of(path.split(File.pathSeparator, -1))
        .map(directory -> Path.of(directory).resolve(name).toAbsolutePath())
        .filter(file -> Files.isRegularFile(file) && Files.isExecutable(file))
        .findFirst();
  }
}
