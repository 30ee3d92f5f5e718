package io.github.serfhandler.app.doctor;

import io.github.serfhandler.app.settings.FilePermissions;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.SocketChannel;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.UserPrincipalLookupService;
import java.util.OptionalInt;

/** Checks the Unix socket of the HTTP API, and who may register there. Stateless. */
final class SocketChecks {
  private static final String SUBJECT = "api socket";

  private SocketChecks() {}

  /** Runs the checks, unless no socket is configured. */
  static void run(Settings settings, Findings found) {
    Path socket = settings.get(SettingsTable.API_SOCKET).map(Path::toAbsolutePath).orElse(null);
    if (socket == null) {
      return;
    }
    for (String name : settings.value(SettingsTable.API_ALLOW)) {
      if (!exists(name)) {
        found.warn(
            SUBJECT,
            "api.allow contains " + name + ", which does not exist on this machine",
            "check the name; the entry takes effect as soon as the user or group exists");
      }
    }
    Path folder = socket.getParent();
    if (folder != null && isWritableForAll(folder)) {
      found.warn(
          SUBJECT,
          "every user can create " + socket + " before serf-handler does",
          "use a directory that the service owns: api.socket: /run/serf-handler/api.sock");
    }
    connect(socket, settings.confDir(), found);
  }

  private static void connect(Path socket, Path confDir, Findings found) {
    try (SocketChannel channel = SocketChannel.open(UnixDomainSocketAddress.of(socket))) {
      OptionalInt owner = FilePermissions.owner(socket);
      if (channel.isConnected() && PortOwner.isForeignUser(owner, confDir)) {
        found.fail(
            SUBJECT,
            "a process of user %d, not serf-handler, is listening at %s; it receives the registrations that are sent there"
                .formatted(owner.getAsInt(), socket),
            "find it with: ss -lxp; stop it, remove the socket, and restart serf-handler agent");
      } else {
        found.ok(SUBJECT, "listens at " + socket);
      }
    } catch (IOException e) {
      found.warn(
          SUBJECT,
          "serf-handler does not respond at " + socket + ": " + e.getMessage(),
          "start serf-handler agent; if it is already running, check its log");
    }
  }

  private static boolean isWritableForAll(Path folder) {
    try {
      return Files.getPosixFilePermissions(folder).contains(PosixFilePermission.OTHERS_WRITE);
    } catch (IOException e) {
      return false;
    }
  }

  private static boolean exists(String name) {
    UserPrincipalLookupService lookup = FileSystems.getDefault().getUserPrincipalLookupService();
    try {
      return name.startsWith("%")
          ? lookup.lookupPrincipalByGroupName(name.substring(1)) != null
          : lookup.lookupPrincipalByName(name) != null;
    } catch (IOException e) {
      return false;
    }
  }
}
