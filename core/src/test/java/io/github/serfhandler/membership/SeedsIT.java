package io.github.serfhandler.membership;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Problem.Severity;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testing.RecordingLog;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Lets real Serf agents find each other through seeds. The {@link Rejoiner} has virtual time. */
class SeedsIT {
  private static final Keyring KEYS = Keyring.generate();
  private static final Keyring WRONG_KEYS = Keyring.generate();

  /** The longest delay of a search, for each member. */
  private static final Duration MAX_DELAY = Duration.ofSeconds(15);

  @RegisterExtension final SerfCluster cluster = SerfCluster.create();
  @RegisterExtension final SerfCluster namesakes = SerfCluster.create();
  @TempDir Path disks;
  private final List<Machine> machines = new ArrayList<>();
  private long now;

  /** A Serf agent with the parts of a daemon that look for seeds and respond as one. */
  private final class Machine implements IdentityGuard.Host {
    final SerfNode serf;
    final List<JoinHost> seeds = new ArrayList<>();
    final AtomicInteger requests = new AtomicInteger();
    final HttpServer peerPort;
    final JoinEndpoint endpoint;
    final IdentityGuard guard;
    final Rejoiner rejoiner;

    Machine(SerfCluster network, String name, Keyring keys) throws IOException {
      serf = network.start(SerfOptions.named(name).withEncryptKey(keys.keys().get(0)));
      RecordingLog log = new RecordingLog();
      endpoint =
          new JoinEndpoint(
              Scheduler.SYSTEM, () -> keys, (any, all) -> Optional.empty(), (a, b, c) -> {}, log);
      endpoint.members(name, members());
      peerPort = HttpServer.create(new InetSocketAddress(serf.host(), 0), 0);
      peerPort.createContext(JoinEndpoint.PATH, this::respond);
      peerPort.start();
      FileStore store = new FileStore(Clock.systemUTC(), notice -> {});
      Path disk = Files.createTempDirectory(disks, name);
      guard =
          new IdentityGuard(
              new StateFile(store, disk, NodeIdentity.FILE, log), this, Clock.systemUTC());
      rejoiner =
          new Rejoiner(
              new Scheduler(Clock.systemUTC(), () -> now),
              () -> KnownNodes.NONE,
              this::client,
              () -> keys,
              List::of,
              () -> seeds,
              guard,
              log);
      rejoiner.close(); // The test runs the task itself.
      machines.add(this);
    }

    private void respond(HttpExchange exchange) throws IOException {
      requests.incrementAndGet();
      byte[] response =
          endpoint.respond(
              exchange.getRequestBody().readAllBytes(), exchange.getRemoteAddress().getAddress());
      exchange.sendResponseHeaders(
          response == null ? 403 : 200, response == null ? -1 : response.length);
      if (response != null) {
        exchange.getResponseBody().write(response);
      }
      exchange.close();
    }

    private SerfClient client() {
      return SerfClient.open(SerfClientOptions.builder().address(serf.rpc()).build());
    }

    List<Member> members() {
      try (SerfClient client = client()) {
        return client.members();
      }
    }

    JoinHost host() {
      return new JoinHost(serf.host(), peerPort.getAddress().getPort());
    }

    void seedWith(Machine... others) throws InterruptedException {
      Stream.of(others).map(Machine::host).forEach(seeds::add);
      step(members());
    }

    void step(List<Member> members) throws InterruptedException {
      rejoiner.read(new Snapshot(serf.name(), Catalog.of(members), View.EMPTY, Map.of()));
      long unused = rejoiner.step();
    }

    /** Waits for the next search, and then lets the rejoiner see its result. */
    void search() throws InterruptedException {
      now += MAX_DELAY.toNanos() * members().size();
      step(members());
      step(members());
    }

    @Override
    public Set<String> hardware() {
      return Set.of(serf.host());
    }

    @Override
    public boolean hasLostMembers() {
      return true;
    }

    @Override
    public void withdraw() {
      throw new AssertionError("no node must withdraw");
    }

    @Override
    public boolean retire(String name) {
      throw new AssertionError("no name must be retired");
    }
  }

  private Machine start(String name) throws IOException {
    return new Machine(cluster, name, KEYS);
  }

  @AfterEach
  void stop() {
    machines.forEach(machine -> machine.peerPort.stop(0));
  }

