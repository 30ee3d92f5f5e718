package io.github.serfhandler.config.sync;

import static io.github.serfhandler.config.sync.PeerNode.update;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.config.Authorship;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateValidator;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.sync.PeerClient.RemoteKey;
import io.github.serfhandler.exec.SocketStore;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Scheduler;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the peer port with clients and servers that do not know the secret, hang or send invalid
 * data.
 */
@Timeout(600)
class PeerServerTest {
  @TempDir Path temp;
  private final PeerClient client = new PeerClient(PeerNode.SECRET);
  private PeerNode node;

  @BeforeEach
  void store() throws InterruptedException {
    node = new PeerNode(temp, UpdateValidator.ACCEPT_ALL);
    node.store(update("db", 1, 900_000));
  }

  private void assertServes(PeerServer server) throws InterruptedException {
    List<RemoteKey> keys =
        Stream.of("db", "../db", "other")
            .map(name -> new RemoteKey(name, Version.ofDeletion(1), 0, Optional.empty()))
            .toList();
    assertThat(client.updates(server.address(), "shop", keys))
        .containsExactly(update("db", 1, 900_000));
  }

  private static Socket send(PeerServer server, byte[] bytes) throws IOException {
    Socket socket = new Socket();
    socket.setSoTimeout(20_000);
    socket.setReceiveBufferSize(2_048);
    socket.connect(server.address());
    socket.getOutputStream().write(bytes);
    return socket;
  }

  private static String answer(PeerServer server, byte[] bytes) throws IOException {
    try (Socket socket = send(server, bytes)) {
      socket.shutdownOutput();
      return new String(socket.getInputStream().readAllBytes(), ISO_8859_1);
    }
  }

