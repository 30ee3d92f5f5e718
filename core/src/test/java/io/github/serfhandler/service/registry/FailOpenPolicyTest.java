package io.github.serfhandler.service.registry;

import static io.github.serfhandler.service.check.HealthStatus.CRITICAL;
import static io.github.serfhandler.service.check.HealthStatus.PASSING;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.CheckProfile;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.check.CheckResult;
import io.github.serfhandler.service.check.CheckSpec;
import io.github.serfhandler.service.check.CheckTracker;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.definition.RegistrationBody;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.testkit.ManualClock;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The node n1 runs the services under test; n2 has another instance of the same service. */
class FailOpenPolicyTest {
  private static final String ENDPOINT = "shop/db:5432";
  private static final Map<String, String> HEALTHY = Map.of("svc", ENDPOINT);
  private static final Map<String, String> FAILING = Map.of("svc", ENDPOINT, "down", ENDPOINT);
  private static final Map<String, String> ACTIVE_STANDBY =
      Map.of(ServiceMetadata.ACTIVE_STANDBY, "true");

  private final ManualClock clock = ManualClock.create();
  private final Instant start = clock.instant();

  private final Registries registries = new Registries();

  @TempDir private Path folder;
  private LocalServices services;
  private ServiceRecordFixture told;
  private ServiceTags tags = new ServiceTags(Map.of("products", "shop"));
  private CheckResult result = CheckResult.of(PASSING, "");

  @BeforeEach
  void open() {
    services =
        new LocalServices(
            new Scheduler(clock, () -> Duration.between(start, clock.instant()).toNanos()));
    registries.open(services, new FileStore(clock, notice -> {}), folder);
    services.onChange(() -> {}, () -> {});
    told = new ServiceRecordFixture(services, folder);
  }

  @AfterEach
  void close() {
    told.close();
  }

  private static CheckSpec check(String json) {
    return new RegistrationBody(JsonValue.parse(json.replace('\'', '"')).asObject()).check("c", "");
  }

  private static CheckSpec tcp(int interval) {
    return check("{'TCP': 'db:5432', 'Interval': '" + interval + "s'}");
  }

  private void define(Map<String, String> meta, CheckSpec check) {
    services.configure(
        List.of(
            LocalService.configured("shop", "db", 5432, null, List.of(), meta, List.of(check))));
    services.adopt(tags);
    step();
  }

  private static Member member(String name, Map<String, String> tags, MemberStatus status) {
    return new Member(name, InetAddress.getLoopbackAddress(), 7946, tags, status);
  }

  /** Makes n1 see n2 with the given tags and status, and with a service record. */
  private void peer(Map<String, String> peerTags, MemberStatus status, int detectionSeconds) {
    Catalog catalog = Catalog.of(List.of(member("n2", peerTags, status)));
    Node node = catalog.nodes().get(0);
    InstanceMetadata metadata =
        InstanceMetadata.NONE.with(new CheckProfile(false, detectionSeconds, false));
    Node recorded = node.withRecorded(List.of(node.services().get(0).with(metadata)));
    boolean unused = services.checkLoop().updateCluster("n1", catalog.with(List.of(recorded)));
  }

  private void peer(Map<String, String> peerTags) {
    peer(peerTags, MemberStatus.ALIVE, 0);
  }

  /** Runs the checks that are due and sets the tags, as {@code ServiceMonitor} does. */
  private void step() {
    for (List<CheckTracker> due = services.checkLoop().start();
        !due.isEmpty();
        due = services.checkLoop().start()) {
      due.forEach(check -> services.checkLoop().finish(check, result));
    }
    tags = services.next(tags);
    services.adopt(tags);
  }

  private void run(int seconds) {
    for (int i = 0; i < seconds; i++) {
      clock.advance(Duration.ofSeconds(1));
      step();
    }
  }

  /** Makes the check return the given status until the instance is announced accordingly. */
  private void become(HealthStatus status) {
    result = CheckResult.of(status, "");
    for (int i = 0; i < 100 && own().down() != (status == CRITICAL); i++) {
      run(1);
    }
    assertThat(own().down()).isEqualTo(status == CRITICAL);
  }