  private static void assertIsolated(Machine machine, Severity severity, String reason) {
    assertThat(machine.rejoiner.problems())
        .extracting(Problem::code, Problem::severity)
        .containsExactly(tuple(ProblemCode.NODE_ISOLATED, severity));
    assertThat(machine.rejoiner.problems().get(0).reason()).contains(reason);
  }

  @Test
  void aNodeThatReachesOnlyItselfKeepsWaiting() throws Exception {
    Machine first = start("first");
    Machine dead = start("dead");
    dead.peerPort.stop(0);
    first.seedWith(first, dead);
    first.search();
    assertIsolated(first, Severity.WARNING, dead.serf.host());

    first.seedWith(start("late"));
    first.search();
    assertThat(first.serf.members()).containsOnlyKeys("first", "late");
    assertThat(first.rejoiner.problems()).isEmpty();
  }

  @Test
  void twoGroupsThatHaveFormedApartMerge() throws Exception {
    Machine a = start("a");
    Machine b = start("b");
    Machine c = start("c");
    Machine d = start("d");
    a.serf.join(b.serf);
    c.serf.join(d.serf);
    a.seedWith(a, b, c);
    a.search();
    assertThat(a.serf.members()).containsOnlyKeys("a", "b", "c", "d");
  }

  @Test
  void onlyTheNodeWithTheWrongSecretStaysOutAndReportsIt() throws Exception {
    Machine wrong = new Machine(cluster, "wrong", WRONG_KEYS);
    Machine a = start("a");
    a.seedWith(wrong, a);
    a.search();
    assertIsolated(a, Severity.CRITICAL, wrong.serf.host());

    Machine b = start("b");
    a.seedWith(b);
    a.search();
    wrong.seedWith(wrong, a, b);
    wrong.search();
    assertThat(a.serf.members()).containsOnlyKeys("a", "b");
    assertThat(a.rejoiner.problems()).isEmpty();
    assertThat(wrong.serf.members()).containsOnlyKeys("wrong");
    assertIsolated(wrong, Severity.CRITICAL, b.serf.host());
  }

  @Test
  void aGroupReportsAsManyRejectionsAsItHasMembers() throws Exception {
    Machine wrong = new Machine(cluster, "wrong", WRONG_KEYS);
    wrong.serf.join(new Machine(cluster, "wrong2", WRONG_KEYS).serf);
    Machine a = start("a");
    wrong.seedWith(a, start("b"));
    wrong.search();
    assertIsolated(wrong, Severity.CRITICAL, a.serf.host());
  }

  @Test
  void aNamesakeNeitherJoinsNorIsFetched() throws Exception {
    Machine lb = start("lb");
    Machine web = start("web");
    Machine namesake = new Machine(namesakes, "web", KEYS);
    lb.seedWith(web, namesake);
    lb.search();
    assertThat(List.of(web.members().size(), namesake.members().size()))
        .containsExactlyInAnyOrder(1, 2);

    Machine outside = web.members().size() == 1 ? web : namesake;
    outside.seedWith(lb);
    outside.search();
    lb.search();
    assertThat(outside.members()).hasSize(1);
    assertThat(outside.guard.problems())
        .extracting(Problem::code)
        .containsExactly(ProblemCode.NODE_NAME_CONFLICT);
    assertThat(lb.serf.log()).doesNotContain("Conflicting address");
  }

  @Test
  void aMemberOfALargeClusterSearchesRarelyUntilItIsCutOff() throws Exception {
    Machine node = start("node");
    Machine seed = new Machine(cluster, "seed", WRONG_KEYS);
    List<Member> large = new ArrayList<>(node.members());
    Member self = large.get(0);
    for (int i = 1; i < 1000; i++) {
      large.add(new Member("n" + i, self.addr(), self.port(), Map.of(), MemberStatus.ALIVE));
    }
    node.seeds.add(seed.host());
    for (int minute = 0; minute <= 16; minute++) {
      node.step(large);
      now += Duration.ofMinutes(1).toNanos();
    }
    assertThat(seed.requests).hasValue(1);

    node.step(node.members());
    assertThat(seed.requests).hasValue(2);
  }

  @Test
  void sendsNothingToASeedThatIsAMember() throws Exception {
    InetAddress member = InetAddress.getByName(start("member").serf.host());
    assertThat(
            JoinClient.withKeys(KEYS, Clock.systemUTC())
                .findMembers(
                    List.of(JoinHost.parseSeed(member.getHostAddress())), Set.of(member), 1))
        .isEqualTo(new MemberSearch(List.of(), List.of(), List.of(), List.of()));
  }
}
