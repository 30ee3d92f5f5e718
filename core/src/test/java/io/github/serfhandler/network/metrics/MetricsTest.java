package io.github.serfhandler.network.metrics;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Fixtures;
import io.github.serfhandler.catalog.GuardSettings;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SerfConnectionException;
import io.github.serfhandler.discovery.Discovery;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.discovery.ProductSelection;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.managed.FilesWithoutRules;
import io.github.serfhandler.files.managed.ManagedFiles;
import io.github.serfhandler.render.JsonRenderer;
import io.github.serfhandler.render.YamlRenderer;
import io.github.serfhandler.testing.RecordingLog;
import io.github.serfhandler.testkit.ManualClock;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MetricsTest {
  private static final Member SELF =
      Fixtures.member("node1", MemberStatus.ALIVE, "products=shop", "svc=shop/web:80");

  @TempDir Path folder;

  private final ManualClock clock = ManualClock.create();
  private final RecordingLog log = new RecordingLog();
  private final Metrics metrics = new Metrics(clock, this::nanoTime);
  private final FileStore store = new FileStore(clock, log::add);
  private Discovery discovery;
  private ManagedFiles files;

  @BeforeEach
  void start() {
    List<FileSpec> specs = FileSpec.plain(folder, new JsonRenderer(), new YamlRenderer());
    discovery =
        new Discovery(
            folder,
            new ProductSelection(Optional.empty(), List.of()),
            specs,
            GuardSettings.DEFAULT,
            Discovery.Sources.NONE,
            store,
            clock,
            this::nanoTime,
            log::add);
    files = FilesWithoutRules.start(specs, store, folder, log);
    metrics.source("files", sink -> metrics.collectFiles(files, sink));
  }

  @AfterEach
  void stop() {
    files.close();
  }

  private long nanoTime() {
    return clock.instant().toEpochMilli() * 1_000_000;
  }

  private static Member web(int number, MemberStatus status) {
    return Fixtures.member("web" + number, status, "svc=shop/web:80,shop/db:5432");
  }

  private void pass(Member... members) {
    clock.advance(Duration.ofSeconds(1));
    PassResult result = discovery.pass("node1", List.of(members));
    metrics.read(result.snapshot());
    metrics.passed(result);
  }

  private List<String> lines() {
    return new String(metrics.text(), UTF_8).lines().filter(line -> !line.startsWith("#")).toList();
  }

  @Test
  void hasNoClusterMetricsBeforeTheFirstResponse() {
    assertThat(lines())
        .contains("serf_handler_agent_up 0.0", "serf_handler_agent_losses_total 0.0")
        .noneMatch(line -> line.startsWith("serf_handler_members"))
        .noneMatch(line -> line.startsWith("serf_handler_snapshot"));
  }

  @Test
  void countsMembersAndInstancesByState() {
    pass(SELF, web(1, MemberStatus.ALIVE), web(2, MemberStatus.FAILED), web(3, MemberStatus.LEFT));
    assertThat(lines())
        .contains(
            "serf_handler_agent_up 1.0",
            "serf_handler_members{status=\"alive\"} 2.0",
            "serf_handler_members{status=\"failed\"} 1.0",
            "serf_handler_members{status=\"leaving\"} 0.0",
            "serf_handler_members{status=\"left\"} 1.0",
            "serf_handler_instances{product=\"shop\",service=\"db\",state=\"alive\"} 1.0",
            "serf_handler_instances{product=\"shop\",service=\"db\",state=\"failed\"} 1.0",
            "serf_handler_instances{product=\"shop\",service=\"db\",state=\"held\"} 0.0",
            "serf_handler_instances{product=\"shop\",service=\"web\",state=\"alive\"} 2.0",
            "serf_handler_tags_bytes 32.0",
            "serf_handler_tags_limit_bytes 512.0",
            "serf_handler_tag_errors 0.0");
  }

  @Test
  void countsInstancesThatAreDown() {
    Member down =
        Fixtures.member("web1", MemberStatus.ALIVE, "svc=shop/web:80,shop/db:1", "down=shop/web");
    pass(SELF, down);
    assertThat(lines())
        .contains(
            "serf_handler_instances{product=\"shop\",service=\"db\",state=\"down\"} 0.0",
            "serf_handler_instances{product=\"shop\",service=\"web\",state=\"alive\"} 1.0",
            "serf_handler_instances{product=\"shop\",service=\"web\",state=\"down\"} 1.0",
            "serf_handler_instances{product=\"shop\",service=\"web\",state=\"failed\"} 0.0");
    pass(
        Fixtures.member(
            "node1", MemberStatus.ALIVE, "products=shop", "svc=shop/web:80", "down=shop/web"),
        down);
    assertThat(lines())
        .contains(
            "serf_handler_instances{product=\"shop\",service=\"web\",state=\"alive\"} 0.0",
            "serf_handler_instances{product=\"shop\",service=\"web\",state=\"down\"} 2.0",
            "serf_handler_instances{product=\"shop\",service=\"web\",state=\"failed\"} 0.0");
  }

  @Test
  void countsInstancesHeldByTheMassLossGuard() {
    pass(SELF, web(1, MemberStatus.ALIVE), web(2, MemberStatus.ALIVE), web(3, MemberStatus.FAILED));
    pass(
        SELF,
        web(1, MemberStatus.FAILED),
        web(2, MemberStatus.FAILED),
        web(3, MemberStatus.FAILED));
    assertThat(lines())
        .contains(
            "serf_handler_instances{product=\"shop\",service=\"db\",state=\"alive\"} 0.0",
            "serf_handler_instances{product=\"shop\",service=\"db\",state=\"failed\"} 1.0",
            "serf_handler_instances{product=\"shop\",service=\"db\",state=\"held\"} 2.0",
            "serf_handler_instances{product=\"shop\",service=\"web\",state=\"alive\"} 1.0");
  }

  @Test
  void keepsTheLastStateWhileTheAgentIsDown() {
    pass(SELF);
    long time = clock.millis();
    clock.advance(Duration.ofMinutes(1));
    metrics.lost(new SerfConnectionException("refused", true, null), true);
    metrics.lost(new SerfConnectionException("refused", true, null), false);
    assertThat(lines())
        .contains(
            "serf_handler_agent_up 0.0",
            "serf_handler_agent_losses_total 1.0",
            "serf_handler_members{status=\"alive\"} 1.0")
        .anySatisfy(line -> {
          assertThat(line).startsWith("serf_handler_snapshot_timestamp_seconds ");
          assertThat(Double.parseDouble(line.substring(line.indexOf(' '))))
              .isEqualTo(time / 1000.0);
        });
  }

  @Test
  void countsFilesThatCannotBeWritten() throws IOException {
    Files.createDirectory(folder.resolve("services.json"));
    pass(SELF);
    assertThat(lines())
        .contains(
            "serf_handler_files{state=\"current\"} 1.0",
            "serf_handler_files{state=\"failed\"} 1.0",
            "serf_handler_file_updates_total 1.0");
  }

  @Test
  void countsErrorsInTags() {
    pass(SELF, Fixtures.member("web1", MemberStatus.ALIVE, "svc=shop/web:eighty"));
    assertThat(lines()).contains("serf_handler_tag_errors 1.0");
  }

  @Test
  void measuresTheProcessUnderTheNamesOfAllPrograms() {
    String text = new String(metrics.text(), UTF_8);
    for (String name :
        List.of(
            "process_cpu_seconds_total",
            "process_resident_memory_bytes",
            "process_virtual_memory_bytes",
            "process_open_fds",
            "process_max_fds")) {
      assertThat(text).containsPattern("(?m)^" + name + " [1-9]");
    }
    assertThat(lines())
        .contains("process_start_time_seconds " + (clock.millis() / 1000.0))
        .contains("serf_handler_start_time_seconds " + (clock.millis() / 1000.0));
  }

  @Test
  void writesTheFileEvery15SecondsAndReportsAnErrorOnce() throws IOException {
    Path file = folder.resolve("metrics").resolve("serf-handler.prom");
    MetricsFile writer = new MetricsFile(file, metrics, store, this::nanoTime, log);
    writer.update();
    assertThat(file)
        .content()
        .contains("serf_handler_agent_up 0.0", "serf_handler_resident_memory_bytes ")
        // node_exporter exports the process_ metrics itself and would fail on duplicates.
        .doesNotContain("\nprocess_");
    pass(SELF);
    writer.update();
    assertThat(file).content().contains("serf_handler_agent_up 0.0");
    clock.advance(Duration.ofSeconds(15));
    writer.update();
    assertThat(file).content().contains("serf_handler_agent_up 1.0");

    Files.delete(file);
    Files.createDirectory(file);
    for (int i = 0; i < 2; i++) {
      clock.advance(Duration.ofSeconds(15));
      writer.update();
    }
    assertThat(log.lines(System.Logger.Level.WARNING))
        .singleElement()
        .asString()
        .contains("it is a directory");
  }
}
