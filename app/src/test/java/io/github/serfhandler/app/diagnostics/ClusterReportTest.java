package io.github.serfhandler.app.diagnostics;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.settings.ConfigStoreSettings;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.discovery.ChangeLogger;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.ProblemList;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import io.github.serfhandler.testkit.Records;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

class ClusterReportTest {
  @TempDir Path conf;

  private Path save(String name, String content) throws IOException {
    return Files.writeString(
        Files.createDirectories(conf.resolve(".serf-handler")).resolve(name), content);
  }

  private ClusterReport readAlone() {
    try (FakeAgent agent = FakeAgent.start().members(FakeMember.named("fake"))) {
      agent.on(
          "query",
          x -> {
            x.reply();
            x.reply(
                Records.response(
                    "fake", "{\"version\":\"1\",\"problems\":[],\"keys\":{}}".getBytes(UTF_8)));
            x.reply(Records.done());
          });
      Settings settings =
          SettingsLoader.load(
              Map.of(), Map.of("--rpc-addr", agent.rpcAddr(), "--conf-dir", conf.toString()));
      return ClusterReport.read(
          settings,
          () -> ConfigStoreSettings.open(settings, notice -> {}),
          new AgentClient(settings),
          true,
          Optional.empty());
    }
  }

  private static Problem problem(ProblemCode code) {
    return Problem.critical(code, code.word()).on(List.of("fake"));
  }

  @ParameterizedTest
  @EnumSource(names = {"NODE_ADDRESS_LOST", "NODE_NAME_CONFLICT"})
  void showsTheCauseOfAnExclusionInsteadOfItsSymptoms(ProblemCode cause) throws IOException {
    List<Problem> saved =
        List.of(
            problem(ProblemCode.UDP_BLOCKED),
            problem(ProblemCode.DISK_NEARLY_FULL),
            problem(ProblemCode.NODE_ISOLATED),
            problem(cause));
    save(ProblemList.STATUS_FILE, ProblemList.json(saved).build().compact());

    assertThat(readAlone().problems())
        .extracting(Problem::code)
        .containsExactly(cause, ProblemCode.DISK_NEARLY_FULL);
  }

  @Test
  void anObserverIsNotExcluded() {
    assertThat(
            ClusterReport.exclusion(
                List.of(problem(ProblemCode.NODE_NAME_CONFLICT)), "fake", false))
        .isEmpty();
    assertThat(
            ClusterReport.exclusion(
                List.of(problem(ProblemCode.NODE_ADDRESS_LOST)), "other", false))
        .isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"agent-away, 2000, false", "following, 2002, false", "following, 2000, true"})
  void aFailedNodeCountsAsRemovedOnlyIfSerfHasNotRestarted(
      String state, int year, boolean isHealthy) throws IOException {
    // Without a handler, the node's address is not probed.
    Path nodes =
        save(
            KnownNodes.FILE,
            """
            {"self": "fake", "address": "", "nodes": {"web2": {"address": "203.0.113.7:7946",
              "status": "failed", "listed": true, "since": 0, "handler": false}}}
            """);
    Files.setLastModifiedTime(nodes, FileTime.from(Instant.parse("2001-01-01T00:00:00Z")));
    save(
        ChangeLogger.STATUS_FILE,
        "{\"state\": \"%s\", \"since\": \"%d-01-01T00:00:00Z\"}".formatted(state, year));

    assertThat(readAlone().isHealthy()).isEqualTo(isHealthy);
  }
}
