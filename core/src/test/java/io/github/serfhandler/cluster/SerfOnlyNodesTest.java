package io.github.serfhandler.cluster;

import static io.github.serfhandler.catalog.Fixtures.member;
import static io.github.serfhandler.client.MemberStatus.ALIVE;
import static io.github.serfhandler.client.MemberStatus.FAILED;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import io.github.serfhandler.testkit.Records;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(600)
class SerfOnlyNodesTest {
  private static final List<String> PLAIN = IntStream.range(0, 9).mapToObj(i -> "db" + i).toList();

  private static final long UNTIL = Long.MAX_VALUE;

  private final FakeAgent agent = FakeAgent.start();
  private final SerfClient client =
      SerfClient.open(SerfClientOptions.builder().address(agent.address()).build());

  /**
   * Only web1 has the {@code record} tag. The node named old lacks it, but its serf-handler has
   * responded to web1.
   */
  private final Catalog members = cluster(PLAIN);

  private final KnownNodes known =
      KnownNodes.NONE
          .next("web1", members, false, 0)
          .withHandler(List.of("old"))
          .withSerfOnly(PLAIN.stream().collect(Collectors.toMap(name -> name, name -> UNTIL)));

  @AfterEach
  void close() {
    client.close();
    agent.close();
  }

  @Test
  void theTagOfThePeerPortOverridesAnEarlierFinding() {
    Catalog now =
        Catalog.of(
            List.of(
                member("db0", "10.0.1.2", ALIVE, "config_peer=7947"),
                member("db1", "10.0.1.3", ALIVE, "config_peer=7947", "serf_handler=removed")));
    assertThat(SerfOnlyNodes.of(now, known, 0)).containsExactly("db1");
  }

  @Test
  void aNodeRunsSerfHandlerIfItRespondsOrHasItsTag() {
    agent.members(
        FakeMember.named("db0"),
        FakeMember.named("db1"),
        FakeMember.named("db2").withTag("config_peer", "7947"));
    agent.on(
        "query",
        exchange -> {
          exchange.reply();
          exchange.reply(Records.response("db1", new byte[] {'o', 'k'}));
          exchange.reply(Records.done());
        });
    assertThat(SerfOnlyNodes.running(client, List.of("db0", "db1", "db2")))
        .containsExactlyInAnyOrder("db1", "db2");
  }

  private static Catalog cluster(List<String> plain) {
    List<Member> all = new ArrayList<>();
    all.add(member("web1", "10.0.0.1", ALIVE, "record=abc"));
    all.add(member("old", "10.0.0.2", ALIVE));
    plain.forEach(name -> all.add(member(name, "10.0.1." + all.size(), ALIVE)));
    return Catalog.of(all);
  }

  /**
   * Returns the Serf-only nodes that a command finds on a node without a running daemon, given this
   * response from web1.
   */
  private Set<String> findWith(byte[] answer) {
    agent.on(
        "query",
        exchange -> {
          exchange.reply();
          if (answer.length > 0) {
            exchange.reply(Records.response("web1", answer));
          }
          exchange.reply(Records.done());
        });
    return SerfOnlyNodes.find(client, "db0", members, KnownNodes.NONE);
  }

  @Test
  void readsWhatTheDaemonHasSaved() {
    assertThat(SerfOnlyNodes.find(client, "web1", members, known)).hasSameElementsAs(PLAIN);
    assertThat(SerfOnlyNodes.find(client, "web1", cluster(List.of("db0", "new")), known))
        .containsExactly("db0");
    assertThat(agent.requests("query")).isEmpty();
  }

  @Test
  void needsASilenceThatHasNotExpired() {
    KnownNodes unasked = KnownNodes.NONE.next("web1", members, false, 0);
    assertThat(SerfOnlyNodes.of(members, unasked, 0)).isEmpty();
    KnownNodes asked = unasked.withSerfOnly(Map.of("db1", 100L));
    assertThat(SerfOnlyNodes.of(members, asked, 99)).containsExactly("db1");
    assertThat(SerfOnlyNodes.of(members, asked, 100)).isEmpty();
  }

  @Test
  void oneResponseTakesPrecedenceOverAnySilence() {
    KnownNodes later =
        known
            .withReleases(Map.of("db1", Release.WITHOUT_RECORDS))
            .withHandler(List.of("db2"))
            .withSerfOnly(PLAIN.stream().collect(Collectors.toMap(name -> name, name -> UNTIL)));
    KnownNodes saved = KnownNodes.parse(JsonValue.parse(later.json().compact()));
    assertThat(SerfOnlyNodes.of(members, saved, 0)).hasSize(7).doesNotContain("db1", "db2");
    assertThat(saved.hasHandler("db1")).as("status does not miss an earlier version").isFalse();
  }

  @Test
  void forgetsTheSilenceOfANodeThatWasDownOrHasMoved() {
    Catalog changed =
        Catalog.of(
            List.of(
                member("db0", "10.0.1.2", FAILED),
                member("db1", "10.0.9.9", ALIVE),
                member("db2", "10.0.1.4", ALIVE)));
    assertThat(SerfOnlyNodes.of(changed, known, 0)).containsExactly("db2");
    KnownNodes back = known.next("web1", changed, false, 1).next("web1", members, false, 2);
    assertThat(SerfOnlyNodes.of(members, back, 2)).containsExactly("db2");
  }

  @Test
  void believesTheTagBeforeItsNodeHasResponded() {
    KnownNodes early =
        KnownNodes.NONE
            .next("old", members, false, 0)
            .withSerfOnly(PLAIN.stream().collect(Collectors.toMap(name -> name, name -> UNTIL)))
            .withSerfOnly(Map.of("web1", UNTIL));
    assertThat(SerfOnlyNodes.find(client, "old", members, early)).hasSameElementsAs(PLAIN);
  }

  @Test
  void asksANodeWithTheTagIfNothingIsSaved() {
    assertThat(findWith(SerfOnlyNodes.answer(members, known, 0))).hasSameElementsAs(PLAIN);
    assertThat(agent.requests("query").get(0).field("FilterNodes")).isEqualTo(List.of("web1"));
  }

  @Test
  void knowsNoneWithoutAResponse() {
    assertThat(findWith(new byte[0])).isEmpty();
    assertThat(findWith("another program".getBytes(UTF_8))).isEmpty();
    assertThat(findWith("[1]".getBytes(UTF_8))).isEmpty();
  }

  @Test
  void doesNotRespondWithAPartOfTheNodes() {
    List<String> many = IntStream.range(0, 200).mapToObj(i -> "app" + i).toList();
    assertThat(SerfOnlyNodes.answer(cluster(many), known, 0)).isEmpty();
  }
}
