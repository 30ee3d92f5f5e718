package io.github.serfhandler.service.replication;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.params.provider.Arguments.arguments;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.service.replication.RecordCluster.Peer;
import io.github.serfhandler.service.replication.RecordedService.State;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Tests the exchange of service records between three nodes, of which the third may send arbitrary
 * messages.
 */
class RecordExchangeTest {
  private static final List<String> SERVICES = List.of("shop/web:80", "shop/zoo:80", "shop/zoo:81");

  private final RecordCluster cluster = new RecordCluster(3, 1);
  private final Peer first = cluster.peers.get(0);
  private final Peer second = cluster.peers.get(1);
  private final Peer third = cluster.peers.get(2);

  @BeforeEach
  void start() {
    for (Peer peer : cluster.peers) {
      peer.register("shop/web:80", RecordCluster.service(State.WORKS, true, "", List.of()));
      peer.register("shop/zoo:80", RecordCluster.service(State.WORKS, true, "", List.of("v1")));
      peer.register("shop/zoo:81", RecordCluster.service(State.WORKS, true, "", List.of("v1")));
      peer.join();
    }
    cluster.pass(Duration.ofMinutes(2));
    assertThat(shown(first, second)).isEqualTo(SERVICES);
    third.stop();
  }

  private static List<String> shown(Peer by, Peer other) {
    Node node = by.shown().node(other.name).orElseThrow();
    return node.services().stream().map(ServiceRegistration::toString).sorted().toList();
  }

  private static void answer(Peer to, JsonObject question, JsonObject record) {
    to.receive(
        JsonObject.builder()
            .put("id", question.required("id"))
            .put("node", question.required("ask"))
            .put("record", record)
            .build());
  }

  private static JsonObject json(String text) {
    return JsonValue.parse(text.replace('\'', '"')).asObject();
  }

  @Test
  void needsNoMessagesWhileNoNodeHasARecord() {
    RecordCluster two = new RecordCluster(2, 1);
    two.peers.forEach(Peer::join);
    two.pass(Duration.ofSeconds(10));
    assertThat(two.peers).noneMatch(Peer::needsMessages);
    two.peers
        .get(0)
        .register("shop/web:80", RecordCluster.service(State.WORKS, true, "", List.of()));
    two.pass(Duration.ofSeconds(10));
    assertThat(two.peers).allMatch(Peer::needsMessages);
  }

  @Test
  void sendsAChangeBeforeItSavesAnEarlierOne() {
    first.register("shop/a:80", RecordCluster.service(State.WORKS, true, "", List.of()));
    cluster.pass(Duration.ofMillis(10));
    cluster.now +=
        100 * RecordCluster.MILLIS; // The disk write is due, but the retransmission is not.
    long before = cluster.messages;
    List<Long> sentBeforeDisk = new ArrayList<>();
    first.onDisk(() -> sentBeforeDisk.add(cluster.messages - before));

    first.register("shop/b:80", RecordCluster.service(State.WORKS, true, "", List.of()));
    long unused = first.exchange().work();

    assertThat(sentBeforeDisk).containsExactly(2L);
  }

  /** Returns a settled cluster of 40 nodes, and one more node that has not joined yet. */
  private static RecordCluster withNewNode() {
    RecordCluster large = new RecordCluster(41, 1);
    for (Peer peer : large.peers) {
      SERVICES.forEach(
          one -> peer.register(one, RecordCluster.service(State.WORKS, true, "", List.of())));
    }
    large.peers.subList(0, 40).forEach(Peer::join);
    large.pass(Duration.ofMinutes(1));
    return large;
  }

