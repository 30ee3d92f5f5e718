package io.github.serfhandler.service.registry;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.service.check.CheckTracker;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.definition.ServiceDefinitions;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.testkit.ManualClock;
import io.github.serfhandler.util.Addresses;
import java.io.IOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DefinitionResolverTest {
  private final ManualClock clock = ManualClock.create();
  private final FileStore store = new FileStore(clock, notice -> {});
  private final Registries registries = new Registries();
  @TempDir private Path folder;
  private LocalServices services;
  private Set<String> closed = Set.of();
  private ServiceTags tags = new ServiceTags(Map.of("products", "shop"));

  @BeforeEach
  void start() {
    services = new LocalServices(new Scheduler(clock, System::nanoTime));
    registries.open(services, store, folder);
    define("db.test");
    services.onChange(() -> {}, () -> {});
    services.adopt(tags);
  }

  private void define(String host) {
    String text = "service { name = \"db\", port = 5432, address = \"%s\" }".formatted(host);
    ServiceDefinitions definitions = new ServiceDefinitions(List.of(), Map.of("db.hcl", text));
    assertThat(definitions.problems()).isEmpty();
    services.configure(definitions.services());
  }

  private DefinitionResolver resolveTo(String... addresses) {
    DefinitionResolver resolver =
        new DefinitionResolver(
            services,
            host -> {
              if (addresses.length == 0) {
                throw new UnknownHostException(host);
              }
              return Stream.of(addresses).map(Addresses::parse).toArray(InetAddress[]::new);
            },
            endpoint -> !closed.contains(Addresses.text(endpoint)),
            Runnable::run);
    assertThat(resolver.refresh(Addresses.parse("192.0.2.1"))).isLessThan(WorkerThread.NEVER);
    return resolver;
  }

  private List<String> announced() {
    tags = services.next(tags);
    services.adopt(tags);
    return tags.node().services().stream()
        .map(one -> one.addr() == null ? "node" : Addresses.text(one.addr()))
        .toList();
  }

  @Test
  void announcesAServiceOnceItsNameResolves() {
    resolveTo();
    resolveTo("0.0.0.0");
    assertThat(announced()).isEmpty();
    assertThat(services.warnings().unresolved()).containsExactly("shop/db at db.test");
    resolveTo("192.0.2.7");
    assertThat(announced()).containsExactly("192.0.2.7");
    assertThat(services.warnings().unresolved()).isEmpty();
  }

  @Test
  void followsTheNameButNotTheOrderOfItsAddresses() {
    resolveTo("192.0.2.7", "192.0.2.8");
    resolveTo("192.0.2.8", "192.0.2.7");
    assertThat(announced()).containsExactly("192.0.2.7");
    resolveTo("192.0.2.8");
    assertThat(announced()).containsExactly("192.0.2.8");
    resolveTo("127.0.1.1");
    assertThat(announced()).containsExactly("node");
  }

  @ParameterizedTest
  @CsvSource({"192.0.2.7, 192.0.2.7, 192.0.2.8", "192.0.2.1, node, node"})
  void leavesAnAddressThatAcceptsNoConnections(String first, String before, String afterRepair) {
    resolveTo(first, "192.0.2.8");
    assertThat(announced()).containsExactly(before);
    closed = Set.of(first + ":5432");
    resolveTo(first, "192.0.2.8");
    assertThat(announced()).containsExactly("192.0.2.8");
    closed = Set.of();
    resolveTo(first, "192.0.2.8");
    assertThat(announced()).containsExactly(afterRepair);
  }

  @Test
  void staysIfNoAddressAcceptsConnections() {
    resolveTo("192.0.2.8");
    closed = Set.of("192.0.2.7:5432", "192.0.2.8:5432");
    resolveTo("192.0.2.7", "192.0.2.8");
    assertThat(announced()).containsExactly("192.0.2.8");
  }

  @Test
  void aCheckOfTheHostNameGetsTheAnnouncedAddress() {
    String text =
        "service { name = \"db\", address = \"DB.test\", check { tcp = \"db.test:1\", interval = \"1s\" } }";
    services.configure(new ServiceDefinitions(List.of(), Map.of("db.hcl", text)).services());
    resolveTo("192.0.2.7", "192.0.2.8");
    CheckTracker check = services.checked().get(0).checks.all().iterator().next();
    assertThat(services.checkLoop().resolvedHosts(check))
        .isEqualTo(Map.of("db.test", Addresses.parse("192.0.2.7")));
  }

  @Test
  @Timeout(600)
  void aSlowNameDelaysNoOtherAndIsLookedUpOnce() throws InterruptedException {
    String text = "service { name = \"%1$s\", port = 80, address = \"%1$s.test\" }";
    services.configure(
        new ServiceDefinitions(
                List.of(), Map.of("a.hcl", text.formatted("a"), "b.hcl", text.formatted("b")))
            .services());
    CompletableFuture<InetAddress[]> slow = new CompletableFuture<>();
    Semaphore finished = new Semaphore(0);
    DefinitionResolver resolver =
        new DefinitionResolver(
            services,
            host ->
                host.equals("a.test")
                    ? slow.join()
                    : new InetAddress[] {Addresses.parse("192.0.2.8")},
            endpoint -> true,
            task ->
                new Thread(
                        () -> {
                          task.run();
                          finished.release();
                        })
                    .start());

    assertThat(resolver.refresh(null)).isPositive();
    assertThat(resolver.refresh(null)).isPositive();
    finished.acquire(3);
    assertThat(announced()).containsExactly("192.0.2.8");

    slow.complete(new InetAddress[] {Addresses.parse("192.0.2.7")});
    finished.acquire();
    assertThat(announced()).containsExactlyInAnyOrder("192.0.2.7", "192.0.2.8");
  }

  @Test
  void keepsTheLastAddressOfTheSameNameThroughAReloadAndARestart() throws IOException {
    resolveTo("192.0.2.7");
    define("db.test");
    assertThat(announced()).containsExactly("192.0.2.7");
    Path state = Files.createDirectories(folder.resolve(StateFile.FOLDER));
    Files.writeString(state.resolve(ServiceMonitor.STATUS_FILE), services.lastStatus());
    start();
    assertThat(resolveTo().stale()).containsExactly("db.test");
    assertThat(announced()).containsExactly("192.0.2.7");
    define("other.test");
    assertThat(announced()).isEmpty();
  }

  @Test
  void anUnresolvedDefinitionDoesNotHideARegistrationOnItsPort() {
    services
        .registrar()
        .register(
            new LocalService("local", "", "db", 5432, null, List.of(), Map.of(), List.of(), false),
            Owner.TRUSTED);
    assertThat(announced()).containsExactly("node");
  }
}
