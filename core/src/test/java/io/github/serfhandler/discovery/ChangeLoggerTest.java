package io.github.serfhandler.discovery;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Fixtures;
import io.github.serfhandler.catalog.GuardSettings;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SerfConnectionException;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.render.JsonRenderer;
import io.github.serfhandler.render.YamlRenderer;
import io.github.serfhandler.testing.RecordingLog;
import io.github.serfhandler.testkit.ManualClock;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ChangeLoggerTest {
  private static final Member SELF =
      member("node1", MemberStatus.ALIVE, "products=p", "p.service_type=");

  @TempDir Path folder;

  private final ManualClock clock = ManualClock.create();
  private final RecordingLog log = new RecordingLog();
  private final List<String> checks = new ArrayList<>();
  private ChangeLogger logger;
  private Discovery discovery;

  @BeforeEach
  void start() {
    FileStore store = new FileStore(clock, log::add);
    logger =
        new ChangeLogger(
            log,
            clock,
            "127.0.0.1:7373",
            "a.yml 2026",
            new StateFile(store, folder, ChangeLogger.STATUS_FILE, log),
            Optional.of(snapshot -> List.copyOf(checks)),
            () -> "");
    discovery =
        new Discovery(
            folder,
            new ProductSelection(Optional.empty(), List.of()),
            FileSpec.plain(folder, new JsonRenderer(), new YamlRenderer()),
            GuardSettings.DEFAULT,
            Discovery.Sources.NONE,
            store,
            clock,
            () -> clock.instant().toEpochMilli() * 1_000_000,
            log::add);
  }

  private static Member member(String name, MemberStatus status, String... tags) {
    return Fixtures.member(name, status, tags);
  }

  private static Member web(String name, MemberStatus status) {
    return member(name, status, "svc=p/web:80");
  }

  private static SerfException fault(String reason) {
    return new SerfConnectionException(reason, true, null);
  }

  private void pass(Member... members) {
    clock.advance(Duration.ofSeconds(1));
    logger.passed(discovery.pass("node1", List.of(members)));
  }

  /** Returns a JSON field of the status file. */
  private String status(String key) {
    logger.writeStatus();
    try {
      byte[] json = Files.readAllBytes(folder.resolve(".serf-handler/status.json"));
      return JsonValue.parse(json).required(key).compact();
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  @Test
  void logsThatTheAgentRespondsAndTheWrittenFiles() {
    logger.reached();
    pass(SELF, web("node2", MemberStatus.ALIVE));
    assertThat(logger.problems()).isEmpty();
    assertThat(log.take())
        .containsExactly(
            "INFO the Serf agent at 127.0.0.1:7373 answers",
            "INFO updated services.json, services.yml: 1 instance in 1 product, 2 members");
    assertThat(status("state")).isEqualTo("\"following\"");
    assertThat(status("agentName")).isEqualTo("\"node1\"");
    assertThat(status("agentAddr")).isEqualTo("\"127.0.0.1:7373\"");
    assertThat(status("settings")).isEqualTo("\"a.yml 2026\"");
    assertThat(status("pid")).isEqualTo(ProcessHandle.current().pid() + "");
    assertThat(status("members")).isEqualTo("2");
    assertThat(status("instances")).isEqualTo("1");
  }

  @Test
  void writesChangesAtMostOnceASecond() {
    pass(SELF);
    logger.writeStatus();
    Member renamed = member("node9", MemberStatus.ALIVE, "products=p", "p.service_type=");
    logger.passed(discovery.pass("node9", List.of(renamed)));
    assertThat(status("agentName")).isEqualTo("\"node1\"");
    clock.advance(Duration.ofSeconds(1));
    logger.writeStatus();
    assertThat(status("agentName")).isEqualTo("\"node9\"");
  }

  @Test
  void warnsOnceIfTheNodeHasNoProducts() {
    pass(member("node1", MemberStatus.ALIVE));
    pass(member("node1", MemberStatus.ALIVE));
    assertThat(log.take())
        .containsExactly(
            "WARNING this node does not subscribe to or observe any product, so the files"
                + " are empty; set the tag products on the local Serf agent, or use --products",
            "INFO updated services.json, services.yml: 0 instances in 0 products, 1 member");
  }

  @Test
  void logsEachWarningWhenItAppears() {
    checks.add("no node runs shop/wbe");
    pass(SELF);
    assertThat(log.take()).contains("WARNING no node runs shop/wbe");
    pass(SELF);
    assertThat(log.take()).isEmpty();
    checks.clear();
    pass(SELF);
    checks.add("no node runs shop/wbe");
    pass(SELF);
    assertThat(log.take()).containsExactly("WARNING no node runs shop/wbe");
  }

  @Test
  void logsALostAgentAndEachReasonOnce() {
    for (int i = 1; i <= 3; i++) {
      logger.reached();
      logger.lost(fault("it closed the connection"), true);
      logger.lost(fault("connection refused"), false);
      logger.lost(fault("connection refused"), false);
      assertThat(log.take())
          .containsExactly(
              "INFO the Serf agent at 127.0.0.1:7373 answers",
              "WARNING it closed the connection (keeping the files; retrying)",
              "WARNING connection refused (keeping the files; retrying)");
      assertThat(status("state")).isEqualTo("\"agent-away\"");
      assertThat(status("lastError")).isEqualTo("\"connection refused\"");
      assertThat(status("agentLosses")).isEqualTo(i + "");
      assertThat(logger.problems().get(0))
          .returns(ProblemCode.SERF_UNAVAILABLE, Problem::code)
          .hasToString("the Serf agent does not respond: connection refused");
    }
  }

  @Test
  void isStartingUntilTheAgentResponds() {
    String start = "\"" + clock.instant() + "\"";
    clock.advance(Duration.ofSeconds(5));
    logger.lost(fault("cannot reach it"), false);
    assertThat(status("state")).isEqualTo("\"starting\"");
    assertThat(status("since")).isEqualTo(start);
    assertThat(status("changed")).isEqualTo("\"" + clock.instant() + "\"");
    assertThat(status("agentLosses")).isEqualTo("0");
  }

  @Test
  void lists20BadTagsOnceAndCountsTheOthers() {
    List<Member> members = new ArrayList<>(List.of(SELF));
    for (int i = 0; i < 50; i++) {
      members.add(member("bad" + i, MemberStatus.ALIVE, "svc=p/web:nothing"));
    }
    pass(members.toArray(Member[]::new));
    List<String> lines = log.take();
    assertThat(lines).filteredOn(line -> line.startsWith("WARNING node ")).hasSize(20);
    assertThat(lines).filteredOn(line -> line.startsWith("WARNING and 30 more ")).hasSize(1);
    assertThat(status("problems")).isEqualTo("50");
    pass(members.toArray(Member[]::new));
    assertThat(log.lines()).isEmpty();
    pass(SELF);
    assertThat(status("problems")).isEqualTo("0");
    pass(SELF, members.get(7));
    assertThat(log.take()).anyMatch(line -> line.startsWith("WARNING node \"bad6\""));
  }

  @Test
  void logsTheStartAndTheEndOfAHold() {
    pass(SELF, web("node2", MemberStatus.ALIVE), web("node3", MemberStatus.ALIVE));
    log.take();
    Member[] failed = {SELF, web("node2", MemberStatus.FAILED), web("node3", MemberStatus.FAILED)};
    pass(failed);
    pass(failed);
    List<String> begin = log.take();
    assertThat(begin).hasSize(1);
    assertThat(begin.get(0)).startsWith("WARNING ").contains("node2").contains("node3");
    assertThat(status("held")).contains("p/web node2 10.0.0.1 80 until").contains("node3");
    assertThat(status("holds")).isEqualTo("2");
    assertThat(status("passes")).isNotEqualTo("0");

    pass(SELF, web("node2", MemberStatus.ALIVE), web("node3", MemberStatus.FAILED));
    assertThat(log.take()).isEmpty();
    assertThat(status("held")).doesNotContain("node2").contains("node3");

    pass(SELF, web("node2", MemberStatus.ALIVE), web("node3", MemberStatus.ALIVE));
    assertThat(log.take())
        .containsExactly("INFO the mass-loss guard no longer retains any instances");
    assertThat(status("held")).isEqualTo("[]");
    assertThat(status("holds")).isEqualTo("2");
  }

  @Test
  void logsOnceThatAFileFailsAndWhenItIsWrittenAgain() throws IOException {
    Files.createDirectory(folder.resolve("services.json"));
    pass(SELF);
    pass(SELF);
    List<String> lines = log.take();
    assertThat(lines).filteredOn(line -> line.startsWith("ERROR ")).hasSize(1);
    assertThat(lines).anyMatch(line -> line.contains("services.json") && line.contains("retrying"));
    assertThat(status("failures")).contains("services.json");
    assertThat(logger.problems())
        .singleElement()
        .returns(ProblemCode.FILE_OUTDATED, Problem::code)
        .satisfies(one -> assertThat(one.text()).isEqualTo("a file is out of date"))
        .satisfies(one -> assertThat(one.reason()).contains("services.json"));

    Files.delete(folder.resolve("services.json"));
    pass(SELF);
    assertThat(log.take())
        .containsExactly(
            "INFO all files can be written again",
            "INFO updated services.json: 0 instances in 1 product, 1 member");
    assertThat(status("failures")).isEqualTo("[]");
    assertThat(logger.problems()).isEmpty();
  }

  @Test
  void writesTheStateWhenMembersJoinWithoutFileChanges() {
    pass(SELF);
    pass(SELF, member("node2", MemberStatus.ALIVE));
    assertThat(status("members")).isEqualTo("2");
    String changed = status("changed");
    pass(SELF, member("node2", MemberStatus.ALIVE));
    assertThat(status("changed")).isEqualTo(changed);
  }

  @Test
  void recordsTheStop() {
    pass(SELF);
    logger.stopped();
    assertThat(status("state")).isEqualTo("\"stopped\"");
    assertThat(status("since")).isEqualTo("\"" + clock.instant() + "\"");
  }

  @Test
  void explainsOnlyTheFirstOfSeveralFailedFiles() throws IOException {
    Files.createDirectory(folder.resolve("services.json"));
    Files.createDirectory(folder.resolve("services.yml"));
    pass(SELF);
    assertThat(logger.problems().get(0).reason())
        .containsOnlyOnce("cannot ")
        .endsWith("; the log names the other files");
  }
}
