package io.github.serfhandler.app.setup;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.exec.ProgramResult;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * The Serf program that an installation includes. A checkout and the image have none. Stateless.
 *
 * <p>{@code serf.service} starts a copy that no package owns, so that the agent still starts after
 * a downgrade to a release without Serf. The script {@code keep-serf} makes that copy.
 */
public final class IncludedSerf {
  /** The directory of the launcher, whose class path begins with the jar beside it. */
  static final Path HOME =
      Path.of(System.getProperty("java.class.path").split(File.pathSeparator, -1)[0])
          .toAbsolutePath()
          .resolveSibling(".")
          .normalize();

  private static final Path PROGRAM = HOME.resolve("bin/serf");
  private static final Path COPY = Path.of("/usr/libexec/serf-handler-node/serf");

  private IncludedSerf() {}

  /** Returns the path of the included program on a machine; empty if there is none. */
  public static Optional<Path> find(Machine machine) {
    return Optional.of(PROGRAM).filter(path -> Files.isExecutable(machine.path(path.toString())));
  }

  /**
   * Updates the copy, unless this is a dry run, and returns the program for {@code serf.service}.
   * With a read-only {@code /usr}, that is the included program itself.
   *
   * @throws FailedException if the program cannot be copied
   */
  static Optional<Path> prepare(Machine machine, boolean isDryRun) throws InterruptedException {
    Optional<Path> program = find(machine);
    if (program.isEmpty() || !Files.isWritable(machine.path("/usr"))) {
      return program;
    }
    if (!isDryRun) {
      ProgramResult result =
          machine.programs().run(List.of(HOME.resolve("scripts/runtime/keep-serf").toString()));
      if (!result.succeeded()) {
        throw new FailedException(
            "cannot copy the included Serf to %s: %s; correct that, and run this command again"
                .formatted(COPY, String.join("; ", result.output())));
      }
    }
    return Optional.of(COPY);
  }
}
