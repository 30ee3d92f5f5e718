package io.github.serfhandler.app.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.config.publish.Publisher;
import io.github.serfhandler.http.HttpServer;
import io.github.serfhandler.http.ServerResponse;
import io.github.serfhandler.membership.JoinEndpoint;
import io.github.serfhandler.membership.Keyring;
import io.github.serfhandler.membership.PortCheck;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Scheduler;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the check against a real {@link JoinEndpoint}. A closed port stands for a blocked one. */
class InboundPortCheckTest {
  private static final System.Logger LOG = System.getLogger("test");
  private static final InetAddress LOOPBACK = InetAddress.getLoopbackAddress();

  /** No other test uses this address, so its ports stay closed. */
  private static final InetAddress OWN = new InetSocketAddress("127.0.79.46", 0).getAddress();

  private static final InetSocketAddress SERF = new InetSocketAddress(OWN, 17946);
  private static final int CLOSED = 1;
  private static final String NOT_TESTED = "skip ports: not tested from other machines: ";

  @TempDir Path folder;
  private final Keyring keyring = Keyring.generate();
  private final AtomicInteger requests = new AtomicInteger();
  private final Map<String, String> flags = new HashMap<>();
  private final Findings found = new Findings();
  private final HttpServer witness =
      new HttpServer(
          new HttpServer.Options(
              new InetSocketAddress(LOOPBACK, 0),
              Optional.empty(),
              JoinEndpoint.MAX_BYTES,
              HttpServer.MAX_CONNECTIONS,
              HttpServer.TIMEOUT,
              Optional.empty()),
          LOG);
  private volatile int status = 200;

  @BeforeEach
  void start() throws IOException {
    JoinEndpoint endpoint =
        new JoinEndpoint(
            Scheduler.SYSTEM,
            () -> keyring,
            (name, all) -> Optional.empty(),
            (name, address, expiry) -> {},
            LOG);
    endpoint.members("lb1", List.of(member("lb1", CLOSED, MemberStatus.ALIVE)));
    witness.route(
        "POST",
        JoinEndpoint.PATH,
        request -> {
          requests.incrementAndGet();
          byte[] body = endpoint.respond(request.body(), request.client());
          return new ServerResponse(status, "a/b", Map.of(), body == null ? new byte[0] : body)
              .now();
        });
    witness.start();
    Path file = Files.writeString(folder.resolve("keyring.json"), keyring.json());
    flags.put("--keyring-file", file.toString());
    flags.put("--conf-dir", folder.toString());
    flags.put("--peer-listen", "127.0.0.1:" + witness.address().getPort());
  }

  @AfterEach
  void stop() {
    witness.close();
  }

  private static Member member(String name, int peerPort, MemberStatus status) {
    return new Member(name, LOOPBACK, 7946, Map.of(Publisher.PEER_TAG, "" + peerPort), status);
  }

  private Member witness(String name, MemberStatus status) {
    return member(name, witness.address().getPort(), status);
  }

  private static Member self(int peerPort) {
    return new Member(
        "web1", OWN, SERF.getPort(), Map.of(Publisher.PEER_TAG, "" + peerPort), MemberStatus.ALIVE);
  }

  private Settings settings() {
    return SettingsLoader.load(Map.of(), flags);
  }

  private List<String> check(Member... members) {
    AgentStats stats = new AgentStats(Map.of("agent", Map.of("name", "web1")));
    InboundPortCheck.run(
        settings(), Optional.of(new AgentChecks.Report(stats, List.of(members))), found);
    return texts();
  }

  private List<String> texts() {
    return found.list().stream().map(Findings.Check::toString).toList();
  }

  @Test
  void namesThePortsThatAMemberReaches() throws Exception {
    try (ServerSocket peer = new ServerSocket(0, 0, OWN)) {
      Member self = self(peer.getLocalPort());
      assertThat(PortCheck.standIn(SERF, () -> check(self, witness("lb1", MemberStatus.ALIVE))))
          .containsExactly(
              "ok ports: lb1 can reach this machine at 127.0.79.46 on 17946/tcp, 17946/udp, %d/tcp"
                  .formatted(peer.getLocalPort()));
    }
  }

