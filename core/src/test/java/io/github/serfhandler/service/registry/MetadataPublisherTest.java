package io.github.serfhandler.service.registry;

import static io.github.serfhandler.catalog.Fixtures.member;
import static io.github.serfhandler.client.MemberStatus.ALIVE;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.config.ClusterIdentity;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Trust;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateValidator;
import io.github.serfhandler.config.metadata.NodeMetadata;
import io.github.serfhandler.config.metadata.PublishedMetadata;
import io.github.serfhandler.config.metadata.SharedMetadata;
import io.github.serfhandler.config.publish.Broadcaster;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.config.publish.TooLongException;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.gossip.GossipBudget;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.legacy.MetadataPublisher;
import io.github.serfhandler.service.legacy.MetadataPublisher.Demand;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.service.tags.TagPlan;
import io.github.serfhandler.testing.Budgets;
import io.github.serfhandler.testing.RecordingLog;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MetadataPublisherTest {
  private static final Key WEB = new Key("shop", "service.web");
  private static final ServiceTags TAGS = new ServiceTags(Map.of("products", "shop"));
  private static final Clock CLOCK = Clock.fixed(Instant.ofEpochSecond(60 * 1000), ZoneOffset.UTC);

  private static final SigningKey KEY =
      SigningKey.parse(SigningKey.generate("ops").text())
          .forCluster(ClusterIdentity.of("test").known().orElseThrow());

  @TempDir private Path folder;
  private final RecordingLog log = new RecordingLog();
  private final SortedMap<String, TestNode> nodes = new TreeMap<>();
  private final List<Update> sent = new ArrayList<>();
  private boolean isAllowed = true;
  private int maxLength = 100_000;
  private boolean isSynchronised = true;
  private long now;
  private Demand demand = Demand.PUBLISH;
  private GossipBudget budget = Budgets.unlimited();
  private final List<ServiceRecordFixture> records = new ArrayList<>();
  private UnaryOperator<Update> signer = UnaryOperator.identity();

  /**
   * A node with its own copy of the configuration, which immediately receives what other nodes
   * send.
   */
  private final class TestNode implements Broadcaster {
    final String name;
    final LocalReplica replica;
    final LocalServices services = new LocalServices(new Scheduler(CLOCK, () -> now));
    final MetadataPublisher publisher;

    TestNode(String name) throws InterruptedException {
      this.name = name;
      FileStore store = new FileStore(CLOCK, log::add);
      replica =
          new LocalReplica(
              new LocalStore(folder.resolve(name), store, CLOCK, 1, log::add),
              Trust.EVERYONE,
              UpdateValidator.ACCEPT_ALL);
      for (Update update : sent) {
        var unused = replica.apply(update, "event");
      }
      publisher =
          new MetadataPublisher(
              new Scheduler(CLOCK, System::nanoTime),
              () -> demand,
              budget,
              replica,
              signer,
              isSynchronised ? this : null,
              () -> 0,
              log);
      nodes.put(name, this);
      ServiceRecordFixture record = new ServiceRecordFixture(services, folder.resolve(name));
      record.hasLegacyNodes = true;
      record.exchange.local().addListener(publisher::show);
      records.add(record);
      services.adopt(TAGS);
    }

    @Override
    public void requireSendable(Update update) {
      if (!isAllowed) {
        throw new RejectedException("set a signing key");
      }
      if (update.content().isPresent() && update.content().get().compact().length() > maxLength) {
        throw new TooLongException("too long");
      }
    }

    @Override
    public void send(Key key) {
      try {
        Update update = replica.newest(key).orElseThrow();
        sent.add(update);
        for (TestNode node : nodes.values()) {
          var unused = node.replica.apply(update, "event");
        }
      } catch (InterruptedException e) {
        throw new AssertionError(e);
      }
    }

    /**
     * Returns the publisher's problems joined with semicolons, or an empty string if there are
     * none.
     */
    String problems() {
      return publisher.problems().stream()
          .map(one -> one.code().word() + " " + one)
          .collect(Collectors.joining("; "));
    }

    void register(String... tags) throws InterruptedException {
      services.registrar().register(service("web", List.of(tags)), Owner.TRUSTED);
      step();
    }

    /** Publishes what is due, and returns the nanoseconds until the next work is due. */
    long step() throws InterruptedException {
      TagPlan unused = services.plan(TAGS);
      publisher.show(snapshot());
      publisher.show(published());
      return publisher.publish(now);
    }

    Snapshot snapshot() {
      List<Member> members = new ArrayList<>();
      for (TestNode node : nodes.values()) {
        String services =
            String.join(
                ",", node.services.services().stream().map(one -> "" + one.service()).toList());
        members.add(
            member(
                node.name,
                "10.0.0." + (members.size() + 1),
                ALIVE,
                "products=shop",
                "svc=" + services.replaceAll("(^|,)([^/,]+)(?=,|$)", "$1shop/$2")));
      }
      Catalog tags = Catalog.of(members);
      Catalog catalog =
          tags.with(
              tags.nodes().stream().map(node -> node.withRecorded(node.services())).toList(), tags);
      ProductSubscription shop = ProductSubscription.of(List.of("shop"), List.of());
      return new Snapshot(name, catalog, catalog.view(shop), Map.of());
    }

    PublishedMetadata published() throws InterruptedException {
      Map<Key, SharedMetadata> shared = new HashMap<>();
      Map<Key, NodeMetadata> own = new HashMap<>();
      for (String product : replica.store().products()) {
        for (String key : replica.store().states(product).keySet()) {
          Key configKey = new Key(product, key);
          replica
              .newest(configKey)
              .flatMap(Update::content)
              .ifPresent(content -> {
                if (NodeMetadata.isKey(key)) {
                  own.put(configKey, NodeMetadata.of(configKey, content).orElseThrow());
                } else {
                  shared.put(configKey, SharedMetadata.of(content));
                }
              });
        }
      }
      return new PublishedMetadata(shared, own);
    }

    /** Returns the tags that this node sees for the instance of another node. */
    List<String> tags(TestNode of) throws InterruptedException {
      for (Instance instance : snapshot().view().instances("shop", "web")) {
        if (instance.node().equals(of.name)) {
          return published().of("shop", "web", instance).labels().tags();
        }
      }
      throw new AssertionError("no instance of " + of.name);
    }
  }

  /** Advances the time so that all nodes perform their deferred cleanup. */
  private void clean() throws InterruptedException {
    for (int i = 0; i < 10; i++) {
      now += Duration.ofMinutes(5).toNanos();
      for (TestNode node : nodes.values()) {
        long unused = node.step();
      }
    }
  }

  @AfterEach
  void close() {
    records.forEach(ServiceRecordFixture::close);
  }

  private static LocalService service(String name, List<String> tags) {
    return new LocalService(
        name, "", name, 80, null, tags, Map.of(), List.of(), /* configured= */ false);
  }

  @Test
  void publishesChangesOnly() throws Exception {
    TestNode node = new TestNode("a");
    node.register();
    assertThat(sent).isEmpty();
    node.register("v1");
    node.register("v1");
    assertThat(sent).extracting(Update::toString).containsExactly("shop/service.web version 1000");
    node.register("v2");
    assertThat(sent).hasSize(2);
    assertThat(node.tags(node)).containsExactly("v2");
    clean();
    assertThat(node.tags(node)).containsExactly("v2");
    assertThat(node.replica.newest(WEB).orElseThrow().content().orElseThrow())
        .isEqualTo(JsonValue.parse("{\"meta\":{},\"tags\":[\"v2\"],\"registered\":true}"));
    assertThat(sent).hasSize(4); // The node-specific key has been deleted again.
    assertThat(sent.get(3).isDeletion()).isTrue();
  }

  /** Registrator repeatedly registers a container with 53/tcp and 53/udp in this way. */
  @Test
  void aPortForTcpAndUdpHasTheTagsOfBoth() throws Exception {
    TestNode node = new TestNode("a");
    for (int i = 0; i < 3; i++) {
      for (List<String> tags : List.of(List.of("v1"), List.of("v1", "udp"))) {
        node.services
            .registrar()
            .register(
                new LocalService(
                    "53" + tags.size(), "", "web", 80, null, tags, Map.of(), List.of(), false),
                Owner.TRUSTED);
      }
      long unused = node.step();
    }
    assertThat(sent).hasSize(1);
    assertThat(node.tags(node)).containsExactly("v1", "udp");
  }

  /** The instances are a primary and a replica that swap roles. */
  @Test
  void eachInstanceHasItsOwnTags() throws Exception {
    TestNode first = new TestNode("a");
    first.register("primary");
    TestNode second = new TestNode("b");
    second.register("replica");
    for (int i = 0; i < 2; i++) {
      for (TestNode at : nodes.values()) {
        assertThat(at.tags(first)).containsExactly("primary");
        assertThat(at.tags(second)).containsExactly("replica");
      }
      clean();
    }
    assertThat(sent).hasSize(2);
    first.register("replica");
    second.register("primary");
    assertThat(sent).hasSize(4);
    assertThat(first.tags(first)).containsExactly("replica");
    assertThat(first.tags(second)).containsExactly("primary");
    second.register();
    assertThat(first.tags(second)).isEmpty();
  }

  /**
   * The nodes register one after another, as after an upgrade from a release in which the last
   * change applied to all instances.
   */
  @Test
  void correctsWhatAnOlderVersionHasWritten() throws Exception {
    TestNode first = new TestNode("a");
    TestNode second = new TestNode("b");
    TestNode third = new TestNode("c");
    var unused =
        first.replica.apply(
            Update.of(
                WEB, 5000, JsonValue.parse("{\"meta\":{},\"tags\":[\"replica\"]}").asObject()),
            "event");
    first.send(WEB);
    first.register("primary");
    second.register("replica");
    third.register();
    assertThat(third.tags(first)).containsExactly("primary");
    // The shared metadata may have been written for this instance.
    assertThat(third.tags(third)).containsExactly("replica");
    third.register("replica");
    clean();
    third.register();
    assertThat(third.tags(first)).containsExactly("primary");
    assertThat(third.tags(second)).containsExactly("replica");
    assertThat(third.tags(third)).isEmpty();
  }

  @Test
  void removesWhatBelongsToNoInstance() throws Exception {
    TestNode first = new TestNode("a");
    first.register("primary");
    TestNode second = new TestNode("b");
    second.register("replica");
    assertThat(second.services.registrar().deregister("web")).isTrue();
    assertThat(second.step()).isPositive();
    // The deletion is deferred, because the service may register again immediately.
    assertThat(sent).hasSize(2);
    clean();
    assertThat(sent).hasSize(3);
    assertThat(sent.get(2).key()).isEqualTo(NodeMetadata.key("shop", "b", "web"));
    assertThat(sent.get(2).isDeletion()).isTrue();
  }

  /** Orphaned keys would pile up in a cluster whose nodes get new names every day. */
  @Test
  void deletesWhatNobodyHasForADay() throws Exception {
    TestNode gone = new TestNode("a");
    gone.register("v1");
    gone.services.registrar().register(service("job", List.of("nightly")), Owner.TRUSTED);
    long unused = gone.step();
    TestNode stays = new TestNode("b");
    stays.register("v1");
    gone.register("v2");
    assertThat(sent).hasSize(3);
    nodes.remove("a");
    unused = stays.step();
    now += Duration.ofHours(23).toNanos();
    unused = stays.step();
    assertThat(sent).hasSize(3);
    now += Duration.ofHours(2).toNanos();
    clean();
    assertThat(sent.subList(3, sent.size()))
        .allMatch(Update::isDeletion)
        .extracting(Update::key)
        .containsExactlyInAnyOrder(
            new Key("shop", "service.job"), NodeMetadata.key("shop", "a", "web"));
    assertThat(stays.tags(stays)).containsExactly("v1");
  }

  /**
   * Otherwise other nodes would treat the new instance as a primary, because all known instances
   * are primaries.
   */
  @Test
  void theTagsNameANewServiceAfterItsMetadataHaveArrived() throws Exception {
    TestNode primary = new TestNode("a");
    primary.register("primary");
    TestNode replica = new TestNode("b");
    replica.register("replica");
    assertThat(primary.tags(replica)).containsExactly("replica");
    assertThat(replica.services.plan(TAGS).tags().entries(ServiceTags.SVC)).isEmpty();
    now += replica.services.planIn();
    assertThat(replica.services.plan(TAGS).tags().entries(ServiceTags.SVC))
        .containsExactly("shop/web:80");
    assertThat(replica.services.planIn()).isEqualTo(WorkerThread.NEVER);
  }

  @Test
  void publishesNothingUntilAMemberNeedsIt() throws Exception {
    demand = Demand.NONE;
    TestNode node = new TestNode("a");
    node.register("v1");
    clean();
    assertThat(sent).isEmpty();
    demand = Demand.PUBLISH;
    long unused = node.step();
    assertThat(node.tags(node)).containsExactly("v1");
  }

  @Test
  void publishesWithinItsShareOfTheBudget() throws Exception {
    budget = new GossipBudget(() -> Budgets.stats(60, 0, 0), () -> now, new Random(1));
    TestNode node = new TestNode("a");
    for (int i = 0; i < 20; i++) {
      node.services.registrar().register(service("s" + i, List.of("v1")), Owner.TRUSTED);
    }
    while (now < Duration.ofMinutes(2).toNanos()) {
      long wait = node.step();
      now += wait;
    }
    assertThat(sent).hasSizeBetween(4, 5);
  }

  @Test
  void deletesNeedlessKeysOneAtATimeOnceNoMemberNeedsThem() throws Exception {
    TestNode first = new TestNode("a");
    first.register("primary");
    first.register("former primary");
    TestNode second = new TestNode("b");
    second.register("replica");
    first.services.registrar().register(service("job", List.of("nightly")), Owner.TRUSTED);
    long unused = first.step();
    sent.clear();
    demand = Demand.KEEP;
    clean();
    assertThat(sent).isEmpty();
    demand = Demand.KEEP_SHARED;
    clean();
    assertThat(sent)
        .hasSize(2)
        .allMatch(one -> one.isDeletion() && NodeMetadata.isKey(one.key().name()));
    demand = Demand.NONE;
    long wait = first.step();
    now += wait;
    assertThat(first.step()).isZero();
    assertThat(first.step()).isEqualTo(Duration.ofSeconds(4).toNanos());
    assertThat(sent).hasSize(3);
    clean();
    assertThat(sent).hasSize(4);
    assertThat(second.published().isEmpty()).isTrue();
  }

  @Test
  void keepsASharedKeyThatAUserHasWritten() throws Exception {
    demand = Demand.NONE;
    TestNode node = new TestNode("a");
    var unused =
        node.replica.apply(
            Update.of(WEB, 1, JsonValue.parse("{\"tags\":[\"v1\"]}").asObject()), "event");
    node.register();
    clean();
    assertThat(node.tags(node)).containsExactly("v1");
  }

  /**
   * A failover is published immediately, but an application that keeps registering different values
   * is rate-limited.
   */
  @Test
  void slowsDownAfterSomeChanges() throws Exception {
    TestNode node = new TestNode("a");
    node.register("v0");
    for (int i = 1; i < 50; i++) {
      node.register("v" + i);
    }
    assertThat(sent).hasSize(31);
    assertThat(log.lines()).filteredOn(line -> line.contains("again and again")).hasSize(1);
    long wait = node.step();
    assertThat(wait).isEqualTo(Duration.ofSeconds(10).toNanos());
    now += wait;
    assertThat(node.step()).isPositive();
    assertThat(node.tags(node)).containsExactly("v49");
  }

  @Test
  void warnsOnceAboutWhatItMayNotPublish() throws Exception {
    TestNode node = new TestNode("a");
    isAllowed = false;
    node.register("v1");
    long unused = node.step();
    assertThat(log.lines()).filteredOn(line -> line.contains("set a signing key")).hasSize(1);
    assertThat(node.replica.newest(WEB)).isEmpty();
    assertThat(node.problems()).contains("set a signing key");
    isAllowed = true;
    node.register("v2");
    unused = node.step();
    unused = node.step();
    assertThat(node.problems()).isEmpty();
  }

  /** If the API requires no token, any local user can register a service. */
  @Test
  void doesNotSignWhatWasRegisteredWithoutAToken() throws Exception {
    TestNode node = new TestNode("a");
    node.services.registrar().register(service("web", List.of("v1")), Owner.ANYBODY);
    long unused = node.step();
    assertThat(node.tags(node)).containsExactly("v1");
    assertThat(sent).singleElement().matches(update -> update.signature().isEmpty());

    nodes.clear();
    sent.clear();
    signer = KEY::sign;
    TestNode signing = new TestNode("b");
    signing.services.signs(true);
    signing.services.registrar().register(service("web", List.of("v1")), Owner.ANYBODY);
    unused = signing.step();
    unused = signing.step();
    assertThat(sent).isEmpty();
    assertThat(signing.services.warnings().undescribed()).containsExactly("shop/web");

    signing
        .services
        .registrar()
        .register(
            new LocalService(
                "other", "", "web", 81, null, List.of("v2"), Map.of(), List.of(), false),
            Owner.TRUSTED);
    unused = signing.step();
    assertThat(sent).singleElement().matches(update -> update.signature().isPresent());
    assertThat(sent.get(0).content().orElseThrow().compact())
        .contains("{\"81\":{\"tags\":[\"v2\"]}}");
  }

  /** Oversized metadata of one service must not block the other services. */
  @Test
  void leavesOutWhatIsTooLong() throws Exception {
    TestNode node = new TestNode("a");
    List<String> tags = IntStream.range(10, 26).mapToObj(i -> i + "x".repeat(480)).toList();
    for (int port = 1; port <= 20; port++) {
      node.services
          .registrar()
          .register(
              new LocalService(
                  "a" + port, "", "a", port, null, tags, Map.of("n", "" + port), List.of(), false),
              Owner.TRUSTED);
    }
    node.register("v1");
    assertThat(node.tags(node)).containsExactly("v1");
    assertThat(log.lines()).filteredOn(line -> line.contains("too long")).hasSize(1);
  }

  @Test
  void aNewPortAtEachStartLeavesRoomForTheTags() throws Exception {
    TestNode first = new TestNode("a");
    first.register("v1");
    TestNode restarting = new TestNode("b");
    maxLength = 150;
    for (int port = 1; port <= 4; port++) {
      boolean unusedResult = restarting.services.registrar().deregister("web");
      restarting
          .services
          .registrar()
          .register(
              new LocalService(
                  "web",
                  "",
                  "web",
                  port,
                  null,
                  List.of("x".repeat(70)),
                  Map.of(),
                  List.of(),
                  false),
              Owner.TRUSTED);
      long unused = restarting.step();
      assertThat(first.tags(restarting)).containsExactly("x".repeat(70));
    }
    assertThat(log.lines()).filteredOn(line -> line.contains("too long")).isEmpty();
  }

  /**
   * An instance whose metadata is too long appears without tags, not with the tags of other
   * instances.
   */
  @Test
  void showsNoTagsInsteadOfWrongOnes() throws Exception {
    TestNode primary = new TestNode("a");
    primary.register("primary");
    TestNode replica = new TestNode("b");
    maxLength = 100;
    replica.register("x".repeat(100));
    assertThat(replica.step()).isPositive();
    assertThat(primary.tags(replica)).isEmpty();
    assertThat(log.lines()).filteredOn(line -> line.contains("too long")).hasSize(1);
    clean();
    assertThat(primary.tags(replica)).isEmpty();
    assertThat(replica.problems()).contains("too long");
    replica.register("replica");
    assertThat(primary.tags(replica)).containsExactly("replica");
    assertThat(replica.step()).isPositive();
    assertThat(replica.problems()).isEmpty();
  }

  @Test
  void sendsWhatBelongsToAProductWithoutASubscription() throws Exception {
    TestNode node = new TestNode("a");
    node.services
        .registrar()
        .register(
            new LocalService(
                "x",
                "crm",
                "web",
                80,
                null,
                List.of("v1"),
                Map.of(),
                List.of(),
                /* configured= */ false),
            Owner.TRUSTED);
    long unused = node.step();
    assertThat(sent).extracting(Update::key).containsExactly(new Key("crm", "service.web"));
    assertThat(node.replica.keeps("crm")).isTrue();
    assertThat(node.replica.keeps("shop")).isFalse();
  }

  @Test
  void warnsOnceIfTheConfigurationIsNotSynchronised() throws Exception {
    isSynchronised = false;
    TestNode node = new TestNode("a");
    node.register();
    assertThat(log.lines()).isEmpty();
    node.register("v1");
    assertThat(log.take()).singleElement().asString().contains("set config.sync to on");
    assertThat(node.problems())
        .startsWith(
            "metadata_not_published other nodes do not see the tags and metadata of shop/web: ")
        .contains("set config.sync to on");
    assertThat(node.publisher.publish(now)).isEqualTo(WorkerThread.NEVER);
    assertThat(node.replica.newest(WEB)).isEmpty();
  }
}