  private ServiceRegistration own() {
    return told.all().get(0);
  }

  /**
   * Returns the nodes in rotation once n2 fails too, as seen by a consumer that has no history. The
   * service record and the tags must give the same result.
   */
  private List<String> inRotationWhenAllFail() {
    Catalog catalog =
        Catalog.of(
            List.of(
                member("n1", tags.all(), MemberStatus.ALIVE),
                member("n2", FAILING, MemberStatus.ALIVE)));
    Node recorded = catalog.nodes().get(0).withRecorded(told.all());
    assertThat(inRotation(catalog.with(List.of(recorded)))).isEqualTo(inRotation(catalog));
    return inRotation(catalog);
  }

  private static List<String> inRotation(Catalog catalog) {
    return catalog
        .view(ProductSubscription.of(List.of("shop"), List.of()))
        .instances("shop", "db")
        .stream()
        .map(Instance::node)
        .toList();
  }

  @ParameterizedTest
  @CsvSource({"1, 3, 3", "10, 30, 41", "10, 0, 41", "10, 3, 41", "1, 30, 30"})
  void excludesAnInstanceAtTheEndOfTheGracePeriod(int interval, int peerDetection, int grace) {
    peer(HEALTHY, MemberStatus.ALIVE, peerDetection);
    define(Map.of(), tcp(interval));
    become(CRITICAL);
    run(grace - 1);
    assertThat(inRotationWhenAllFail()).containsExactly("n1", "n2");
    run(1);
    assertThat(inRotationWhenAllFail()).isEmpty();
  }

  private void registerWithoutChecks() {
    services.adopt(tags);
    services
        .registrar()
        .register(
            new LocalService("db", "shop", "db", 5432, null, List.of(), Map.of(), List.of(), false),
            Owner.TRUSTED);
    run(1);
  }

  private void add(CheckSpec check) {
    services.registrar().addCheck("db", check, Owner.TRUSTED);
  }

