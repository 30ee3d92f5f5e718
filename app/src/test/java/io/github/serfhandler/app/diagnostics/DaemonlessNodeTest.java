package io.github.serfhandler.app.diagnostics;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.app.settings.ConfigStoreSettings;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DaemonlessNodeTest {
  private static final long MINUTE = 60_000;

  private final FakeAgent agent = FakeAgent.start().members(member("p/web:80"));
  @TempDir Path conf;

  @AfterEach
  void stop() {
    agent.close();
  }

  private static FakeMember member(String services) {
    return FakeMember.named("node1").withTag("products", "p").withTag("svc", services);
  }

  private Settings settings() {
    return SettingsLoader.load(
        Map.of(),
        Map.of(
            "--config", "/dev/null", "--conf-dir", conf.toString(), "--rpc-addr", agent.rpcAddr()));
  }

  private Run run(String command) {
    return Run.of(command, "--conf-dir=" + conf, "--rpc-addr=" + agent.rpcAddr());
  }

  private static void ran(RunRecord record, long... minutes) {
    for (long minute : minutes) {
      record.addRun(minute * MINUTE);
    }
    record.save();
  }

  private DaemonlessNode at(long minute) {
    return new DaemonlessNode(settings(), minute * MINUTE);
  }

  private List<ProblemCode> codesAt(long minute) {
    return at(minute).recordedProblems().stream().map(Problem::code).toList();
  }

  @Test
  void statusFollowsTheLastRunOfMembers() throws IOException {
    assertThat(run("members").status()).isZero();
    assertThat(run("status").assertDone().out()).startsWith("all is well");

    Files.delete(conf.resolve("services.yml"));
    Files.createDirectory(conf.resolve("services.yml"));
    assertThat(run("members").status()).isOne();
    Run failed = run("status");
    assertThat(failed.status()).isOne();
    assertThat(failed.out()).contains("members failed", "services.yml").doesNotContain("systemctl");

    Files.delete(conf.resolve("services.yml"));
    assertThat(run("members").status()).isZero();
    assertThat(run("status").status()).isZero();
  }

  @Test
  void aFailedReloadIsAFailedRun() throws IOException {
    Path file =
        Files.writeString(
            conf.resolve("settings.yml"), "files.render: [{format: env, reload: ['false']}]");
    Run unused =
        Run.of(
            "members", "--config=" + file, "--conf-dir=" + conf, "--rpc-addr=" + agent.rpcAddr());

    assertThat(RunRecord.ofMembers(settings()).failures).hasSize(1);
  }

  @Test
  void cronIsOverdueByItsUsualIntervalDespiteAnOutageAndAnExtraRun() {
    ran(RunRecord.ofMembers(settings()), 0, 10, 5000, 5010, 5020, 5021);

    assertThat(codesAt(5042)).isEmpty();
    assertThat(codesAt(5043)).containsExactly(ProblemCode.RUN_MISSING);
    assertThat(codesAt(100))
        .as("a clock that was set back")
        .containsExactly(ProblemCode.RUN_MISSING);
  }

  @Test
  void rareRunsOfMembersProveNothingForLong() {
    ran(RunRecord.ofMembers(settings()), 0);
    assertThat(codesAt(4)).containsExactly(ProblemCode.RUN_MISSING);

    ran(RunRecord.ofMembers(settings()), 50_000);
    assertThat(codesAt(50_122)).containsExactly(ProblemCode.RUN_MISSING);
  }

  @Test
  void weeksWithoutEventsAreAProblemOnlyIfTheFilesDiffer() {
    assertThat(run("members").status()).isZero();
    ran(RunRecord.ofEvent(settings()), 0);
    assertThat(at(50_000).respond(/* writesFiles= */ true, this::store)).isEmpty();

    agent.members(member("p/web:81"));
    assertThat(at(50_000).respond(/* writesFiles= */ false, this::store)).isEmpty();
    assertThat(at(50_000).respond(/* writesFiles= */ true, this::store))
        .singleElement()
        .returns(ProblemCode.FILE_OUTDATED, Problem::code)
        .returns(false, Problem::isNote);

    RunRecord record = RunRecord.ofEvent(settings());
    record.setNewMetadata(true);
    record.save();
    assertThat(at(50_000).respond(/* writesFiles= */ true, this::store))
        .singleElement()
        .returns(true, Problem::isNote);
  }

  @Test
  void onlyTheSameSubjectClearsAFailure() {
    RunRecord record = RunRecord.ofEvent(settings());
    record.setResult("user event a\tb\n", "Web timed out");
    record.setResult("member event", "");
    ran(record, 0);
    assertThat(codesAt(0)).containsExactly(ProblemCode.RUN_FAILED);

    record = RunRecord.ofEvent(settings());
    record.setResult("user event a\tb\n", "");
    ran(record, 1);
    assertThat(codesAt(1)).isEmpty();
  }

  @Test
  void aDamagedOrUnreadableRecordIsNoEvidence() throws IOException {
    RunRecord record = RunRecord.ofMembers(settings());
    ran(record, 0);
    Files.writeString(record.file, "run\t\0\0");
    assertThat(DaemonlessNode.isRecognised(settings())).isFalse();

    Files.delete(record.file);
    Files.createDirectory(record.file);
    assertThat(codesAt(0)).containsExactly(ProblemCode.RUN_MISSING);
  }

  @Test
  void aRunThatMissesTheDeadlineOfTheQueryStillCounts() {
    assertThat(at(11).respond(/* writesFiles= */ false, this::store)).isEmpty();
    assertThat(at(10).withoutResponse(this::store)).isEmpty();
  }

  private LocalStore store() {
    return ConfigStoreSettings.open(settings(), notice -> {});
  }
}
