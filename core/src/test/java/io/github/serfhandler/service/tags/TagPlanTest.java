package io.github.serfhandler.service.tags;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.registry.DrainedServices;
import io.github.serfhandler.service.tags.TagPlan.State;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Combinators;
import net.jqwik.api.EdgeCasesMode;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import net.jqwik.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TagPlanTest {
  private static final Set<String> NOTHING = Set.of();

  /** A fake Serf agent that applies each plan to its tags. */
  private static final class Agent {
    ServiceTags tags;
    ManagedTags own = ManagedTags.NONE;
    String problem = "";

    Agent(Map<String, String> tags) {
      this.tags = new ServiceTags(tags);
    }

    Agent update(Map<String, State> wanted, Set<String> drained) {
      List<TagPlan.Candidate> services = new ArrayList<>();
      wanted.forEach((entry, state) -> services.add(candidate(entry, state)));
      TagPlan plan =
          TagPlan.of(
              tags,
              own,
              services,
              drained,
              /* hasRecord= */ false,
              /* isNewList= */ false,
              /* spare= */ 0);
      tags = plan.tags();
      own = plan.own();
      problem = plan.problem();
      return this;
    }

    Map<String, String> all() {
      return new TreeMap<>(tags.all());
    }
  }

  private static TagPlan.Candidate candidate(String entry, State state) {
    ServiceRegistration parsed = ServiceTags.parse(entry);
    return new TagPlan.Candidate(
        new LocalService(
            entry,
            parsed.product(),
            parsed.service(),
            parsed.port(),
            parsed.addr(),
            List.of(),
            Map.of(),
            List.of(),
            /* configured= */ false),
        state,
        /* isTrusted= */ !entry.contains("/open") && !entry.startsWith("crm/"));
  }

  /** Returns the tags plus a filler tag that leaves exactly {@code free} bytes. */
  private static Map<String, String> full(int free, Map<String, String> tags) {
    Map<String, String> all = new TreeMap<>(tags);
    all.put("large", "x".repeat(100));
    all.put("large", "x".repeat(100 + Node.MAX_TAG_BYTES - free - Node.encodedSize(all)));
    return all;
  }

  /**
   * Parses a list such as {@code shop/web:80 shop/api:81!}, where {@code !} marks a service that is
   * down.
   */
  private static Map<String, State> wanted(String text) {
    Map<String, State> wanted = new LinkedHashMap<>();
    for (String entry : text.split(" ")) {
      if (!entry.isEmpty()) {
        wanted.put(entry.replace("!", ""), entry.endsWith("!") ? State.OUT : State.HEALTHY);
      }
    }
    return wanted;
  }

  @Test
  void announcesServicesAndWithdrawsThem() {
    Agent agent = new Agent(Map.of("role", "web"));
    agent.update(wanted("shop/web:80 crm/api:81"), NOTHING);
    assertThat(agent.all())
        .isEqualTo(Map.of("role", "web", "products", "shop:crm", "svc", "shop/web:80,crm/api:81"));
    agent.update(wanted("crm/api:81"), NOTHING);
    assertThat(agent.all())
        .isEqualTo(Map.of("role", "web", "products", "shop:crm", "svc", "crm/api:81,"));
    agent.update(Map.of(), NOTHING);
    // The products are kept, so that a stopped application finds its configuration when it
    // registers again.
    assertThat(agent.all()).isEqualTo(Map.of("role", "web", "products", "shop:crm", "svc", ","));
  }

  @Test
  void announcesFailingServicesOnlyWhileTheyFail() {
    Agent agent = new Agent(Map.of("products", "shop", "svc", "shop/web:80"));
    agent.update(wanted("shop/web:80! shop/api:81!"), NOTHING);
    assertThat(agent.all()).containsEntry("down", "shop/web:80,shop/api:81");
    agent.update(wanted("shop/web:80 shop/api:81!"), NOTHING);
    assertThat(agent.all()).containsEntry("down", "shop/api:81");
    agent.update(wanted("shop/web:80"), NOTHING);
    assertThat(agent.all()).isEqualTo(Map.of("products", "shop", "svc", "shop/web:80,"));
  }

  /** Otherwise two new instances that fail would be put in rotation by fail-open. */
  @Test
  void marksServicesUntilTheyHaveWorkedOnce() {
    Agent agent = new Agent(Map.of("products", "shop", "svc", "shop/web:80"));
    agent.update(wanted("shop/web:80! shop/api:81! shop/db:82!"), NOTHING);
    assertThat(agent.all()).containsEntry("starting", "shop/api:81,shop/db:82");
    agent.tags = new ServiceTags(Map.of("products", "shop")); // Serf forgets the tags.
    agent.update(wanted("shop/api:81! shop/db:82"), NOTHING);
    assertThat(agent.all())
        .containsEntry("starting", "shop/api:81")
        .containsEntry("down", "shop/api:81");
    agent.update(wanted("shop/api:81 shop/db:82!"), NOTHING);
    assertThat(agent.all()).doesNotContainKey("starting").containsEntry("down", "shop/db:82");
    agent.tags = new ServiceTags(Map.of("products", "shop"));
    agent.own = ManagedTags.parse(agent.own.json()); // Simulate a reboot.
    agent.update(wanted("shop/api:81! shop/db:82!"), NOTHING);
    assertThat(agent.all()).doesNotContainKey("starting");
  }

  @Test
  void keepsTheEntriesOfOthers() {
    Map<String, String> before =
        Map.of("products", "shop", "svc", "shop/web:80 , shop/old:1", "down", "shop/old:1");
    Agent agent = new Agent(before);
    agent.update(wanted("shop/web:80"), NOTHING);
    assertThat(agent.all()).isEqualTo(before);
    agent.update(wanted("shop/web:80! shop/old:1!"), NOTHING);
    agent.update(Map.of(), NOTHING);
    assertThat(agent.all()).isEqualTo(before);
  }

  @ParameterizedTest
  @CsvSource({
    "shop/web:80 shop/web:81, NONE, ",
    "shop/web:80 shop/web:81, shop/web:81, shop/web",
    "shop/web:80, NONE, shop/web",
  })
  void aHealthyServiceIsNotDown(String wanted, String drained, String down) {
    Agent agent =
        new Agent(Map.of("products", "shop", "svc", "shop/web:80,shop/web:81", "down", "shop/web"));
    agent.update(wanted(wanted), Set.of(drained));
    assertThat(agent.all().get("down")).isEqualTo(down);
  }

  @Test
  void announcesAgainWhatWasRemovedByHand() {
    Agent agent = new Agent(Map.of());
    agent.update(wanted("shop/web:80!"), NOTHING);
    Map<String, String> announced = agent.all();
    agent.tags = new ServiceTags(Map.of());
    agent.update(wanted("shop/web:80!"), NOTHING);
    assertThat(agent.all()).isEqualTo(announced);
    agent.update(Map.of(), NOTHING);
    assertThat(agent.all()).isEqualTo(Map.of("products", "shop", "svc", ","));
  }

  @Test
  void readsServicesInTheLongForm() {
    Map<String, String> before =
        Map.of(
            "products",
            "shop",
            "shop.service_type",
            "web",
            "shop.web.service_port",
            "80",
            "shop.web.addr",
            "10.0.0.3");
    Agent agent = new Agent(before);
    agent.update(wanted("shop/web:10.0.0.3:80!"), NOTHING);
    assertThat(agent.tags.node().services()).singleElement().matches(service -> service.down());
    agent.update(wanted("shop/web:10.0.0.3:80"), NOTHING);
    assertThat(agent.all()).isEqualTo(before);
  }

  @ParameterizedTest
  @CsvSource({
    "*, 'shop/web:80,shop/web:81,crm/db:5432'",
    "shop/web, 'shop/web:80,shop/web:81'",
    "shop/web:81, shop/web:81",
    "web, 'shop/web:80,shop/web:81'",
    "web:80, shop/web:80",
    "crm/db, crm/db:5432",
    "db,",
    "shop/webs,"
  })
  void drainsServicesThatOthersAnnounce(String drained, String down) {
    Map<String, String> before =
        Map.of("products", "shop:crm", "svc", "shop/web:80,shop/web:81,crm/db:5432");
    Agent agent = new Agent(before);
    agent.update(Map.of(), Set.of(drained));
    assertThat(agent.all().get("down")).isEqualTo(down);
    agent.update(Map.of(), NOTHING);
    assertThat(agent.all()).isEqualTo(before);
  }

  @Test
  void givesPriorityToServicesThatAreDown() {
    Agent agent = new Agent(full(30, Map.of("products", "shop", "svc", "shop/web:80")));
    agent.update(wanted("shop/new-service:8081 shop/web:80!"), NOTHING);
    assertThat(agent.all())
        .containsEntry("svc", "shop/web:80")
        .containsEntry("down", "shop/web:80");
    assertThat(agent.problem)
        .startsWith("cannot announce shop/new-service:8081: the tags of this node would need ")
        .contains(" 523 bytes, but Serf allows 512 (large 450, svc 40, down 17, products 14)")
        .endsWith("remove unused tags, or use shorter names");
    agent.update(
        wanted("shop/new-a:1 shop/new-b:2 shop/new-c:3 shop/new-d:4 shop/new-e:5 shop/new-f:6"),
        NOTHING);
    // The reason must be short enough to reach other nodes without truncation.
    assertThat(agent.problem)
        .startsWith("cannot announce shop/new-c:3, shop/new-d:4 and 2 more: the tags of this node");
  }

  @Test
  void withdrawsAServiceIfThereIsNoSpaceToSayThatItIsDown() {
    Agent agent = new Agent(full(20, Map.of("products", "shop")));
    agent.update(wanted("shop/web:80"), NOTHING);
    assertThat(agent.all()).containsEntry("svc", "shop/web:80");
    agent.update(wanted("shop/web:80!"), NOTHING);
    assertThat(agent.all()).containsEntry("svc", ",").doesNotContainKey("down");
    agent.update(wanted("shop/web:80"), NOTHING);
    assertThat(agent.all()).containsEntry("svc", "shop/web:80");
  }

  @Test
  void proposesTheShortForm() {
    Agent agent =
        new Agent(
            full(
                20,
                Map.of(
                    "products",
                    "shop",
                    "shop.service_type",
                    "db",
                    "shop.db.service_port",
                    "5432")));
    agent.update(wanted("shop/new-service:8081"), NOTHING);
    assertThat(agent.problem)
        .endsWith("; replace the tags shop.db.service_port... by svc=shop/db:5432");
  }

  /** Another instance of the service crashed earlier and left its registration behind. */
  @Test
  void aHealthyInstanceEvictsAFailedOne() {
    Agent agent = new Agent(full(66, Map.of("products", "shop")));
    agent.update(Map.of("shop/web:8080", State.HEALTHY, "shop/api:81", State.HEALTHY), NOTHING);
    Map<String, State> next = new LinkedHashMap<>();
    next.put("shop/web:8080", State.FAILED);
    next.put("shop/api:81", State.FAILED);
    next.put("shop/web:8081", State.HEALTHY);
    agent.update(next, NOTHING);
    assertThat(agent.all().get("svc").split(",")).contains("shop/web:8081", "shop/api:81");
    assertThat(agent.all().get("svc")).doesNotContain("shop/web:8080");
    assertThat(agent.problem).isEmpty();
  }

  /** Even after many crashes have filled the tags, the healthy container must be announced. */
  @Test
  void healthyServicesEvictFailingOnes() {
    Agent agent = new Agent(full(66, Map.of("products", "shop")));
    agent.update(wanted("shop/web:8080 shop/api:81 shop/db:5432"), NOTHING);
    Map<String, State> next = new LinkedHashMap<>();
    for (String dead : List.of("shop/web:8080", "shop/api:81", "shop/db:5432")) {
      next.put(dead, State.FAILED);
    }
    next.put("shop/new-service:1", State.HEALTHY);
    agent.update(next, NOTHING);
    assertThat(agent.tags.inRotation()).containsExactly("shop/new-service:1");
    assertThat(agent.problem).isEmpty();
  }

  /** Services that any local user can register must not take tag space from other services. */
  @Test
  void whatAnybodyHasRegisteredGivesWayToTheSettings() {
    Agent agent = new Agent(full(55, Map.of("products", "shop")));
    agent.update(wanted("shop/open-a:1 shop/open-b:2 shop/open-c:3"), NOTHING);
    agent.update(wanted("shop/open-a:1 shop/open-b:2 shop/open-c:3 shop/web:80"), NOTHING);
    assertThat(agent.tags.inRotation())
        .containsExactlyInAnyOrder("shop/open-a:1", "shop/open-b:2", "shop/web:80");
    assertThat(agent.problem).startsWith("cannot announce shop/open-c:3: the tags of this node");
    Map<String, String> settled = agent.all();
    agent.update(wanted("shop/open-a:1 shop/open-b:2 shop/open-c:3 shop/web:80"), NOTHING);
    assertThat(agent.all()).isEqualTo(settled);
  }

  @Property(tries = 300, edgeCases = EdgeCasesMode.NONE)
  @Tag("slow")
  void keepsTheLimitSettlesAndLeavesNothingBehind(
      @ForAll("tags") Map<String, String> before,
      @ForAll("services") Map<String, State> first,
      @ForAll("services") Map<String, State> second,
      @ForAll("drained") Set<String> drained) {
    Agent agent = new Agent(before);
    agent.update(first, drained).update(second, drained);
    // Near the limit, the space of a withdrawn service is used with the next change.
    agent.update(second, drained).update(second, drained);
    ServiceTags settled = agent.tags;
    assertThat(Node.encodedSize(settled.all())).isLessThanOrEqualTo(Node.MAX_TAG_BYTES);
    assertThat(agent.update(second, drained).tags).isEqualTo(settled);
    second.forEach((entry, state) -> requireAnnounced(agent, before, drained, entry, state));
    agent.update(Map.of(), NOTHING);
    assertThat(agent.tags.entries("svc")).isEqualTo(new ServiceTags(before).entries("svc"));
    String down = before.get("down");
    if (!first.containsKey(down) && !second.containsKey(down)) {
      assertThat(agent.tags.all().get("down")).isEqualTo(down);
    } else if (agent.tags.all().containsKey("down")) {
      assertThat(agent.tags.all()).containsEntry("down", down);
    }
  }

  /**
   * Checks that a service that is out of rotation never appears healthy, whatever else the tags
   * contain.
   */
  private static void requireAnnounced(
      Agent agent, Map<String, String> before, Set<String> drained, String entry, State state) {
    List<ServiceRegistration> seen = agent.tags.services(entry);
    boolean isOfOthers = before.getOrDefault("svc", "").contains(entry);
    if (state == State.PENDING) {
      assertThat(isOfOthers || seen.isEmpty()).isTrue();
    } else if (state != State.HEALTHY
        || DrainedServices.isAmong(
            drained, ServiceTags.parse(entry), agent.tags.node().products())) {
      assertThat(
              isOfOthers && !agent.problem.isEmpty() || seen.stream().allMatch(one -> one.down()))
          .isTrue();
    } else if (agent.problem.isEmpty()) {
      assertThat(seen).singleElement().matches(one -> !one.down());
    }
  }

  @Provide
  Arbitrary<Map<String, String>> tags() {
    return Combinators.combine(
            services(), Arbitraries.integers().between(0, 460), Arbitraries.of(true, false))
        .as((services, size, down) -> {
          Map<String, String> tags = new TreeMap<>();
          tags.put("large", "x".repeat(size));
          if (!services.isEmpty()) {
            tags.put("svc", String.join(",", services.keySet()));
            tags.put("products", "shop");
          }
          if (down && !services.isEmpty()) {
            tags.put("down", services.keySet().iterator().next());
          }
          return tags;
        })
        .filter(tags -> Node.encodedSize(tags) <= Node.MAX_TAG_BYTES);
  }

  @Provide
  Arbitrary<Map<String, State>> services() {
    Arbitrary<String> entry =
        Arbitraries.of(
            "shop/web:80",
            "shop/web:81",
            "crm/web:80",
            "shop/worker",
            "shop/db:10.0.0.3:5432",
            "a-long-product/with-a-long-service:65535",
            "another-long-product/with-a-long-service:65534");
    return Arbitraries.maps(entry, Arbitraries.of(State.class)).ofMaxSize(6);
  }

  @Provide
  Arbitrary<Set<String>> drained() {
    return Arbitraries.of("*", "shop/web", "web:80", "crm/web:80", "none").set().ofMaxSize(2);
  }
}
