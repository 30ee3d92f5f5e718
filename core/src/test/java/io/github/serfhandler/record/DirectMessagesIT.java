package io.github.serfhandler.record;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.params.provider.Arguments.arguments;

import io.github.serfhandler.client.EventFilter;
import io.github.serfhandler.client.EventStream;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.client.SerfEvent;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.client.StreamGap;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.testing.RecordingLog;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Clock;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Messages between real Serf agents. {@code -Dserf.others=PATH,PATH} adds agents of other versions
 * to the one on the path.
 */
class DirectMessagesIT {
  private static final String KEY = "HvY8ubRZMgafUOWvrOadwOckVa1wN3QWAo46FVKbVN8=";
  private static final String NEW_KEY = "5K9OtfP7efFrNKe5WCQvXvnaXJ5cWP0SvXiwe0kkjM4=";
  private static final List<String> OTHERS =
      Stream.of(System.getProperty("serf.others", "").split(","))
          .filter(path -> !path.isEmpty())
          .toList();

  @RegisterExtension final SerfCluster cluster = SerfCluster.create();

  @TempDir Path folder;

  /** A node with its event stream. */
  private final class Node implements AutoCloseable {
    final RecordingLog log = new RecordingLog();
    final List<Payload> payloads = new CopyOnWriteArrayList<>();
    final List<String> userEvents = new CopyOnWriteArrayList<>();
    final SerfClient client;
    final DirectMessages messages;

    Node(SerfNode agent) {
      client = SerfClient.open(SerfClientOptions.builder().address(agent.rpc()).build());
      FileStore store = new FileStore(Clock.systemUTC(), log::add);
      messages = new DirectMessages(client, store, folder.resolve(agent.name()), log);
      EventStream stream = client.stream(EventFilter.all());
      messages.connected();
      Thread reader = new Thread(() -> read(stream), "reader");
      reader.setDaemon(true);
      reader.start();
    }

    private void read(EventStream stream) {
      try {
        while (true) {
          SerfEvent event = stream.take();
          if (event instanceof StreamGap) {
            messages.connected();
          } else if (event instanceof QueryEvent query
              && query.name().equals(DirectMessages.NAME)
              && messages.received(query.payload().bytes())) {
            payloads.add(query.payload());
          } else if (event instanceof UserEvent user) {
            userEvents.add(user.name() + " " + user.payload().text());
          }
        }
      } catch (SerfException e) {
        log.add(String.valueOf(e.getMessage())); // Closed.
      }
    }

    void awaitWorking() {
      await("the test of " + log.lines()).until(messages::works);
    }

    @Override
    public void close() {
      messages.close();
      client.close();
    }
  }

  private static Payload random(int bytes) {
    byte[] payload = new byte[bytes];
    new Random(bytes).nextBytes(payload);
    return Payload.of(payload);
  }

  private static void exchange(Node from, List<Node> all) {
    List<Payload> payloads =
        List.of(random(1), random(from.messages.maxPacket()), random(20_000), random(70_000));
    all.forEach(to -> to.payloads.clear());
    for (Payload payload : payloads) {
      from.messages.send(from.client.members(), payload.bytes());
      from.messages.send(from.client.members(), payload.bytes()); // Arrives once.
    }
    for (Node to : all) {
      await()
          .untilAsserted(
              () -> assertThat(to.payloads).containsExactlyInAnyOrderElementsOf(payloads));
    }
  }

  /** An event arrives once, whoever passes it on. */
  private static void passOn(Node from, List<Node> others) {
    UserEvent event = new UserEvent(7, "deploy", Payload.ofText("web"), /* coalesce= */ false);
    from.messages.passOn(from.client.members(), event);
    for (Node to : others) {
      await().untilAsserted(() -> assertThat(to.userEvents).isNotEmpty());
      to.messages.passOn(from.client.members(), event);
    }
    from.messages.passOn(
        from.client.members(), new UserEvent(8, "end", Payload.ofText(""), /* coalesce= */ false));
    for (Node to : others) {
      await().untilAsserted(() -> assertThat(to.userEvents).contains("end "));
      assertThat(to.userEvents).containsExactly("deploy web", "end ");
    }
  }

