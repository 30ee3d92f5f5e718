package io.github.serfhandler.app.commands.config;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.cluster.status.NodeStatus;
import io.github.serfhandler.config.ConfigStatus;
import io.github.serfhandler.config.RolloutProgress;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.publish.ConfigMessage;
import io.github.serfhandler.discovery.FailedMembers;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import io.github.serfhandler.testkit.Records;
import io.github.serfhandler.testkit.Request;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.IntStream;

/**
 * A fake Serf agent whose nodes respond to queries as scripted. The nodes {@code node1} (the local
 * node), {@code node2} and {@code node10} have the product shop, and {@code other} has no product.
 * Thread-safe.
 */
public final class FakeProductNodes implements AutoCloseable {
  private static final FakeMember NODE1 = FakeMember.named("node1").withTag("products", "shop");

  private final FakeAgent agent = FakeAgent.start();
  private final Map<String, Map<String, byte[]>> answers = new ConcurrentHashMap<>();
  private final Map<String, byte[]> firstFormat = new ConcurrentHashMap<>();
  private final Queue<String> missing = new ConcurrentLinkedQueue<>();
  private final Set<String> slow = ConcurrentHashMap.newKeySet();
  private final Queue<Runnable> steps = new ConcurrentLinkedQueue<>();
  private volatile long lowestAccepted;

  public FakeProductNodes() {
    members(NODE1);
    agent.on(
        "query",
        x -> {
          x.reply();
          String name = String.valueOf(x.request().field("Name"));
          if (!queries("config_updated").isEmpty()) {
            Optional.ofNullable(steps.poll()).ifPresent(Runnable::run);
          }
          boolean isFirstFormat =
              name.equals("config_status")
                  && x.request().field("Payload") instanceof byte[] payload
                  && new String(payload, StandardCharsets.UTF_8).startsWith("{\"k\":");
          Optional<byte[]> confirmation = confirmation(x.request());
          for (var answer : answers.getOrDefault(name, Map.of()).entrySet()) {
            String node = answer.getKey();
            if (confirmation.isPresent()
                && !new String(answer.getValue(), StandardCharsets.UTF_8).contains("\"why\"")) {
              x.reply(Records.response(node, confirmation.get()));
              continue;
            }
            byte[] first = firstFormat.get(node);
            boolean isLate =
                slow.contains(node) && !Long.valueOf(0).equals(x.request().field("Timeout"));
            if (!missing.remove(node) && !isLate && (first != null || !isFirstFormat)) {
              x.reply(
                  Records.response(
                      node, isFirstFormat && first != null ? first : answer.getValue()));
            }
          }
          x.reply(Records.done());
        });
  }

  /**
   * Returns the response to a query that verifies the update which the same command has sent. Nodes
   * give it unless their scripted status has a reason.
   */
  private Optional<byte[]> confirmation(Request query) {
    Optional<Version> sent = Optional.empty();
    for (Request request : agent.requests()) {
      if (request.command().equals("stats")) {
        sent = Optional.empty();
      } else if (Set.of("event", "query").contains(request.command())
          && String.valueOf(request.field("Name")).matches("config_(updated|deleted)")
          && !message(request).wantsEffects()) {
        boolean isDeletion = "config_deleted".equals(request.field("Name"));
        sent =
            Optional.of(
                (isDeletion ? message(request).deletion() : message(request).update()).version());
      }
    }
    return sent.filter(version -> "config_status".equals(query.field("Name")))
        .filter(version -> version.number() >= lowestAccepted)
        .map(version -> status(version.number(), version.sha256(), "", Optional.empty()))
        .map(status -> answer(List.of(), Optional.of(status)));
  }

  private void members(FakeMember self) {
    agent.members(
        self,
        FakeMember.named("node2").withTag("products", "shop:blog").withTag("role", "web"),
        FakeMember.named("node10").withTag("products", "shop"),
        FakeMember.named("gone").withTag("products", "shop").withStatus("failed"),
        FakeMember.named("other"));
  }

  /** Replaces the nodes with {@code count} nodes of the product shop that never respond. */
  FakeProductNodes silentNodes(int count) {
    agent.members(
        IntStream.range(0, count)
            .mapToObj(i -> FakeMember.named("silent" + i).withTag("products", "shop"))
            .toArray(FakeMember[]::new));
    return this;
  }

  /** Replaces the nodes with the local one, and {@code node2} of shop, whose daemon is stopped. */
  public FakeProductNodes onlyAStoppedDaemon() {
    agent.members(
        FakeMember.named("node1"),
        FakeMember.named("node2").withTag("products", "shop").withTag("config_peer", "7947"));
    return this;
  }

  /** Makes the local node advertise a peer port. */
  public FakeProductNodes servingPeers() {
    members(NODE1.withTag("config_peer", "7947"));
    return this;
  }

  /** Makes the nodes keep their status after an update with a lower number. */
  public FakeProductNodes ignoresVersionsBelow(long number) {
    lowestAccepted = number;
    return this;
  }

