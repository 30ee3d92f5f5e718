package io.github.serfhandler.app.commands.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.commands.config.FakeProductNodes;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Problem.Severity;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import io.github.serfhandler.testkit.Records;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code status} with a scripted Serf agent. */
class ClusterStatusCommandTest {
  @TempDir Path conf;

  private static List<Problem> problems(Run run) {
    List<Problem> problems = new ArrayList<>();
    JsonValue.parse(run.out()).asArray().forEach(json -> problems.add(Problem.parse(json)));
    return problems;
  }

  /** Serf alone does not know whether services are healthy. */
  @Test
  void aClusterWithoutSerfHandlerIsNotWell() {
    FakeProductNodes cluster = new FakeProductNodes();
    try {
      Run run = Run.of("status", cluster.option(), "--conf-dir=" + conf);
      assertThat(run.status()).isEqualTo(1);
      assertThat(run.out())
          .endsWith(
              """
              warning   serf-handler is not running on any node
                        health checks, file updates and configuration changes have stopped
                        unless a node uses cron, run: systemctl enable --now serf-handler
              """);
      assertThat(
              problems(Run.of("status", cluster.option(), "--conf-dir=" + conf, "--format=json")))
          .extracting(Problem::code)
          .contains(ProblemCode.NO_DAEMONS);
    } finally {
      cluster.close();
    }
  }

  @Test
  void findsTheAgentOfThisNodeThatUsesAnotherDirectory() {
    byte[] answer = "{\"version\":\"1\",\"problems\":[],\"keys\":{}}".getBytes(UTF_8);
    try (FakeAgent agent = FakeAgent.start().members(FakeMember.named("node1"))) {
      agent.on(
          "query",
          x -> {
            x.reply();
            x.reply(Records.response("node1", answer));
            x.reply(Records.done());
          });
      Run run = Run.of("status", "--rpc-addr=" + agent.rpcAddr(), "--conf-dir=" + conf);
      assertThat(run.out())
          .isEqualTo("all is well: 1 node, 0 services; serf-handler runs on 1 node\n");
      assertThat(run.err()).contains("serf-handler is not running with the directory " + conf);
    }
  }

  /**
   * An operator who investigates an outage needs the read-only commands even if the settings are
   * invalid.
   */
  @Test
  void commandsThatOnlyLookWorkWithWrongSettings() throws IOException {
    String mistake = "conf.yml:2: gard.hold: unknown key; did you mean guard.hold?";
    try (FakeAgent agent = FakeAgent.start().members(FakeMember.named("node1"))) {
      Path file = conf.resolve("conf.yml");
      Files.writeString(
          file, "rpc.addr: '" + agent.rpcAddr() + "'\ngard.hold: 30m\nconf_dir: " + conf + "\n");
      String option = "--config=" + file;
      Run status = Run.of("status", option);
      assertThat(status.status()).isEqualTo(1);
      assertThat(status.out().replaceAll("\\s+", " ")).contains("critical ", mistake);
      assertThat(problems(Run.of("status", option, "--format=json")))
          .filteredOn(problem -> problem.code() == ProblemCode.SETTINGS_INVALID)
          .singleElement()
          .returns(Severity.CRITICAL, Problem::severity)
          .satisfies(problem -> assertThat(problem.reason()).contains(mistake));
      for (String command : List.of("nodes", "services", "checks", "tags list", "config list")) {
        Run run = Run.of((command + " " + option).split(" "));
        assertThat(run.status()).as(run.toString()).isZero();
        assertThat(run.err()).contains("warning: ", mistake);
      }
      for (String command : List.of("agent", "agent --check", "members")) {
        Run run = Run.of((command + " " + option).split(" "));
        assertThat(run.status()).as(run.toString()).isEqualTo(2);
        assertThat(run.err()).endsWith(mistake + "\n");
      }
    }
  }

  @Test
  void saysWhereToPutTheKeyOfTheAgent() {
    try (FakeAgent agent = FakeAgent.start().authKey("right")) {
      Run run = Run.of("status", "--rpc-addr=" + agent.rpcAddr(), "--conf-dir=" + conf);
      assertThat(run.status()).isEqualTo(1);
      assertThat(run.err())
          .contains("requires an auth key", "--rpc-auth-file, or rpc.auth_file in the settings");
    }
  }
}
