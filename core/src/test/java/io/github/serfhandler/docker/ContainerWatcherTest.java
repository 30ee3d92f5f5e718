package io.github.serfhandler.docker;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.docker.ContainerServices.Host;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.check.CheckState;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.registry.HealthGate;
import io.github.serfhandler.service.registry.LocalServices;
import io.github.serfhandler.service.registry.Registries;
import io.github.serfhandler.service.registry.ServiceState;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.util.Addresses;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Follows a fake engine. No check runs, so the containers' addresses are never contacted. */
class ContainerWatcherTest {
  private static final Duration NEVER = Duration.ofHours(1);
  private static final String OK = "HTTP/1.0 200 OK\r\n\r\n";

  private final Registries registries = new Registries();

  @TempDir Path folder;
  private FakeEngine engine;
  private LocalServices services;
  private @Nullable ContainerWatcher watcher;
  private Duration timeout = Duration.ofMinutes(1);
  private boolean areBridgesRouted;
  private boolean hasPeers = true;

  @BeforeEach
  void create() throws IOException {
    engine = new FakeEngine(folder.resolve("s"), 12, 41);
    services = openRegistry();
  }

  @AfterEach
  void stop() throws IOException {
    if (watcher != null) {
      watcher.close();
    }
    engine.close();
  }

  private LocalServices openRegistry() {
    LocalServices opened = new LocalServices(Scheduler.SYSTEM);
    registries.open(
        opened, new FileStore(Clock.systemUTC(), warning -> {}), folder.resolve("conf"));
    return opened;
  }

  private void watch(Duration listInterval) {
    watcher =
        new ContainerWatcher(
            Scheduler.SYSTEM,
            folder.resolve("s"),
            areBridgesRouted,
            services.registrar(),
            ContainerRunsTest.file(folder),
            listInterval,
            timeout);
    watcher.runOn(
        new Host("web1", requireNonNull(Addresses.parse("192.0.2.1")), Set.of("shop"), hasPeers));
  }

  /** Starts a watcher that lists the containers only once, and waits for these services. */
  private void follow(String... endpoints) {
    watch(NEVER);
    await().until(engine::hasStream);
    awaitServices(endpoints);
  }

  private TestContainer add(String name, int port) {
    TestContainer container =
        new TestContainer(name, "SERVICE_NAME=" + name).port("80/tcp", "0.0.0.0:" + port);
    engine.add(container);
    return container;
  }

  private void awaitServices(String... endpoints) {
    await()
        .untilAsserted(() ->
            assertThat(services.services())
                .map(state -> state.service().toString())
                .containsExactlyInAnyOrder(endpoints));
  }

  /** Includes the problems of the change that the loop is making. */
  private List<Problem> problems() {
    AtomicReference<List<Problem>> found = new AtomicReference<>(List.of());
    requireNonNull(watcher).await(() -> found.set(watcher.findProblems()));
    return found.get();
  }

  /** The clock stands still, so only an event makes the task read the problems again. */
  private void awaitProblem(String text) {
    AtomicReference<List<Problem>> found = new AtomicReference<>(List.of());
    Reactions reactions = new Reactions(() -> 0, () -> {});
    reactions.add(
        "problems", Duration.ZERO, watcher.problemChanges(), () -> found.set(watcher.problems()));
    await()
        .untilAsserted(() -> {
          long unused = reactions.run();
          assertThat(found.get())
              .singleElement()
              .satisfies(one -> assertThat(one.toString()).contains(text))
              .returns(ProblemCode.DOCKER_UNREACHABLE, Problem::code);
        });
  }

  @ParameterizedTest
  @CsvSource({"12, 41, 41", "44, 53, 44", "40, 55, 44", "24, 40, 40"})
  void negotiatesTheApiVersionAndOnlyReads(int oldest, int newest, int used) throws IOException {
    engine.close();
    engine = new FakeEngine(folder.resolve("s"), oldest, newest);
    add("web", 1);
    follow("web:1");
    assertThat(engine.requests).allMatch(line -> line.matches("GET /(_ping|v1\\." + used + "/).*"));
  }