  /** Makes all nodes ignore the next query. */
  public FakeProductNodes ignoresOneQuery() {
    agent.once(
        "query",
        x -> {
          x.reply();
          x.reply(Records.done());
        });
    return this;
  }

  /**
   * Runs a step before the next query, counting from the one with the update. Each call adds one.
   */
  void then(Runnable step) {
    steps.add(step);
  }

  /** Makes a node miss one query. Each call adds one more. */
  FakeProductNodes missesOneQuery(String node) {
    missing.add(node);
    return this;
  }

  /** Makes a node respond only to queries that use Serf's default timeout. */
  FakeProductNodes isSlow(String node) {
    slow.add(node);
    return this;
  }

  public String option() {
    return "--rpc-addr=" + agent.rpcAddr();
  }

  /** Sets the response of a node to a query. */
  public FakeProductNodes answer(String query, String node, String text) {
    return answer(query, node, text.getBytes(StandardCharsets.UTF_8));
  }

  private FakeProductNodes answer(String query, String node, byte[] payload) {
    answers.computeIfAbsent(query, q -> new ConcurrentHashMap<>()).put(node, payload);
    return this;
  }

  /** Makes a node report this version of the key. */
  public FakeProductNodes holds(String node, long version) {
    return key(node, status(version, "0123456789abcdef", "", Optional.empty()));
  }

  /**
   * Creates the status of a key. The hash is repeated up to its length, and is empty for a
   * deletion.
   */
  public static ConfigStatus.KeyStatus status(
      long number, String hash, String drift, Optional<Long> rejected) {
    return status(number, hash, drift, rejected, Optional.empty(), false);
  }

  static ConfigStatus.KeyStatus status(
      long number,
      String hash,
      String drift,
      Optional<Long> rejected,
      Optional<String> signature,
      boolean fromStore) {
    String sha256 = hash.isEmpty() ? "" : hash.repeat(64 / hash.length());
    return new ConfigStatus.KeyStatus(
        Optional.of(new Version(number, hash.isEmpty(), sha256)),
        drift,
        rejected,
        signature,
        fromStore,
        0,
        "");
  }

  /**
   * Makes a node understand only requests in the first format, and report this version of the key.
   */
  public FakeProductNodes holdsInFirstFormat(String node, long version, String hash) {
    String answer =
        "{\"key\":{\"deleted\":false,\"drift\":\"\",\"hash\":\"%s\",\"v\":%d},\"products\":[]}"
            .formatted(hash, version);
    firstFormat.put(node, answer.getBytes(StandardCharsets.UTF_8));
    return answer(
        "config_status",
        node,
        "error: not a question for a status: line 1, column 1: expected a value");
  }

  public FakeProductNodes key(String node, ConfigStatus.KeyStatus status) {
    return answer("config_status", node, answer(List.of(), Optional.of(status)));
  }

  /** Removes the key from a node. */
  public FakeProductNodes doesNotHold(String node) {
    return answer("config_status", node, answer(List.of(), Optional.empty()));
  }

  /** Makes a node report these rolling updates as in progress. */
  FakeProductNodes hasHeard(String node, RolloutProgress... rollouts) {
    FailedMembers none = new FailedMembers(List.of(), false);
    return answer(
        NodeStatus.QUERY,
        node,
        new NodeStatus(
                "1.0",
                List.of(),
                0,
                none,
                Map.of(),
                "",
                List.of(rollouts),
                false,
                Map.of(),
                Set.of())
            .payload());
  }

  FakeProductNodes products(String node, ConfigStatus.ProductStatus... status) {
    return answer("config_status", node, answer(List.of(status), Optional.empty()));
  }

  private static byte[] answer(
      List<ConfigStatus.ProductStatus> products, Optional<ConfigStatus.KeyStatus> key) {
    return new ConfigStatus(products, false, key, Optional.empty(), false).payload();
  }

  public FakeProductNodes status(String node, ConfigStatus answer) {
    return answer("config_status", node, answer.payload());
  }

  /** Returns the only user event that was sent. */
  public Request event() {
    assertThat(agent.requests("event")).hasSize(1);
    return agent.requests("event").get(0);
  }

  /** Returns the queries with this name that were sent. */
  public List<Request> queries(String name) {
    return agent.requests("query").stream()
        .filter(request -> name.equals(request.field("Name")))
        .toList();
  }

  /** Checks that only status queries were sent. */
  public void assertNothingSent() {
    assertThat(agent.requests("event")).isEmpty();
    assertThat(agent.requests("query")).allMatch(q -> "config_status".equals(q.field("Name")));
  }

  /** Checks that no user event was sent. */
  public void assertNoEvent() {
    assertThat(agent.requests("event")).isEmpty();
  }

  /** Returns the payload of a request. */
  public static ConfigMessage message(Request request) {
    return ConfigMessage.parse(text(request).getBytes(StandardCharsets.UTF_8));
  }

  static String text(Request request) {
    if (!(request.field("Payload") instanceof byte[] bytes)) {
      throw new AssertionError("no payload in " + request);
    }
    return new String(bytes, StandardCharsets.UTF_8);
  }

  @Override
  public void close() {
    agent.close();
  }
}
