package io.github.serfhandler.membership;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.sun.net.httpserver.HttpServer;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.ObservedTask;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.memberlist.RemoteMembers;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testing.RecordingLog;
import io.github.serfhandler.testkit.ManualClock;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ProtocolException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Moves and clones a node between real Serf agents, each of which has an address of its own. */
class IdentityGuardIT {
  private static final Keyring KEYS = Keyring.generate();

  @RegisterExtension final SerfCluster cluster = SerfCluster.create();
  @RegisterExtension final SerfCluster newcomers = SerfCluster.create();
  @TempDir Path disk;
  private final ManualClock clock = ManualClock.create();
  private final List<String> actions = new ArrayList<>();
  private SerfNode member;
  private SerfNode original;

  @BeforeEach
  void startCluster() throws IOException {
    List<SerfNode> nodes = cluster.startJoined(List.of(options("lb"), options("web")));
    member = nodes.get(0);
    original = nodes.get(1);
    assertThat(mayStay(boot("mac1"), original)).isTrue();
  }

  /** The profile has the usual 30 seconds for which Serf rejects a new address. */
  private static SerfOptions options(String name) {
    return SerfOptions.named(name).withProfile("lan").withEncryptKey(KEYS.keys().get(0));
  }

  /** Starts a daemon with the shared disk. */
  private IdentityGuard boot(String mac) {
    IdentityGuard.Host host =
        new IdentityGuard.Host() {
          @Override
          public Set<String> hardware() {
            return Set.of(mac);
          }

          @Override
          public boolean hasLostMembers() {
            return false;
          }

          @Override
          public void withdraw() {
            actions.add("withdraw");
          }

          @Override
          public boolean retire(String name) {
            return actions.add("retire " + name);
          }
        };
    return new IdentityGuard(
        new StateFile(
            new FileStore(Clock.systemUTC(), notice -> {}),
            disk,
            NodeIdentity.FILE,
            new RecordingLog()),
        host,
        clock);
  }

  private static RemoteMembers listOf(SerfNode node) throws IOException {
    int port = Integer.parseInt(node.gossipAddr().replaceFirst(".*:", ""));
    return RemoteMembers.read(new InetSocketAddress(node.host(), port), KEYS.decoded());
  }

  private static NameClaim claim(SerfNode node) throws IOException {
    return new NameClaim(listOf(node).find(node.name()).orElseThrow(), KEYS);
  }

  private static boolean mayStay(IdentityGuard guard, SerfNode node) throws IOException {
    return guard.review(claim(node), /* hasPeers= */ true, /* knowsOthers= */ true);
  }