  @Test
  void leavesRotationOnTheStopSignalOnly() throws IOException {
    TestContainer web = add("web", 1).stopSignal("SIGQUIT");
    follow("web:1");
    engine.event("kill", "web", "\"signal\": \"1\"");
    add("first", 2);
    engine.event("start", "first", "");
    awaitServices("web:1", "first:2");

    engine.event("kill", "web", "\"signal\": \"3\"");
    add("second", 3);
    engine.event("start", "second", "");
    awaitServices("first:2", "second:3");

    web.port("80/tcp", ":4").state("StartedAt", "\"later\"");
    engine.event("start", "web", "");
    awaitServices("web:4", "first:2", "second:3");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aStoppingContainerStaysDeregisteredAfterAReload(boolean isDuringReload) throws IOException {
    String kill =
        """
        {"Action": "kill", "Actor": {"ID": "web", "Attributes": {"signal": "15"}}}\
        """;
    add("web", 1);
    follow("web:1");
    if (isDuringReload) {
      engine.pastEvents = kill + "\n";
    } else {
      engine.line(kill);
      awaitServices();
    }
    requireNonNull(watcher).close();
    add("witness", 2); // Inspected after web.
    follow("witness:2");
  }

  @Test
  void deregistersAStoppingContainerWhileAnInspectionHangs() throws IOException {
    add("web", 1);
    follow("web:1");
    engine.replaced.put("/containers/slow/json", FakeEngine.HANG);
    engine.event("start", "slow", "");
    await().until(() -> engine.requests.stream().anyMatch(line -> line.contains("/slow/")));

    engine.event("kill", "web", "\"signal\": \"15\"");

    awaitServices();
    assertThat(problems()).as("the inspection has not timed out").isEmpty();
  }

  @Test
  void asksPodmanForNoPastEvents() {
    engine.replaced.put("/_ping", "HTTP/1.0 200 OK\nApi-Version: 1.41\nLibpod-Api-Version: 4\n\n");
    follow();
    assertThat(engine.requests).noneMatch(line -> line.contains("since"));
  }

  @Test
  void followsAPortThatChangesWithTheNetworks() throws IOException {
    TestContainer web = add("web", 1);
    follow("web:1");
    web.port("80/tcp", ":2");
    engine.line(
        """
        {"Type": "network", "Action": "connect", "Actor": {"ID": "n", "Attributes": {"container": "web"}}}\
        """);
    awaitServices("web:2");
  }

  @Test
  void aDrainOfOnePortFollowsTheContainerThroughARestart() throws IOException {
    services.adopt(new ServiceTags(Map.of("products", "shop")));
    TestContainer web = add("web", 1);
    follow("shop/web:1");
    services.drainer().drain("shop/web:1", "", Owner.OPERATOR);
    web.state("Running", "false");
    engine.event("die", "web", "");
    awaitServices();
    web.port("80/tcp", ":2").state("Running", "true");
    engine.event("start", "web", "");
    awaitServices("shop/web:2");
    assertThat(services.services()).allMatch(ServiceState::drained);
    services.drainer().undrain("shop/web:2");
    assertThat(services.services()).noneMatch(ServiceState::drained);
  }

  @Test
  void reportsACrashLoopUntilTheContainerIsRemoved() throws IOException {
    TestContainer web = add("web", 1).state("Restarting", "true").state("ExitCode", "3");
    add("witness", 2); // Inspected after web.
    follow("witness:2");
    assertThat(problems()).isEmpty();
    web.state("StartedAt", "\"later\"");
    engine.event("die", "web", "");
    await().until(() -> !problems().isEmpty());
    assertThat(problems().get(0).code()).isEqualTo(ProblemCode.CONTAINER_CRASHING);
    assertThat(problems().get(0).reason()).contains("status 3");
    engine.containers.remove("web");
    engine.event("destroy", "web", "");
    await().until(() -> problems().isEmpty());
  }

  @Test
  void removesAPausedOrRestartingContainer() throws IOException {
    TestContainer paused = add("paused", 1);
    TestContainer restarting = add("restarting", 2);
    follow("paused:1", "restarting:2");
    paused.state("Paused", "true");
    restarting.state("Restarting", "true");
    engine.event("pause", "paused", "");
    engine.event("die", "restarting", "");
    awaitServices();
  }

  @ParameterizedTest
  @ValueSource(strings = {"health_status: healthy", "health_status"}) // Docker and Podman.
  void appliesTheEnginesHealthStatus(String action) throws IOException {
    TestContainer web = add("web", 1).health("starting");
    follow("web:1");
    assertThat(health()).isEqualTo(HealthStatus.CRITICAL);
    web.health("healthy");
    engine.event(action, "web", "");
    await().until(() -> health() == HealthStatus.PASSING);
  }

  private HealthStatus health() {
    return services.checks().stream()
        .filter(check -> check.check().id().startsWith("docker:"))
        .map(CheckState::status)
        .findFirst()
        .orElseThrow();
  }

  @Test
  void noticesChangesWithoutEvents() {
    add("old", 1);
    watch(Duration.ofMillis(50));
    awaitServices("old:1");
    engine.containers.clear();
    add("new", 2);
    awaitServices("new:2");
  }

  @Test
  void inspectsAgainIfThePortsArePublishedLate() throws IOException {
    add("other", 2);
    follow("other:2");
    TestContainer web = add("web", 1).port("80/tcp");
    engine.event("start", "web", "");
    await().until(() -> !problems().isEmpty());
    web.port("80/tcp", ":1");
    awaitServices("web:1", "other:2");
    assertThat(problems()).isEmpty();
  }

  @Test
  void keepsServicesWhileTheEngineIsDownEvenThroughARestart() throws IOException {
    add("kept", 1);
    add("gone", 2);
    follow("kept:1", "gone:2");
    engine.close();
    awaitProblem("start Docker");
    requireNonNull(watcher).close();
    services = openRegistry();
    services.registrar().forgetOwners(/* hasUsers= */ false, /* hasToken= */ false);
    watch(NEVER);
    awaitProblem("start Docker");
    awaitServices("kept:1", "gone:2");

    // The engine becomes visible only once it has its containers.
    engine = new FakeEngine(folder.resolve("next"), 12, 41);
    add("kept", 1);
    add("new", 3);
    Files.createSymbolicLink(folder.resolve("s"), folder.resolve("next"));
    awaitServices("kept:1", "new:3");
    assertThat(problems()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {FakeEngine.HANG, OK + "{\"Name\": 1}", "HTTP/1.0 500 Error\r\n\r\n", "huge"})
  void aContainerThatCannotBeInspectedAffectsNoOther(String response) throws IOException {
    add("bad", 1);
    follow("bad:1");
    requireNonNull(watcher).close();
    services = openRegistry();
    timeout = Duration.ofSeconds(1);
    engine.replaced.put(
        "/containers/bad/json", response.equals("huge") ? OK + " ".repeat(3 << 20) : response);
    add("good", 2);
    watch(Duration.ofSeconds(1));
    awaitProblem("the container bad cannot be inspected");
    awaitServices("bad:1", "good:2");
  }

  @ParameterizedTest
  @CsvSource({
    "/_ping, 'SSH-2.0\n\n', not HTTP",
    "/_ping, 'HTTP/1.0 200 OK\n\n', no Docker API version",
    "/events, 'HTTP/1.0 403 Forbidden\n\n', status 403",
    "/containers/json, 'HTTP/1.0 200 OK\n\n{}', cannot list"
  })
  @Tag("slow")
  void reportsAndSurvivesAFaultyEngine(String path, String response, String text) {
    add("web", 1);
    engine.replaced.put(path, response);
    watch(NEVER);
    awaitProblem(text);
    engine.replaced.clear();
    awaitServices("web:1");
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3 << 20})
  @Tag("slow")
  void listsAgainAfterAnUnreadableEvent(int length) throws IOException {
    add("first", 1);
    follow("first:1");
    add("second", 2);
    engine.line("x".repeat(length));
    awaitServices("first:1", "second:2");
  }

  @Test
  void findsThePortsOfSharedAndRoutableNetworks() {
    engine.add(new TestContainer("vpn").port("80/tcp", ":1").port("81/tcp", ":2"));
    engine.add(new TestContainer("web", "SERVICE_80_NAME=web").mode("container:vpn"));
    engine.add(new TestContainer("lan", "SERVICE_NAME=lan").mode("macvlan").port("80/tcp"));
    follow("web:1", "lan:192.0.2.77:80");
  }

  @Test
  void usesTheAddressOnARoutedBridgeOnlyIfNoPortIsPublished() {
    areBridgesRouted = true;
    add("published", 1);
    engine.add(new TestContainer("web", "SERVICE_NAME=web").mode("bridge").port("80/tcp"));
    engine.add(new TestContainer("swarm", "SERVICE_NAME=swarm").mode("overlay").port("80/tcp"));
    follow("published:1", "web:192.0.2.77:80");
    await().until(() -> !problems().isEmpty());
    assertThat(problems()).singleElement().asString().contains("swarm", "is not published");
  }

  @ParameterizedTest
  @CsvSource({
    "1 2, '', 2, ''",
    "1, '', 1, ''",
    "1 2 5, '', 5, ''",
    "1 2 3, '', 3, 'back, proxy are equally suitable'",
    "1 2 3 5, proxy, 2, ''",
    "2 3, shop_front, 3, no usable address on the network \"shop_front\"",
    "2 3 6, front, 6, ''",
    "2 4, proxy, 2, ''",
    "1 2, a-db, 1, ''"
  })
  void choosesAmongTheNetworksOfAContainer(String ids, String label, int chosen, String problem) {
    areBridgesRouted = true;
    engine.network("1", "a-db", "bridge", ", \"Internal\": true");
    engine.network("2", "proxy", "bridge", "");
    engine.network("3", "back", "bridge", "");
    engine.network("4", "shop_proxy", "bridge", "");
    engine.network("5", "vlan", "macvlan", "");
    engine.network("6", "shop_front", "bridge", "");
    TestContainer web =
        new TestContainer(
                "web",
                "SERVICE_NAME=web",
                "com.docker.compose.project=shop",
                "com.docker.compose.service=web",
                "traefik.docker.network=" + label)
            .port("80/tcp");
    List.of(ids.split(" ")).forEach(id -> web.network(id, "192.0.2.1" + id));
    engine.add(web);

    follow("web:192.0.2.1" + chosen + ":80");

    assertThat(problems())
        .hasSize(problem.isEmpty() ? 0 : 1)
        .allMatch(one -> one.code() == ProblemCode.CONTAINER_LABEL_INVALID && !one.isNote())
        .allSatisfy(one -> assertThat(one.toString()).contains(problem, "traefik.docker.network"));
  }

  @ParameterizedTest
  @CsvSource({
    "47, '', true, 0",
    "48, '', true, 1",
    "52, nat, true, 1",
    "48, '', false, 0",
    "48, nat-unprotected, true, 0",
    "48, routed, true, 0"
  })
  void notesOncePerNetworkThatDockerBlocksOtherMachines(
      int version, String mode, boolean hasPeers, int notes) throws IOException {
    areBridgesRouted = true;
    this.hasPeers = hasPeers;
    engine.close();
    engine = new FakeEngine(folder.resolve("s"), 24, version);
    String option = "com.docker.network.bridge.gateway_mode_ipv4";
    engine.network(
        "1", "apps", "bridge", ", \"Options\": {\"%s\": \"%s\"}".formatted(option, mode));
    engine.add(new TestContainer("a", "SERVICE_NAME=a").port("7000/tcp").network("1", "192.0.2.7"));
    engine.add(new TestContainer("b", "SERVICE_NAME=b").port("7000/tcp").network("1", "192.0.2.8"));

    follow("a:192.0.2.7:7000", "b:192.0.2.8:7000");

    assertThat(problems())
        .hasSize(notes)
        .allMatch(one -> one.code() == ProblemCode.CONTAINER_UNREACHABLE && one.isNote())
        .allSatisfy(
            one -> assertThat(one.toString()).contains("apps", option + "=nat-unprotected"));
  }

  @Test
  void aCrashFailsARollingUpdateButAStopDoesNot() throws IOException {
    add("stopped", 1);
    add("crashed", 2);
    follow("stopped:1", "crashed:2");
    HealthGate gate = HealthGate.ofCurrentState(services);
    gate.begin();
    engine.containers.clear();
    engine.event("kill", "stopped", "\"signal\": \"15\"");
    engine.event("die", "stopped", "\"exitCode\": \"137\"");
    engine.event("die", "crashed", "\"exitCode\": \"3\"");
    awaitServices();
    assertThat(gate.result(/* isUsed= */ true).isFailure()).isTrue();
    assertThat(gate.result(/* isUsed= */ true).reason()).contains("crashed", "status 3");

    HealthGate next = HealthGate.ofCurrentState(services);
    next.begin();
    assertThat(next.result(/* isUsed= */ true).reason()).isEmpty();
  }

  @Test
  void aRollingUpdateWaitsForAStoppedContainer() throws IOException {
    services.adopt(new ServiceTags(Map.of("products", "shop")));
    // A UDP port has no check, so it is in rotation at once.
    engine.add(new TestContainer("web", "SERVICE_NAME=web").port("80/udp", "0.0.0.0:1"));
    follow("shop/web:1");
    HealthGate gate = HealthGate.ofCurrentState(services);
    gate.begin();
    engine.containers.clear();
    engine.event("die", "web", "\"exitCode\": \"0\"");
    awaitServices();
    assertThat(gate.result(/* isUsed= */ true).isFailure()).isFalse();
    assertThat(gate.result(/* isUsed= */ true).reason()).contains("0 of 1");
    engine.add(new TestContainer("web", "SERVICE_NAME=web").port("80/udp", "0.0.0.0:2"));
    engine.event("start", "web", "");
    awaitServices("shop/web:2");
    assertThat(gate.result(/* isUsed= */ true).reason()).isEmpty();
  }
}