  private static byte[] post(byte[] body) throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    String head = "POST /v1 HTTP/1.1\r\nHost: a\r\nContent-Length: " + body.length + "\r\n\r\n";
    out.write(head.getBytes(ISO_8859_1));
    out.write(body);
    return out.toByteArray();
  }

  @Test
  void rejectsClientsWithoutTheSecretAndLogsEachAddressOnce() throws Exception {
    Random random = new Random(1);
    byte[] bytes = new byte[300];
    try (PeerServer server = node.serve()) {
      assertServes(server); // Exempts this address from the rate limit.
      for (String text :
          List.of(
              "GET / HTTP/1.1\r\nHost: a\r\n\r\n",
              "POST /v1 HTTP/1.1\r\nContent-Length: 0\r\n\r\n",
              "POST /v1 HTTP/1.1\r\nContent-Length: 5\r\n\r\nhello and more",
              "POST /v1 HTTP/1.1\r\nContent-Length: 20000000\r\n\r\n",
              "POST /v1 HTTP/1.1\r\nContent-Length: 1\r\nContent-Length: 1\r\n\r\nx",
              "POST /v1 HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
              "x".repeat(5000),
              "half")) {
        assertThat(answer(server, text.getBytes(ISO_8859_1))).doesNotStartWith("HTTP/1.1 2");
      }
      for (int i = 0; i < 50; i++) {
        random.nextBytes(bytes);
        assertThat(answer(server, bytes)).doesNotStartWith("HTTP/1.1 2");
        assertThat(answer(server, post(bytes))).startsWith("HTTP/1.1 403 ").endsWith("\r\n\r\n");
      }
      assertThat(answer(server, new byte[0])).isEmpty();
      PeerClient other = new PeerClient(PeerSecret.of("incorrect horse battery"));
      assertThatThrownBy(() -> other.keys(server.address(), "shop", ""))
          .isInstanceOf(PeerException.class)
          .hasMessageEndingWith("request rejected; configure the same peer secret on both nodes");
      assertThat(node.log.visibleLines())
          .singleElement()
          .asString()
          .contains("rejected a request to the peer port from 127.0.0.1")
          .doesNotContain("horse");
      assertServes(server);
    }
  }

  @Test
  @Tag("slow")
  void servesOthersWhileClientsHang() throws Exception {
    List<Socket> hanging = new ArrayList<>();
    MessageCipher cipher = new MessageCipher(PeerNode.SECRET);
    byte[] question = "{\"v\":2,\"product\":\"shop\",\"keys\":[\"db\"]}".getBytes(ISO_8859_1);
    try (PeerServer server = node.serve()) {
      for (int i = 0; i < 60; i++) {
        byte[] sent =
            switch (i % 3) {
              case 0 -> new byte[0];
              case 1 -> "POST /v1 HTTP/1.1\r\nContent-Le".getBytes(ISO_8859_1);
              default -> post(cipher.request(question));
            };
        hanging.add(send(server, sent));
        if (i % 20 == 19) {
          assertServes(server);
        }
      }
    } finally {
      for (Socket socket : hanging) {
        socket.close();
      }
    }
  }

  @Test
  void limitsTheRequestsOfAnAddressThatHasNeverAuthenticated() throws Exception {
    try (PeerServer server = node.serve()) {
      String response = "";
      for (int i = 0; i < 1000 && !response.startsWith("HTTP/1.1 429 "); i++) {
        response = answer(server, post(new byte[100]));
      }
      assertThat(response).startsWith("HTTP/1.1 429 ").endsWith("\r\n\r\n");
    }
  }

  @Test
  void reportsInvalidRequestsAndAnAddressInUse() throws Exception {
    PeerServer server = node.serve();
    InetSocketAddress address = server.address();
    assertThatThrownBy(() -> client.keys(address, "other", ""))
        .hasMessageEndingWith("it does not have this product");
    assertThatThrownBy(() ->
            new PeerServer(
                Scheduler.SYSTEM,
                Scheduler.SYSTEM.loop(Activity.CONFIG_SYNC, node.log),
                new PeerPort(new SocketStore()),
                address,
                PeerNode.SECRET,
                node.replica,
                node.index,
                node.keys,
                node.log))
        .isInstanceOf(PeerException.class)
        .hasMessageContaining("cannot open the peer port 127.0.0.1:" + address.getPort())
        .hasMessageEndingWith("set peer.listen to an address of this machine and a free port");
    server.close();
    server.close();
    assertThat(server.address()).as("read by a thread that ends later").isEqualTo(address);
    assertThatThrownBy(() -> client.keys(address, "shop", ""))
        .isInstanceOf(PeerException.class)
        .hasMessageContaining("refused");
  }

  @Test
  @SuppressWarnings("try")
  void theClientTimesOut() throws Exception {
    PeerClient shortTimeout = new PeerClient(PeerNode.SECRET, Duration.ofMillis(300));
    try (ServerSocket silent = new ServerSocket(0, 5, InetAddress.getLoopbackAddress())) {
      InetSocketAddress address = (InetSocketAddress) silent.getLocalSocketAddress();
      assertThatThrownBy(() -> shortTimeout.keys(address, "shop", ""))
          .isInstanceOf(PeerException.class)
          .hasMessageContaining("no response within");
      CompletableFuture<Throwable> thrown = new CompletableFuture<>();
      Thread waiting =
          new Thread(() -> {
            try {
              thrown.complete(new AssertionError(client.keys(address, "shop", "")));
            } catch (InterruptedException | PeerException e) {
              thrown.complete(e);
            }
          });
      silent.accept().close(); // Discard the connection of the previous request.
      waiting.start();
      try (Socket unused = silent.accept()) {
        waiting.interrupt();
        assertThat(thrown.get()).isInstanceOf(InterruptedException.class);
      }
    }
  }

  @Test
  void theClientRejectsServersThatAreNoPeerPort() throws Exception {
    for (String reply :
        List.of(
            "SSH-2.0-OpenSSH_9.2\r\n",
            "HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n",
            "HTTP/1.1 200 OK\r\nContent-Length: 99999999\r\n\r\n",
            "HTTP/1.1 200 OK\r\nContent-Length: 50\r\n\r\nshort",
            "HTTP/1.1 200 OK\r\nContent-Length: 50\r\n\r\n" + "x".repeat(50))) {
      try (ServerSocket listener = new ServerSocket(0, 5, InetAddress.getLoopbackAddress())) {
        CompletableFuture<Void> answered =
            CompletableFuture.runAsync(() -> {
              try (Socket socket = listener.accept()) {
                socket.getOutputStream().write(reply.getBytes(ISO_8859_1));
                socket.shutdownOutput();
                socket.getInputStream().readAllBytes();
              } catch (IOException e) {
                return; // The client has disconnected.
              }
            });
        InetSocketAddress address = (InetSocketAddress) listener.getLocalSocketAddress();
        assertThatThrownBy(() -> client.keys(address, "shop", ""))
            .isInstanceOf(PeerException.class);
        answered.join();
      }
    }
  }

  @Test
  void forwardsTheAuthorship() throws InterruptedException {
    Authorship author = new Authorship("alice@web1", "a new password");
    node.store(update("db", 2, 10).with(author));
    try (PeerServer server = node.serve()) {
      RemoteKey key = new RemoteKey("db", Version.ofDeletion(2), 0, Optional.empty());
      assertThat(client.updates(server.address(), "shop", List.of(key)))
          .extracting(Update::authorship)
          .containsExactly(author);
    }
  }
}
