package io.github.serfhandler.docker;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.docker.ContainerServices.Host;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.check.CheckSpec;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.registry.LocalServices;
import io.github.serfhandler.service.registry.Registrar;
import io.github.serfhandler.service.registry.ServiceState;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.util.Addresses;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Registers containers beside each other and beside applications. No check runs. */
class ContainerRegistryTest {
  private static final Host HOST =
      new Host(
          "n", requireNonNull(Addresses.parse("192.0.2.1")), Set.of("shop"), /* hasPeers= */ true);

  @TempDir Path folder;
  private final LocalServices services = new LocalServices(Scheduler.SYSTEM);
  private final Registrar registrar = services.registrar();
  private ContainerRuns runs;
  private ContainerRegistry registry;

  @BeforeEach
  void load() {
    services.adopt(new ServiceTags(Map.of("products", "shop")));
    runs = new ContainerRuns(Scheduler.SYSTEM, ContainerRunsTest.file(folder));
    registry = new ContainerRegistry(registrar, runs);
  }

  private void reload() {
    runs.save();
    load();
  }

  private void run(TestContainer container) {
    run(container.name, container);
  }

  private void run(String id, TestContainer test) {
    Container container = Container.parse(JsonValue.parse(test.json()));
    runs.inspected(id, container);
    registry.update(id, container, ContainerServices.of(container, container.network(), HOST));
  }

  private static TestContainer web(String name, int port) {
    return new TestContainer(name, "SERVICE_NAME=web").port("80/tcp", ":" + port);
  }

  private static TestContainer onHost(String name) {
    return new TestContainer(name, "SERVICE_80_NAME=web").mode("host");
  }

  /** Returns a container that needs about 4 KiB for each port. */
  private static TestContainer withPorts(String name, int ports) {
    TestContainer container =
        new TestContainer(name, "SERVICE_NAME=" + name, "SERVICE_A=" + "x".repeat(3800));
    for (int port = 1; port <= ports; port++) {
      container.port(port + "/tcp");
    }
    return container.mode("host");
  }

  private static LocalService application(int port, List<String> tags, List<CheckSpec> checks) {
    return new LocalService("app" + port, "shop", "web", port, null, tags, Map.of(), checks, false);
  }

  private void registerApplications(int count) {
    for (int port = 1; port <= count; port++) {
      registrar.register(application(port, List.of("x".repeat(3900)), List.of()), Owner.ANYBODY);
    }
  }

  private List<String> drained() {
    return services.services().stream()
        .filter(ServiceState::drained)
        .map(one -> one.service().id())
        .toList();
  }

  @Test
  void containersShareAPortAndItsDrain() {
    run(onHost("blue"));
    run(onHost("green"));
    services.drainer().drain("shop/web:80", "", Owner.OPERATOR);
    assertThat(drained()).containsExactlyInAnyOrder("n:blue:80", "n:green:80");
    registry.remove("green");
    assertThat(drained()).containsExactly("n:blue:80");
    registry.remove("blue");
    run(onHost("green"));
    assertThat(drained()).containsExactly("n:green:80");
  }

  @Test
  void theDrainOfOneContainerDoesNotSpreadToASharedPort() {
    run(onHost("blue"));
    run(onHost("green"));
    services.drainer().setMaintenance("n:blue:80", true, "", Owner.TRUSTED);
    registry.remove("blue");
    run(onHost("blue"));
    assertThat(drained()).containsExactly("n:blue:80");
  }

  @ParameterizedTest
  @CsvSource({"1, false", "2, false", "1, true", "2, true"})
  void aDrainStaysWithItsContainerWhenTheEngineSwapsPorts(int number, boolean isReloaded) {
    run(web("web1", 1));
    run(web("web2", 2));
    services.drainer().drain("shop/web:" + number, "", Owner.OPERATOR);
    if (isReloaded) {
      reload();
    }
    run(web("web1", 2).restart());
    run(web("web2", 1).restart());
    assertThat(registrar.containerServices()).hasSize(2);
    assertThat(drained()).containsExactly("n:web" + number + ":80");
    services.drainer().undrain("shop/web:" + (3 - number));
    assertThat(drained()).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"false", "true"})
  void aDrainSurvivesARename(boolean isReloaded) {
    run("id", web("old", 1));
    services.drainer().drain("shop/web:1", "", Owner.OPERATOR);
    if (isReloaded) {
      reload();
    }
    run("id", web("new", 1));
    registry.removeStale(List.of());
    assertThat(drained()).containsExactly("n:new:80");
  }

  @Test
  void aContainerAndAnApplicationAtItsAddressDoNotReplaceEachOther() {
    run(web("web", 1));
    LocalService same = application(1, List.of(), services.services().get(0).service().checks());
    assertThatThrownBy(() -> registrar.register(same, Owner.ANYBODY))
        .hasMessageContaining("a container has that ID or address");
    registrar.register(same, Owner.TRUSTED);
    assertThat(services.size()).isEqualTo(2);
    run(web("web", 1).restart());
    assertThat(services.size()).isEqualTo(2);
  }

  @Test
  void keepsACheckThatWasAddedThroughTheApi() {
    run(web("other", 2));
    CheckSpec check = services.checks().get(0).check();
    registry.remove("other");
    run(web("web", 1));
    registrar.addCheck("n:web:80", check, Owner.TRUSTED);
    run(web("web", 1));
    assertThat(services.checks()).hasSize(2);
  }

  @Test
  @Tag("slow")
  void largeContainersLeaveSpaceForOrdinaryOnesAndForApplications() {
    for (int i = 1; i <= 5; i++) {
      run(withPorts("large" + i, 30));
    }
    assertThat(registry.problems()).map(Problem::about).containsExactly("large5");
    run(withPorts("small", 1));
    assertThat(registrar.containerServices()).hasSize(121).contains("n:small:1");
    for (int i = 1; i <= 50; i++) {
      run(withPorts("small" + i, 3));
    }
    int before = services.size();
    registerApplications(50);
    run(withPorts("large1", 30));
    assertThat(services.size()).isEqualTo(before + 50);
  }

  @Test
  @Tag("slow")
  void containersEvictOnlyFromAUserWithALargerShare() {
    assertThatThrownBy(() -> registerApplications(300)).hasMessageContaining("the limit is");
    for (int i = 1; i <= 150; i++) {
      run(withPorts("c" + i, 1));
    }
    int containers = registrar.containerServices().size();
    assertThat(containers).isBetween(100, 135);
    assertThat(services.size() - containers).isGreaterThan(120);
    assertThat(registry.problems()).hasSize(150 - containers);
  }
}
