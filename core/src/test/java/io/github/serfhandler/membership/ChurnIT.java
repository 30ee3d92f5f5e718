package io.github.serfhandler.membership;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.MemberSurvey;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.http.HttpServer;
import io.github.serfhandler.http.ServerResponse;
import io.github.serfhandler.memberlist.RemoteMembers;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testing.Budgets;
import io.github.serfhandler.testing.RecordingLog;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import io.github.serfhandler.util.Addresses;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Tests the {@link Reconnector} and the {@link EphemeralReaper} with real Serf agents. */
@Tag("long")
class ChurnIT {
  private static final Keyring KEYS = Keyring.generate();

  @RegisterExtension final SerfCluster cluster = SerfCluster.create();

  private final RecordingLog log = new RecordingLog();
  private final AtomicReference<KnownNodes> known = new AtomicReference<>(KnownNodes.NONE);
  private final MemberSurvey.Memory memory =
      new MemberSurvey.Memory() {
        @Override
        public KnownNodes known() {
          return known.get();
        }

        @Override
        public void update(UnaryOperator<KnownNodes> change) {
          known.updateAndGet(change);
        }
      };
  private final Reconnector reconnector =
      new Reconnector(
          Scheduler.SYSTEM,
          known::get,
          this::client,
          Optional.of(() -> KEYS),
          Budgets.unlimited(),
          log);
  private final EphemeralReaper reaper =
      new EphemeralReaper(
          Scheduler.SYSTEM,
          memory,
          this::client,
          () -> KEYS,
          Budgets.unlimited(),
          Duration.ofSeconds(2),
          log);
  private SerfNode self;
  private SerfNode web;
  private SerfNode first;
  private SerfNode second;

  @BeforeEach
  void startCluster() {
    List<SerfNode> nodes =
        cluster.startJoined(
            List.of(options("self"), options("web"), ephemeral("first"), ephemeral("second")));
    self = nodes.get(0);
    web = nodes.get(1);
    first = nodes.get(2);
    second = nodes.get(3);
    Map<String, String> unused = show(new SnapshotListener() {});
  }

  @AfterEach
  void stop() {
    reconnector.close();
    reaper.close();
  }

  /** Serf itself does not reconnect during a test. */
  private static SerfOptions options(String name) {
    return SerfOptions.named(name)
        .withEncryptKey(KEYS.keys().get(0))
        .withSetting("reconnect_interval", Duration.ofHours(1));
  }

  private static SerfOptions ephemeral(String name) {
    return options(name).withTag("ephemeral", "true");
  }

  private SerfClient client() {
    return SerfClient.open(SerfClientOptions.builder().address(self.rpc()).build());
  }

  /** Passes the current members to a listener, as the daemon does, and returns their statuses. */
  private Map<String, String> show(SnapshotListener listener) {
    try (SerfClient client = client()) {
      Catalog catalog = Catalog.of(client.members());
      memory.update(old -> old.next("self", catalog, false, System.currentTimeMillis()));
      listener.read(new Snapshot("self", catalog, View.EMPTY, Map.of()));
      return catalog.nodes().stream()
          .collect(Collectors.toMap(Node::name, node -> node.status().word()));
    }
  }

  /** Lets a node fail, and starts it again without any connection to the cluster. */
  private void cutOff(SerfNode node) {
    node.kill();
    self.awaitStatus(node, "failed");
    // Serf gossips to a failed member for a while, which would reconnect it.
    await()
        .until(() ->
            listOf(self).find(node.name()).isEmpty() && listOf(web).find(node.name()).isEmpty());
    node.restart();
  }

  private static RemoteMembers listOf(SerfNode node) throws IOException {
    return RemoteMembers.read(Addresses.parseWithPort(node.gossipAddr()), KEYS.decoded());
  }

  @Test
  void reconnectsAFailedMemberAndDeliversItsEvents() {
    second.leave();
    cutOff(first);
    first.event("deploy", "1");
    await().until(() -> "alive".equals(show(reconnector).get("first")));
    web.awaitStatus(first, "alive");
    self.awaitLog("Received event: user-event: deploy");
  }

  @Test
  void repairsAMemberThatReturnsAfterItsRemoval() {
    second.leave();
    cutOff(first);
    try (SerfClient client = client()) {
      client.forceLeave("first", /* prune= */ true);
      client.forceLeave("first", /* prune= */ true); // Like a duplicate that gossip delivers.
    }
    self.join(first);
    await().until(() -> "alive".equals(show(reconnector).get("first")));
    web.awaitStatus(first, "alive");
  }

  @Test
  void removesFailedAndLeftEphemeralNodes() {
    first.kill();
    second.leave();
    await().until(() -> show(reaper).keySet().equals(Set.of("self", "web")));
    await().until(() -> known.get().nodes().keySet().equals(Set.of("web")));
  }

  @Test
  void keepsAnEphemeralNodeThatResponds() {
    second.leave();
    self.awaitStatus(second, "left");
    cutOff(first);
    await().until(() -> !show(reaper).containsKey("second"));
    await().during(Duration.ofSeconds(4)).until(() -> show(reaper).containsKey("first"));
  }

  @Test
  void releasesTheNameOfAnEphemeralNodeOnlyIfItDoesNotRespond() throws Exception {
    JoinEndpoint endpoint =
        new JoinEndpoint(
            Scheduler.SYSTEM,
            () -> KEYS,
            (name, members) -> Optional.empty(),
            (name, address, expiry) -> {},
            log);
    try (SerfClient client = client()) {
      endpoint.members("self", client.members());
    }
    try (HttpServer server =
        new HttpServer(
            new HttpServer.Options(
                new InetSocketAddress(self.host(), 0),
                Optional.empty(),
                JoinEndpoint.MAX_BYTES,
                HttpServer.MAX_CONNECTIONS,
                HttpServer.TIMEOUT,
                Optional.empty()),
            log)) {
      server.route(
          "POST",
          JoinEndpoint.PATH,
          request ->
              new ServerResponse(
                      200, "a/b", Map.of(), endpoint.respond(request.body(), request.client()))
                  .now());
      server.start();
      Instant expiry = Instant.now().plusSeconds(3600);
      JoinClient joiner =
          new JoinClient(
              JoinToken.issue(KEYS, 1, expiry, List.of(server.address()), List.of()),
              Clock.systemUTC());
      first.kill();
      web.kill();

      assertThat(joiner.requestKeys("first").namesake().map(Member::status))
          .contains(MemberStatus.LEFT);
      for (String taken : List.of("second", "web")) {
        assertThat(joiner.requestKeys(taken).namesake().map(Member::status))
            .contains(MemberStatus.ALIVE);
      }
    }
  }
}
