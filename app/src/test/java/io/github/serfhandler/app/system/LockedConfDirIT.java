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
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests what other commands may do with a configuration directory that a daemon has locked. The
 * tests share that daemon, and none of them may disturb it.
 *
 * @see DaemonLockIT
 */
@Timeout(600)
class LockedConfDirIT {
  private static final String LOCK = ".serf-handler/agent.lock";

  @RegisterExtension static final Programs programs = new Programs();
  @TempDir static Path temp;

  private static FakeAgent agent;
  private static ConfDir conf;
  private static PackagedProgram daemon;

  /** The number of warnings that the daemon had logged when the previous test ended. */
  private static int earlierWarnings;

  @BeforeAll
  static void startDaemon() {
    agent =
        FakeAgent.start()
            .members(FakeMember.named("node1").withTag("products", "p").withTag("svc", "p/web:80"));
    conf = new ConfDir(temp.resolve("conf"));
    daemon = start("agent").awaitErr("updated services.json");
    Waiting.until("the status file", () -> assertThat(conf.status()).isNotEmpty());
  }

  @AfterEach
  void assertDaemonIsUndisturbed() {
    List<String> warnings = daemon.logged("WARN");
    List<String> added = warnings.subList(earlierWarnings, warnings.size());
    earlierWarnings = warnings.size();
    assertThat(added).isEmpty();
    assertThat(daemon.isRunning()).isTrue();
    assertThat(conf.nodes("p", "web")).containsExactly("node1");
  }

  @AfterAll
  static void stopDaemon() {
    try {
      assertThat(daemon.terminate()).isZero();
      assertThat(daemon.logged("WARN")).hasSize(earlierWarnings);
    } finally {
      agent.close();
    }
  }

  private static PackagedProgram start(String... command) {
    List<String> args = new ArrayList<>(List.of(command));
    args.add("--rpc-addr=" + agent.rpcAddr());
    args.add(conf.option());
    return programs.start(args.toArray(String[]::new));
  }

  @Test
  void theLockFileHoldsTheProcessIdAndIsPrivate() throws IOException {
    String pid = conf.text(LOCK).strip();
    assertThat(conf.status().get("pid")).hasToString(pid);
    assertThat(Files.getPosixFilePermissions(conf.file(LOCK)))
        .isEqualTo(PosixFilePermissions.fromString("rw-------"));
  }

  @Test
  void rejectsASecondDaemon() {
    String pid = conf.text(LOCK).strip();
    PackagedProgram second = start("agent", "--products=other");
    assertThat(second.status()).isEqualTo(1);
    assertThat(second.err().lines().filter(line -> line.startsWith("serf-handler: ")))
        .singleElement()
        .asString()
        .contains(conf.folder().toString(), "process " + pid + ";");
  }

  /** The message depends on whether the daemon has saved its nodes yet. */
  @Test
  void rejectsADaemonInDevelopmentMode() {
    PackagedProgram dev = programs.run("agent", "--dev", conf.option());
    assertThat(dev.status()).isEqualTo(1);
    assertThat(dev.err().lines())
        .singleElement()
        .asString()
        .containsAnyOf("holds the data of the node", "another serf-handler");
  }

  @Test
  void allowsASinglePass() {
    for (PackagedProgram pass : List.of(start("members"), start("agent", "--once"))) {
      assertThat(pass.status()).as(pass.toString()).isZero();
      assertThat(pass.out()).isEqualTo("unchanged\n");
    }
  }
}
