package io.github.serfhandler.cluster;

import static io.github.serfhandler.testing.FrozenMessages.SIXTH;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.DrainAckQuery;
import io.github.serfhandler.testing.Budgets;
import io.github.serfhandler.testing.FrozenMessages.Message;
import io.github.serfhandler.testing.FrozenPeer;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.Records;
import java.time.Clock;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Replays the messages with which released nodes find out what runs on the other members. */
@Timeout(60)
class FrozenSurveyTest implements MemberSurvey.Memory {
  private static final Clock CLOCK = Clock.fixed(Instant.EPOCH, ZoneOffset.UTC);

  /** The members at the time of the messages, before m3 started its daemon and m5 failed. */
  private final List<Member> members =
      SIXTH.members().stream()
          .map(one -> new Member(one.name(), one.addr(), one.port(), Map.of(), MemberStatus.ALIVE))
          .toList();

  /** The findings of m1 for m2, with releases and with a member that runs only Serf. */
  private final Message findings = SIXTH.find("node_peer", "direct", "\"m5\":179996");

  private final Message request = SIXTH.find("node_peer", "direct", "survey_request");
  private KnownNodes known = KnownNodes.NONE;

  @Override
  public KnownNodes known() {
    return known;
  }

  @Override
  public void update(UnaryOperator<KnownNodes> change) {
    known = change.apply(known);
  }

  private MemberSurvey survey(FrozenPeer peer) {
    known = KnownNodes.NONE.next(peer.snapshot().self(), Catalog.of(members), false, 0);
    MemberSurvey survey =
        new MemberSurvey(
            new Scheduler(CLOCK, () -> 0),
            () -> {
              throw new AssertionError("no probe is due");
            },
            this,
            Budgets.unlimited(),
            peer.messages(),
            MemberSurvey.Introduction.NONE,
            System.getLogger("test"));
    survey.show(peer.snapshot());
    return survey;
  }

  @Test
  void readsTheFindings() {
    FrozenPeer peer = new FrozenPeer("m2", members);
    MemberSurvey unused = survey(peer); // It starts no thread.
    peer.receive(findings);
    assertThat(known.release("m1")).isEqualTo(Release.CURRENT);
    assertThat(known.release("m4")).isEqualTo(Release.WITHOUT_RECORDS);
    assertThat(SerfOnlyNodes.of(Catalog.of(members), known, 179_000)).containsExactly("m5");
    assertThat(SerfOnlyNodes.of(Catalog.of(members), known, 180_000)).isEmpty();
  }

  @Test
  void respondsWithTheSameFindings() throws InterruptedException {
    FrozenPeer peer = new FrozenPeer("m1", members);
    try (MemberSurvey survey = survey(peer)) {
      known =
          known
              .without("m3")
              .withReleases(Map.of("m2", Release.CURRENT, "m4", Release.WITHOUT_RECORDS))
              .withSerfOnly(Map.of("m5", 179_996L));
      peer.receive(FrozenPeer.reversed(request));
      long unused = survey.step();
      assertThat(peer.nextSent()).isEqualTo(FrozenPeer.json(findings.text()));
    }
  }

  @Test
  void sendsTheSameRequest() throws InterruptedException {
    FrozenPeer peer =
        new FrozenPeer("m2", members.stream().filter(one -> one.name().matches("m[12]")).toList());
    try (MemberSurvey survey = survey(peer)) {
      known = known.withReleases(Map.of("m1", Release.CURRENT));
      long unused = survey.step();
      assertThat(peer.nextSent()).isEqualTo(FrozenPeer.reversed(request));
    }
  }

  @Test
  void sendsAndRecognisesTheProbeAndItsResponse() {
    Message probe = SIXTH.find("service_use", "query", "?/release");
    Message response = SIXTH.find("service_use", "response", "format");
    assertThat(ReleaseProbe.isProbe(DrainAckQuery.parse(probe.bytes()))).isTrue();
    assertThat(ReleaseProbe.RESPONSE).isEqualTo(response.text());
    try (FakeAgent agent = FakeAgent.start();
        SerfClient client =
            SerfClient.open(SerfClientOptions.builder().address(agent.address()).build())) {
      agent.on(
          "query",
          exchange -> {
            exchange.reply();
            exchange.reply(Records.response("m2", response.bytes()));
            exchange.reply(Records.done());
          });
      assertThat(ReleaseProbe.run(client, "m1", List.of("m2")).releases())
          .isEqualTo(Map.of("m2", Release.CURRENT));
      assertThat(agent.requests("query"))
          .singleElement()
          .extracting(query -> query.field("Name"), query -> query.field("Payload"))
          .containsExactly("service_use", probe.bytes());
    }
  }
}
