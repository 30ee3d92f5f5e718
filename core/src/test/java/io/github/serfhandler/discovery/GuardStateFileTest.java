package io.github.serfhandler.discovery;

import static io.github.serfhandler.catalog.Fixtures.addr;
import static io.github.serfhandler.catalog.Fixtures.instance;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.GuardState;
import io.github.serfhandler.catalog.GuardState.Cause;
import io.github.serfhandler.catalog.GuardState.Join;
import io.github.serfhandler.catalog.GuardState.Loss;
import io.github.serfhandler.catalog.GuardState.Wave;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.testing.Damage;
import io.github.serfhandler.testkit.ManualClock;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class GuardStateFileTest {
  private static final Instant TIME = Instant.parse("2026-01-01T00:00:00.123Z");

  private static final GuardState STATE =
      new GuardState(
          new View(
              new TreeMap<>(
                  Map.of(
                      "p",
                      new TreeMap<>(
                          Map.of("web", List.of(weighted(50), instance("n10", "::1", 81)))))),
              new TreeMap<>(
                  Map.of("p", new TreeMap<>(Map.of("db", List.of(instance("n5", "::1", 1)))))),
              List.of()),
          List.of(
              new Loss(
                  "p",
                  "db",
                  instance("n\t\\ü\n", "10.0.0.3", 3306),
                  Cause.FAILED,
                  TIME,
                  3,
                  false,
                  false),
              new Loss("p", "db", instance("n3", "10.0.0.3", 1), Cause.LEFT, TIME, 3, false, true),
              new Loss(
                  "p",
                  "web",
                  instance("n4", "10.0.0.4", 80),
                  Cause.FORGOTTEN,
                  TIME,
                  2,
                  true,
                  false)),
          List.of(new Join("p", "web", instance("n2", "10.0.0.2", 80), TIME)),
          new Wave(2, TIME, TIME.plusMillis(1), true, 7, 1, 3, 4));

  private static final String TEXT =
      """
      serf-handler-guard 5
      alive	p	web
      	n2	10.0.0.2	80	50	/health
      	n10	::1	81	100	tcp
      down	p	db
      	n5	::1	1	100	tcp
      joined	n2	10.0.0.2	80	100	tcp	p	web	1767225600123
      lost	n%09%5C%C3%BC%0A	10.0.0.3	3306	100	tcp	p	db	1767225600123	3	failed	removed
      lost	n3	10.0.0.3	1	100	tcp	p	db	1767225600123	3	left	down
      lost	n4	10.0.0.4	80	100	tcp	p	web	1767225600123	2	forgotten	retained
      wave	2	1767225600123	1767225600124	true	7	1	3	4
      end
      """;

  @TempDir Path folder;

  private final List<String> warnings = new ArrayList<>();

  private static Instance weighted(int weight) {
    return new Instance(
        "n2",
        addr("10.0.0.2"),
        80,
        new ServiceRegistration("p", "web", 80, weight, "/health", null));
  }

  private GuardStateFile file() {
    return new GuardStateFile(new FileStore(ManualClock.create(), warnings::add), folder);
  }

  @Test
  void readsWhatItWrites() throws IOException {
    assertThat(file().read(warnings::add)).isEqualTo(GuardState.EMPTY);
    file().write(STATE);
    assertThat(Damage.withoutChecksums(Files.readString(folder.resolve(".serf-handler/guard"))))
        .isEqualTo(TEXT);
    assertThat(file().read(warnings::add)).isEqualTo(STATE);
    file().write(GuardState.EMPTY);
    assertThat(file().read(warnings::add)).isEqualTo(GuardState.EMPTY);
    assertThat(warnings).isEmpty();
  }

  /** Version 0.1.0 wrote neither the numbers after {@code true} nor other causes. */
  @Test
  void readsTheFileOfAnOlderVersion() throws IOException {
    Files.createDirectory(folder.resolve(".serf-handler"));
    String old = TEXT.replace("true\t7\t1\t3\t4", "true").replace("left\tdown", "failed\tdown");
    Files.writeString(folder.resolve(".serf-handler/guard"), old);
    GuardState state = file().read(warnings::add);
    assertThat(warnings).isEmpty();
    assertThat(state.alive().products()).isEqualTo(STATE.alive().products());
    assertThat(state.losses()).extracting(Loss::cause).contains(Cause.FAILED, Cause.FORGOTTEN);
    assertThat(state.wave()).isEqualTo(new Wave(2, TIME, TIME.plusMillis(1), true, -1, 0, 0, 0));
  }

  @Test
  void savesANewWeight() {
    GuardStateFile file = file();
    for (int weight : new int[] {50, 60}) {
      Instance instance = weighted(weight);
      View view =
          new View(
              new TreeMap<>(Map.of("p", new TreeMap<>(Map.of("web", List.of(instance))))),
              List.of());
      file.write(new GuardState(view, List.of(), List.of(), GuardState.EMPTY.wave()));
      assertThat(file().read(warnings::add).alive().instances("p", "web"))
          .extracting(Instance::source)
          .containsExactly(instance.source());
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "alive\tp\t..\n\tn2\t10.0.0.2\t80\t100\ttcp",
        "alive\tp",
        "alive\tp\tweb\n\tn2\texample.com\t80\t100\ttcp",
        "alive\tp\tweb\n\tn2\t10.0.0.2\t65536\t100\ttcp",
        "alive\tp\tweb\n\tn%2\t10.0.0.2\t80\t100\ttcp",
        "alive\tp\tweb\n\tn2",
        "wave\t1\t0\tx\ttrue",
        "other"
      })
  void ignoresADamagedFile(String lines) throws IOException {
    Path path = Files.createDirectories(folder.resolve(".serf-handler")).resolve("guard");
    for (String text :
        List.of("serf-handler-guard 5\n" + lines + "\nend\n", TEXT.substring(0, 99), "", "end\n")) {
      warnings.clear();
      Files.writeString(path, text);
      assertThat(file().read(warnings::add)).isEqualTo(GuardState.EMPTY);
      assertThat(warnings).hasSize(1);
      assertThat(warnings.get(0)).startsWith(path + " is corrupt and is ignored: ");
    }
  }

  @Test
  void aDamagedFileIsIntactOrReported() throws Exception {
    file().write(STATE);
    Damage.assertIntactOrReported(
        folder, "guard", () -> GuardStateFile.format(file().read(warnings::add)));
  }
}