  /** Sends until something arrives, as after a change that takes a moment. */
  private static void awaitWay(Node from, Node to) {
    Payload payload = random(50);
    to.payloads.clear();
    await()
        .untilAsserted(
            () -> {
              from.messages.send(from.client.members(), payload.bytes());
              assertThat(to.payloads).contains(payload);
            });
  }

  @Test
  void arriveEncryptedAlsoAfterNewKeysAndRestarts() throws Exception {
    List<SerfNode> agents =
        cluster.startJoined(
            List.of(
                SerfOptions.named("a").withEncryptKey(KEY),
                SerfOptions.named("b").withEncryptKey(KEY)));
    try (Node a = new Node(agents.get(0));
        Node b = new Node(agents.get(1))) {
      a.awaitWorking();
      exchange(a, List.of(b));
      passOn(a, List.of(b));
      Path saved = folder.resolve("a/.serf-handler/serf-key.json");
      assertThat(saved).content().contains(KEY);
      assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(saved)))
          .isEqualTo("rw-------");

      for (String change : List.of("-install", "-use")) {
        agents.get(0).cli(List.of("keys", change + "=" + NEW_KEY));
      }
      agents.get(0).cli(List.of("keys", "-remove=" + KEY));
      a.messages.connected();
      await().untilAsserted(() -> assertThat(saved).content().contains(NEW_KEY));
      awaitWay(a, b);
      assertThat(String.join("\n", a.log.lines())).doesNotContain(KEY).doesNotContain(NEW_KEY);
    }
  }

  /** Each combination with other versions; else those that the other tests do not have. */
  private static Stream<Arguments> settings() {
    if (OTHERS.isEmpty()) {
      return Stream.of(arguments("", false, "wan"), arguments(KEY, false, "lan"));
    }
    return Stream.of("", KEY)
        .flatMap(
            key ->
                Stream.of("local", "lan", "wan")
                    .flatMap(
                        profile ->
                            Stream.of(
                                arguments(key, true, profile), arguments(key, false, profile))));
  }

  @ParameterizedTest
  @MethodSource("settings")
  void arriveWithEachSettingAndVersion(String key, boolean compresses, String profile) {
    Function<String, SerfOptions> options =
        name ->
            SerfOptions.named(name)
                .withEncryptKey(key)
                .withProfile(profile)
                .withSetting("enable_compression", compresses);
    List<SerfNode> agents = new ArrayList<>(List.of(cluster.start(options.apply("a"))));
    if (OTHERS.isEmpty()) {
      agents.add(cluster.start(options.apply("b")));
    }
    for (String program : OTHERS) {
      agents.add(cluster.start(options.apply("b" + agents.size()), Path.of(program)));
    }
    agents.stream().skip(1).forEach(agent -> agent.join(agents.get(0)));
    cluster.awaitAllAlive(agents.toArray(SerfNode[]::new));
    List<Node> nodes = agents.stream().map(Node::new).toList();
    try {
      nodes.forEach(Node::awaitWorking);
      for (Node from : nodes) {
        exchange(from, nodes);
      }
      passOn(nodes.get(0), nodes.subList(1, nodes.size()));
    } finally {
      nodes.forEach(Node::close);
    }
  }

  @Test
  void arriveAfterARestartWithASnapshot() {
    List<SerfNode> agents =
        cluster.startJoined(
            List.of(SerfOptions.named("a").withSnapshot(), SerfOptions.named("b").withSnapshot()));
    try (Node a = new Node(agents.get(0));
        Node b = new Node(agents.get(1))) {
      a.awaitWorking();
      b.awaitWorking();
      exchange(a, List.of(b));
      agents.get(1).restart();
      cluster.awaitAllAlive(agents.toArray(SerfNode[]::new));
      awaitWay(a, b);
      awaitWay(b, a);
      assertThat(b.messages.works()).isTrue();
    }
  }
}
