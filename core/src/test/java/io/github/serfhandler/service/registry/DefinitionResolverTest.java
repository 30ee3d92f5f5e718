package io.github.serfhandler.service.registry;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.WorkerThread;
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
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DefinitionResolverTest {
  private final ManualClock clock = ManualClock.create();
  private final FileStore store = new FileStore(clock, notice -> {});
  private final Registries registries = new Registries();
  @TempDir private Path folder;
  private LocalServices services;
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
            });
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

  @Test
  void keepsTheLastAddressOfTheSameNameThroughAReloadAndARestart() throws IOException {
    resolveTo("192.0.2.7");
    define("db.test");
    assertThat(announced()).containsExactly("192.0.2.7");
    Path state = Files.createDirectories(folder.resolve(StateFile.FOLDER));
    Files.writeString(state.resolve(ServiceMonitor.STATUS_FILE), services.lastStatus());
    start();
    assertThat(resolveTo().stale.get()).containsExactly("db.test");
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
