package io.github.serfhandler.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.testing.RecordingLog;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.GroupPrincipal;
import java.nio.file.attribute.PosixFilePermissions;
import java.nio.file.attribute.UserPrincipal;
import java.nio.file.attribute.UserPrincipalLookupService;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SocketTest {
  private static final String USER = System.getProperty("user.name");

  @TempDir private Path folder;

  private HttpServer server(Path path, Optional<String> token) {
    InetSocketAddress anyPort = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    HttpServer server =
        new HttpServer(
            new HttpServer.Options(
                anyPort,
                token,
                100,
                HttpServer.MAX_CONNECTIONS,
                HttpServer.TIMEOUT,
                Optional.empty()),
            new RecordingLog());
    return server
        .socket(path, List.of())
        .route(
            "PUT",
            "/",
            request ->
                ServerResponse.text(200, request.sender() + new String(request.body(), UTF_8))
                    .now());
  }

  @Test
  void knowsTheUserAndNeedsNoToken() throws IOException {
    Path path = folder.resolve("new/api.sock");
    try (HttpServer server = server(path, Optional.of("token"))) {
      server.openSocket();
      server.start();
      // Clients of a Unix socket have no host name, so they send arbitrary values.
      for (String host :
          List.of("localhost", "run", "/run/a.sock", "%2Frun%2Fa.sock", "unix:/a.sock", "a:0")) {
        assertThat(new SocketClient(path).send("PUT", "/", "!", "Host: " + host))
            .as(host)
            .contains("200 OK", "trusted=true, allowed=true, user=" + USER + ", byToken=false]!");
      }
      assertThat(new SocketClient(path).send("PUT", "/", "1".repeat(101)))
          .contains("413", "the body has 101 bytes; the maximum is 100");
      assertThat(Files.getPosixFilePermissions(path))
          .isEqualTo(PosixFilePermissions.fromString("rw-rw-rw-"));
    }
    assertThat(path).doesNotExist();
  }

  @Test
  void opensWithoutPortWhileThatIsInUse() throws IOException {
    Path path = folder.resolve("api.sock");
    HttpServer first = server(path, Optional.empty());
    first.start();
    HttpServer.Options samePort =
        new HttpServer.Options(
            first.address(),
            Optional.empty(),
            /* maxBodyBytes= */ 9,
            HttpServer.MAX_CONNECTIONS,
            HttpServer.TIMEOUT,
            Optional.empty());
    try (HttpServer second = new HttpServer(samePort, new RecordingLog())) {
      second
          .socket(path, List.of())
          .route("PUT", "/", request -> ServerResponse.text(200, "second").now());
      assertThatThrownBy(second::start).hasMessageContaining("in use");
      second.openSocket();
      assertThat(new SocketClient(path).send("PUT", "/", "")).contains("second");
      assertThatThrownBy(first::openSocket).hasMessageContaining("another process");
      assertThatThrownBy(second::start).hasMessageContaining("in use");
      first.close();
      second.start();
      assertThat(new SocketClient(path).send("PUT", "/", "")).contains("second");
    }
  }

  @Test
  void sharesTheLimitOfConnectionsWithThePort() throws IOException {
    Path path = folder.resolve("api.sock");
    HttpServer.Options twoConnections =
        new HttpServer.Options(
            new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
            Optional.empty(),
            /* maxBodyBytes= */ 9,
            /* maxConnections= */ 2,
            HttpServer.TIMEOUT,
            Optional.empty());
    try (HttpServer server = new HttpServer(twoConnections, new RecordingLog())) {
      server
          .socket(path, List.of())
          .route("PUT", "/", request -> ServerResponse.text(200, "served").now());
      server.start();
      server.openSocket();
      try (Socket one = new Socket(server.address().getAddress(), server.address().getPort());
          SocketChannel other = SocketChannel.open(UnixDomainSocketAddress.of(path))) {
        assertThat(one.isConnected() && other.isConnected()).isTrue();
        // One of the idle connections must be closed to make room.
        assertThat(new SocketClient(path).send("PUT", "/", "")).contains("served");
      }
    }
  }

  @Test
  void replacesOnlyTheSocketOfAnEndedProcess() throws IOException {
    Path path = folder.resolve("api.sock");
    try (ServerSocketChannel old = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
      old.bind(UnixDomainSocketAddress.of(path));
    }
    assertThat(path).exists();
    HttpServer server = server(path, Optional.empty());
    server.openSocket();
    Files.delete(path);
    Files.writeString(path, "mine");
    server.close();
    assertThat(path).hasContent("mine");
    assertThatThrownBy(server::openSocket).hasMessageContaining("exists and is not a socket");
    assertThat(path).hasContent("mine");
  }

  @Test
  void allowsRootItselfAndNamedUsersAndGroups() throws IOException {
    UserPrincipalLookupService lookup = folder.getFileSystem().getUserPrincipalLookupService();
    Path groups = Files.writeString(folder.resolve("group"), "bin:x:2:games,daemon\n");
    Path mapping = Files.writeString(folder.resolve("uid_map"), "  0  0 4294967295\n");
    UserPrincipal daemon = lookup.lookupPrincipalByName("daemon");
    GroupPrincipal first = lookup.lookupPrincipalByGroupName("daemon");
    UserPrincipal nobody = lookup.lookupPrincipalByName("nobody");
    for (String allowed : List.of("daemon", "1", "%daemon", "%1", "%bin", "%2")) {
      SocketUsers users = new SocketUsers(List.of("missing", "%missing", allowed), groups, mapping);
      assertThat(users.sender(daemon, first))
          .as(allowed)
          .isEqualTo(new Sender(false, true, "daemon"));
    }
    SocketUsers users = new SocketUsers(List.of("%sys", "bin", "nobody"), groups, mapping);
    assertThat(users.sender(daemon, first)).isEqualTo(new Sender(false, false, "daemon"));
    assertThat(users.sender(lookup.lookupPrincipalByName("root"), first).trusted()).isTrue();
    assertThat(users.sender(Files.getOwner(folder), first).trusted()).isTrue();
    assertThat(users.sender(nobody, first)).isEqualTo(new Sender(false, true, "nobody"));

    // In a container with its own user namespace, UID 65534 represents all unmapped users.
    Files.writeString(mapping, "0 100000 65536\n");
    assertThat(users.sender(nobody, first)).isEqualTo(Sender.UNKNOWN);
  }
}
