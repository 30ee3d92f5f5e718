package io.github.serfhandler.source.watch;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateValidator;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.publish.Publisher;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.rollout.AcceptedEffects;
import io.github.serfhandler.rollout.BatchResponse;
import io.github.serfhandler.rollout.BatchResponse.State;
import io.github.serfhandler.rollout.Rollout;
import io.github.serfhandler.rollout.RolloutCoordinator;
import io.github.serfhandler.rollout.RolloutQueue;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.source.DeletePolicy;
import io.github.serfhandler.source.InMemorySource;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests a source whose changes are published as rolling updates. The only other node sends scripted
 * responses.
 */
class RollingSourceTest implements RolloutCoordinator.Host {
  private static final BatchResponse WORKS = new BatchResponse(State.LENT, true, 1, 60, "");

  private final InMemorySource store = new InMemorySource();
  private BatchResponse answer = WORKS;
  private int queries;
  private int lostQueries;
  private final Set<String> askedKeys = new HashSet<>();
  private final List<Update> markers = new ArrayList<>();

  /** The keys whose values the other node does not accept. */
  private Set<String> rejected = Set.of();

  private final Set<Version> offers = new HashSet<>();
  private @Nullable WatchingNode offering;
  private long now;

  @TempDir Path directory;

  @Override
  public Scheduler scheduler() {
    return Scheduler.SYSTEM;
  }

  @Override
  public AgentStats stats() {
    return new AgentStats(
        Map.of("agent", Map.of("name", "web1"), "tags", Map.of("config_peer", "7947")));
  }

  @Override
  public Catalog catalog() {
    return Catalog.of(members());
  }

  @Override
  public Set<String> serfOnly(Catalog members) {
    return Set.of();
  }

  @Override
  public Set<String> running(Set<String> nodes) {
    return Set.of();
  }

  private List<Member> members() {
    return List.of(
        new Member(
            "web2",
            InetAddress.getLoopbackAddress(),
            7946,
            Map.of("products", "shop"),
            MemberStatus.ALIVE));
  }

  @Override
  public void query(
      QueryRequest.Builder question,
      Set<String> members,
      Set<String> expected,
      BiConsumer<String, Payload> answers) {
    QueryRequest request = question.build();
    queries++;
    String key = JsonValue.parse(request.payload().bytes()).asObject().required("k").asText();
    askedKeys.add(key);
    if (queries <= lostQueries) {
      return;
    }
    boolean isRejected = !rejected.isEmpty() && (rejected.contains(key) || key.equals("+"));
    BatchResponse rejection = new BatchResponse(State.REJECTED, true, 0, -1, "/a: type");
    answers.accept("web2", Payload.of((isRejected ? rejection : answer).payload()));
  }

  @Override
  public void offer(Update update) throws InterruptedException {
    offers.add(update.version());
    Objects.requireNonNull(offering).replica.store().offer(update);
  }

  @Override
  public void publish(Update update) {
    markers.add(update);
  }

  @Override
  public long nanoTime() {
    now += Duration.ofSeconds(2).toNanos();
    return now;
  }

  private WatchingNode node(DeletePolicy deletes) {
    return new WatchingNode(
        directory, store, deletes, UpdateValidator.ACCEPT_ALL, Optional.empty(), Optional.of(this));
  }

  @Test
  void publishesAChangeOnceTheNodesAreHealthy() throws Exception {
    store.put("shop/db", "{\"a\":1}");
    try (WatchingNode node = node(DeletePolicy.ON)) {
      node.receive("shop/db", 1, "{\"a\":0}");
      node.list();
      assertThat(node.content("shop/db")).isEqualTo("{\"a\":0}");
      assertThat(node.sent).isEmpty();
      node.leadRollouts();
      assertThat(node.content("shop/db")).isEqualTo("{\"a\":1}");
      assertThat(node.sent).hasSize(1);

      int before = queries;
      node.list();
      node.report(store.delete("shop/db"));
      assertThat(node.isDeleted("shop/db")).as("at once").isTrue();
      node.leadRollouts();
      assertThat(queries).isEqualTo(before);
      assertThat(node.warnings()).isEmpty();
    }
  }

  /** Otherwise each node would restart its programs once per key, which could take hours. */
  @Test
  void rollsOutChangesThatArrivedTogetherInOneRollingUpdate() throws Exception {
    try (WatchingNode node = node(DeletePolicy.ON)) {
      offering = node;
      for (int i = 0; i < 50; i++) {
        store.put("shop/k" + i, "{\"b\":1,\"a\":" + i + "}");
        node.receive("shop/k" + i, 1, "{\"a\":-1}");
      }
      node.list();
      node.leadRollouts();
      for (int i = 0; i < 50; i++) {
        assertThat(node.content("shop/k" + i)).isEqualTo("{\"b\":1,\"a\":" + i + "}");
      }
      assertThat(node.sent).hasSize(50);
      assertThat(queries).isLessThan(10);
      assertThat(node.warnings()).isEmpty();
    }
  }

