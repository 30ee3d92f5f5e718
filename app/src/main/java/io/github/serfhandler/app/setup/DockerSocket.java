package io.github.serfhandler.app.setup;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.settings.FilePermissions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The socket of the Docker daemon, which the service may use as a member of the socket's group.
 * Immutable.
 *
 * @param path the absolute path on the {@link Machine}
 */
public record DockerSocket(String path, int groupId) {
  private static final String DEFAULT_PATH = "/run/docker.sock";

  private static final int TYPE = 0170000;
  private static final int SOCKET = 0140000;
  private static final int GROUP_WRITE = 020;

  /**
   * Finds the socket.
   *
   * @param configured the setting {@code docker.socket}; empty for Docker's default
   * @throws FailedException if there is none, or the service could not use it
   */
  static DockerSocket find(Machine machine, Optional<Path> configured) throws IOException {
    if (machine.isContainer()) {
      throw new FailedException(
          "--docker is not needed in a container; mount the socket instead: -v /var/run/docker.sock:/var/run/docker.sock");
    }
    // The service resolves a relative path against its working directory.
    String path =
        configured
            .map(Path.of(NodeFiles.CONF_DIR)::resolve)
            .map(Path::toString)
            .orElse(DEFAULT_PATH);
    Path file = machine.path(path);
    if (!Files.exists(file) || (FilePermissions.number(file, "mode") & TYPE) != SOCKET) {
      throw new FailedException(
          "--docker: there is no socket at %s; install and start Docker, or set docker.socket in %s to the path of its socket"
              .formatted(path, NodeFiles.SETTINGS));
    }
    Path target = file.toRealPath();
    if (Stream.of("/home", "/root", "/run/user").map(machine::path).anyMatch(target::startsWith)) {
      throw new FailedException(
          "--docker: the service cannot reach %s, because its unit has ProtectHome=yes; use a Docker daemon that runs as root, or omit --docker and grant the access in a drop-in of your own"
              .formatted(target));
    }
    int groupId = FilePermissions.number(file, "gid");
    if (groupId == 0 || (FilePermissions.number(file, "mode") & GROUP_WRITE) == 0) {
      throw new FailedException(
          "--docker: cannot give the service access to %s, because the socket is not writable by a group other than root; create the group with groupadd --system docker, and restart Docker"
              .formatted(path));
    }
    return new DockerSocket(path, groupId);
  }
}