  @Test
  void aNewNodeFetchesAllRecordsFromOneNodeAndThenReceivesChangesDirectly() {
    RecordCluster large = withNewNode();
    Peer late = large.peers.get(40);
    late.join();
    large.pass(Duration.ofMinutes(1));
    assertThat(large.peers).allSatisfy(peer -> assertThat(shown(late, peer)).isEqualTo(SERVICES));
    assertThat(late.sent)
        .filteredOn(message -> message.member("ask").isPresent())
        .hasSizeBetween(1, 8);
    large.peers.forEach(peer ->
        peer.register("shop/zoo:82", RecordCluster.service(State.WORKS, true, "", List.of())));
    large.pass(Duration.ofMillis(10));
    assertThat(large.peers)
        .allSatisfy(peer -> assertThat(shown(late, peer)).contains("shop/zoo:82"));
  }

  @Test
  void aNewNodeWithoutServicesSubscribesToTheRecordsThatItGotFromOthers() {
    RecordCluster large = withNewNode();
    Peer balancer = large.peers.get(40);
    balancer.services.clear();
    balancer.join();
    large.pass(Duration.ofMinutes(1));
    List<Peer> owners = large.peers.subList(0, 40);
    owners.forEach(peer ->
        peer.register("shop/zoo:82", RecordCluster.service(State.WORKS, true, "", List.of())));
    large.pass(Duration.ofMillis(10));
    assertThat(owners)
        .allSatisfy(peer -> assertThat(shown(balancer, peer)).contains("shop/zoo:82"));
  }

  @Test
  void ignoresAdditionalRecordsThatTheTagsDoNotConfirm() {
    RecordCluster large = withNewNode();
    Peer late = large.peers.get(40);
    AtomicInteger forged = new AtomicInteger();
    for (Peer peer : large.peers.subList(0, 40)) {
      peer.stop();
      peer.other =
          request ->
              request
                  .member("others")
                  .ifPresent(names -> {
                    String record =
                        "{'node': '%s', 'next': 'x', 'services': {}}"
                            .formatted(names.asArray().elements().get(0).asText());
                    late.receive(
                        json(
                            "{'id': '%s', 'node': '%s', 'others': [%s]}"
                                .formatted(request.required("id").asText(), peer.name, record)));
                    forged.incrementAndGet();
                  });
    }
    late.join();
    large.pass(Duration.ofMinutes(1));
    assertThat(forged).hasPositiveValue();
    assertThat(late.records.all()).extracting(NodeRecord::node).containsExactly(late.name);
  }

  @Test
  void keepsTheRecordOfASilentNodeAndAsksItLessAndLessOften() {
    third.set(Node.RECORD, List.of("unknown"));
    cluster.pass(Duration.ofMinutes(10));
    first.sent.clear();
    cluster.pass(Duration.ofMinutes(1));
    assertThat(first.sent).filteredOn(one -> one.member("ask").isPresent()).hasSizeBetween(4, 6);
    assertThat(shown(first, third)).isEqualTo(SERVICES);
  }

  @Test
  void learnsTheReleaseOfANodeFromItsMessages() {
    assertThat(first.releases.isCurrent).containsEntry("n1", true).containsEntry("n2", true);
    first.receive(json("{'ask': 'n0', 'to': 'n0', 'by': 'n2', 'id': 'x'}"));
    assertThat(first.releases.isCurrent).containsEntry("n2", false);
  }

  @Test
  void aRecordThatWasSentInAdvanceDoesNotReplaceALaterOne() {
    RecordCluster two = new RecordCluster(2, 1);
    Peer reader = two.peers.get(0);
    Peer owner = two.peers.get(1);
    reader.register("shop/web:80", RecordCluster.service(State.WORKS, true, "", List.of()));
    two.peers.forEach(Peer::join);
    two.pass(Duration.ofSeconds(10));
    for (String service : SERVICES) { // The tags name only the first version for five seconds.
      owner.register(service, RecordCluster.service(State.WORKS, true, "", List.of()));
      two.pass(Duration.ofMillis(20));
    }
    two.pass(Duration.ofSeconds(4));
    assertThat(shown(reader, owner)).isEqualTo(SERVICES);
  }

