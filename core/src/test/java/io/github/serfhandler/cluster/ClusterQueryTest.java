package io.github.serfhandler.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEnd;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.cluster.ClusterQuery.Answers;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.Records;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(600)
class ClusterQueryTest {
  private static final Set<String> MEMBERS = Set.of("web1", "web2", "web3", "db1");

  private final FakeAgent agent = FakeAgent.start();
  private final SerfClient client =
      SerfClient.open(SerfClientOptions.builder().address(agent.address()).build());
  private final ClusterQuery cluster = new ClusterQuery(client, MEMBERS);

  @AfterEach
  void close() {
    client.close();
    agent.close();
  }

  /** Responds to the next query with these responses, and then ends it. */
  private void answer(Map<String, String> answers) {
    agent.once(
        "query",
        exchange -> {
          exchange.reply();
          for (Map.Entry<String, String> answer : answers.entrySet()) {
            exchange.reply(Records.response(answer.getKey(), answer.getValue().getBytes(UTF_8)));
          }
          exchange.reply(Records.done());
        });
  }

  private static QueryRequest.Builder question() {
    return QueryRequest.builder("load");
  }

  @Test
  void distinguishesNoFromNotYetAndFromNoResponse() {
    answer(Map.of("web1", "0.5", "web2", "error: busy: a script runs", "db1", "7"));
    answer(Map.of("web2", "error: busy: a script runs"));
    Answers found = cluster.all(question(), List.of("web1", "web2", "web3"));
    assertThat(found.answers())
        .isEqualTo(Map.of("web1", Payload.ofText("0.5"), "db1", Payload.ofText("7")));
    assertThat(found.busy()).isEqualTo(Map.of("web2", "a script runs"));
    assertThat(found.silent()).containsExactly("web3");
  }

  @Test
  void queriesBusyAndSilentNodesAgain() {
    answer(Map.of("web1", "1", "web2", "error: busy"));
    answer(Map.of("web2", "2", "web3", "3"));
    Answers found = cluster.all(question(), List.of("web1", "web2", "web3"));
    assertThat(found.answers()).containsOnlyKeys("web1", "web2", "web3");
    assertComplete(found);
    assertThat(agent.requests("query")).hasSize(2);
  }

  /**
   * Serf's default timeout depends on its settings and the number of members, so the choice must be
   * left to Serf.
   */
  @Test
  void lastsAsLongAsSerfWaitsUnlessSomebodySaysOtherwise() {
    answer(Map.of());
    answer(Map.of());
    Answers unused = cluster.all(question(), List.of("web1"));
    assertThat(agent.requests("query"))
        .allSatisfy(query -> assertThat(query.field("Timeout")).isEqualTo(0L));
    answer(Map.of("web1", "1"));
    unused = cluster.all(question().timeout(Duration.ofSeconds(40)), List.of("web1"));
    assertThat(agent.requests("query").get(2).field("Timeout")).isEqualTo(40_000_000_000L);
  }

  @Test
  void doesNotWaitForASerfOnlyNodeButAcceptsItsResponse() {
    ClusterQuery mixed = cluster.notWaitingFor(Set.of("web2", "web3"));
    agent.once(
        "query",
        exchange -> { // The agent never ends this query.
          exchange.reply();
          exchange.reply(Records.response("web2", "just installed".getBytes(UTF_8)));
          exchange.reply(Records.response("web1", "1".getBytes(UTF_8)));
        });
    Answers found = mixed.all(question(), List.of("web1", "web2", "web3"));
    assertThat(found.answers()).containsOnlyKeys("web1", "web2");
    assertThat(found.silent()).containsExactly("web3");
    assertThat(mixed.only(question(), List.of("web3")).silent()).containsExactly("web3");
    assertThat(agent.requests("query"))
        .singleElement()
        .satisfies(query -> assertThat(query.field("Timeout")).isEqualTo(0L));
  }

  @Test
  void ignoresResponsesInOtherNames() {
    answer(Map.of("web1", "1", "forged", "1", "web3", "x".repeat(1025)));
    answer(Map.of("forged", "1"));
    Answers found = cluster.all(question(), List.of("web1", "web3"));
    assertThat(found.answers()).containsOnlyKeys("web1");
    assertThat(found.silent()).containsExactly("web3");
  }

  @Test
  void asksOnlySomeIfTheirNamesHaveRoom() {
    answer(Map.of("web1", "1"));
    assertComplete(cluster.only(question(), List.of("web1")));
    assertThat(agent.requests("query").get(0).field("FilterNodes")).isEqualTo(List.of("web1"));
    List<String> many = IntStream.range(0, 200).mapToObj(i -> "web" + i).toList();
    answer(Map.of("web1", "1", "db1", "1"));
    answer(Map.of());
    Answers found = new ClusterQuery(client, many).only(question(), many);
    assertThat(found.answers()).containsOnlyKeys("web1");
    assertThat(agent.requests("query").get(1).field("FilterNodes")).isEqualTo(List.of());
  }

  @Test
  void waitsForNobodyUnlessUntilTheEnd() {
    assertComplete(cluster.only(question(), List.of()));
    assertThat(agent.requests("query")).isEmpty();
    answer(Map.of("web1", "1"));
    assertThat(cluster.all(question(), List.of()).answers()).isEmpty();
    answer(Map.of("web1", "1"));
    assertThat(cluster.all(question().end(QueryEnd.TIMEOUT), List.of()).answers())
        .containsOnlyKeys("web1");
  }

  @Test
  void relaysResponsesOnlyIfFewNodesAreSilent() {
    List<String> many = IntStream.range(0, 60).mapToObj(i -> "web" + i).toList();
    for (List<String> silent : List.of(many, List.of("web1"))) {
      answer(Map.of());
      answer(Map.of());
      Answers unused = new ClusterQuery(client, many).all(question(), silent);
    }
    assertThat(agent.requests("query"))
        .extracting(query -> String.valueOf(query.field("RelayFactor")))
        .containsExactly("0", "0", "0", "2");
  }

  private static void assertComplete(Answers found) {
    assertThat(found.busy()).isEmpty();
    assertThat(found.silent()).isEmpty();
  }
}
