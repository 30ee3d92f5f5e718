package io.github.serfhandler.config.sync;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import com.sun.net.httpserver.HttpServer;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.config.Authorship;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateValidator;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.exec.SocketStore;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testing.FrozenMessages;
import io.github.serfhandler.testing.FrozenMessages.Message;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Replays peer port exchanges that were captured from released nodes, against both the server and
 * the client.
 */
@Timeout(60)
@ParameterizedClass
@EnumSource(FrozenMessages.class)
class FrozenPeerMessagesTest {
  private static final PeerSecret SECRET = PeerSecret.of("a-test-secret-of-16");
  private static final InetSocketAddress ANY_PORT =
      new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
  private static final Key LONG = new Key("shop", "long");

  private final MessageCipher cipher = new MessageCipher(SECRET);

  @TempDir Path temp;

  private final FrozenMessages release;

  FrozenPeerMessagesTest(FrozenMessages release) {
    this.release = release;
  }

  /** A captured exchange: the raw HTTP request, and the decrypted request and response. */
  private record Captured(Payload http, String request, String response) {}

  private static byte[] body(byte[] http) {
    return Arrays.copyOfRange(
        http, new String(http, ISO_8859_1).indexOf("\r\n\r\n") + 4, http.length);
  }

  private String open(byte[] response, byte[] request) {
    return new String(requireNonNull(cipher.openReply(body(response), body(request))), UTF_8);
  }

  /** Returns the first exchange whose request contains a text. */
  private Captured captured(String part) {
    List<Message> all = release.all("peer_port", "request", "response");
    for (int i = 0; i < all.size(); i += 2) {
      byte[] request = all.get(i).bytes();
      byte[] echo = requireNonNull(cipher.answer(body(request), content -> content));
      String text = new String(requireNonNull(cipher.openReply(echo, body(request))), UTF_8);
      if (text.contains(part)) {
        return new Captured(all.get(i).payload(), text, open(all.get(i + 1).bytes(), request));
      }
    }
    throw new AssertionError("no request with " + part);
  }

  /** Starts a server that gives the captured response, and only to the captured request. */
  private HttpServer replay(Captured captured) throws IOException {
    HttpServer server = HttpServer.create(ANY_PORT, 0);
    server.createContext(
        "/v1",
        exchange -> {
          byte[] response =
              requireNonNull(
                  cipher.answer(
                      exchange.getRequestBody().readAllBytes(),
                      request ->
                          (new String(request, UTF_8).equals(captured.request())
                                  ? captured.response()
                                  : "{\"error\":\"another request\"}\n")
                              .getBytes(UTF_8)));
          exchange.sendResponseHeaders(200, response.length);
          exchange.getResponseBody().write(response);
          exchange.close();
        });
    server.start();
    return server;
  }

  private static Update longValue(long version, String character) {
    return Update.of(
        LONG, version, JsonObject.builder().put("text", character.repeat(1500)).build());
  }

  private void assertSameResponse(PeerNode node, Captured captured) throws IOException {
    node.replica.share(Set.of("shop"));
    try (PeerServer server =
            new PeerServer(
                Scheduler.SYSTEM,
                Scheduler.SYSTEM.loop(Activity.CONFIG_SYNC, node.log),
                new PeerPort(new SocketStore()),
                ANY_PORT,
                SECRET,
                node.replica,
                node.index,
                node.keys,
                node.log);
        Socket socket = new Socket(server.address().getAddress(), server.address().getPort())) {
      socket.setSoTimeout(30_000);
      socket.getOutputStream().write(captured.http().bytes());
      assertThat(open(socket.getInputStream().readAllBytes(), captured.http().bytes()))
          .isEqualTo(captured.response());
    }
  }

  @Test
  void fetchesAndServesAValue() throws Exception {
    Captured captured = captured("\"keys\":[\"long\"]");
    Update expected = longValue(1, "x").with(new Authorship("root@m1", ""));
    HttpServer released = replay(captured);
    try {
      PeerClient.RemoteKey key =
          new PeerClient.RemoteKey("long", expected.version(), 1511, Optional.empty());
      assertThat(new PeerClient(SECRET).updates(released.getAddress(), "shop", List.of(key)))
          .containsExactly(expected)
          .extracting(Update::authorship)
          .containsExactly(expected.authorship());
    } finally {
      released.stop(0);
    }
    PeerNode node = new PeerNode(temp, UpdateValidator.ACCEPT_ALL);
    node.store(expected);
    assertSameResponse(node, captured);
  }

  @Test
  void fetchesAndServesAStagedValue() throws Exception {
    Captured captured = captured("\"offered\"");
    Update expected = longValue(2, "y");
    HttpServer released = replay(captured);
    try {
      assertThat(new PeerClient(SECRET).offered(released.getAddress(), LONG, expected.version()))
          .isEqualTo(expected);
    } finally {
      released.stop(0);
    }
    PeerNode node = new PeerNode(temp, UpdateValidator.ACCEPT_ALL);
    node.replica.store().offer(expected);
    assertSameResponse(node, captured);
  }

  @Test
  void readsTheListOfKeys() throws Exception {
    HttpServer released = replay(captured("\"after\":\"\""));
    try {
      assertThat(new PeerClient(SECRET).keys(released.getAddress(), "shop", ""))
          .extracting(
              PeerClient.RemoteKey::name,
              PeerClient.RemoteKey::revision,
              PeerClient.RemoteKey::size)
          .contains(
              tuple("gone", Version.ofDeletion(2), 0L),
              tuple("long", longValue(1, "x").version(), 1511L));
    } finally {
      released.stop(0);
    }
  }
}