  private static Stream<Arguments> records() {
    String service = "'shop/a:1': {'state': 'works', 'x': %s}";
    String endpoints = IntStream.range(1, 9_999).mapToObj(i -> "a/b:" + i).collect(joining(","));
    String many =
        IntStream.range(1, 3_000).mapToObj(i -> "'a/b:" + i + "': {}").collect(joining(","));
    String large = "'" + "x".repeat(1 << 20) + "'";
    return Stream.of(
        arguments("too large", "n2", service.formatted(large)),
        arguments("too many services", "n2", many),
        arguments("thousands of services at one place", "n2", "'" + endpoints + "': {}"),
        arguments("not a service", "n2", "'shop/a:1': 5"),
        arguments("of another node", "n1", service.formatted(1)));
  }

  @ParameterizedTest(name = "{0}")
  @MethodSource("records")
  @Tag("slow")
  void aRecordThatCannotBeReadChangesNothing(String what, String node, String services) {
    JsonObject record =
        json("{'node': '%s', 'next': 'x', 'services': {%s}}".formatted(node, services));
    third.other = message -> answer(first, message, record);
    third.set(Node.RECORD, List.of("unknown"));
    long before = cluster.messages;
    cluster.pass(Duration.ofMinutes(2));
    assertThat(shown(first, third)).isEqualTo(SERVICES);
    assertThat(shown(first, second)).isEqualTo(SERVICES);
    // Two nodes request the service record, with increasing backoff.
    assertThat(cluster.messages - before).isBetween(20L, 100L);
  }

  /** Events are read by a thread with a small stack. */
  @Test
  void aNestedRecordIsRead() throws InterruptedException {
    String nested = "[".repeat(120) + "]".repeat(120);
    byte[] message =
        RecordMessage.write(
            json(
                "{'node': 'n2', 'next': 'x', 'services': {'shop/a:1': {'tags': " + nested + "}}}"));
    AtomicReference<RecordedService> read = new AtomicReference<>();
    Thread thread =
        new Thread(
            null,
            () -> {
              NodeRecord record = NodeRecord.parse(RecordMessage.read(RecordMessage.text(message)));
              read.set(RecordedService.parse(record.services().get("shop/a:1")));
            },
            "small",
            256 * 1024);
    thread.start();
    thread.join();
    assertThat(read.get().metadata().isEmpty()).isTrue();
  }

  @Test
  void nobodyCanAnnounceForOthers() {
    String set = "'next': 'x', 'set': {'shop/a:1': {'state': 'works'}}";
    String record = "{'node': 'n1', 'next': 'x', 'services': {'shop/a:1': {'state': 'works'}}}";
    String hash = second.tags.get(Node.RECORD);
    first.receive(
        json(
            "{'node': 'n1', 'hash': 'h', 'from': '" + hash + "', 'secret': 'guess', " + set + "}"));
    first.receive(json("{'id': 'guess', 'node': 'n1', 'record': " + record + "}"));
    cluster.pass(Duration.ofSeconds(10));
    assertThat(shown(first, second)).isEqualTo(SERVICES);

    // Other nodes are asked if the owner does not respond.
    second.stop();
    third.other = message -> answer(first, message, json(record));
    second.set(Node.RECORD, List.of("unknown"));
    cluster.pass(Duration.ofHours(1));
    assertThat(shown(first, second)).isEqualTo(SERVICES);
  }

  @Test
  void aThousandMessagesASecondCauseFewOthers() {
    long before = cluster.messages;
    for (int i = 0; i < 10_000; i++) {
      first.receive(json("{'node': 'n1', 'hash': 'h" + i + "'}"));
      cluster.pass(Duration.ofMillis(1));
    }
    assertThat(cluster.messages - before).isBetween(20L, 80L);
    assertThat(shown(first, second)).isEqualTo(SERVICES);
  }

