package io.github.serfhandler.testkit;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Optional;

/** Finds the programs that are installed on this machine. Stateless. */
public final class Installed {

  private Installed() {}

  /**
   * Skips the current test if a program is missing, so that {@code mvn verify} needs only a JDK.
   *
   * @param program a name on the {@code PATH}, or an absolute path
   */
  public static void assume(String program) {
    assumeTrue(find(program).isPresent(), "needs " + program + ", which is not installed");
  }

  static Optional<Path> find(String program) {
    return Arrays.stream(System.getenv().getOrDefault("PATH", "").split(File.pathSeparator, -1))
        .filter(folder -> !folder.isEmpty())
        .map(folder -> Path.of(folder).resolve(program))
        .filter(path -> Files.isExecutable(path) && Files.isRegularFile(path))
        .findFirst();
  }
}
