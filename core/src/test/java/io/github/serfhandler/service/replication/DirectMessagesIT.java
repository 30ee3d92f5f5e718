package io.github.serfhandler.service.replication;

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
import io.github.serfhandler.memberlist.SerfKey;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testing.Budgets;
import io.github.serfhandler.testing.RecordingLog;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Tests direct messages between real Serf agents. {@code -Dserf.others=PATH,PATH} adds Serf
 * binaries of other versions to the one on the {@code PATH}.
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
    final AtomicLong clock = new AtomicLong();
    final SerfClient client;
    final DirectMessages messages;

    Node(SerfNode agent) {
      client = SerfClient.open(SerfClientOptions.builder().address(agent.rpc()).build());
      messages =
          new DirectMessages(
              Scheduler.SYSTEM,
              client,
              new SerfKey(System::nanoTime),
              List::of,
              Budgets.unlimited(),
              log,
              clock::get);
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
        log.add(String.valueOf(e.getMessage())); // The client was closed.
      }
    }

    void awaitWorking() {
      await("the test of " + log.lines()).until(messages::isAvailable);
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
      from.messages.send(from.client.members(), payload.bytes()); // The duplicate is not delivered.
    }
    for (Node to : all) {
      await()
          .untilAsserted(
              () -> assertThat(to.payloads).containsExactlyInAnyOrderElementsOf(payloads));
    }
  }

  /** Checks that an event is delivered once, no matter how many nodes relay it. */
  private static void passOn(Node from, List<Node> others) {
    UserEvent event = new UserEvent(7, "deploy", Payload.ofText("web"), /* coalesce= */ false);
    from.messages.forward(from.client.members(), event);
    for (Node to : others) {
      await().untilAsserted(() -> assertThat(to.userEvents).isNotEmpty());
      to.messages.forward(from.client.members(), event);
    }
    from.messages.forward(
        from.client.members(), new UserEvent(8, "end", Payload.ofText(""), /* coalesce= */ false));
    for (Node to : others) {
      await().untilAsserted(() -> assertThat(to.userEvents).contains("end "));
      assertThat(to.userEvents).containsExactly("deploy web", "end ");
    }
  }

  /** Sends repeatedly until a message arrives, for changes that need a moment to take effect. */
  private static void awaitWay(Node from, Node to) {
    Payload payload = random(50);
    to.payloads.clear();
    await()
        .untilAsserted(() -> {
          from.messages.send(from.client.members(), payload.bytes());
          assertThat(to.payloads).contains(payload);
        });
  }

  private static void changeKeys(SerfNode agent, String change) {
    agent.cli(List.of("keys", change));
  }

  @Test
  void areSentAndDoNotFailWhileAScriptBlocksTheAgent() throws Exception {
    Path done = folder.resolve("done");
    String script = "user:deploy=while [ -d %s ] && [ ! -e %s ]; do sleep 0.1; done";
    List<SerfNode> agents =
        cluster.startJoined(
            List.of(
                SerfOptions.named("a").withEventHandler(script.formatted(folder, done)),
                SerfOptions.named("b")));
    agents.get(0).cli(List.of("event", "-coalesce=false", "deploy"));
    try (Node a = new Node(agents.get(0));
        Node b = new Node(agents.get(1))) {
      awaitWay(a, b);
      await()
          .untilAsserted(() ->
              assertThat(a.messages.problems())
                  .filteredOn(one -> one.code() == ProblemCode.EVENTS_BLOCKED)
                  .singleElement()
                  .asString()
                  .contains("event_handlers"));
      a.clock.addAndGet(Duration.ofHours(1).toNanos());
      assertThat(a.messages.hasFailed()).isFalse();
      assertThat(a.messages.isAvailable()).isTrue();

      Files.createFile(done);
      await().untilAsserted(() -> assertThat(a.messages.problems()).isEmpty());
    }
  }

  @Test
  void useThePrimaryKeyThroughoutARotation() throws Exception {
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

      changeKeys(agents.get(0), "-install=" + NEW_KEY);
      awaitWay(a, b);
      changeKeys(agents.get(0), "-use=" + NEW_KEY);
      SerfNode joined = cluster.start(SerfOptions.named("c").withEncryptKey(NEW_KEY));
      joined.join(agents.get(0));
      try (Node c = new Node(joined)) {
        awaitWay(a, c); // The old key is still installed on a.
        awaitWay(c, a);
        changeKeys(agents.get(0), "-remove=" + KEY);
      }

      // Node b has been idle since before the rotation, and now only relays events.
      UserEvent event = new UserEvent(9, "secret", Payload.ofText("x"), /* coalesce= */ false);
      await()
          .untilAsserted(() -> {
            b.messages.forward(b.client.members(), event);
            assertThat(a.userEvents).contains("secret x");
          });
      assertThat(agents.get(0).log()).doesNotContain("Decrypt packet failed");
      assertThat(String.join("\n", a.log.lines())).doesNotContain(KEY).doesNotContain(NEW_KEY);
    }
  }

  /**
   * Returns all combinations of settings if other Serf versions are given, and otherwise only those
   * that the other tests do not cover.
   */
  private static Stream<Arguments> settings() {
    if (OTHERS.isEmpty()) {
      return Stream.of(arguments("", false, "wan"), arguments(KEY, false, "lan"));
    }
    return Stream.of("", KEY)
        .flatMap(key ->
            Stream.of("local", "lan", "wan")
                .flatMap(profile ->
                    Stream.of(arguments(key, true, profile), arguments(key, false, profile))));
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
      assertThat(b.messages.isAvailable()).isTrue();
    }
  }
}
