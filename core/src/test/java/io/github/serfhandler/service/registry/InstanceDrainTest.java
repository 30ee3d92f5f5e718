package io.github.serfhandler.service.registry;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.SharedInstance;
import io.github.serfhandler.cluster.status.NamedInstance;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.NotAllowedException;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.definition.RegistrationBody;
import io.github.serfhandler.service.tags.ServiceTags;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests that each container and service ID has its own drain and its own health. */
class InstanceDrainTest {
  private final Registries registries = new Registries();
  private final LocalServices services = new LocalServices(Scheduler.SYSTEM);
  private final Registrar registrar = services.registrar();
  private final ServiceTags tags = new ServiceTags(Map.of("products", "shop"));
  private ServiceRecordFixture told;

  @BeforeEach
  void start(@TempDir Path folder) {
    registries.open(services, new FileStore(Clock.systemUTC(), notice -> {}), folder);
    services.onChange(() -> {}, () -> {});
    told = new ServiceRecordFixture(services, folder);
    services.adopt(tags);
  }

  @AfterEach
  void stop() {
    told.close();
  }

  private static LocalService service(String id, String name, int port) {
    String json =
        "{'ID': '%s', 'Name': '%s', 'Port': %d, 'Tags': ['%s'], 'Check': {'TTL': '1h', 'Status': 'passing'}}"
            .formatted(id, name, port, id.endsWith(":udp") ? "udp" : "v1");
    return RegistrationBody.of(json.replace('\'', '"').getBytes(UTF_8)).service("", null);
  }

  private void run(String id, String name, int port) {
    assertThat(registrar.registerContainer(service(id, name, port), /* ownsPort= */ false))
        .isTrue();
  }

  private DrainRequest.Outcome drain(String name) {
    return services
        .drainer()
        .apply(
            new DrainRequest(
                name, /* inUse= */ false, "", /* keepsReason= */ false, /* mustExist= */ true));
  }

  private DrainRequest.Outcome undrain(String name) {
    return services
        .drainer()
        .apply(
            new DrainRequest(
                name, /* inUse= */ true, "", /* keepsReason= */ false, /* mustExist= */ true));
  }

  private List<String> drained() {
    return services.services().stream()
        .filter(ServiceState::drained)
        .map(one -> one.service().id())
        .toList();
  }

  private ServiceRegistration announced() {
    ServiceTags unused = services.next(tags);
    return told.all().get(0);
  }

  @Test
  void aContainerMeansAllItsServicesAndAnIdMeansOne() {
    run("n1:a:80", "web", 1080);
    run("n1:a:81", "admin", 1081);
    run("n1:ab:80", "web", 2080);
    assertThat(drain("a").awaited()).containsExactly("shop/web:1080", "shop/admin:1081");
    assertThat(undrain("n1:a:81").changed()).containsExactly("n1:a:81");
    assertThat(drained()).containsExactly("n1:a:80");
  }

  @Test
  void aServiceTakesPrecedenceOverAContainerAndAContainerOverAnId() {
    run("n1:web:80", "web", 1080);
    run("n1:b:80", "web", 2080);
    registrar.register(service("b", "other", 9), Owner.ANYBODY);
    assertThat(drain("b").changed()).containsExactly("n1:b:80");
    assertThat(drain("web").service()).isEqualTo("shop/web");
    assertThatThrownBy(() -> undrain("b")).hasMessageContaining("undrain shop/web");
    assertThat(drained()).hasSize(2);
  }

  @ParameterizedTest
  @CsvSource({"a, 1", "worker, 2"})
  void aRestartOfAWorkerLeavesTheOthersAlone(String name, int count) {
    run("n1:a:0", "worker", 0);
    run("n1:b:0", "worker", 0);
    assertThat(drain(name).awaited()).hasSize(count - 1);
    assertThat(registrar.deregisterContainer("n1:a:0")).isTrue();
    assertThat(drained()).hasSize(count - 1);
    run("n1:a:0", "worker", 0);
    assertThat(drained()).hasSize(count).contains("n1:a:0");
    assertThat(NamedInstance.of("n1", announced()))
        .filteredOn(one -> one.describe().contains(" is drained since "))
        .hasSize(count);
  }

  @Test
  void notesALastingWarningWhileTheInstanceIsInRotation() {
    registrar.register(service("a", "web", 80), Owner.TRUSTED);
    assertThat(registrar.report("service:a", HealthStatus.WARNING, "secret", Owner.TRUSTED))
        .isTrue();
    Instant since = services.checks().get(0).since();
    assertThat(ServiceMonitor.warningNote(services, since.plusSeconds(29))).isEmpty();
    assertThat(ServiceMonitor.warningNote(services, since.plusSeconds(31)).orElseThrow())
        .matches(Problem::isNote)
        .asString()
        .contains("stays in rotation", "service:a of shop/web:80", "report the status critical")
        .doesNotContain("secret");
    assertThat(drain("a").changed()).containsExactly("a");
    assertThat(ServiceMonitor.warningNote(services, since.plusSeconds(31))).isEmpty();
  }