  @Test
  void keepsChangesTogetherWhileNoUpdateCanStart() throws Exception {
    lostQueries = 20;
    try (WatchingNode node = node(DeletePolicy.ON)) {
      offering = node;
      for (String key : List.of("shop/a", "shop/b")) {
        store.put(key, "{\"a\":1}");
        node.receive(key, 1, "{\"a\":0}");
      }
      node.list();
      node.leadRollouts();
      assertThat(node.sent).hasSize(2);
      assertThat(askedKeys).containsExactly("+");
      assertThat(node.warnings()).isNotEmpty().allMatch(line -> line.endsWith("; retrying"));
      assertThat(node.follower.problems()).isEmpty();
    }
  }

  /** One invalid value must not block the other changes. */
  @Test
  void triesChangesAloneThatDoNotWorkTogether() throws Exception {
    try (WatchingNode node = node(DeletePolicy.ON)) {
      offering = node;
      for (String key : List.of("shop/a", "shop/b", "shop/db", "shop/web")) {
        store.put(key, "{\"a\":1}");
        node.receive(key, 1, "{\"a\":0}");
      }
      rejected = Set.of("db");
      node.list();
      node.leadRollouts();
      assertThat(node.content("shop/db")).isEqualTo("{\"a\":0}");
      for (String key : List.of("shop/a", "shop/b", "shop/web")) {
        assertThat(node.content(key)).isEqualTo("{\"a\":1}");
      }
      assertThat(node.warnings())
          .containsExactly("memory: shop/db is skipped: web2 rejects it: /a: type");
    }
  }

  /**
   * Otherwise, if each attempt took longer than the other key's retry delay, two failing keys would
   * block the queue forever.
   */
  @Test
  void whatIsTriedAgainWaitsBehindTheOtherChanges() throws Exception {
    try (WatchingNode node = node(DeletePolicy.ON)) {
      offering = node;
      rejected = Set.of("a", "b");
      RolloutCoordinator.Options options =
          new RolloutCoordinator.Options(
              Rollout.SOAK,
              Rollout.TIMEOUT,
              Rollout.ROUND,
              Publisher.Limits.DEFAULT,
              Optional.empty(),
              List.of(),
              AcceptedEffects.NONE);
      RolloutQueue queue =
          new RolloutQueue(Scheduler.SYSTEM, this, options, Duration.ofSeconds(1), node.replica);
      List<Update> ended = new ArrayList<>();
      RolloutQueue.Owner owner =
          new RolloutQueue.Owner() {
            @Override
            public void succeeded(List<Update> updates) {
              ended.addAll(updates);
            }

            @Override
            public void ended(Update update, Rollout.FailureKind how, String reason) {
              if (!ended.isEmpty()) { // The retry delay of the previous key has expired.
                queue.add(List.of(ended.get(ended.size() - 1)), false, this);
              }
              ended.add(update);
            }
          };
      for (String name : List.of("a", "b", "c", "d")) {
        queue.add(List.of(Update.of(new Key("shop", name), 2, JsonObject.EMPTY)), false, owner);
      }
      for (long wait = 0; ended.size() < 4 && wait < WorkerThread.NEVER; ) {
        wait = queue.step();
      }
      assertThat(ended).extracting(one -> one.key().name()).containsExactly("a", "b", "c", "d");
    }
  }

  @Test
  void triesAValueThatFailedOnlyIfItChanges() throws Exception {
    answer =
        new BatchResponse(
            State.RETURNED, true, 0, 5, "shop/web is critical", true, false, Optional.empty());
    store.put("shop/db", "{\"a\":1}");
    try (WatchingNode node = node(DeletePolicy.OFF)) {
      node.receive("shop/db", 1, "{\"a\":0}");
      node.list();
      node.leadRollouts();
      assertThat(node.follower.problems())
          .singleElement()
          .extracting(Problem::reason)
          .isEqualTo(
              "shop/db: the update failed on web2: shop/web is critical; correct the value in the configuration source, or retry the same value: serf-handler config publish shop db FILE --rolling");
      int before = queries;
      node.list();
      node.settle();
      node.leadRollouts();
      assertThat(queries).isEqualTo(before);
      assertThat(node.content("shop/db")).isEqualTo("{\"a\":0}");
      assertThat(node.warnings()).hasSize(1);

      answer = WORKS;
      node.report(store.put("shop/db", "{\"a\":2}"));
      node.leadRollouts();
      assertThat(node.content("shop/db")).isEqualTo("{\"a\":2}");
      assertThat(node.follower.problems()).isEmpty();
    }
  }

