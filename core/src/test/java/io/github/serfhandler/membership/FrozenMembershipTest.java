package io.github.serfhandler.membership;

import static io.github.serfhandler.testing.FrozenMessages.SIXTH;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.SerfReader;
import io.github.serfhandler.testing.FrozenMessages.Message;
import io.github.serfhandler.testing.FrozenPeer;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import io.github.serfhandler.testkit.Records;
import io.github.serfhandler.util.Addresses;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Replays the messages in which released nodes report absent members and their keyrings. */
@Timeout(60)
class FrozenMembershipTest {
  private static final Member GONE = member("gone", "192.0.2.2", 7956, MemberStatus.FAILED);
  private static final List<Member> ALIVE =
      List.of(
          member("m1", "192.0.2.1", 7946, MemberStatus.ALIVE),
          member("second", "192.0.2.12", 7946, MemberStatus.ALIVE));
  private static final KnownNodes KNOWS_GONE =
      KnownNodes.NONE.next("m1", Catalog.of(List.of(GONE)), false, 1);
  private static final KeyringState KEYRING =
      new KeyringState(KeyringState.Storage.FILE, 1798616072498L, -1, 1);

  /** The fingerprint of the key that {@code rotate-keys} looked for. */
  private static final String KEY = "f5cf057ce5a82c82";

  private final FrozenPeer peer = new FrozenPeer("m1", ALIVE);

  private static Member member(String name, String address, int port, MemberStatus status) {
    return new Member(name, Addresses.parse(address), port, Map.of(), status);
  }

  private static Message frozen(String name, String part) {
    return SIXTH.duringSetup(name).stream()
        .filter(message -> message.text().contains(part))
        .findFirst()
        .orElseThrow();
  }

  /** Returns a finder whose clock yields the nonce of a message. */
  private NamesakeFinder finder(KnownNodes known, Message like) {
    long nonce = FrozenPeer.json(like.text()).required("body").required("nonce").asLong();
    return new NamesakeFinder(
        () -> known, peer.messages(), Runnable::run, Duration.ofMinutes(1), () -> nonce);
  }

  @Test
  void asksAPeerForAbsentMembers() throws Exception {
    Message request = frozen("node_peer", "\"absent_request\"");
    NamesakeFinder finder = finder(KnownNodes.NONE, request);
    CompletableFuture<Optional<Member>> found =
        CompletableFuture.supplyAsync(() -> finder.find("gone", ALIVE));

    assertThat(peer.nextSent()).isEqualTo(FrozenPeer.reversed(request));
    peer.receive(frozen("node_peer", "\"absent\""));

    assertThat(found.get()).contains(GONE);
  }

  @Test
  void tellsAPeerTheAbsentMembers() throws InterruptedException {
    Message response = frozen("node_peer", "\"absent\"");
    NamesakeFinder unused = finder(KNOWS_GONE, response);

    peer.receive(frozen("node_peer", "\"absent_request\""));

    assertThat(peer.nextSent()).isEqualTo(FrozenPeer.reversed(response));
  }

  @Test
  void writesTheSameReports() {
    String request = frozen("node_status", "?membership").text();
    assertThat(MembershipReport.isRequest(request)).isTrue();
    assertThat(MembershipReport.respond(request, KNOWS_GONE, key -> KEYRING))
        .isEqualTo(frozen("node_status", "keyring").bytes());

    String removal = SIXTH.find("node_status", "query", "?membership").text();
    assertThat(MembershipReport.respond(removal, KNOWS_GONE, key -> KEYRING))
        .isEqualTo(SIXTH.find("node_status", "response", "\"keyring\"").bytes());
  }

  @Test
  void requestsAndReadsAReport() {
    try (FakeAgent agent = FakeAgent.start();
        SerfClient client =
            SerfClient.open(SerfClientOptions.builder().address(agent.address()).build())) {
      agent.members(FakeMember.named("m1"));
      agent.on(
          "query",
          exchange -> {
            exchange.reply();
            exchange.reply(Records.response("m1", frozen("node_status", "keyring").bytes()));
            exchange.reply(Records.done());
          });
      assertThat(MembershipReport.collect(SerfReader.of(client), Set.of(), "", KEY))
          .isEqualTo(
              Map.of("m1", new MembershipReport(List.of("gone"), false, Optional.of(KEYRING))));
      assertThat(agent.requests("query"))
          .singleElement()
          .extracting(query -> query.field("Name"), query -> query.field("Payload"))
          .containsExactly("node_status", frozen("node_status", "?membership").bytes());
    }
  }
}
