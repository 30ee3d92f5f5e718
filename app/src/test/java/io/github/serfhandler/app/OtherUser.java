package io.github.serfhandler.app;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Collections;
import java.util.List;
import java.util.stream.Stream;

/**
 * Lets root start the packaged program as another user. That user runs a copy of the program,
 * because the checkout may be readable only by root. Thread-safe.
 */
public final class OtherUser {
  private static final Path TARGET = Path.of("target").toAbsolutePath();
  private static final String JAR = "serf-handler.jar";
  private static final Path COPY = copyProgram();

  private OtherUser() {}

  /** Changes a command line of {@link Programs} so that it runs with this user and group ID. */
  public static void become(int id, ProcessBuilder program) {
    useCopy(program.command());
    program
        .command()
        .addAll(0, List.of("setpriv", "--reuid=" + id, "--regid=" + id, "--clear-groups"));
  }

  /** Writes a {@code ./serf-handler} that every user can run to a directory. */
  public static void writeLauncher(Path directory) throws IOException {
    List<String> command = Programs.command();
    useCopy(command);
    Programs.writeLauncher(directory, command);
    share(directory.resolve("serf-handler"));
  }

  private static void useCopy(List<String> command) {
    Collections.replaceAll(command, TARGET.resolve(JAR).toString(), COPY.resolve(JAR).toString());
    // The class archive belongs to the original jar.
    command.removeIf(word -> word.startsWith("-XX:SharedArchiveFile="));
  }

  private static Path copyProgram() {
    try (Stream<Path> libraries = Files.walk(TARGET.resolve("lib"))) {
      Path copy = share(Files.createTempDirectory("program"));
      for (Path file : Stream.concat(Stream.of(TARGET.resolve(JAR)), libraries).toList()) {
        share(Files.copy(file, copy.resolve(TARGET.relativize(file))));
      }
      return copy;
    } catch (IOException e) {
      throw new UncheckedIOException("cannot copy the program in " + TARGET, e);
    }
  }

  private static Path share(Path file) throws IOException {
    file.toFile().deleteOnExit();
    return Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwxr-xr-x"));
  }
}
