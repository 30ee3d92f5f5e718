package io.github.serfhandler.app.doctor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.settings.FilePermissions;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.OptionalInt;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PortOwnerTest {
  @TempDir private Path folder;

  /**
   * Port 8500 is 2134 in hexadecimal. State 0A is a listening socket, and 01 is an established
   * connection.
   */
  @ParameterizedTest
  @CsvSource({
    "0100007F:2134, 0A, 127.0.0.1, 1000",
    "00000000:2134, 0A, 127.0.0.1, 1000",
    "0000000000000000FFFF00000100007F:2134, 0A, 127.0.0.1, 1000",
    "00000000000000000000000000000000:2134, 0A, ::1, 1000",
    "00000000000000000000000001000000:2134, 0A, ::1, 1000",
    "0100007F:2134, 0A, localhost, 1000",
    "0100007F:2134, 01, 127.0.0.1, -1",
    "0200007F:2134, 0A, 127.0.0.1, -1",
    "0100007F:2135, 0A, 127.0.0.1, -1",
  })
  void findsTheUserOfTheSocketThatListens(String local, String state, String address, int user)
      throws IOException {

    Files.writeString(
        folder.resolve("tcp"),
        """
          sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
           0: %s 00000000:0000 %s 00000000:00000000 00:00000000 00000000  1000        0 4711 1
        """
            .formatted(local, state));
    assertThat(PortOwner.of(new InetSocketAddress(address, 8500), folder))
        .isEqualTo(user < 0 ? OptionalInt.empty() : OptionalInt.of(user));
  }

  /** After a backup was restored as root, the directory does not belong to the service. */
  @Test
  void knowsTheUserOfTheAgentWhoeverOwnsItsDirectory() throws IOException {
    assumeTrue(FilePermissions.isRoot(), "only root can start a process as another user");
    int user = 65534;
    Process agent =
        new ProcessBuilder(
                "setpriv",
                "--reuid=" + user,
                "--clear-groups",
                "sh",
                "-c",
                "cat; :",
                "serf-handler")
            .start();
    try {
      Path lock = folder.resolve(".serf-handler/agent.lock");
      Files.createDirectories(lock.getParent());
      Files.writeString(lock, agent.pid() + " stopping\n");
      Waiting.until(
          "the user",
          () -> assertThat(PortOwner.isForeignUser(OptionalInt.of(user), folder)).isFalse());
      assertThat(PortOwner.isForeignUser(OptionalInt.of(user - 1), folder)).isTrue();
    } finally {
      agent.destroy();
    }
    assertThat(PortOwner.isForeignUser(OptionalInt.of(user), Path.of("/none"))).isTrue();
  }

  @Test
  void knowsTheOwnUser() throws IOException {
    try (ServerSocket own = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      InetSocketAddress address = (InetSocketAddress) own.getLocalSocketAddress();
      assertThat(PortOwner.foreignUser(address, folder)).isEmpty();
    }
  }
}
