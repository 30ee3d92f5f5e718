package io.github.serfhandler.render;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Fixtures;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.testkit.ManualClock;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests which services are kept in a rendered file when new service names keep appearing. */
class RetainedSectionsTest {
  private static final List<Instance> ONE = List.of(Fixtures.instance("a", "10.0.0.1", 80));

  @TempDir Path folder;
  private final ManualClock clock = ManualClock.create();
  private RetainedSections written;

  @BeforeEach
  void start() {
    written =
        new RetainedSections(folder.resolve("n.conf"), "# ours\n", List.of("upstream"), clock);
  }

  private void restart() {
    String memory = written.memory();
    start();
    written.restore(memory);
  }

  /**
   * Writes the file with one instance for each running service, and returns the names of all
   * services in the file.
   */
  private Collection<String> write(Collection<String> running) throws IOException {
    SortedMap<ServiceName, List<Instance>> services = new TreeMap<>();
    running.forEach(name -> services.put(new ServiceName("shop", name), ONE));
    written.addTo(services, name -> true);
    StringBuilder text = new StringBuilder("# ours\n");
    services
        .keySet()
        .forEach(name -> text.append("upstream ").append(name.joined()).append(" {\n"));
    Files.writeString(folder.resolve("n.conf"), text);
    return services.keySet().stream().map(ServiceName::service).toList();
  }

  /**
   * Runs the given services for the given time, alongside 40 successive sets of 50 short-lived
   * branch services.
   */
  private void runWithBranches(Duration time, int first, String... services) throws IOException {
    for (int i = first; i < first + 40; i++) {
      List<String> all = new ArrayList<>(List.of(services));
      for (int j = 0; j < 50; j++) {
        all.add("b" + i + "-" + j);
      }
      Collection<String> unused = write(all);
      clock.advance(time.dividedBy(40));
    }
  }

  @Test
  void keepsWhatRanForLong() throws IOException {
    runWithBranches(Duration.ofDays(90), 0, "web", "api");
    assertThat(write(List.of("api"))).hasSize(1001).contains("web", "api", "b39-0", "b39-49");
    clock.advance(Duration.ofHours(1));
    restart();
    runWithBranches(Duration.ofDays(10), 100, "api");
    assertThat(write(List.of())).hasSize(1000).contains("web", "api").doesNotContain("b0-0");
  }

  @Test
  void keepsANewServiceThatRestarts() throws IOException {
    runWithBranches(Duration.ofDays(90), 0);
    Collection<String> unused = write(List.of("new"));
    clock.advance(Duration.ofMinutes(10));
    assertThat(write(List.of())).hasSize(1000).contains("new");
  }

  @Test
  void forgetsSectionsThatWereDeletedWithTheFile() throws IOException {
    assertThat(write(List.of("web"))).containsExactly("web");
    assertThat(write(List.of())).containsExactly("web");
    Files.delete(folder.resolve("n.conf"));
    assertThat(write(List.of())).isEmpty();
    assertThat(written.memory()).isEmpty();
  }

  @Test
  void warnsBeforeTheLimit() throws IOException {
    List<String> names = new ArrayList<>();
    for (int i = 0; i < 800; i++) {
      names.add("s" + i);
    }
    Collection<String> unused = write(names.subList(0, 799));
    Collection<String> ignored = write(List.of());
    assertThat(written.warnings()).isEmpty();
    unused = write(names);
    ignored = write(List.of());
    assertThat(written.warnings())
        .singleElement()
        .asString()
        .contains("To remove them all, delete the file");
  }

  @Test
  void ignoresADamagedMemory() throws IOException {
    Collection<String> unused = write(List.of("web"));
    start();
    written.restore("shop/web\nshop/web x y\n../.. 1 2\n\nshop/api 5");
    assertThat(write(List.of())).containsExactly("web");
  }
}
