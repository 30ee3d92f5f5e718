package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.github.serfhandler.app.OtherUser;
import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that the daemon survives a period in which it cannot start processes or threads because its
 * user has reached the process limit.
 */
class FewProcessesIT {
  private static final int USER = 54_323;
  private static final int MAX = 4096;

  @RegisterExtension final Programs programs = new Programs();

  @TempDir Path temp;

  private void asUser(ProcessBuilder builder) {
    OtherUser.become(USER, builder);
    builder.command().addAll(0, List.of("prlimit", "--nproc=" + MAX));
    builder.directory(temp.toFile());
  }

  private void limit(PackagedProgram agent, int processes) {
    PackagedProgram changed =
        programs.shell(
            temp,
            "setpriv --reuid=%d --regid=%d --clear-groups prlimit --nproc=%d:%d --pid=%d"
                .formatted(USER, USER, processes, MAX, agent.process().pid()));
    assertThat(changed.status()).as(changed.toString()).isZero();
  }

  @Test
  void theAgentGoesOn() throws IOException {
    assumeTrue(Files.getAttribute(temp, "unix:uid").equals(0), "run as root");
    // In a world-writable directory such as /tmp, the daemon needs a thread to open files.
    Files.setPosixFilePermissions(temp, PosixFilePermissions.fromString("rwxrwxrwx"));
    Path file = temp.resolve("services.json");
    try (FakeAgent serf =
        FakeAgent.start().members(FakeMember.named("n1").withTag("svc", "p/a:1"))) {
      PackagedProgram agent =
          programs.start(
              this::asUser,
              "agent",
              "--rpc-addr=" + serf.rpcAddr(),
              "--conf-dir=" + temp,
              "--products=p",
              "--events=off",
              "--poll-members-max=1s");
      Waiting.until("the file", () -> assertThat(file).content().contains("\"port\": 1"));
      limit(agent, 1);
      serf.members(FakeMember.named("n1").withTag("svc", "p/a:2"));
      agent.awaitErr("unable to create native thread");
      limit(agent, MAX);
      Waiting.until("the change", () -> assertThat(file).content().contains("\"port\": 2"));
      assertThat(agent.isRunning()).isTrue();
    }
  }
}
