package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests that only one daemon can use a configuration directory. */
@Timeout(600)
class DaemonLockIT {
  @RegisterExtension final Programs programs = new Programs();

  @TempDir Path temp;

  private final FakeAgent agent =
      FakeAgent.start()
          .members(FakeMember.named("node1").withTag("products", "p").withTag("svc", "p/web:80"));

  @AfterEach
  void stopAgent() {
    agent.close();
  }

  private ConfDir conf() {
    return new ConfDir(temp.resolve("conf"));
  }

  private PackagedProgram start(String command, String... more) {
    String[] args = new String[more.length + 3];
    args[0] = command;
    args[1] = "--rpc-addr=" + agent.rpcAddr();
    args[2] = conf().option();
    System.arraycopy(more, 0, args, 3, more.length);
    return programs.start(args);
  }

  private PackagedProgram follow() {
    PackagedProgram program = start("agent");
    program.awaitErr("updated services.json");
    return program;
  }

  /** A disk cleanup, for example, may remove the directory or a container's volume. */
  @Test
  void isFoundAgainAfterItsDirectoryWasRemoved() throws Exception {
    // As under systemd, the configuration directory is also the working directory.
    Path folder = Files.createDirectory(conf().folder());
    Path cwd = temp.resolve("cwd");
    PackagedProgram resident =
        programs.start(
            child -> child.directory(folder.toFile()),
            "agent",
            "--rpc-addr=" + agent.rpcAddr(),
            conf().option(),
            "--script=member-join=pwd >" + cwd);
    Waiting.until("the first script", () -> assertThat(cwd).content().isNotEmpty());
    Files.delete(cwd);
    // Move the directory first. Otherwise the daemon would recreate files while rm is removing
    // others, and rm would fail.
    Path removed = Files.move(folder, temp.resolve("removed"));
    assertThat(new ProcessBuilder("rm", "-r", removed.toString()).start().waitFor()).isZero();
    Path lock = conf().file(".serf-handler/agent.lock");
    Waiting.until("the lock is back", () -> assertThat(lock).exists());
    start("agent").awaitErr("is locked by another serf-handler daemon");
    Path file = conf().file("services.json");
    Waiting.until("the files are back", () -> assertThat(file).content().contains("node1"));
    // The status file must be recreated although its content has not changed.
    Path status = conf().file(".serf-handler/status.json");
    Waiting.until("the state is back", () -> assertThat(status).exists());
    agent.members(FakeMember.named("node1"), FakeMember.named("node2"));
    Waiting.until("a script there", () -> assertThat(cwd).hasContent(folder.toString()));
    assertThat(resident.isRunning()).isTrue();
  }

  @Test
  void startsAfterThePreviousAgentEndedOrWasKilled() {
    assertThat(follow().signal("KILL").status()).isEqualTo(128 + 9);
    PackagedProgram second = start("agent");
    second.awaitErr("answers");
    assertThat(second.terminate()).isZero();
    start("agent").awaitErr("answers");
  }

  @Test
  void continuesWithAWarningIfItCannotLock() throws IOException {
    Path own = Files.createDirectories(conf().file(".serf-handler"));
    Files.createSymbolicLink(own.resolve("agent.lock"), temp.resolve("elsewhere"));
    PackagedProgram program = follow();
    assertThat(program.logged("WARN"))
        .singleElement()
        .asString()
        .contains("cannot lock", own + "/");
    assertThat(temp.resolve("elsewhere")).doesNotExist();
  }
}
