package io.github.serfhandler.service.registry;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.gossip.PeerMessages;
import io.github.serfhandler.schedule.Scheduler;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The node n0 sends and receives requests, in simulated time. */
class CheckRequestsTest {
  private static final String BODY =
      "{'instances':[{'addr':'127.0.0.1','port':80,'service':'shop/web'}]}";

  private long now;
  private final List<String> sent = new ArrayList<>();
  private final CheckRequests requests = new CheckRequests(() -> now);
  private final PeerMessages messages =
      new PeerMessages(
          Scheduler.SYSTEM, (to, message) -> sent.add(new String(message, UTF_8)), node -> true);

  private List<Instance> see(Catalog catalog) {
    Snapshot snapshot = new Snapshot("n0", catalog, View.EMPTY, Map.of());
    messages.update(snapshot);
    requests.update(snapshot);
    requests.attach(messages);
    return catalog.healthy("shop", "web");
  }

  private List<Instance> cluster(int members) {
    Catalog all =
        CheckedNode.healthyOn(
            IntStream.range(0, members).mapToObj(i -> "n" + i).toArray(String[]::new));
    return see(
        all.with(all.nodes().stream().map(one -> one.withRecorded(one.services())).toList()));
  }

  private static String message(String by, String to, String body) {
    return "node_peer {'body':%s,'by':'%s','to':'%s','topic':'check'}"
        .formatted(body, by, to)
        .replace('\'', '"');
  }

  private void receive(String body) {
    assertThat(messages.received(message("n1", "n0", body).getBytes(UTF_8))).isTrue();
  }

  private void suspect(List<Instance> instances, int seconds) {
    for (int i = 0; i < seconds; i++) {
      instances.forEach(requests::request);
      now += Duration.ofSeconds(1).toNanos();
    }
  }

  @Test
  void sendsAMessageOnlyForAnotherNode() {
    suspect(cluster(2), 1);
    assertThat(sent).containsExactly(message("n0", "n1", BODY));
    assertThat(requests.take()).hasSize(1);
  }

  @Test
  void sendsNothingToANodeWithoutAServiceRecord() {
    suspect(see(CheckedNode.healthyOn("n0", "n1")), 1);
    assertThat(sent).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"3, 64", "1000, 7"})
  void repeatsLessOftenInALargeCluster(int members, int inTwoMinutes) {
    suspect(cluster(members).subList(1, 2), 120);
    assertThat(sent).hasSize(inTwoMinutes);
  }

  @Test
  void aThousandNodesAreAskedInTurn() {
    suspect(cluster(1001), 120);
    assertThat(sent).hasSizeLessThanOrEqualTo(50 * 120);
    assertThat(Set.copyOf(sent).size()).isEqualTo(1000);
  }

  @Test
  void theInstancesOfOneNodeShareItsMessages() {
    Instance web = cluster(2).get(1);
    List<Instance> all =
        IntStream.range(1, 25)
            .mapToObj(port -> new Instance("n1", web.addr(), port, web.source()))
            .toList();
    suspect(all, 8);
    assertThat(sent).hasSize(5);
    all.forEach(one -> assertThat(sent.toString()).contains(":" + one.port() + ","));
  }

  @Test
  void aThousandRequestsWakeTheMonitorOnce() {
    Instance own = cluster(2).get(0);
    AtomicInteger wakeups = new AtomicInteger();
    requests.onRequest(wakeups::incrementAndGet);
    for (int i = 0; i < 1000; i++) {
      receive(BODY);
    }
    assertThat(wakeups).hasValue(1);
    assertThat(requests.take()).containsExactly(own.source());
    assertThat(sent).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "null",
        "{'instances':7}",
        "{'instances':[{},7]}",
        "{'instances':[{'service':'shop/db','addr':'127.0.0.1','port':80}]}",
        "{'instances':[{'service':'shop/web','addr':'127.0.0.2','port':80}]}",
        "{'instances':[{'service':'shop/web','addr':'127.0.0.1','port':4294967376}]}",
        "{'instances':[{'service':'shop/web','addr':'127.0.0.1','port':1e99}]}"
      })
  void ignoresInvalidMessagesAndUnknownInstances(String body) {
    assertThat(cluster(2)).hasSize(2);
    receive(body);
    assertThat(requests.take()).isEmpty();
  }
}