  @Test
  void notesANodeCheckThatNoServiceWouldShow() {
    registrar.addCheck("", service("disk", "unused", 1).checks().get(0), Owner.TRUSTED);
    assertThat(nodeCheckNote(HealthStatus.PASSING, 31)).isEmpty();
    assertThat(nodeCheckNote(HealthStatus.CRITICAL, 31)).contains("service:disk (critical)");

    registrar.register(service("a", "web", 80), Owner.TRUSTED);
    assertThat(nodeCheckNote(HealthStatus.CRITICAL, 31)).as("the service shows it").isEmpty();
    assertThat(nodeCheckNote(HealthStatus.WARNING, 29)).isEmpty();
    assertThat(nodeCheckNote(HealthStatus.WARNING, 31))
        .contains("a check of the node does not pass", "service:disk (warning)")
        .doesNotContain("secret");
  }

  /** Reports a status for the node's check, and returns the note after so many seconds. */
  private String nodeCheckNote(HealthStatus status, int seconds) {
    assertThat(registrar.report("service:disk", status, "secret", Owner.TRUSTED)).isTrue();
    Instant now = services.nodeChecks().get(0).since().plusSeconds(seconds);
    return ServiceMonitor.nodeCheckNote(services, now).map(Problem::toString).orElse("");
  }

  @Test
  void bothProtocolsStayDrainedAtNewPorts() {
    run("n1:a:53", "dns", 53);
    run("n1:a:53:udp", "dns", 53);
    assertThat(drain("a").changed()).hasSize(2);
    registrar.deregisterContainers();
    run("n1:a:53", "dns", 54);
    run("n1:a:53:udp", "dns", 55);
    assertThat(drained()).hasSize(2);
  }

  @Test
  void onlyTheOperatorEndsTheDrainOfAStoppedContainer() {
    run("n1:a:80", "web", 1080);
    assertThat(drain("a").changed()).hasSize(1);
    registrar.deregisterContainers();
    registrar.register(service("n1:a:80", "mine", 9), Owner.ANYBODY);
    assertThatThrownBy(() -> services.drainer().setMaintenance("n1:a:80", false, "", Owner.ANYBODY))
        .isInstanceOf(NotAllowedException.class);
    assertThat(registrar.deregister("n1:a:80", Owner.ANYBODY)).isTrue();
    registrar.register(service("n1:a:80", "mine", 9), Owner.ANYBODY);
    registrar.register(service("successor", "mine", 9), Owner.ANYBODY);
    assertThat(undrain("a").changed()).containsExactly("n1:a:80");
    run("n1:a:80", "web", 2080);
    assertThat(drained()).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"root", "twin"})
  void workersOfDifferentOwnersHaveTheirOwnHealth(String failing) {
    registrar.register(service("root", "worker", 0), Owner.TRUSTED);
    registrar.register(service("twin", "worker", 0), new Owner(false, "alice"));
    assertThat(registrar.report("service:" + failing, HealthStatus.CRITICAL, "", Owner.TRUSTED))
        .isTrue();
    ServiceRegistration instance = announced();
    assertThat(instance.down()).isFalse();
    assertThat(instance.metadata().listing().entries())
        .filteredOn(one -> SharedInstance.isExcluded(instance, one))
        .map(one -> one.id())
        .containsExactly(failing);
  }

  @Test
  void aServiceOfAnotherProductNeedsNoProductIfItIsUnambiguous() {
    services.adopt(
        new ServiceTags(
            Map.of("products", "shop", "svc", "shop/db:1,blog/db:2,blog/web:3,a/x:4,b/x:5")));
    assertThat(drain("db").service()).isEqualTo("shop/db");
    assertThat(drain("web").changed()).containsExactly("blog/web:3");
    assertThat(undrain("web").changed()).containsExactly("blog/web:3");
    assertThatThrownBy(() -> drain("x")).hasMessageContaining("has no service");
  }

  @ParameterizedTest
  @CsvSource({"1080, 2080", "0, 0"})
  void aNodeDrainKeepsTheReasonOfAnId(int port, int otherPort) {
    run("n1:a:0", "web", port);
    run("n1:b:0", "web", otherPort);
    services.drainer().setMaintenance("n1:a:0", true, "leak", Owner.OPERATOR);
    services.drainer().drain(LocalServices.ALL, "kernel", Owner.OPERATOR);
    assertThat(services.services())
        .map(one -> one.unmaskedReason().detail())
        .containsExactly("leak", "kernel");
    ServiceRegistration first = announced();
    assertThat(
            (port == 0 ? NamedInstance.of("n1", first).get(0).reason() : first.decodedReason())
                .detail())
        .isEqualTo("leak");
  }
}