  @Test
  void doesNotBlameTheFirewallForAStoppedDaemon() throws Exception {
    assertThat(
            PortCheck.standIn(SERF, () -> check(self(CLOSED), witness("lb1", MemberStatus.ALIVE))))
        .containsExactly(
            "ok ports: lb1 can reach this machine at 127.0.79.46 on 17946/tcp, 17946/udp",
            "skip ports: the peer port was not tested, because no daemon is listening on it");
  }

  @Test
  void asksThreeMembersThatAcceptConnectionsEvenIfTheySeemToHaveFailed() {
    List<Member> members = new ArrayList<>(List.of(self(CLOSED)));
    for (int i = 0; i < 5; i++) {
      members.add(member("stopped" + i, CLOSED, MemberStatus.ALIVE));
      members.add(witness("lb" + i, MemberStatus.FAILED));
    }
    assertThat(check(members.toArray(Member[]::new)).get(0))
        .startsWith("fail ports: lb")
        .contains("cannot reach this machine at 127.0.79.46 on 17946/tcp, 17946/udp", "firewall");
    assertThat(requests).hasValue(3);
  }

  @Test
  void asksNodesThatTheSerfAgentHasForgotten() throws IOException {
    Catalog former = Catalog.of(List.of(self(CLOSED), witness("lb1", MemberStatus.ALIVE)));
    Path file = new AgentClient(settings()).file(KnownNodes.FILE);
    Files.createDirectories(file.getParent());
    Files.write(file, KnownNodes.NONE.next("web1", former, false, 1).json().line());

    assertThat(check(self(CLOSED)).get(0)).startsWith("fail ports: lb1 cannot reach");
  }

  @Test
  void onlyWarnsIfAnotherMemberReachesAllPorts() {
    InboundPortCheck.report(
        Map.of("lb1", List.of(), "lb2", List.of("7947/tcp")), SERF, 7947, found);
    assertThat(texts())
        .hasSize(2)
        .anyMatch(text -> text.matches("warn ports: lb2 cannot reach .* on 7947/tcp - .*"));
  }

  @Test
  void saysThatAnEarlierReleaseCannotTest() {
    status = 404;
    assertThat(check(self(CLOSED), witness("lb1", MemberStatus.ALIVE)))
        .singleElement()
        .asString()
        .startsWith(NOT_TESTED + "the request to lb1 failed");
  }

  @Test
  void saysThatThereIsNoOtherMember() {
    assertThat(check(self(CLOSED), witness("lb1", MemberStatus.LEFT)))
        .containsExactly(NOT_TESTED + "this node knows no other member with a peer port");
  }

  @Test
  void saysThatTheKeyringIsUnreadable() {
    flags.put("--keyring-file", folder.toString());
    assertThat(check()).singleElement().asString().startsWith(NOT_TESTED + "cannot read");
  }

  @Test
  void saysThatThereIsNoKeyring() {
    flags.keySet().retainAll(List.of("--conf-dir"));
    assertThat(check()).singleElement().asString().contains(NOT_TESTED, "keyring_file");
  }

  @Test
  void doesNotBlameTheFirewallForAStoppedSerfAgent() {
    InboundPortCheck.run(settings(), Optional.empty(), found);
    assertThat(texts()).singleElement().asString().startsWith(NOT_TESTED + "the Serf agent");
  }

  @Test
  void doesNotBlameTheFirewallForALostAddress() {
    found.reported(List.of(Problem.critical(ProblemCode.NODE_ADDRESS_LOST, "lost")));
    assertThat(check(self(CLOSED), witness("lb1", MemberStatus.ALIVE)))
        .singleElement()
        .asString()
        .contains(NOT_TESTED, "lost its address");
  }
}