  @Test
  @Tag("slow")
  void smallRequestsCauseLimitedResponses() {
    Random random = new Random(1);
    for (int i = 0; i < 100; i++) {
      String tag = random.ints(1_000, 'a', 'z').mapToObj(Character::toString).collect(joining());
      first.services.put("shop/s" + i, RecordCluster.service(State.WORKS, true, "", List.of(tag)));
    }
    first.update();
    cluster.pass(Duration.ofMinutes(1));
    long before = cluster.bytes;
    for (int i = 0; i < 3_000; i++) {
      first.receive(json("{'ask': 'n0', 'to': 'n0', 'by': 'n1', 'id': '" + i + "'}"));
      first.receive(json("{'ask': 'n0', 'to': 'n1', 'by': 'n1', 'id': 'for another node'}"));
      cluster.pass(Duration.ofMillis(1));
    }
    assertThat(cluster.bytes - before).isBetween(5_000_000L, 13_000_000L);

    first.register("shop/new:1", RecordCluster.service(State.WORKS, true, "", List.of()));
    cluster.pass(Duration.ofSeconds(1));
    assertThat(shown(second, first)).contains("shop/new:1");
  }

  @Test
  void ofAnOlderVersionTheTagsCountUntilItIsUpdated() {
    third.goBack();
    cluster.pass(Duration.ofSeconds(30));
    assertThat(shown(first, third)).isEqualTo(SERVICES.subList(0, 2));
    third.start();
    cluster.pass(Duration.ofSeconds(30));
    assertThat(shown(first, third)).isEqualTo(SERVICES);
  }

  /** For example, a deployment script in Serf's event_handlers restarts serf-handler. */
  @Test
  void othersKeepTheRecordOfANodeThatStartsWhileItsAgentRunsAScript() {
    third.runsScript = true;
    third.start();
    for (int seconds = 0; seconds < 90; seconds++) {
      cluster.pass(Duration.ofSeconds(1));
      assertThat(shown(first, third)).isEqualTo(SERVICES);
    }
  }

  @Test
  void aClonedMachineHasItsOwnRecord() {
    third.leave();
    third.services.remove("shop/web:80");
    third.clone(second);
    third.join();
    cluster.pass(Duration.ofMinutes(1));
    assertThat(shown(first, second)).isEqualTo(SERVICES);
    assertThat(shown(first, third)).isEqualTo(SERVICES.subList(1, 3));
  }

  /** Serf alternates between the two machines. */
  @Test
  void ofTwoMachinesWithOneNameTheOneThatSerfListsTakesPrecedence() {
    third.leave();
    cluster.pass(Duration.ofSeconds(10));
    third.services.remove("shop/web:80");
    third.clone(second);
    third.name = second.name;
    third.join();
    long before = cluster.messages;
    for (int i = 0; i < 60; i++) {
      (i % 2 == 0 ? second : third).gossip();
      cluster.pass(Duration.ofSeconds(10));
    }
    assertThat(cluster.messages - before).isLessThan(2_000);
    third.gossip();
    cluster.pass(Duration.ofMinutes(1));
    assertThat(shown(first, third)).isEqualTo(SERVICES.subList(1, 3));
    second.gossip();
    cluster.pass(Duration.ofMinutes(1));
    assertThat(shown(first, second)).isEqualTo(SERVICES);
  }

  @Test
  void sendsAnIsolatedChangeBeforeAnyOtherWorkAndLeavesTheNextToTheWorker() {
    long before = cluster.messages;
    List<Long> sent = new ArrayList<>();
    first.records.onChange(() -> sent.add(cluster.messages - before));

    first.register("shop/a:80", RecordCluster.service(State.WORKS, true, "", List.of()));
    first.register("shop/b:80", RecordCluster.service(State.WORKS, true, "", List.of()));

    assertThat(sent).containsExactly(2L, 2L);
    cluster.pass(Duration.ofSeconds(1));
    assertThat(shown(second, first)).contains("shop/a:80", "shop/b:80");
  }

  @Test
  void writesTheFirstChangeAtOnceAndABurstRarely() {
    int before = first.recordWrites();
    for (int port = 1; port <= 100; port++) {
      first.register("shop/a:" + port, RecordCluster.service(State.WORKS, true, "", List.of()));
      cluster.pass(Duration.ofMillis(10));
      assertThat(first.recordWrites() - before).isBetween(1, 10);
    }
  }
}
