package io.github.serfhandler.cluster.status;

import static io.github.serfhandler.catalog.Fixtures.member;
import static io.github.serfhandler.client.MemberStatus.ALIVE;
import static io.github.serfhandler.client.MemberStatus.FAILED;
import static io.github.serfhandler.cluster.status.ProblemAssertions.problem;
import static io.github.serfhandler.problem.Problem.Severity.CRITICAL;
import static io.github.serfhandler.problem.Problem.Severity.NOTE;
import static io.github.serfhandler.problem.Problem.Severity.WARNING;
import static io.github.serfhandler.problem.ProblemCode.DRAINED_NODE_DOWN;
import static io.github.serfhandler.problem.ProblemCode.DRAINED_NODE_OVERDUE;
import static io.github.serfhandler.problem.ProblemCode.DRAIN_FORGOTTEN;
import static io.github.serfhandler.problem.ProblemCode.INSTANCE_UNHEALTHY;
import static io.github.serfhandler.problem.ProblemCode.NODE_FAILED;
import static io.github.serfhandler.problem.ProblemCode.NODE_ISOLATED;
import static io.github.serfhandler.problem.ProblemCode.NODE_NOT_JOINED;
import static io.github.serfhandler.problem.ProblemCode.SERVICE_DOWN;
import static io.github.serfhandler.problem.ProblemCode.SERVICE_DRAINED;
import static io.github.serfhandler.problem.ProblemCode.TAG_INVALID;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.CheckProfile;
import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.catalog.Listing;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.RetainedInstance;
import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.KnownNodes.Port;
import io.github.serfhandler.cluster.ObservedTask;
import io.github.serfhandler.cluster.status.ClusterProblems.Evidence;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.legacy.LegacyReasons;
import io.github.serfhandler.service.DownReasons;
import java.net.InetAddress;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class ClusterProblemsTest {
  private static final long NOW = 1_000_000;

  private Map<String, Map<String, String>> reasons = Map.of();
  private KnownNodes known = KnownNodes.NONE;
  private View view = View.EMPTY;
  private Map<String, Boolean> isFailedForOthers = Map.of();

  private static Member node(int number, MemberStatus status, String... tags) {
    return member("web" + number, "10.0.0." + number, status, tags);
  }

  private List<Problem> problems(Member... members) {
    return problems(Catalog.of(List.of(members)));
  }

  private List<Problem> problems(Catalog catalog) {
    Snapshot snapshot = new Snapshot("web1", catalog, view, Map.of());
    Map<String, Map<String, Reason>> received = new HashMap<>();
    reasons.forEach((node, texts) ->
        received.put(
            node,
            texts.keySet().stream()
                .collect(
                    Collectors.toMap(
                        key -> key, key -> LegacyReasons.readDown(texts.getOrDefault(key, ""))))));
    Evidence evidence = new Evidence(new DownReasons(received), known, isFailedForOthers);
    return ClusterProblems.of(snapshot, evidence, NOW);
  }

  private List<Problem> withOneFailingId(String service) {
    Listing.Check check = new Listing.Check("c", "", "ttl", "critical", "", "stuck", false);
    Listing listing =
        new Listing(
            List.of(
                new Listing.Entry(
                    "web1:job-1:0",
                    "",
                    false,
                    List.of(check),
                    JsonObject.EMPTY,
                    ServiceMetadata.NONE),
                new Listing.Entry(
                    "other", "", false, List.of(), JsonObject.EMPTY, ServiceMetadata.NONE)),
            false);
    Catalog members = Catalog.of(List.of(node(1, ALIVE, "svc=" + service)));
    return problems(
        members.with(
            List.of(
                members
                    .nodes()
                    .get(0)
                    .with(one -> one.with(InstanceMetadata.NONE.with(listing))))));
  }

  @Test
  void namesAFailingWorkerButNotAnInactiveRole() {
    assertThat(withOneFailingId("shop/job"))
        .map(Problem::reason)
        .containsExactly("job-1: check c is critical: stuck");
    assertThat(withOneFailingId("shop/pg:5432")).isEmpty();
  }

  private List<Problem> withActiveStandby(Member... members) {
    InstanceMetadata marked =
        new InstanceMetadata(
            new ServiceMetadata(List.of(), Map.of(ServiceMetadata.ACTIVE_STANDBY, "true")));
    Catalog all = Catalog.of(List.of(members));
    return problems(
        all.with(all.nodes().stream().map(node -> node.with(one -> one.with(marked))).toList()));
  }

  @Test
  void reportsTwoActiveInstances() {
    String db = "svc=shop/db:5432";
    assertThat(withActiveStandby(node(1, ALIVE, db), node(2, ALIVE, db)))
        .singleElement()
        .returns(ProblemCode.MULTIPLE_ACTIVE, Problem::code)
        .returns("shop/db has 2 active instances", Problem::text)
        .returns(List.of("web1", "web2"), Problem::nodes);
  }

  @Test
  void aStandbyOrAFailedNodeIsNoSecondActiveInstance() {
    String db = "svc=shop/db:5432";
    Member standby = node(2, ALIVE, db, "down=shop/db:5432");
    assertThat(withActiveStandby(node(1, ALIVE, db), standby, node(3, FAILED, db)))
        .map(Problem::code)
        .containsExactly(ProblemCode.NODE_FAILED);
  }

  @Test
  void aFailedEphemeralNodeIsANoteUnlessItsServiceIsGone() {
    String web = "svc=shop/web:80";
    Member failed = node(3, FAILED, web, "ephemeral=true");
    assertThat(problems(node(1, ALIVE), node(2, ALIVE, web), failed))
        .singleElement()
        .returns(ProblemCode.EPHEMERAL_NODE_FAILED, Problem::code)
        .matches(Problem::isNote);
    assertThat(problems(node(1, ALIVE), node(2, ALIVE), failed))
        .map(Problem::code)
        .containsExactly(ProblemCode.SERVICE_DOWN);
  }

  @Test
  void doesNotBlameTheNetworkForNodesThatFailedOneByOne() {
    List<Member> members = new ArrayList<>(List.of(node(1, ALIVE), node(2, ALIVE)));
    for (int number = 3; number < 9; number++) {
      members.add(node(number, FAILED));
      known = known.next("web1", Catalog.of(members), false, number * 100_000L);
    }
    assertThat(problems(Catalog.of(members)))
        .singleElement()
        .returns(Problem.Severity.WARNING, Problem::severity)
        .extracting(Problem::remedy)
        .asString()
        .endsWith("serf-handler remove --failed")
        .doesNotContain("network");
  }

  @Test
  void findsNothingInAHealthyCluster() {
    assertThat(problems(node(1, ALIVE))).isEmpty();
    assertThat(problems(node(1, ALIVE, "svc=shop/web:80"), node(2, MemberStatus.LEFT))).isEmpty();
  }

  @Test
  void namesOnlyItselfWhenAllOthersFailed() {
    assertThat(
            problems(
                node(1, ALIVE), node(2, FAILED, "svc=shop/web:80"), node(3, FAILED, "svc=a/b:1")))
        .singleElement()
        .satisfies(problem(CRITICAL, NODE_ISOLATED, "web1"))
        .hasToString(
            "web1: this node cannot reach any other node: web2, web3 failed; check this node's"
                + " network and its gossip encryption key (if it missed rotate-keys, join again with"
                + " a new token)");
  }

  @Test
  void findsANodeWhoseRestartedAgentKnowsNobody() {
    Catalog both = Catalog.of(List.of(node(1, ALIVE), node(2, ALIVE)));
    Catalog alone = Catalog.of(List.of(node(1, ALIVE)));
    long lostAt = NOW - KnownNodes.JOIN_MILLIS;
    known = KnownNodes.NONE.next("web1", both, true, lostAt).next("web1", alone, true, lostAt);
    assertThat(problems(node(1, ALIVE)))
        .singleElement()
        .satisfies(problem(CRITICAL, NODE_ISOLATED, "web1"))
        .returns("it was connected to web2 until 1970-01-01T00:16:35Z", Problem::reason)
        .extracting(Problem::remedy)
        .asString()
        .contains("gossip encryption key")
        .endsWith(": serf-handler join 10.0.0.2:7946");
    known = known.with(Map.of("web2", Port.OPEN));
    assertThat(problems(node(1, ALIVE), node(3, ALIVE)))
        .singleElement()
        .satisfies(problem(CRITICAL, NODE_NOT_JOINED, "web2"))
        .hasToString(
            "web2: the Serf agent is running but has not joined this cluster: the node"
                + " was a member before, and did not rejoin after a restart; unless the node"
                + " now belongs to another cluster, run: serf-handler join 10.0.0.2:7946");
  }

  @Test
  void namesDifferentKeysOnBothSides() {
    String cause = "the gossip encryption keys differ: web2 cannot decrypt messages from web1";
    known =
        KnownNodes.NONE
            .next("web1", drained(FAILED, ALIVE), true, 1)
            .with(Map.of("web2", Port.OTHER_KEY));
    assertThat(problems(drained(FAILED, ALIVE)))
        .as("a drained node that is not rebooting")
        .filteredOn(one -> !one.text().equals("drained: shop/web"))
        .singleElement()
        .satisfies(problem(WARNING, NODE_FAILED, "web2"))
        .asString()
        .contains(cause, ClusterProblems.KEY_REMEDY);

    known = known.next("web1", Catalog.of(List.of(node(1, ALIVE))), true, 2);
    assertThat(problems(node(1, ALIVE)))
        .singleElement()
        .satisfies(problem(CRITICAL, NODE_ISOLATED, "web1"))
        .returns(cause, Problem::reason)
        .returns(ClusterProblems.KEY_REMEDY, Problem::remedy);
    assertThat(problems(node(1, ALIVE), node(3, ALIVE)))
        .singleElement()
        .satisfies(problem(CRITICAL, NODE_NOT_JOINED, "web2"))
        .returns(cause, Problem::reason);
  }

  @Test
  void warnsWhileARestartedAgentHasNotYetRejoined() {
    Catalog both = Catalog.of(List.of(node(1, ALIVE), node(2, ALIVE)));
    Catalog alone = Catalog.of(List.of(node(1, ALIVE)));
    known = KnownNodes.NONE.next("web1", both, true, NOW).next("web1", alone, true, NOW);
    assertThat(problems(alone))
        .singleElement()
        .satisfies(problem(WARNING, NODE_ISOLATED, "web1"))
        .extracting(Problem::reason)
        .asString()
        .contains("not yet rejoined web2");
    known = known.next("web1", both, false, NOW);
    assertThat(problems(both)).isEmpty();
  }

  @Test
  void staysCriticalWhenSerfForgetsAllPeersAfterADayOfIsolation() {
    Catalog failed = Catalog.of(List.of(node(1, ALIVE), node(2, FAILED)));
    Catalog alone = Catalog.of(List.of(node(1, ALIVE)));
    long reapedAt = 1 + Duration.ofDays(1).toMillis();
    KnownNodes isolated = KnownNodes.NONE.next("web1", failed, false, 1);
    Snapshot snapshot = new Snapshot("web1", alone, View.EMPTY, Map.of());
    Evidence reaped =
        new Evidence(DownReasons.NONE, isolated.next("web1", alone, false, reapedAt), Map.of());
    assertThat(ClusterProblems.of(snapshot, reaped, reapedAt + KnownNodes.JOIN_MILLIS))
        .singleElement()
        .satisfies(problem(CRITICAL, NODE_ISOLATED, "web1"))
        .extracting(Problem::reason)
        .asString()
        .contains("web2");
    known = isolated.next("web1", alone, false, 2);
    assertThat(problems(alone)).as("after force-leave -prune").isEmpty();
  }

  @Test
  void warnsOfADrainedMachineThatStaysOffFor15Minutes() {
    long limit = Duration.ofMinutes(15).toMillis();
    known = KnownNodes.NONE.next("web1", drained(FAILED, ALIVE), true, NOW - limit - 1);
    known = known.next("web1", drained(FAILED, FAILED), false, NOW - limit);
    known = KnownNodes.parse(known.json()).next("web1", drained(FAILED, FAILED), true, NOW);
    assertThat(problems(drained(FAILED, FAILED)))
        .satisfiesExactly(
            problem(NOTE, DRAINED_NODE_DOWN, "web3"),
            overdue ->
                assertThat(overdue)
                    .satisfies(problem(WARNING, DRAINED_NODE_OVERDUE, "web2"))
                    .returns("node has been unavailable for more than 15 minutes", Problem::text)
                    .extracting(Problem::remedy)
                    .asString()
                    .endsWith("serf-handler remove web2"));
  }

  @Test
  void countsEachRebootOfADrainedMachineOnItsOwn() {
    known = KnownNodes.NONE.next("web1", drained(FAILED, ALIVE), true, 1);
    known = known.next("web1", drained(ALIVE, ALIVE), false, NOW - 1);
    known = known.next("web1", drained(FAILED, ALIVE), false, NOW);
    assertThat(problems(drained(FAILED, ALIVE)))
        .filteredOn(one -> !one.text().equals("drained: shop/web"))
        .singleElement()
        .satisfies(problem(NOTE, DRAINED_NODE_DOWN, "web2"));
  }

  /** Returns a cluster in which web2 and web3 are drained and have these statuses. */
  private static Catalog drained(MemberStatus web2, MemberStatus web3) {
    return withReason(
        Catalog.of(
            List.of(
                node(1, ALIVE, "svc=shop/web:80"),
                node(2, web2, "svc=shop/web:80", "down=shop/web:80"),
                node(3, web3, "svc=shop/web:80", "down=shop/web:80"),
                node(4, ALIVE))),
        "drained since noon");
  }

  @Test
  void aStartingInstanceIsANoteWhileAnotherIsHealthy() {
    String web = "svc=shop/web:80";
    Member starting = node(2, ALIVE, web, "down=shop/web:80");
    reasons =
        Map.of(
            "web2",
            Map.of(
                "shop/web:80", "check failed at 2026-01-01T00:00:00Z: 503 (it may be starting)"));

    assertThat(problems(node(1, ALIVE, web), starting))
        .singleElement()
        .satisfies(problem(NOTE, ProblemCode.INSTANCE_RESTARTING, "web2"));
    assertThat(problems(node(1, ALIVE), starting))
        .map(Problem::code)
        .containsExactly(ProblemCode.SERVICE_DOWN);
  }

  @Test
  void anInstanceThatAwaitsItsCheckAfterABootIsStarting() {
    String web = "svc=shop/web:80";
    String awaited = "returns after the next successful check, as it was drained";
    reasons = Map.of("web2", Map.of("shop/web:80", awaited));

    assertThat(problems(node(1, ALIVE, web), node(2, ALIVE, web, "down=shop/web:80")))
        .singleElement()
        .satisfies(problem(NOTE, ProblemCode.INSTANCE_RESTARTING, "web2"));
  }

  @Test
  void anOutageAfterAnAnnouncedShutdownDoesNotBlameTheNetwork() {
    assertThat(
            problems(node(1, ALIVE), node(2, FAILED, "svc=shop/web:80", "serf_handler=shutdown")))
        .singleElement()
        .returns(ProblemCode.SERVICE_DOWN, Problem::code)
        .returns("wait for the reboot, or start a machine", Problem::remedy);
  }

  @Test
  void reportsWhichServicesAFailedNodeHad() {
    Member web2 = node(2, FAILED, "svc=shop/web:80,shop/db:1");
    Member web3 = node(3, FAILED, "svc=shop/web:80");
    Member[] members = {
      node(1, ALIVE, "svc=shop/web:80"), web2, web3, node(4, ALIVE), node(5, ALIVE), node(6, ALIVE)
    };
    assertThat(problems(members))
        .satisfiesExactly(
            problem(CRITICAL, SERVICE_DOWN, "web2"), problem(WARNING, NODE_FAILED, "web3"))
        .map(Problem::toString)
        .containsExactly(
            "web2: no instance of shop/db is healthy: its node failed; start the Serf"
                + " agent on the failed node",
            "web3: node failed: shop/web has 1 of 3 in rotation; start the Serf agent on"
                + " the failed node");
    isFailedForOthers = Map.of("web2", true, "web3", false);
    assertThat(problems(members))
        .first()
        .extracting(Problem::remedy)
        .asString()
        .endsWith("failed node; if it was removed permanently, run: serf-handler remove web2");
    assertThat(problems(members))
        .last()
        .extracting(Problem::remedy)
        .asString()
        .endsWith("check the network between this node and web3, which other nodes can reach");
  }

  /** This happens after a host is renamed: Serf keeps the old name for a day. */
  @Test
  void aNodeWithANewNameIsNotLost() {
    Member[] members = {
      node(1, ALIVE),
      member("db", "10.0.0.2", FAILED, "svc=shop/web:80,shop/db:1"),
      node(2, ALIVE, "svc=shop/web:80")
    };
    assertThat(problems(members)).isEmpty();
    assertThat(problems(members[0], members[1])).hasSize(1);
  }

  @Test
  void aRebootAfterADrainIsOnlyANote() {
    Catalog members =
        Catalog.of(
            List.of(
                node(1, ALIVE, "svc=shop/web:80"),
                node(2, FAILED, "svc=shop/web:80", "down=shop/web:80"),
                node(3, ALIVE)));
    assertThat(problems(withReason(members, "drained since noon")))
        .singleElement()
        .satisfies(problem(NOTE, DRAINED_NODE_DOWN, "web2"))
        .returns("drained node is unavailable", Problem::text)
        .extracting(Problem::remedy)
        .asString()
        .endsWith("run on that node: serf-handler undrain");
    assertThat(problems(withReason(members, "check failed at noon")))
        .singleElement()
        .satisfies(problem(WARNING, NODE_FAILED, "web2"));
  }

  /** Returns a catalog whose down instances carry this reason, as they do in service records. */
  static Catalog withReason(Catalog members, String reason) {
    return members.with(
        members.nodes().stream()
            .map(node -> node.with(one -> one.down() ? one.withReason(reason) : one))
            .toList());
  }

  @Test
  void looksAtTheNetworkFirstWhenMostNodesFailed() {
    assertThat(problems(node(1, ALIVE), node(2, ALIVE), node(3, FAILED), node(4, FAILED)))
        .singleElement()
        .satisfies(problem(CRITICAL, NODE_FAILED, "web3", "web4"))
        .returns("no service is affected", Problem::reason)
        .extracting(Problem::remedy)
        .asString()
        .isEqualTo(
            "check the network between this node and the failed nodes, and that all of"
                + " them have the same gossip encryption key");
  }

  @Test
  void doesNotAdviseToRemoveNodesThatFailedTogether() {
    isFailedForOthers = Map.of("web4", true, "web5", true);
    Member[] half = {node(1, ALIVE), node(2, ALIVE), node(3, ALIVE)};
    assertThat(problems(half[0], half[1], half[2], node(4, FAILED), node(5, FAILED)))
        .singleElement()
        .satisfies(problem(WARNING, NODE_FAILED, "web4", "web5"))
        .returns("no service is affected", Problem::reason)
        .extracting(Problem::remedy)
        .asString()
        .isEqualTo(
            "check the network between this node and the failed nodes; if they are"
                + " reachable, start their Serf agents");
    assertThat(problems(half[0], half[1], half[2], node(4, FAILED)))
        .singleElement()
        .extracting(Problem::remedy)
        .asString()
        .endsWith("serf-handler remove web4");
  }

  @Test
  void reportsManyServicesOfANodeInOneProblem() {
    String services = "shop/a:1,shop/b:2,shop/c:3,shop/d:4,shop/e:5";
    Member web2 = node(2, ALIVE, "svc=" + services, "down=" + services);
    Map<String, String> down = new HashMap<>();
    for (String service : services.split(",", -1)) {
      down.put(service, "check failed at noon: " + service);
    }
    reasons = Map.of("web2", down);
    assertThat(problems(web2))
        .singleElement()
        .satisfies(problem(CRITICAL, SERVICE_DOWN, "web2"))
        .hasToString(
            "web2: no instance of shop/a, shop/b, shop/c and 2 more is healthy: shop/a:"
                + " check failed at noon: shop/a:1; 0 of 1 in rotation; for details, run:"
                + " serf-handler why shop/a");
    assertThat(problems(node(1, ALIVE, "svc=" + services), web2))
        .singleElement()
        .satisfies(problem(WARNING, INSTANCE_UNHEALTHY, "web2"))
        .returns("shop/a, shop/b, shop/c and 2 more are unhealthy", Problem::text)
        .extracting(Problem::reason)
        .asString()
        .startsWith("shop/a: ");
    down.replaceAll((service, reason) -> "drained since yesterday");
    assertThat(problems(web2))
        .singleElement()
        .extracting(Problem::remedy)
        .asString()
        .endsWith(": serf-handler undrain");
  }

  @Test
  void reportsWhatIsOutOfServiceUnlessItIsDrained() {
    Member web1 = node(1, ALIVE, "svc=shop/web:80");
    Member web2 = node(2, ALIVE, "svc=shop/web:80", "down=shop/web:80");
    // No reason is known: the node has not been queried, or it runs only Serf.
    assertThat(problems(web1, web2)).isEmpty();
    assertThat(problems(web2))
        .singleElement()
        .satisfies(problem(CRITICAL, SERVICE_DOWN, "web2"))
        .hasToString(
            "web2: no instance of shop/web is healthy: a check fails or the instance is"
                + " drained; 0 of 1 in rotation; for details, run: serf-handler why shop/web");
    reasons = Map.of("web2", Map.of("shop/web:80", "drained since yesterday"));
    assertThat(problems(web1, web2)).singleElement().returns(NOTE, Problem::severity);
    assertThat(problems(web2))
        .singleElement()
        .satisfies(problem(CRITICAL, SERVICE_DOWN, "web2"))
        .returns("shop/web", Problem::about)
        .returns("drained since yesterday; 0 of 1 in rotation", Problem::reason)
        .extracting(Problem::remedy)
        .asString()
        .endsWith(": serf-handler undrain shop/web");
    reasons = Map.of("web2", Map.of("shop/web:80", "check failed at noon: HTTP 500"));
    assertThat(problems(web1, web2))
        .singleElement()
        .satisfies(problem(WARNING, INSTANCE_UNHEALTHY, "web2"))
        .hasToString(
            "web2: shop/web is unhealthy: check failed at noon: HTTP 500; 1 of 2 in"
                + " rotation; for details, run: serf-handler why shop/web");
  }

  @Test
  void givesEqualErrorsOnceWithTheEarliestTime() {
    String[] down = {"svc=shop/web:80", "down=shop/web:80"};
    reasons =
        Map.of(
            "web1", Map.of("shop/web:80", "check failed at 2026-01-01T00:00:09Z: HTTP 500"),
            "web2", Map.of("shop/web:80", "check failed at 2026-01-01T00:00:05Z: HTTP 503"),
            "web3", Map.of("shop/web:80", "check failed at 2026-01-01T00:00:01Z: HTTP 500"));
    assertThat(problems(node(1, ALIVE, down), node(2, ALIVE, down), node(3, ALIVE, down)))
        .extracting(Problem::reason)
        .containsExactly(
            "web1, web3: check failed at 2026-01-01T00:00:01Z: HTTP 500;"
                + " web2: check failed at 2026-01-01T00:00:05Z: HTTP 503;"
                + " 3 of 3 stay in rotation (fail-open)");
  }

  /** Consumers fail open: they never remove the last instances of a service from rotation. */
  @Test
  void drainedInstancesThatFailOpenAreNoOutage() {
    Member web1 = node(1, ALIVE, "svc=shop/web:80", "down=shop/web:80");
    Member web2 = node(2, ALIVE, "svc=shop/web:80", "down=shop/web:80");
    Map<String, String> drained = Map.of("shop/web:80", "drained since yesterday");
    reasons = Map.of("web1", drained, "web2", drained);
    assertThat(problems(web1, web2))
        .singleElement()
        .satisfies(problem(WARNING, SERVICE_DRAINED, "web1", "web2"))
        .hasToString(
            "web1, web2: all instances of shop/web are drained, so they stay in rotation"
                + " (fail-open): web1, web2: drained since yesterday;"
                + " 2 of 2 in rotation; to end the drain, run on each drained node:"
                + " serf-handler undrain shop/web");
    assertThat(problems(web1, node(2, FAILED, "svc=shop/web:80"), node(3, ALIVE)))
        .first()
        .satisfies(problem(CRITICAL, SERVICE_DOWN, "web1", "web2"))
        .returns("shop/web", Problem::about)
        .extracting(Problem::reason)
        .asString()
        .startsWith("web2 failed;");
    reasons = Map.of("web1", drained, "web2", Map.of("shop/web:80", "returns after 2 successes"));
    assertThat(problems(web1, web2))
        .filteredOn(one -> !one.text().equals("drained: shop/web"))
        .singleElement()
        .satisfies(problem(CRITICAL, SERVICE_DOWN, "web1", "web2"))
        .asString()
        .contains("; 2 of 2 stay in rotation (fail-open);")
        .endsWith("for details, run: serf-handler why shop/web");
  }

  @Test
  void aStandbyIsNormalOnlyWhileAnInstanceIsActive() {
    String[] down = {"svc=shop/db:1", "down=shop/db:1", "starting=shop/db:1"};
    InstanceMetadata standby = InstanceMetadata.NONE.with(new CheckProfile(false, 3, true));
    Catalog pair = Catalog.of(List.of(node(1, ALIVE, down), node(2, ALIVE, "svc=shop/db:1")));
    reasons = Map.of("web1", Map.of("shop/db:1", "check failed at noon: not the leader"));
    assertThat(problems(pair))
        .singleElement()
        .satisfies(problem(WARNING, INSTANCE_UNHEALTHY, "web1"))
        .returns("shop/db", Problem::about);

    Node web1 = pair.nodes().get(0).with(one -> one.with(standby));
    assertThat(problems(pair.with(List.of(web1)))).isEmpty();

    Catalog none = Catalog.of(List.of(node(1, ALIVE, down), node(2, ALIVE, down)));
    assertThat(problems(none.with(List.of(web1))))
        .singleElement()
        .satisfies(problem(CRITICAL, SERVICE_DOWN, "web1", "web2"))
        .returns("shop/db", Problem::about)
        .extracting(Problem::reason)
        .asString()
        .contains("0 of 2 in rotation");
  }

  @Test
  void joinsNodesWithTheSameFault() {
    assertThat(problems(node(1, ALIVE, "svc=x"), node(2, ALIVE, "svc=x"), node(3, ALIVE)))
        .singleElement()
        .satisfies(problem(WARNING, TAG_INVALID, "web1", "web2"))
        .asString()
        .startsWith("web1, web2: a Serf tag is invalid: tag \"svc\"")
        .endsWith(
            // The remedy is a reload, because a tag set at run time would be lost.
            "then run: systemctl kill --kill-who=main -s HUP serf");
  }

  @Test
  void notesADrainAndChangesTheCodeAfterADay() {
    Member web1 = node(1, ALIVE, "svc=shop/web:80");
    Member web2 = node(2, ALIVE, "svc=shop/web:80,shop/db:1", "down=shop/web:80");
    Instant dayAgo = Instant.ofEpochMilli(NOW).minus(Duration.ofDays(1));
    reasons = Map.of("web2", Map.of("shop/web:80", "drained since " + dayAgo + ": by alice"));
    assertThat(problems(web1, web2))
        .singleElement()
        .returns(NOTE, Problem::severity)
        .returns("drained: shop/web", Problem::text)
        .returns("drained since " + dayAgo + ": by alice", Problem::reason);
    String reason = "drained since " + dayAgo.minusSeconds(1) + ": by alice";
    reasons = Map.of("web2", Map.of("shop/web:80", reason));
    assertThat(problems(web1, web2))
        .singleElement()
        .satisfies(problem(NOTE, DRAIN_FORGOTTEN, "web2"))
        .hasToString(
            "web2: drained for more than a day: shop/web: "
                + reason
                + "; if the drain is no longer needed, run on that node: serf-handler undrain"
                + " shop/web");
  }

  @Test
  void datesTheNoteFromTheStartOfTheDrain() {
    assertThat(startOfDrainNote("1970-01-01T00:10:00Z")).isEqualTo(600_000);
    assertThat(startOfDrainNote("noon")).isZero();
    assertThat(startOfDrainNote(Instant.MIN.toString())).isZero();
    assertThat(startOfDrainNote(Instant.MAX.toString())).isEqualTo(Long.MAX_VALUE);
  }

  private long startOfDrainNote(String time) {
    reasons = Map.of("web2", Map.of("shop/web:80", "drained since " + time));
    Member drained = node(2, ALIVE, "svc=shop/web:80", "down=shop/web:80");
    return problems(node(1, ALIVE, "svc=shop/web:80"), drained).get(0).since();
  }

  @Test
  void omitsTheServiceFromTheRemedyIfTheWholeNodeMayBeDrained() {
    assertThat(remedies("down=shop/web,shop/api"))
        .containsOnly("to end the drain, run on web1: serf-handler undrain");
    assertThat(remedies("down=shop/api")).singleElement().asString().endsWith("undrain shop/api");
  }

  private List<String> remedies(String down) {
    Catalog tags = Catalog.of(List.of(node(1, ALIVE, "svc=shop/web:80,shop/api:81", down)));
    Node node =
        tags.nodes().get(0).with(one -> one.withReason(one.down() ? "drained since noon" : ""));
    Snapshot snapshot = new Snapshot("web1", tags.with(List.of(node)), View.EMPTY, Map.of());
    ClusterProblems.Evidence evidence =
        new ClusterProblems.Evidence(DownReasons.NONE, KnownNodes.NONE, Map.of());
    return ClusterProblems.of(snapshot, evidence, 0).stream().map(Problem::remedy).toList();
  }

  /** An examination of the whole node for each service would not finish within the timeout. */
  @Tag("slow")
  @Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  @Test
  void reportsADrainedNodeWithAnyNumberOfServicesOnce() {
    Listing.Check drain = Listing.Check.ofNodeMaintenance("", "drained");
    Listing.Entry entry =
        new Listing.Entry("id", "", false, List.of(drain), JsonObject.EMPTY, ServiceMetadata.NONE);
    InstanceMetadata metadata = InstanceMetadata.NONE.with(new Listing(List.of(entry), false));
    List<ServiceRegistration> services = new ArrayList<>();
    for (int port = 1; port <= 40_000; port++) {
      services.add(
          new ServiceRegistration(
              "shop", "s" + port, port, 100, "tcp", null, true, false, metadata, "drained"));
    }
    Catalog members =
        Catalog.of(
            List.of(
                new Member(
                    "n1",
                    InetAddress.getLoopbackAddress(),
                    7946,
                    Map.of("products", "shop"),
                    MemberStatus.ALIVE)));
    Catalog catalog = members.with(List.of(members.nodes().get(0).withRecorded(services)));
    Snapshot snapshot =
        new Snapshot(
            "n1",
            catalog,
            catalog.view(ProductSubscription.of(List.of("shop"), List.of())),
            Map.of());

    List<Problem> found =
        ClusterProblems.of(
            snapshot, new ClusterProblems.Evidence(DownReasons.NONE, KnownNodes.NONE, Map.of()), 0);

    assertThat(found).map(Problem::code).containsExactly(ProblemCode.SERVICE_DOWN);
  }

  @Test
  void problemsThatChangeWithTimeHaveDeadlines() {
    Catalog all = drained(ALIVE, ALIVE);
    KnownNodes nodes = KnownNodes.NONE.next("web1", all, false, 1);
    assertChangesAfter(Duration.ofMinutes(15), drained(FAILED, ALIVE), nodes);
    assertChangesAfter(
        Duration.ofDays(1), withReason(all, "drained since 1970-01-01T00:00:01Z"), nodes);
    assertChangesAfter(Duration.ofSeconds(5), Catalog.of(List.of(node(1, ALIVE))), nodes);
    assertChangesAfter(
        Duration.ofSeconds(5),
        Catalog.of(List.of(node(1, ALIVE), node(2, ALIVE))),
        nodes.with(Map.of("web3", KnownNodes.Port.OPEN)));
  }

  private static void assertChangesAfter(Duration time, Catalog catalog, KnownNodes before) {
    ClusterProblems.Evidence facts =
        new ClusterProblems.Evidence(
            DownReasons.NONE, before.next("web1", catalog, true, 1000), Map.of());
    Snapshot seen = new Snapshot("web1", catalog, View.EMPTY, Map.of());
    AtomicLong millis = new AtomicLong(1000 + time.toMillis() - 1);
    ObservedTask<List<Problem>> task =
        new ObservedTask<>(() -> ClusterProblems.of(seen, facts, millis.get()));
    List<Problem> early = task.get();
    millis.addAndGet(2);
    assertThat(task.after(Duration.ofMillis(2))).isNotEqualTo(early);
    task.after(Duration.ofSeconds(29));
    assertThat(task.runs()).isEqualTo(2);
  }

  @Test
  void namesTheNodesWhoseInstancesAreRetained() {
    Catalog catalog =
        Catalog.of(
            List.of(
                node(1, ALIVE),
                node(3, ALIVE),
                node(2, FAILED, "svc=shop/web:80"),
                node(10, FAILED, "svc=shop/web:80")));
    List<RetainedInstance> retained =
        catalog.nodes().stream()
            .flatMap(node -> node.services().stream().map(node::instance))
            .map(instance -> new RetainedInstance("shop", "web", instance, Instant.EPOCH))
            .toList();
    view = new View(new TreeMap<>(), retained);

    assertThat(problems(catalog))
        .filteredOn(one -> one.code() == ProblemCode.GUARD_ACTIVE)
        .singleElement()
        .asString()
        .contains("keeps those on web2, web10 until");
  }
}