  /** The other node has forgotten the failure, as it does if only a load balancer has seen it. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void remembersAFailureAfterARestartAndOnOtherNodes(boolean isOtherNode) throws Exception {
    answer =
        new BatchResponse(
            State.RETURNED, true, 0, 5, "shop/web is critical", true, false, Optional.empty());
    store.put("shop/db", "{\"a\":1}");
    try (WatchingNode node = node(DeletePolicy.OFF)) {
      node.receive("shop/db", 1, "{\"a\":0}");
      node.list();
      node.leadRollouts();
    }
    answer = WORKS;
    store.put("shop/cache", "{\"a\":1}");
    directory = isOtherNode ? Files.createDirectory(directory.resolve(".other")) : directory;
    try (WatchingNode node = node(DeletePolicy.OFF)) {
      if (isOtherNode) {
        node.receive("shop/db", 1, "{\"a\":0}");
        node.replica.apply(markers.get(0), "event");
      }
      node.receive("shop/cache", 1, "{\"a\":0}");
      node.list();
      node.leadRollouts();
      assertThat(node.content("shop/db")).isEqualTo("{\"a\":0}");
      assertThat(node.content("shop/cache")).isEqualTo("{\"a\":1}");
      assertThat(node.follower.problems())
          .singleElement()
          .asString()
          .contains("shop/web is critical");
      assertThat(markers).hasSize(1);

      // Once another value is published, the verdict is obsolete.
      for (String value : List.of("{\"a\":2}", "{\"a\":1}")) {
        node.report(store.put("shop/db", value));
        node.leadRollouts();
        assertThat(node.content("shop/db")).isEqualTo(value);
      }
    }
  }

  @Test
  void rollsOutAChangedFieldOrder() throws Exception {
    store.put("shop/db", "{\"b\":1,\"a\":2}");
    try (WatchingNode node = node(DeletePolicy.OFF)) {
      node.receive("shop/db", 1, "{\"a\":2,\"b\":0}");
      node.list();
      node.leadRollouts();
      node.report(store.put("shop/db", "{\"a\":2,\"b\":1}"));
      node.list();
      assertThat(node.content("shop/db")).isEqualTo("{\"b\":1,\"a\":2}");
      node.leadRollouts();
      assertThat(node.content("shop/db")).isEqualTo("{\"a\":2,\"b\":1}");
      assertThat(node.warnings()).isEmpty();
    }
  }

  @Test
  void noticesThatSomebodyHasPublishedTheValueByHand() throws Exception {
    answer =
        new BatchResponse(
            State.RETURNED, true, 0, 5, "shop/web is critical", true, false, Optional.empty());
    store.put("shop/db", "{\"a\":1}");
    try (WatchingNode node = node(DeletePolicy.OFF)) {
      node.receive("shop/db", 1, "{\"a\":0}");
      node.list();
      node.leadRollouts();
      node.receive("shop/db", 3, "{\"a\":1}");
      node.settle();
      assertThat(node.follower.problems()).isEmpty();
    }
  }

  @Test
  void triesAgainWhatNodesDoNotAcceptNow() throws Exception {
    answer = new BatchResponse(State.REJECTED, true, 0, -1, "/a: type");
    store.put("shop/db", "{\"a\":1}");
    try (WatchingNode node = node(DeletePolicy.OFF)) {
      node.receive("shop/db", 1, "{\"a\":0}");
      node.list();
      node.leadRollouts();
      assertThat(node.warnings())
          .containsExactly("memory: shop/db is skipped: web2 rejects it: /a: type");
      answer = WORKS;
      node.advance(Duration.ofMinutes(1));
      node.recheck();
      node.leadRollouts();
      assertThat(node.content("shop/db")).isEqualTo("{\"a\":1}");
      assertThat(node.follower.problems()).isEmpty();
    }
  }

  @Test
  void keepsALongContentForOthersUntilTheEnd() throws Exception {
    store.put("shop/db", "{\"a\":\"" + "x".repeat(700) + "\"}");
    try (WatchingNode node = node(DeletePolicy.OFF)) {
      offering = node;
      node.list();
      node.leadRollouts();
      assertThat(node.content("shop/db")).hasSizeGreaterThan(700);
      assertThat(offers).hasSize(1);
      assertThat(node.replica.store().offered()).isEmpty();
    }
  }

  @Test
  void signsWhatIsPublished() throws Exception {
    store.put("shop/db", "{\"a\":1}");
    try (WatchingNode node =
        new WatchingNode(
            directory,
            store,
            DeletePolicy.OFF,
            UpdateValidator.ACCEPT_ALL,
            Optional.of(SigningKey.generate("web1")),
            Optional.of(this))) {
      node.list();
      node.leadRollouts();
      assertThat(node.content("shop/db")).isEqualTo("{\"a\":1}");
      assertThat(node.replica.isAccepted(Key.parse("shop/db"))).isTrue();
    }
  }

  @Test
  void refusesToChangeAllNodesAtOnceIfThatIsForbidden() throws Exception {
    UpdateValidator rules =
        new UpdateValidator() {
          @Override
          public Optional<String> rejection(Update update) {
            return Optional.empty();
          }

          @Override
          public boolean requiresRollout(Key key) {
            return true;
          }
        };
    store.put("shop/db", "{\"a\":1}");
    try (WatchingNode node =
        new WatchingNode(directory, store, DeletePolicy.OFF, rules, Optional.empty())) {
      node.list();
      assertThat(node.content("shop/db")).isEmpty();
      assertThat(node.warnings())
          .anyMatch(
              line -> line.contains("(config.rolling); set watch.rolling to on for this node"));
    }
  }
}
