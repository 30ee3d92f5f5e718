package io.github.serfhandler.discovery;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Fixtures;
import io.github.serfhandler.catalog.GuardSettings;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SerfConnectionException;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.render.HostsRenderer;
import io.github.serfhandler.render.JsonRenderer;
import io.github.serfhandler.render.NginxRenderer;
import io.github.serfhandler.render.YamlRenderer;
import io.github.serfhandler.testing.Damage;
import io.github.serfhandler.testkit.ManualClock;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DiscoveryTest {
  private static final ProductSelection OWN_TAGS =
      new ProductSelection(Optional.empty(), List.of());

  private static final Member SELF =
      Fixtures.member(
          "node1",
          "10.0.0.1",
          MemberStatus.ALIVE,
          "products=p1:p2",
          "svc=p1/web:80",
          "p2.service_type=");

  @TempDir Path folder;

  private final ManualClock clock = ManualClock.create();
  private final List<String> warnings = new ArrayList<>();

  private Discovery discovery(ProductSelection interest) {
    return discovery(interest, Discovery.Sources.NONE);
  }

  private Discovery discovery(ProductSelection interest, Discovery.Sources sources) {
    return new Discovery(
        folder,
        interest,
        FileSpec.plain(folder, new JsonRenderer(), new YamlRenderer(), new HostsRenderer(2)),
        GuardSettings.DEFAULT,
        sources,
        new FileStore(clock, warnings::add),
        clock,
        () -> clock.instant().toEpochMilli() * 1_000_000,
        warnings::add);
  }

  private String text(String name) throws IOException {
    return Files.readString(folder.resolve(name));
  }

  private static Member web(String name, String addr, MemberStatus status) {
    return Fixtures.member(name, addr, status, "svc=p1/web:80");
  }

  @Test
  void writesAllFilesAndTheStateOfTheGuard() throws IOException {
    PassResult result =
        discovery(OWN_TAGS)
            .pass("node1", List.of(web("node2", "2001:db8::2", MemberStatus.ALIVE), SELF));
    assertThat(text("services.json"))
        .isEqualTo(
            """
            {
                "p1": {
                    "web": [
                        {
                            "addr": "10.0.0.1",
                            "name": "node1",
                            "port": 80
                        },
                        {
                            "addr": "2001:db8::2",
                            "name": "node2",
                            "port": 80
                        }
                    ]
                },
                "p2": {}
            }
            """);
    assertThat(text("services.yml"))
        .isEqualTo(
            """
            p1:
              web:
              - addr: "10.0.0.1"
                name: node1
                port: 80
              - addr: "2001:db8::2"
                name: node2
                port: 80
            p2: {}
            """);
    assertThat(text("fakedhosts.txt"))
        .isEqualTo("10.0.0.1\tsvc-p1-web-0\n2001:db8::2\tsvc-p1-web-1\n");
    assertThat(text(".serf-handler/guard")).startsWith("serf-handler-guard 5\n");
    assertThat(result.updated())
        .extracting(file -> String.valueOf(file.getFileName()))
        .containsExactly("services.json", "services.yml", "fakedhosts.txt");
    assertThat(result.failures()).isEmpty();
    assertThat(result.members()).hasSize(2);
    assertThat(result.agentName()).isEqualTo("node1");
    assertThat(result.nextChange()).isEmpty();
    assertThat(warnings).isEmpty();
  }

  /** API and DNS clients must not wait for disk writes. */
  @Test
  void showsTheSnapshotBeforeTheFilesAreWritten() {
    Discovery discovery = discovery(OWN_TAGS);
    Discovery.Pass pass =
        discovery.build("node1", Catalog.of(List.of(SELF)), /* isCurrent= */ true);
    assertThat(pass.result().view().products()).containsKey("p1");
    assertThat(folder.resolve("services.json")).doesNotExist();
    PassResult result = discovery.write(pass);
    assertThat(result.updated()).hasSize(3);
  }

  @Test
  void doesNotWriteUnchangedFiles() throws IOException {
    Discovery discovery = discovery(OWN_TAGS);
    discovery.pass("node1", List.of(SELF));
    FileTime longAgo = FileTime.from(Instant.parse("2001-02-03T04:05:06Z"));
    for (String name :
        List.of("services.json", "services.yml", "fakedhosts.txt", ".serf-handler/guard")) {
      Files.setLastModifiedTime(folder.resolve(name), longAgo);
    }
    assertThat(discovery.pass("node1", List.of(SELF)).updated()).isEmpty();
    assertThat(discovery(OWN_TAGS).pass("node1", List.of(SELF)).updated()).isEmpty();
    for (String name :
        List.of("services.json", "services.yml", "fakedhosts.txt", ".serf-handler/guard")) {
      assertThat(Files.getLastModifiedTime(folder.resolve(name))).isEqualTo(longAgo);
    }
  }

  @Test
  void restoresEditedAndDeletedFiles() throws IOException {
    Discovery discovery = discovery(OWN_TAGS);
    discovery.pass("node1", List.of(SELF));
    String json = text("services.json");
    String yaml = text("services.yml");
    Files.writeString(folder.resolve("services.json"), json.replace("80", "8081"));
    Files.delete(folder.resolve("services.yml"));
    PassResult result = discovery.pass("node1", List.of(SELF));
    assertThat(result.updated())
        .containsExactly(folder.resolve("services.json"), folder.resolve("services.yml"));
    assertThat(text("services.json")).isEqualTo(json);
    assertThat(text("services.yml")).isEqualTo(yaml);
  }

  @Test
  void restoresTheDeletedStateOfTheGuard() throws IOException {
    Discovery discovery = discovery(OWN_TAGS);
    discovery.pass("node1", List.of(SELF));
    Files.delete(folder.resolve(".serf-handler/guard"));
    Files.delete(folder.resolve(".serf-handler/written"));
    Files.delete(folder.resolve(".serf-handler/products"));
    Files.delete(folder.resolve(".serf-handler"));
    discovery.pass("node1", List.of(SELF));
    assertThat(text(".serf-handler/guard")).contains("node1");
  }

  @Test
  void writesTheOtherFilesIfOneFails() throws IOException {
    Files.createDirectory(folder.resolve("services.json"));
    Discovery discovery = discovery(OWN_TAGS);
    PassResult result = discovery.pass("node1", List.of(SELF));
    assertThat(result.failures()).isNotEmpty();
    assertThat(result.failures()).hasSize(1);
    assertThat(result.failures().get(0)).contains("services.json");
    assertThat(result.failures().get(0)).contains("it is a directory");
    assertThat(text("services.yml")).contains("node1");
    assertThat(text("fakedhosts.txt")).contains("10.0.0.1");

    Files.delete(folder.resolve("services.json"));
    assertThat(discovery.pass("node1", List.of(SELF)).failures()).isEmpty();
    assertThat(text("services.json")).contains("node1");
  }

  @Test
  void warnsThatTheStateOfTheGuardCannotBeWritten() throws IOException {
    Files.writeString(folder.resolve(Discovery.OWN_FOLDER), "a file, not a directory");
    Discovery discovery = discovery(OWN_TAGS);
    warnings.clear();
    PassResult result = discovery.pass("node1", List.of(SELF));
    assertThat(result.failures()).hasSize(1);
    assertThat(result.failures().get(0)).contains("guard");
    assertThat(text("services.json")).contains("node1");

    Files.delete(folder.resolve(Discovery.OWN_FOLDER));
    assertThat(discovery.pass("node1", List.of(SELF)).failures()).isEmpty();
    assertThat(text(".serf-handler/guard")).contains("node1");
  }

  @Test
  void holdsAMassLossAcrossProcesses() throws IOException {
    discovery(OWN_TAGS)
        .pass(
            "node1",
            List.of(
                SELF,
                web("node2", "10.0.0.2", MemberStatus.ALIVE),
                web("node3", "10.0.0.3", MemberStatus.ALIVE)));
    String before = text("services.json");
    clock.advance(Duration.ofMinutes(1));
    List<Member> failed =
        List.of(
            SELF,
            web("node2", "10.0.0.2", MemberStatus.FAILED),
            web("node3", "10.0.0.3", MemberStatus.FAILED));
    PassResult held = discovery(OWN_TAGS).pass("node1", failed);
    assertThat(held.view().retained()).hasSize(2);
    assertThat(held.updated()).isEmpty();
    assertThat(held.nextChange()).contains(GuardSettings.DEFAULT.hold());
    assertThat(text("services.json")).isEqualTo(before);

    clock.advance(GuardSettings.DEFAULT.hold());
    PassResult over = discovery(OWN_TAGS).pass("node1", failed);
    assertThat(over.view().retained()).isEmpty();
    assertThat(text("services.json")).doesNotContain("node2").doesNotContain("node3");
  }

  /**
   * Instances that are restored from the guard's state file, or after a node lost its tags, carry
   * no metadata of their own.
   */
  @Test
  void showsWhatWasRegisteredOfInstancesThatNoTagsDescribe() {
    InstanceMetadata metadata =
        new InstanceMetadata(new ServiceMetadata(List.of("primary"), Map.of()));
    List<Member> members =
        List.of(
            SELF,
            web("node2", "10.0.0.2", MemberStatus.ALIVE),
            web("node3", "10.0.0.3", MemberStatus.ALIVE));
    discovery(OWN_TAGS).pass("node1", members);
    Discovery next =
        discovery(
            OWN_TAGS,
            new Discovery.Sources(
                UnaryOperator.identity(),
                one ->
                    new Instance(one.node(), one.addr(), one.port(), one.source().with(metadata)),
                self -> List.of(new ServiceRegistration("p1", "web", 80)),
                null,
                Discovery.Selector.ALL));
    Member started = Fixtures.member("node1", "10.0.0.1", MemberStatus.ALIVE, "products=p1:p2");
    PassResult result = passOfDaemon(next, List.of(started));
    assertThat(result.view().instances("p1", "web"))
        .extracting(one -> one.source().metadata())
        .containsExactly(metadata, metadata, metadata);
  }

  /** The Serf agent leaves, starts without its tags, and gets them back. */
  @Test
  void keepsItsOwnServicesWhileTheAgentRestarts() throws IOException {
    List<ServiceRegistration> lost = new ArrayList<>();
    Discovery discovery =
        discovery(
            OWN_TAGS,
            new Discovery.Sources(
                UnaryOperator.identity(),
                UnaryOperator.identity(),
                self -> self.services().isEmpty() ? lost : List.of(),
                null,
                Discovery.Selector.ALL));
    Member other = web("node2", "10.0.0.2", MemberStatus.ALIVE);
    passOfDaemon(discovery, List.of(SELF, other));
    String before = text("services.json");
    Member leaving =
        new Member("node1", SELF.addr(), SELF.port(), SELF.tags(), MemberStatus.LEAVING);
    assertThat(passOfDaemon(discovery, List.of(leaving, other)).view().retained()).isEmpty();
    assertThat(text("services.json")).isEqualTo(before);

    lost.add(new ServiceRegistration("p1", "web", 80));
    Member started = Fixtures.member("node1", "10.0.0.1", MemberStatus.ALIVE, "products=p1:p2");
    clock.advance(Duration.ofMinutes(1));
    assertThat(passOfDaemon(discovery, List.of(started, other)).view().retained()).isEmpty();
    assertThat(text("services.json")).isEqualTo(before);
    passOfDaemon(discovery, List.of(SELF, other));
    assertThat(text("services.json")).isEqualTo(before);

    lost.clear(); // A user deregisters the service.
    passOfDaemon(discovery, List.of(started, other));
    assertThat(text("services.json")).contains("node2").doesNotContain("node1");
    passOfDaemon(discovery, List.of(SELF));
    passOfDaemon(discovery, List.of(started));
    // Even the last instance is removed immediately.
    assertThat(text("services.json")).doesNotContain("node1");
  }

  @Test
  void anotherProcessShowsRetainedInstancesWithTheTagsOfTheirRecords() {
    InstanceMetadata metadata = new InstanceMetadata(new ServiceMetadata(List.of("v2"), Map.of()));
    UnaryOperator<Node> recorded =
        node -> node.withRecorded(node.with(one -> one.with(metadata)).services());
    Discovery.Sources sources =
        new Discovery.Sources(
            tags -> tags.with(tags.nodes().stream().map(recorded).toList()),
            UnaryOperator.identity(),
            null,
            null,
            Discovery.Selector.ALL);
    Function<MemberStatus, List<Member>> members =
        status -> List.of(SELF, web("node2", "10.0.0.2", status), web("node3", "10.0.0.3", status));
    Discovery daemon = discovery(OWN_TAGS, sources);
    daemon.pass("node1", members.apply(MemberStatus.ALIVE));
    daemon.pass("node1", members.apply(MemberStatus.FAILED));

    Snapshot preview =
        discovery(OWN_TAGS, sources).preview("node1", members.apply(MemberStatus.FAILED));

    assertThat(preview.view().instances("p1", "web"))
        .extracting(one -> one.source().metadata())
        .containsExactly(metadata, metadata, metadata);
  }

  /**
   * A short-lived process cannot retain the instance for a few seconds, because nothing would
   * remove it afterwards.
   */
  @Test
  void removesTheLastInstanceAtOnceInAProcessThatEnds() throws IOException {
    Member self = Fixtures.member("node1", "10.0.0.1", MemberStatus.ALIVE, "products=p1");
    Member alive = web("node2", "10.0.0.2", MemberStatus.ALIVE);
    for (Member gone :
        List.of(
            web("node2", "10.0.0.2", MemberStatus.LEFT),
            Fixtures.member("node2", "10.0.0.2", MemberStatus.ALIVE, "products=p1"))) {
      for (boolean isAgentFirst : List.of(false, true)) {
        discovery(OWN_TAGS).pass("node1", List.of(self, alive));
        if (isAgentFirst) {
          passOfDaemon(discovery(OWN_TAGS), List.of(self, gone));
          assertThat(text("services.json")).as("%s", gone).contains("node2");
        }
        PassResult result = discovery(OWN_TAGS).pass("node1", List.of(self, gone));
        assertThat(result.view().retained()).as("%s", gone).isEmpty();
        assertThat(text("services.json")).doesNotContain("node2");
        clock.advance(Duration.ofMinutes(1));
      }
    }
  }

  @Test
  void warnsOfABrokenGuardStateAndContinues() throws IOException {
    Path guard = folder.resolve(".serf-handler/guard");
    Files.createDirectory(folder.resolve(".serf-handler"));
    Files.writeString(guard, "serf-handler-guard 5\nalive\tp1\tweb\tnode2");
    Discovery discovery = discovery(OWN_TAGS);
    assertThat(warnings).hasSize(1);
    assertThat(warnings.get(0)).contains(guard.toString()).contains("incomplete");

    PassResult result =
        discovery.pass("node1", List.of(SELF, web("node2", "10.0.0.2", MemberStatus.FAILED)));
    assertThat(result.failures()).isEmpty();
    assertThat(text("services.json")).doesNotContain("node2");
    assertThat(Files.readString(guard)).contains("node1").endsWith("\nend\n");
  }

  @Test
  void showsTheProductsOfTheAgentsOwnTags() throws IOException {
    discovery(OWN_TAGS)
        .pass(
            "node1",
            List.of(
                SELF,
                Fixtures.member("node2", MemberStatus.ALIVE, "products=p3", "svc=p3/public:1")));
    assertThat(text("services.json")).contains("\"p1\"").contains("\"p2\"").doesNotContain("p3");
  }

  @Test
  void updatesTheProductsWithTheAgentsTags() throws IOException {
    Discovery discovery = discovery(OWN_TAGS);
    discovery.pass("node1", List.of(SELF));
    discovery.pass("node1", List.of(Fixtures.member("node1", MemberStatus.ALIVE, "products=p4")));
    assertThat(text("services.json")).isEqualTo("{\n    \"p4\": {}\n}\n");
    assertThat(text("fakedhosts.txt")).isEmpty();
  }

  @Test
  void usesConfiguredProductsInsteadOfTheTags() throws IOException {
    discovery(new ProductSelection(Optional.of(List.of("p3")), List.of()))
        .pass(
            "node1",
            List.of(SELF, Fixtures.member("node2", MemberStatus.ALIVE, "svc=p3/a:1,p3/public:2")));
    assertThat(text("services.json"))
        .contains("\"p3\"")
        .contains("\"a\"")
        .contains("\"public\"")
        .doesNotContain("p1");
  }

  @Test
  void showsOnlyThePublicServiceOfAnObservedProduct() throws IOException {
    discovery(new ProductSelection(Optional.empty(), List.of("p3")))
        .pass(
            "node1",
            List.of(SELF, Fixtures.member("node2", MemberStatus.ALIVE, "svc=p3/a:1,p3/public:2")));
    assertThat(text("services.json"))
        .contains("\"p1\"")
        .contains("\"p3\"")
        .contains("\"public\"")
        .doesNotContain("\"a\"");
  }

  @Test
  void showsAllProductsOfTheCluster() throws IOException {
    Discovery discovery = discovery(new ProductSelection(Optional.of(List.of("*")), List.of("*")));
    Member other = web("node2", "10.0.0.2", MemberStatus.ALIVE);
    Member crm = Fixtures.member("node3", MemberStatus.ALIVE, "svc=crm/web:80", "products=hr");
    discovery.pass("node1", List.of(SELF, other, crm));
    String all = text("services.json");
    assertThat(all).contains("\"crm\"", "\"hr\"", "\"p1\"", "\"p2\"");
    // A Serf agent that has just restarted knows only itself.
    discovery.pass("node1", List.of(SELF));
    assertThat(text("services.json")).isEqualTo(all);
    clock.advance(GuardSettings.DEFAULT.hold());
    assertThat(discovery.pass("node1", List.of(SELF)).snapshot().subscription().products())
        .containsExactly("p1", "p2", "crm", "hr");

    Member ofAll = Fixtures.member("node1", MemberStatus.ALIVE, "products=*");
    PassResult result = discovery(OWN_TAGS).pass("node1", List.of(ofAll, crm));
    assertThat(result.snapshot().subscription().open()).isTrue();
    assertThat(text("services.json")).contains("\"crm\"");
  }

  @Test
  void keepsTheProductsIfTheTagIsInvalid() throws IOException {
    Member consumer = Fixtures.member("node1", MemberStatus.ALIVE, "products=p1:crm");
    Member other = web("node2", "10.0.0.2", MemberStatus.ALIVE);
    discovery(OWN_TAGS).pass("node1", List.of(consumer, other));
    String before = text("services.json");
    for (String tag : List.of("products=", "products=p1:c$m", "role=x")) {
      Member broken = Fixtures.member("node1", MemberStatus.ALIVE, tag);
      PassResult result = discovery(OWN_TAGS).pass("node1", List.of(broken, other));
      assertThat(result.snapshot().subscription().products()).containsExactly("p1", "crm");
      assertThat(result.snapshot().subscription().open()).isTrue();
      assertThat(text("services.json")).isEqualTo(before);
    }
    Member changed = Fixtures.member("node1", MemberStatus.ALIVE, "products=crm");
    PassResult result = discovery(OWN_TAGS).pass("node1", List.of(changed, other));
    assertThat(result.snapshot().subscription().open()).isFalse();
    assertThat(text("services.json")).isEqualTo("{\n    \"crm\": {}\n}\n");
  }

  @Test
  void keepsTheDefaultProductWithoutTheTag() {
    Member consumer = Fixtures.member("node1", MemberStatus.ALIVE, "products=shop:billing");
    Member other = Fixtures.member("node2", MemberStatus.ALIVE, "products=billing");
    assertThat(defaultProduct(OWN_TAGS, consumer, other)).contains("shop");
    for (String tag : List.of("role=x", "products=sh$op:billing")) {
      Member broken = Fixtures.member("node1", MemberStatus.ALIVE, tag);
      assertThat(defaultProduct(OWN_TAGS, broken, other)).contains("shop");
    }
  }

  @Test
  void keepsTheDefaultProductIfOthersAreNew() {
    ProductSelection all = new ProductSelection(Optional.of(List.of("*")), List.of());
    Member self = Fixtures.member("node1", MemberStatus.ALIVE);
    Member shop = Fixtures.member("node2", MemberStatus.ALIVE, "products=shop");
    Member auth = Fixtures.member("node3", MemberStatus.ALIVE, "products=auth");
    assertThat(defaultProduct(all, self, shop)).contains("shop");
    assertThat(defaultProduct(all, self, shop, auth)).contains("shop");
    assertThat(defaultProduct(all, self)).contains("shop"); // The Serf agent has just restarted.
    assertThat(defaultProduct(all, self, auth)).contains("auth");
    assertThat(defaultProduct(all, self, shop, auth)).contains("shop");

    ProductSelection named = new ProductSelection(Optional.of(List.of("*", "auth")), List.of());
    assertThat(defaultProduct(named, self, shop, auth)).contains("auth");
  }

  /** Returns the default product after a restart of serf-handler. */
  private Optional<String> defaultProduct(ProductSelection selection, Member... members) {
    return discovery(selection).pass("node1", List.of(members)).snapshot().defaultProduct();
  }

  @Test
  void holdsForTheSameTimeIfTheClockIsChanged() throws IOException {
    long[] nanos = {0};
    Discovery discovery =
        new Discovery(
            folder,
            OWN_TAGS,
            FileSpec.plain(folder, new JsonRenderer()),
            GuardSettings.DEFAULT,
            Discovery.Sources.NONE,
            new FileStore(clock, warnings::add),
            clock,
            () -> nanos[0],
            warnings::add);
    Duration hold = GuardSettings.DEFAULT.hold();
    for (Duration jump : List.of(Duration.ofDays(3650), Duration.ofDays(-7))) {
      for (MemberStatus status : List.of(MemberStatus.ALIVE, MemberStatus.FAILED)) {
        discovery.pass("node1", others(status));
      }
      clock.advance(jump);
      nanos[0] += hold.minusMillis(1).toNanos();
      assertThat(discovery.pass("node1", others(MemberStatus.FAILED)).view().retained()).hasSize(2);
      nanos[0] += 1_000_000;
      assertThat(discovery.pass("node1", others(MemberStatus.FAILED)).view().retained()).isEmpty();
    }
  }

  private static List<Member> others(MemberStatus status) {
    return List.of(SELF, web("node2", "10.0.0.2", status), web("node3", "10.0.0.3", status));
  }

  @Test
  void writesNothingIfTheAgentItselfIsMissing() throws IOException {
    Discovery discovery = discovery(OWN_TAGS);
    discovery.pass("node1", List.of(SELF));
    String before = text("services.json");
    assertThatThrownBy(() -> discovery.pass("node1", List.of()))
        .isInstanceOf(SerfConnectionException.class)
        .hasMessageContaining("node1");
    assertThatThrownBy(() -> discovery.pass("", List.of(SELF)))
        .isInstanceOf(SerfConnectionException.class);
    assertThat(text("services.json")).isEqualTo(before);
  }

  private Discovery nginx() {
    return new Discovery(
        folder,
        OWN_TAGS,
        FileSpec.plain(folder, new NginxRenderer()),
        GuardSettings.DEFAULT,
        Discovery.Sources.NONE,
        new FileStore(clock, warnings::add),
        clock,
        () -> clock.instant().toEpochMilli() * 1_000_000,
        warnings::add);
  }

  @Test
  void heldInstancesKeepTheirWeight() throws IOException {
    Discovery discovery = nginx();
    Member drained =
        Fixtures.member(
            "node2", "10.0.0.2", MemberStatus.ALIVE, "svc=p1/web:80", "p1.web.weight=0");
    discovery.pass("node1", List.of(SELF, drained, web("node3", "10.0.0.3", MemberStatus.ALIVE)));
    String before = text("nginx_upstreams.conf");
    assertThat(before).contains("server 10.0.0.2:80 down;");
    for (int i = 0; i < 2; i++) {
      PassResult result = discovery.pass("node1", List.of(SELF));
      assertThat(result.view().retained()).hasSize(2);
      assertThat(text("nginx_upstreams.conf")).isEqualTo(before);
      discovery = nginx(); // Simulate a reboot.
    }
  }

  @Test
  void aDamagedFileIsIntactOrReported() throws Exception {
    assertThat(discovery(OWN_TAGS).pass("node1", List.of(SELF)).failures()).isEmpty();
    FileStore files = new FileStore(Clock.systemUTC(), warnings::add);
    Damage.assertIntactOrReported(
        folder, "products", () -> Discovery.lastProducts(folder, files, warnings::add));
  }

  @CanIgnoreReturnValue
  private static PassResult passOfDaemon(Discovery discovery, List<Member> members) {
    return discovery.write(discovery.build("node1", Catalog.of(members), /* isCurrent= */ true));
  }
}