  private boolean mayJoin(IdentityGuard guard, SerfNode node) throws Exception {
    return guard.review(claim(node), /* hasPeers= */ false, /* knowsOthers= */ true)
        && guard.admits(claim(node), listOf(member));
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void rejoinsThroughTheTokensNameIfAllKnownNodesAreGone(boolean isBalancer) throws Exception {
    KnownNodes before = KnownNodes.NONE.next("web", Catalog.of(listOf(member).alive()), false, 1);
    original.kill();
    member.kill();
    original.restart();
    SerfNode successor = newcomers.start(options("lb2"));
    RecordingLog log = new RecordingLog();
    JoinEndpoint endpoint =
        new JoinEndpoint(
            Scheduler.SYSTEM,
            () -> KEYS,
            (name, all) -> Optional.empty(),
            (name, address, expiry) -> actions.add("admit"),
            log);
    // Without a member list the endpoint names no member, like an earlier release.
    endpoint.members("lb2", isBalancer ? listOf(successor).alive() : List.of());
    String host = isBalancer ? "localhost" : successor.host();
    HttpServer peerPort = HttpServer.create(new InetSocketAddress(host, 0), 0);
    peerPort.createContext(
        JoinEndpoint.PATH,
        exchange -> {
          byte[] response =
              Objects.requireNonNull(
                  endpoint.respond(
                      exchange.getRequestBody().readAllBytes(),
                      exchange.getRemoteAddress().getAddress()));
          exchange.sendResponseHeaders(200, response.length);
          exchange.getResponseBody().write(response);
          exchange.close();
        });
    peerPort.start();
    Catalog alone = Catalog.of(listOf(original).alive());
    KnownNodes known = before.next("web", alone, true, 2);
    try (Rejoiner rejoiner =
        new Rejoiner(
            Scheduler.SYSTEM,
            () -> known,
            () -> SerfClient.open(SerfClientOptions.builder().address(original.rpc()).build()),
            () -> KEYS,
            () -> List.of(new JoinHost(host, peerPort.getAddress().getPort())),
            List::of,
            boot("mac1"),
            log)) {
      rejoiner.read(new Snapshot("web", alone, View.EMPTY, Map.of()));
      successor.awaitStatus(original, "alive");
      assertThat(actions).isEmpty();
    } finally {
      peerPort.stop(0);
    }
  }

  @Test
  void retiresAFormerNameAgainWhenItsFormerAddressMustHaveFailed() throws IOException {
    original.kill();
    SerfNode renamed = newcomers.start(options("web9"));
    IdentityGuard guard = boot("mac1");
    assertThat(mayStay(guard, renamed)).isTrue();
    assertThat(mayStay(guard, renamed)).isTrue();
    assertThat(actions).containsExactly("retire web");
    assertThat(guard.isSettled(claim(renamed).self())).isFalse();

    clock.advance(Duration.ofSeconds(30));
    assertThat(mayStay(guard, renamed)).isTrue();
    assertThat(mayStay(guard, renamed)).isTrue();
    assertThat(actions).containsExactly("retire web", "retire web");
    assertThat(guard.isSettled(claim(renamed).self())).isTrue();
  }

  @Test
  void usesTheTokensNameOnlyAfterTheFirstJoinAndWithoutAPermanentPeer() throws IOException {
    List<Member> both = listOf(member).alive();
    KnownNodes known = KnownNodes.NONE.next("web", Catalog.of(both), false, 1);
    List<Member> ephemeral =
        both.stream()
            .map(one ->
                new Member(
                    one.name(), one.addr(), one.port(), Map.of("ephemeral", "true"), one.status()))
            .toList();
    assertThat(Rejoiner.needsLookup(known, ephemeral)).isTrue();
    assertThat(Rejoiner.needsLookup(known, both)).isFalse();
    assertThat(Rejoiner.needsLookup(KnownNodes.NONE, both.subList(0, 1))).isFalse();
  }

  @Test
  void acceptsANewAddressAsSoonAsTheOldOneHasFailed() throws Exception {
    SerfNode moved = newcomers.start(options("web"));
    RemoteMembers beforeTheFailure = listOf(member);
    original.kill();
    IdentityGuard guard = boot("mac1");
    assertThat(guard.review(claim(moved), /* hasPeers= */ false, /* knowsOthers= */ true)).isTrue();
    assertThat(guard.admits(claim(moved), beforeTheFailure)).as("silence proves nothing").isFalse();
    member.awaitStatus(original, "failed");

    assertThat(mayJoin(guard, moved)).isTrue();
    await().until(() -> listOf(member).find("web").orElseThrow().status() == MemberStatus.LEFT);
    moved.join(member);

    await().until(() -> listOf(member).alive().contains(claim(moved).self()));
    assertThat(member.log()).contains("Updating address for left or failed node web");
    assertThat(guard.problems()).isEmpty();
  }

  @Test
  void keepsACloneOutUntilItIsRenamedEvenIfTheOriginalStops() throws Exception {
    SerfNode clone = newcomers.start(options("web"));
    assertThat(mayJoin(boot("mac2"), clone)).isFalse();
    original.leave();

    IdentityGuard guard = boot("mac2");
    assertThat(mayJoin(guard, clone)).isFalse();
    assertThat(guard.problems())
        .singleElement()
        .asString()
        .contains(original.host(), "join --name");

    SerfNode renamed = newcomers.start(options("web2"));
    assertThat(mayJoin(guard, renamed)).isTrue();
    assertThat(mayStay(guard, renamed)).isTrue();
    assertThat(guard.problems()).isEmpty();
    assertThat(actions).isEmpty();
  }

  @Test
  void withdrawsACloneWhenTheOriginalReturns() throws Exception {
    original.kill();
    SerfNode clone = newcomers.start(options("web"));
    IdentityGuard guard = boot("mac2");
    assertThat(mayStay(guard, clone)).isTrue();

    original.restart();
    Instant unused = clock.advance(Duration.ofDays(3));

    assertThat(mayStay(guard, clone)).isFalse();
    assertThat(actions).containsExactly("withdraw");
  }

  @Test
  void aReplacedEphemeralNodeStaysOutWhileItsSuccessorReboots() throws Exception {
    SerfNode replaced = newcomers.start(options("web").withTag("ephemeral", "true"));
    Files.delete(disk.resolve(StateFile.FOLDER).resolve(NodeIdentity.FILE));
    assertThat(mayJoin(boot("mac2"), replaced)).isFalse();
    original.leave();

    IdentityGuard guard = boot("mac2");
    assertThat(mayJoin(guard, replaced)).isFalse();
    assertThat(guard.problems())
        .singleElement()
        .asString()
        .contains("rename the one at " + replaced.host());
  }

  @Test
  void refusesANewHostNameThatAnotherMachineHas() throws Exception {
    IdentityGuard guard = boot("mac1");

    assertThat(mayJoin(guard, newcomers.start(options("lb")))).isFalse();

    assertThat(guard.problems()).singleElement().asString().contains("name lb", member.host());
  }

  @Test
  void retiresTheFormerNameOfTheSameMachineOnce() throws Exception {
    SerfNode renamed = newcomers.start(options("web2"));

    assertThat(mayStay(boot("mac1"), renamed)).isTrue();
    assertThat(mayStay(boot("mac1"), renamed)).isTrue();

    assertThat(actions).containsExactly("retire web");
  }

  /** The state includes recent events, which here fill the compressor's table several times. */
  @Test
  void readsALargeStateAndRejectsOtherKeys() throws Exception {
    member.setTag("role", "proxy");
    Random random = new Random(1);
    try (SerfClient client =
        SerfClient.open(SerfClientOptions.builder().address(member.rpc()).build())) {
      for (int i = 0; i < 100; i++) {
        byte[] payload = new byte[300];
        random.nextBytes(payload);
        client.event("filler", Payload.of(Arrays.copyOf(payload, 400)), /* coalesce= */ false);
      }
    }
    SerfNode foreign =
        newcomers.start(options("other").withEncryptKey(Keyring.generate().keys().get(0)));

    assertThat(claim(member).self().tags()).containsEntry("role", "proxy");
    assertThatThrownBy(() -> listOf(foreign)).isInstanceOf(ProtocolException.class);
  }

  @Test
  void theRejoinerSleepsWhileNoMemberIsMissing() throws IOException {
    Catalog both = Catalog.of(listOf(member).alive());
    KnownNodes known = KnownNodes.NONE.next("web", both, false, 1);
    Rejoiner rejoiner =
        new Rejoiner(
            Scheduler.SYSTEM,
            () -> known,
            () -> {
              throw new AssertionError("no join is needed");
            },
            () -> KEYS,
            List::of,
            List::of,
            boot("mac1"),
            System.getLogger("test"));
    rejoiner.close(); // The test runs the task itself.
    rejoiner.read(new Snapshot("web", both, View.EMPTY, Map.of()));
    assertThat(ObservedTask.sleeps(rejoiner::step)).isTrue();
  }
}
