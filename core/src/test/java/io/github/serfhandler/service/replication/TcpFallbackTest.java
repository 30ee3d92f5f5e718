package io.github.serfhandler.service.replication;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.service.replication.RecordCluster.Peer;
import io.github.serfhandler.service.replication.RecordedService.State;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests the TCP fallback with two simulated nodes on networks that drop UDP packets. All times are
 * simulated.
 */
class TcpFallbackTest {
  private final RecordCluster cluster = new RecordCluster(2, 1);
  private final Peer owner = cluster.peers.get(0);
  private final Peer reader = cluster.peers.get(1);

  /** Registers a service with a tag that compresses to about 60 percent of its length. */
  private void register(int tagLength) {
    String tag =
        cluster.random.ints(tagLength, 'a', 'z').mapToObj(Character::toString).collect(joining());
    owner.register(
        "shop/s" + owner.services.size() + ":80",
        RecordCluster.service(State.WORKS, true, "", List.of(tag)));
  }

  private void start(int services, int tagLength) {
    for (int i = 0; i < services; i++) {
      register(tagLength);
    }
    cluster.peers.forEach(Peer::join);
  }

  private void assertCompleteAfter(Duration time) {
    cluster.pass(time);
    assertThat(reader.shown().node(owner.name).orElseThrow().services())
        .hasSameSizeAs(owner.services.keySet());
  }

  private void blockUdp() {
    cluster.pathMtu = (from, to) -> -1;
  }

  /** A service record with 5 services fits in a packet, and one with 100 does not. */
  @ParameterizedTest
  @CsvSource({"both,5", "both,100", "requests,5", "requests,100", "responses,5", "responses,100"})
  @Tag("slow")
  void recordsAndChangesArriveWithoutUdp(String blocked, int services) {
    Peer allowed = blocked.equals("requests") ? owner : blocked.equals("responses") ? reader : null;
    cluster.pathMtu = (from, to) -> from == allowed ? Integer.MAX_VALUE : -1;
    start(services, 40);
    assertCompleteAfter(Duration.ofSeconds(4));
    for (Duration idle :
        List.of(Duration.ofSeconds(2), Duration.ofMinutes(3), Duration.ofHours(2))) {
      cluster.pass(idle);
      register(10);
      assertCompleteAfter(Duration.ofMillis(20)); // The change arrives long before the tags do.
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {450, 700, 900})
  void messagesArriveThatFitAPacketButNotThePath(int mtu) {
    cluster.pathMtu = (from, to) -> mtu;
    start(3, 450);
    assertCompleteAfter(Duration.ofSeconds(4));
    assertThat(cluster.connections).isPositive();
    cluster.pass(Duration.ofHours(1));
    register(10); // The tags of the next change have to wait for five seconds.
    cluster.pass(Duration.ofMillis(10));
    register(1400);
    assertCompleteAfter(Duration.ofSeconds(2));
  }

  @Test
  void aReleaseWithoutTheFallbackRespondsOverTcpToo() {
    owner.lacksTcpFallback = true;
    blockUdp();
    start(5, 10);
    assertCompleteAfter(Duration.ofSeconds(4));
    register(10);
    assertCompleteAfter(Duration.ofSeconds(8));
  }

  @Test
  void aReleaseWithoutTheFallbackGetsItsThirdResponseOverTcp() {
    start(5, 10);
    cluster.pass(Duration.ofMinutes(1));
    reader.stop();
    List<JsonObject> responses = new ArrayList<>();
    reader.other = responses::add;
    blockUdp();
    for (int request = 1; request <= 3; request++) {
      assertThat(responses).isEmpty();
      owner.receive(
          JsonObject.builder()
              .put("ask", "n0")
              .put("to", "n0")
              .put("by", "n1")
              .put("id", "x")
              .build());
      cluster.pass(Duration.ofSeconds(1));
    }
    assertThat(responses).singleElement().matches(json -> json.member("record").isPresent());
  }

  @Test
  void isReportedWhileUdpIsBlockedAndEndsAfterwards() {
    start(5, 10);
    cluster.pass(Duration.ofMinutes(5));
    blockUdp();
    register(10);
    assertCompleteAfter(Duration.ofMinutes(1));
    assertThat(reader.exchange().transportProblems())
        .singleElement()
        .returns(ProblemCode.UDP_BLOCKED, Problem::code)
        .satisfies(note -> assertThat(note.toString()).contains("TCP", "UDP to n0"));

    cluster.pathMtu = (from, to) -> Integer.MAX_VALUE;
    cluster.pass(Duration.ofMinutes(3));
    assertThat(reader.exchange().transportProblems()).isEmpty();
    long connections = cluster.connections;
    register(10);
    assertCompleteAfter(Duration.ofHours(1));
    assertThat(cluster.connections).isEqualTo(connections);
  }

  @Test
  void resumesAfterARestartOfTheOwner() {
    blockUdp();
    start(5, 10);
    cluster.pass(Duration.ofMinutes(1));
    owner.stop();
    cluster.pass(Duration.ofMinutes(10));
    assertThat(reader.exchange().transportProblems()).as("TCP is unanswered too").isEmpty();
    owner.start();
    cluster.pass(Duration.ofSeconds(35));
    register(10);
    assertCompleteAfter(Duration.ofMillis(20));
  }

  @Test
  void stillTriesUdpIfTcpIsBlocked() {
    cluster.isTcpBlocked = true;
    blockUdp();
    start(5, 10);
    cluster.pass(Duration.ofSeconds(10));
    cluster.pathMtu = (from, to) -> Integer.MAX_VALUE;
    assertCompleteAfter(Duration.ofSeconds(40));
  }

  @Test
  void aLargeRecordOnAHealthyNetworkCausesOneConnection() {
    cluster.peers.forEach(Peer::join);
    cluster.pass(Duration.ofMinutes(1));
    for (int i = 0; i < 100; i++) {
      register(40);
    }
    assertCompleteAfter(Duration.ofHours(1));
    assertThat(cluster.connections).isOne();
    assertThat(reader.exchange().transportProblems()).isEmpty();
  }
}
