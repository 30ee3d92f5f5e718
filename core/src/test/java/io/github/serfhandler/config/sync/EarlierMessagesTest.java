package io.github.serfhandler.config.sync;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateValidator;
import io.github.serfhandler.config.legacy.LegacyPeerFormat;
import io.github.serfhandler.config.legacy.LegacyStatusFormat;
import io.github.serfhandler.exec.SocketStore;
import io.github.serfhandler.handler.ConfigHandler;
import io.github.serfhandler.handler.HandlerCall;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testing.ShopNode;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.util.Base64;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests compatibility with messages of earlier builds, which can remain in a cluster until the last
 * node is upgraded.
 *
 * <p>{@code first-format.txt} was captured from commit 67d2ff01 and {@code second-format.txt} from
 * 5235e92d. Each file lists the messages that a cluster member received, then queries with a node's
 * responses, and requests to its peer port with the responses.
 */
class EarlierMessagesTest {
  private static final PeerSecret SECRET = PeerSecret.of("a-test-secret-of-16");

  @TempDir Path temp;
  private final ConfigHandler handler = new ConfigHandler();
  private PeerNode peer;

  /**
   * A line of a capture file, such as {@code query config_updated {"p":…}} or {@code answer
   * {"products":…}}.
   */
  private record Line(String kind, String text) {
    static Line of(String line) {
      String[] parts = (line + " ").split(" ", 2);
      return new Line(parts[0], parts[1].strip());
    }

    String name() {
      return text.split(" ", 2)[0];
    }

    Payload payload() {
      return Payload.ofText(text.substring(name().length()).strip());
    }

    byte[] bytes() {
      return Base64.getDecoder().decode(text);
    }
  }

  private static List<Line> lines(String file) throws IOException {
    try (InputStream in = EarlierMessagesTest.class.getResourceAsStream(file)) {
      return new String(requireNonNull(in).readAllBytes(), UTF_8).lines().map(Line::of).toList();
    }
  }

  private HandlerCall call(Line line) {
    return HandlerCall.run(
        handler,
        line.kind.equals("user")
            ? new UserEvent(1, line.name(), line.payload(), false)
            : new QueryEvent(0, 0, 1, line.name(), line.payload()),
        new ShopNode(
            temp,
            peer.replica,
            (level, text) -> assertThat(level).as(text).isLessThan(System.Logger.Level.WARNING)));
  }

  /**
   * Applies the captured events and queries. The long value is stored directly, because it was
   * transferred over the peer port.
   */
  private void receive(List<Line> lines) throws InterruptedException {
    JsonObject content = JsonObject.builder().put("text", "third-" + "x".repeat(2000)).build();
    peer.store(Update.of(new Key("shop", "long"), 1, content));
    for (Line line : lines) {
      if (line.kind.equals("user") || line.kind.equals("query")) {
        assertThat(call(line).failed()).as(line.text).isFalse();
      }
    }
    peer.refresh();
    assertThat(handler.rejected()).isZero();
  }

  @BeforeEach
  void start() {
    peer = new PeerNode(temp, UpdateValidator.ACCEPT_ALL);
  }

  @ParameterizedTest
  @CsvSource({"first-format.txt, 6", "second-format.txt, 5"})
  void givesTheSameResponsesAsBefore(String file, int count) throws Exception {
    List<Line> lines = lines(file);
    receive(lines);
    int questions = 0;
    for (int i = 0; i < lines.size(); i++) {
      if (lines.get(i).kind.equals("question")) {
        questions++;
        // Remove the JSON fields that earlier releases ignore.
        String answer =
            call(lines.get(i)).answer().text().replaceAll(",\"(w\":\"\"|p\":\\d+)|\"n\":1,", "");
        // Remove the trailing array elements, which a node of the first format ignores.
        if (file.startsWith("first")) {
          answer = answer.replaceAll("(\\[\"shop\",\\d+,\"\\w+\",\\d+),\\d+,\\d+]", "$1]");
        }
        assertThat(answer.replaceAll("\"t\":\\d+", "\"t\":1"))
            .as(lines.get(i).text)
            .isEqualTo(lines.get(i + 1).text);
      }
    }
    assertThat(questions).isEqualTo(count);
  }

  @ParameterizedTest
  @CsvSource({"first-format.txt, 3", "second-format.txt, 3"})
  void thePeerPortSendsTheSameAsBefore(String file, int count) throws Exception {
    List<Line> lines = lines(file);
    receive(lines);
    MessageCipher cipher =
        file.startsWith("first") ? LegacyPeerFormat.cipher(SECRET) : new MessageCipher(SECRET);
    int requests = 0;
    InetSocketAddress any = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    try (PeerServer server =
        new PeerServer(
            Scheduler.SYSTEM,
            Scheduler.SYSTEM.loop(Activity.CONFIG_SYNC, peer.log),
            new PeerPort(new SocketStore()),
            any,
            SECRET,
            peer.replica,
            peer.index,
            peer.keys,
            peer.log)) {
      peer.replica.share(Set.of("shop"));
      URI port = URI.create("http://" + PeerClient.text(server.address()) + PeerClient.PATH);
      for (int i = 0; i < lines.size(); i++) {
        if (lines.get(i).kind.equals("peer-request")) {
          requests++;
          byte[] request = lines.get(i).bytes();
          HttpRequest post =
              HttpRequest.newBuilder(port).POST(BodyPublishers.ofByteArray(request)).build();
          byte[] reply = HttpClient.newHttpClient().send(post, BodyHandlers.ofByteArray()).body();
          byte[] before = lines.get(i + 1).bytes();
          assertThat(cipher.openReply(reply, request))
              .asString(UTF_8)
              .isEqualTo(new String(requireNonNull(cipher.openReply(before, request)), UTF_8));
        }
      }
    }
    assertThat(requests).isEqualTo(count);
  }

  @Test
  void fetchesEverythingFromANodeOfTheFirstFormat() throws Exception {
    PeerNode empty = new PeerNode(temp.resolve("other"), UpdateValidator.ACCEPT_ALL);
    peer.store(PeerNode.update("db", 3, 10), PeerNode.update("web", 1, 10));
    peer.store(PeerNode.update("longest", 1, 900_000), PeerNode.update("gone", 1, 10));
    peer.store(Update.ofDeletion(new Key("shop", "gone"), 2));
    // This server's responses are byte for byte those of a first-format node, as
    // thePeerPortSendsTheSameAsBefore shows.
    try (PeerServer server = peer.serve();
        PeerFetcher fetcher = empty.fetcher()) {
      String tag = "127.0.0.1:" + server.address().getPort();
      fetcher.members(List.of(PeerNode.member("first", tag)), "self", "");
      fetcher.pull("shop", "first");
      await().until(() -> !empty.log.lines().isEmpty());
      assertThat(empty.log.lines())
          .containsExactly("INFO shop compared with first: 4 keys, 4 fetched");
      assertThat(empty.versions()).isEqualTo(peer.versions());
    }
  }

  @Test
  void recognisesThatANodeSupportsOnlyTheLegacyFormat() throws Exception {
    assertThat(lines("first-format.txt"))
        .filteredOn(line -> line.kind.equals("unknown"))
        .hasSize(1)
        .allMatch(line -> LegacyStatusFormat.isRequested(line.text));
  }
}
