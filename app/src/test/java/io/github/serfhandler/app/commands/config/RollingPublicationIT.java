package io.github.serfhandler.app.commands.config;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.cluster.rollout.BatchResponse;
import io.github.serfhandler.cluster.rollout.BatchResponse.State;
import io.github.serfhandler.testkit.Request;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code config publish --rolling} with scripted responses from three nodes. */
class RollingPublicationIT {
  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path folder;

  private final FakeProductNodes cluster = new FakeProductNodes();

  @BeforeEach
  void publishFirst() {
    for (String node : List.of("node1", "node2", "node10")) {
      FakeProductNodes unused = cluster.holds(node, 12);
      answer(node, new BatchResponse(State.LENT, true, 1, 60, ""));
    }
  }

  @AfterEach
  void close() {
    cluster.close();
  }

  private void answer(String node, BatchResponse answer) {
    FakeProductNodes unused =
        cluster.answer("config_turn", node, new String(answer.payload(), StandardCharsets.UTF_8));
  }

  private PackagedProgram publish(String content, String... options) throws IOException {
    PackagedProgram program = start(content, options);
    assertThat(program.status()).isBetween(0, 2);
    return program;
  }

  private PackagedProgram start(String content, String... options) throws IOException {
    Path file = Files.writeString(folder.resolve("db.json"), content);
    List<String> arguments =
        new ArrayList<>(List.of("config", "publish", "shop", "db", file.toString(), "--rolling"));
    arguments.addAll(List.of(options));
    arguments.add(cluster.option());
    arguments.add("--conf-dir=" + folder);
    return programs.start(arguments.toArray(String[]::new));
  }

  @Test
  void publishesAVersionThatIsHealthyOnAllNodes() throws IOException {
    PackagedProgram program = publish("{\"port\": 1}", "--format=json");
    assertThat(program.status()).as(program.toString()).isZero();
    assertThat(program.out())
        .isEqualTo(
            "{\"failedRequests\":0,\"key\":\"db\",\"nodes\":3,\"product\":\"shop\",\"requests\":0,\"state\":\"published\",\"version\":13}\n");
    assertThat(FakeProductNodes.message(cluster.event()).update().version().number()).isEqualTo(13);
  }

  @Test
  void publishesNothingThatANodeRejects() throws IOException {
    answer("node2", new BatchResponse(State.REJECTED, true, 0, -1, "/port: type"));
    PackagedProgram program = publish("{\"port\": \"a\"}");
    assertThat(program.status()).isEqualTo(1);
    assertThat(program.err())
        .isEqualTo(
            "serf-handler: shop/db version 13 was not published: node2 rejects it: /port: type\n");
    assertThat(cluster.queries("config_updated")).isEmpty();
  }

  @Test
  void asksABusyNodeAgain() throws IOException {
    FakeProductNodes unused =
        cluster.answer(
            "config_turn", "node2", "error: busy: the handler ConfigHandler still works");
    PackagedProgram program = start("{\"port\": 1}");
    Waiting.until(
        "a second message", () -> assertThat(cluster.queries("config_turn")).hasSizeGreaterThan(1));
    answer("node2", new BatchResponse(State.LENT, true, 1, 60, ""));
    assertThat(program.status()).as(program.toString()).isZero();
  }

  private String last(String query) {
    List<Request> queries = cluster.queries(query);
    return FakeProductNodes.text(queries.get(queries.size() - 1));
  }

  @Test
  void aSignalRollsTheUpdateBack() throws IOException {
    answer("node2", new BatchResponse(State.LENT, true, 1, -1, "restarting"));
    PackagedProgram program = start("{\"port\": 1}");
    Waiting.until(
        "the first batch", () -> assertThat(cluster.queries("config_turn")).hasSizeGreaterThan(1));
    program.process().destroy();
    Waiting.until("the rollback message", () -> assertThat(last("config_turn")).contains(" 0\""));
    for (String node : List.of("node1", "node2", "node10")) {
      answer(node, new BatchResponse(State.RETURNED, true, 0, 1, ""));
    }
    assertThat(program.status()).isEqualTo(1);
    assertThat(program.err()).contains("version 13 was not published: the command was interrupted");
    cluster.assertNoEvent();
  }

  @Test
  void reportsWhereTheUpdateFailedAndWhichNodesRolledBack() throws IOException {
    answer("node2", new BatchResponse(State.LENT, true, 1, -1, "restarting"));
    PackagedProgram program = start("{\"port\": 1}", "--soak=1s");
    Waiting.until(
        "the first batch", () -> assertThat(cluster.queries("config_turn")).hasSizeGreaterThan(1));
    answer("node2", new BatchResponse(State.RETURNED, true, 0, 1, "shop/web is unhealthy: 500"));
    Waiting.until("the rollback message", () -> assertThat(last("config_turn")).contains(" 0\""));
    for (String node : List.of("node1", "node10")) {
      answer(node, new BatchResponse(State.RETURNED, true, 0, 1, ""));
    }
    assertThat(program.status()).isEqualTo(1);
    assertThat(program.out())
        .contains("node2  ", "failed: shop/web is unhealthy: 500\n")
        .contains("node2 rolled back to version 12");
    assertThat(program.err())
        .containsPattern(
            "batch 1 of \\d staged on .*: waiting for node2 to pass the health gate: restarting")
        .endsWith(
            "\nserf-handler: shop/db version 13 was not published: the update failed on node2; on that node, see: journalctl -u serf-handler\n");
  }

  @Test
  void explainsWhatDoesNotFit() throws IOException {
    PackagedProgram program = publish("{\"text\": \"" + "a".repeat(900) + "\"}");
    assertThat(program.status()).isEqualTo(1);
    assertThat(program.err())
        .contains("cannot publish shop/db version 13 as a rolling update: its message is");
    assertThat(publish("{}", "--wait").err()).contains("--rolling already waits for all nodes");
  }
}