  private void restart() {
    close();
    open();
    services.adopt(tags);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "{'TTL': '5s', 'Status': 'critical'}",
        "{'TTL': '5s'}",
        "{'TCP': 'db:5432', 'Interval': '1s'}"
      })
  void anInstanceWhoseCheckFollowsItsRegistrationHasNotBeenHealthy(String json) {
    result = CheckResult.of(CRITICAL, "");
    for (int registration = 0; registration < 2; registration++) {
      registerWithoutChecks();
      add(check(json));
      run(60);
      assertThat(inRotationWhenAllFail()).isEmpty();
      restart();
      run(60);
      add(check(json));
      run(1);
      assertThat(inRotationWhenAllFail()).isEmpty();
    }
  }

  @Test
  void aRestartBeforeTheTagsShowTheCheckDoesNotMakeAnInstanceEligible() {
    registerWithoutChecks();
    add(check("{'TTL': '5s', 'Status': 'critical'}"));
    restart();
    run(1);
    assertThat(inRotationWhenAllFail()).isEmpty();
  }

  @Test
  void allChecksThatFollowARegistrationHaveToPass() {
    registerWithoutChecks();
    add(tcp(1));
    run(1);
    add(check("{'ID': 'second', 'TTL': '5s', 'Status': 'critical'}"));
    run(5);
    assertThat(inRotationWhenAllFail()).isEmpty();
  }

  @Test
  void anInstanceFailsOpenOnceItsSeparateCheckHasPassed() {
    CheckSpec ttl = check("{'TTL': '5s', 'Status': 'critical'}");
    registerWithoutChecks();
    add(ttl);
    run(1);
    assertThat(services.registrar().report("c", PASSING, "", Owner.TRUSTED)).isTrue();
    run(60);
    assertThat(own().down()).isTrue();
    assertThat(inRotationWhenAllFail()).containsExactly("n1", "n2");
    registerWithoutChecks();
    add(ttl);
    run(1);
    restart();
    run(1);
    assertThat(inRotationWhenAllFail()).containsExactly("n1", "n2");
  }

  @Test
  void aFaultyCheckThatIsAddedLaterFailsOpen() {
    registerWithoutChecks();
    run(30);
    add(tcp(1));
    become(CRITICAL);
    assertThat(inRotationWhenAllFail()).containsExactly("n1", "n2");
  }

  @Test
  void anExplicitFallHasAShorterGracePeriod() {
    peer(HEALTHY);
    define(Map.of(), check("{'TCP': 'db:5432', 'Interval': '10s', 'FailuresBeforeCritical': 3}"));
    become(CRITICAL);
    run(20);
    assertThat(inRotationWhenAllFail()).containsExactly("n1", "n2");
    run(1);
    assertThat(inRotationWhenAllFail()).isEmpty();
  }

  @Test
  void wakesTheMonitorAtTheEndOfTheGracePeriod() {
    peer(HEALTHY);
    define(Map.of(), tcp(10));
    assertThat(services.checkLoop().updateCluster("n1", Catalog.EMPTY))
        .as("nothing fails")
        .isFalse();
    become(CRITICAL);
    assertThat(services.checkLoop().updateCluster("n1", Catalog.EMPTY)).isTrue();
    peer(HEALTHY);
    run(40);
    assertThat(services.checkLoop().remaining()).isEqualTo(Duration.ofSeconds(1).toNanos());
  }

  @Test
  void instancesThatFailedTogetherStayInRotationForAsLongAsTheyFail() {
    peer(HEALTHY);
    define(Map.of(), tcp(10));
    become(CRITICAL);
    run(10);
    peer(FAILING);
    run(120);
    assertThat(inRotationWhenAllFail()).containsExactly("n1", "n2");
  }

  /** Lets n1 see both instances down, so that both are in rotation through fail-open. */
  private void failOpen() {
    Member self = member("n1", FAILING, MemberStatus.ALIVE);
    Member other = member("n2", FAILING, MemberStatus.ALIVE);
    boolean unused = services.checkLoop().updateCluster("n1", Catalog.of(List.of(self, other)));
    run(30);
  }

  @Test
  void aSharedOutageEndsOnlyWhenAnotherInstanceStaysHealthy() {
    define(Map.of(), tcp(1));
    become(CRITICAL);
    for (int recovery = 0; recovery < 2; recovery++) {
      failOpen();
      peer(HEALTHY);
      run(120);
      assertThat(inRotationWhenAllFail()).containsExactly("n1", "n2");
    }
    run(1);
    assertThat(inRotationWhenAllFail()).isEmpty();
  }

  @Test
  void ofSeveralIdsAtOnePortTheOneThatFailedLastDecides() {
    peer(HEALTHY);
    for (String role : List.of("primary", "replica")) {
      String body =
          "{'ID': '%1$s', 'Name': 'db', 'Port': 5432, 'Tags': ['%1$s'], 'Check': {'TTL': '10m'}}";
      byte[] json = body.formatted(role).replace('\'', '"').getBytes(StandardCharsets.UTF_8);
      services.registrar().register(RegistrationBody.of(json).service("shop", null), Owner.TRUSTED);
    }
    report("primary", PASSING, PASSING, CRITICAL, CRITICAL);
    report("replica", PASSING, PASSING, PASSING, PASSING, PASSING, PASSING, CRITICAL);
    assertThat(inRotationWhenAllFail()).containsExactly("n1", "n2");
    run(10);
    assertThat(inRotationWhenAllFail()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void excludesAnInstanceOnlyIfASuccessorHasRegisteredSinceItsFailure(boolean isSuccessor) {
    peer(FAILING);
    registerAt(5001);
    report("5001", PASSING);
    if (isSuccessor) {
      report("5001", CRITICAL);
    }
    registerAt(5002);
    report("5001", CRITICAL);
    report("5002", PASSING, CRITICAL);

    assertThat(inRotationWhenAllFail())
        .isEqualTo(isSuccessor ? List.of("n1", "n2") : List.of("n1", "n1", "n2"));
  }

  private void registerAt(int port) {
    String body = "{'ID': '%1$d', 'Name': 'db', 'Port': %1$d, 'Check': {'TTL': '10m'}}";
    byte[] json = body.formatted(port).replace('\'', '"').getBytes(StandardCharsets.UTF_8);
    services.registrar().register(RegistrationBody.of(json).service("shop", null), Owner.TRUSTED);
  }

  /** Reports the results of a TTL check, one every two seconds. */
  private void report(String id, HealthStatus... results) {
    for (HealthStatus status : results) {
      assertThat(services.registrar().report("service:" + id, status, "", Owner.OPERATOR)).isTrue();
      step();
      run(2);
    }
  }

  @Test
  void aLaterPromotionExcludesTheFormerLeader() {
    peer(FAILING);
    define(Map.of(), tcp(1));
    become(CRITICAL);
    run(30);
    peer(HEALTHY);
    step();
    assertThat(inRotationWhenAllFail()).isEmpty();
  }

  @ParameterizedTest
  @EnumSource(names = {"FAILED", "LEFT"})
  void staysExcludedWhenTheNodeOfTheLeaderIsGone(MemberStatus status) {
    peer(HEALTHY);
    define(Map.of(), tcp(1));
    become(CRITICAL);
    run(3);
    peer(HEALTHY, status, 0);
    run(30);
    assertThat(inRotationWhenAllFail()).isEmpty();
  }

  @ParameterizedTest
  @EnumSource(names = {"FAILED", "LEFT"})
  void anInstanceOnAnUnavailableNodeIsNotHealthy(MemberStatus status) {
    peer(HEALTHY, status, 0);
    define(Map.of(), tcp(1));
    become(CRITICAL);
    run(30);
    assertThat(inRotationWhenAllFail()).containsExactly("n1", "n2");
  }

  @Test
  void waitsLongerForAnInstanceThatOnlyTheTagsDescribe() {
    boolean unused =
        services
            .checkLoop()
            .updateCluster("n1", Catalog.of(List.of(member("n2", HEALTHY, MemberStatus.ALIVE))));
    define(Map.of(), tcp(1));
    become(CRITICAL);
    run(12);
    assertThat(inRotationWhenAllFail()).containsExactly("n1", "n2");
    run(1);
    assertThat(inRotationWhenAllFail()).isEmpty();
  }

  @Test
  void anOutdatedViewOfTheInstanceItselfIsNoEvidence() {
    boolean unused =
        services
            .checkLoop()
            .updateCluster("n1", Catalog.of(List.of(member("n1", HEALTHY, MemberStatus.ALIVE))));
    define(Map.of(), tcp(1));
    become(CRITICAL);
    run(30);
    assertThat(inRotationWhenAllFail()).containsExactly("n1", "n2");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void staysExcludedAfterARestart(boolean hasLostTags) {
    peer(HEALTHY);
    define(Map.of(), tcp(1));
    become(CRITICAL);
    run(3);
    close();
    tags = hasLostTags ? new ServiceTags(Map.of("products", "shop")) : tags;
    open();
    peer(FAILING);
    define(Map.of(), tcp(1));
    run(5);
    assertThat(inRotationWhenAllFail()).isEmpty();
  }

  @Test
  void isEligibleAgainAfterItWasBackInRotation() {
    peer(HEALTHY);
    define(Map.of(), tcp(1));
    become(CRITICAL);
    run(3);
    become(PASSING);
    peer(FAILING);
    become(CRITICAL);
    run(30);
    assertThat(inRotationWhenAllFail()).containsExactly("n1", "n2");
  }

  @Test
  void aDrainedInstanceIsExcludedOnlyIfItsCheckFails() {
    peer(HEALTHY);
    define(Map.of(), tcp(1));
    services.drainer().drain(ENDPOINT, "", Owner.OPERATOR);
    run(30);
    assertThat(inRotationWhenAllFail()).containsExactly("n1", "n2");
    result = CheckResult.of(CRITICAL, "");
    run(10);
    assertThat(inRotationWhenAllFail()).isEmpty();
  }

  @Test
  void theGracePeriodOfATtlCheckDependsOnItsReports() {
    peer(HEALTHY);
    define(Map.of(), check("{'TTL': '10m'}"));
    for (HealthStatus status : List.of(PASSING, PASSING, CRITICAL, CRITICAL)) {
      assertThat(services.registrar().report("service:" + ENDPOINT, status, "", Owner.OPERATOR))
          .isTrue();
      step();
      run(2);
    }
    assertThat(inRotationWhenAllFail()).containsExactly("n1", "n2");
    run(1);
    assertThat(inRotationWhenAllFail()).isEmpty();
  }

  @Test
  void anActiveStandbyServiceNeverFailsOpen() {
    peer(FAILING);
    define(ACTIVE_STANDBY, tcp(1));
    assertThat(own().isStandby()).isFalse();
    become(CRITICAL);
    assertThat(own().isStandby()).isTrue();
    assertThat(inRotationWhenAllFail()).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({
    "5432, true, true, true",
    "5433, true, true, false",
    "5432, false, true, false",
    "5432, true, false, false"
  })
  void theReplicasServiceIsAStandbyOnlyOnThePortOfAnActivePrimary(
      int port, String hasRoles, boolean isPrimaryUp, boolean isStandby) {
    result = CheckResult.of(CRITICAL, "");
    services.configure(
        List.of(
            LocalService.configured("shop", "db", 5432, null, List.of(), Map.of(), List.of(tcp(1))),
            LocalService.configured(
                "shop",
                "primary",
                port,
                null,
                List.of(),
                Map.of(ServiceMetadata.ACTIVE_STANDBY, hasRoles),
                isPrimaryUp ? List.of() : List.of(tcp(1)))));
    services.adopt(tags);
    run(5);
    assertThat(own().service()).isEqualTo("db");
    assertThat(own().isStandby()).isEqualTo(isStandby);
  }

  @Test
  void repeatedPromotionsDoNotDelayTheReplicasService() {
    services.configure(
        List.of(
            LocalService.configured("shop", "db", 5432, null, List.of(), Map.of(), List.of(tcp(1))),
            LocalService.configured(
                "shop", "primary", 5432, null, List.of(), ACTIVE_STANDBY, List.of())));
    services.adopt(tags);
    run(1);
    for (int i = 0; i < 3; i++) {
      become(CRITICAL);
      run(60);
      result = CheckResult.of(PASSING, "");
      run(CheckSpec.DEFAULT_RISE);
      assertThat(own().down()).isFalse();
    }
  }

  @Test
  void aDrainedInstanceIsNoStandby() {
    define(ACTIVE_STANDBY, tcp(1));
    services.drainer().drain(ENDPOINT, "", Owner.OPERATOR);
    step();
    assertThat(inRotationWhenAllFail()).isEmpty();
    result = CheckResult.of(CRITICAL, "");
    run(5);
    assertThat(own().isStandby()).isFalse();
    services.drainer().undrain(ENDPOINT);
    run(1);
    assertThat(own().isStandby()).isTrue();
  }

  @Test
  void anInstanceWhoseCheckCannotRunIsNoStandby() {
    result = CheckResult.problem("cannot start the program");
    define(ACTIVE_STANDBY, tcp(1));
    assertThat(own().down()).isTrue();
    assertThat(own().isStandby()).isFalse();
  }

  @Test
  void repeatedFailoversDoNotDelayTheActiveInstance() {
    define(ACTIVE_STANDBY, tcp(1));
    for (int i = 0; i < 3; i++) {
      become(CRITICAL);
      result = CheckResult.of(PASSING, "");
      run(CheckSpec.DEFAULT_RISE);
      assertThat(own().down()).isFalse();
    }
  }

  @Test
  void theHealthGateAcceptsAFailoverOnlyIfAnotherInstanceIsActive() {
    peer(FAILING);
    define(ACTIVE_STANDBY, tcp(1));
    HealthGate gate = HealthGate.ofCurrentState(services);
    gate.begin();
    become(CRITICAL);
    assertThat(gate.result(/* isUsed= */ true).reason()).contains(ENDPOINT + " is unhealthy");
    peer(HEALTHY);
    assertThat(gate.result(/* isUsed= */ true).reason()).isEmpty();
  }
}
