package io.github.serfhandler.app.setup;

import static java.util.Objects.requireNonNull;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;

/** Gives a machine in a temporary directory an included Serf. */
public final class IncludedSerfs {
  /** The content of the program. */
  public static final String CONTENT = "included";

  private IncludedSerfs() {}

  public static Machine addTo(Machine machine) throws IOException {
    Path program = machine.path(IncludedSerf.HOME + "/bin/serf");
    Files.createDirectories(requireNonNull(program.getParent()));
    Files.createDirectories(machine.path("/usr"));
    Files.writeString(program, CONTENT);
    Files.setPosixFilePermissions(program, PosixFilePermissions.fromString("rwxr-xr-x"));
    return machine;
  }
}
