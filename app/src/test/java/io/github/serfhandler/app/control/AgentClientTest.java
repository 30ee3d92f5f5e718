package io.github.serfhandler.app.control;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.service.registry.DrainRequest;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.FileChannel;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests edge cases. LocalServiceCommandsTest and WhyCommandTest cover the common ones. */
class AgentClientTest {
  @TempDir private Path conf;

  private AgentClient agent() {
    Map<String, String> flags =
        Map.of("--conf-dir", conf.toString(), "--api-socket", conf + "/api.sock");
    return new AgentClient(SettingsLoader.load(Map.of(), flags), Duration.ofMillis(200));
  }

  private void writeStatus(String state, long pid) throws IOException {
    Files.writeString(
        agent().file("status.json"), "{\"state\": \"%s\", \"pid\": %d}".formatted(state, pid));
  }

  @Test
  void waitsOnlyOnceForAnAgentThatHangs() throws IOException {
    try (FileChannel lock = AgentClient.openLock(conf);
        ServerSocketChannel frozen = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
      assertThat(lock.tryLock()).isNotNull();
      frozen.bind(UnixDomainSocketAddress.of(conf.resolve("api.sock"))).configureBlocking(false);
      writeStatus("following", 7);
      AgentClient agent = agent();
      assertThat(agent.timeoutWarning()).isEmpty();
      for (int i = 0; i < 3; i++) {
        assertThat(agent.status("status.json").orElseThrow().required("pid").asLong()).isEqualTo(7);
      }
      assertThat(
              agent.order(
                  new DrainRequest(
                      null,
                      /* inUse= */ false,
                      "",
                      /* keepsReason= */ false,
                      /* mustExist= */ false)))
          .isEmpty();
      assertThat(agent.timeoutWarning().orElseThrow()).contains(conf + " does not respond");
      int questions = 0;
      for (SocketChannel one = frozen.accept(); one != null; one = frozen.accept()) {
        one.close();
        questions++;
      }
      assertThat(questions).as("a busy machine may not even get to one").isLessThan(2);
    }
  }

  /** A directory stands in for an unreadable lock file, because root can open any file. */
  @Test
  void whoCannotOpenTheLockLooksForTheProcess() throws IOException {
    Path unused = Files.createDirectories(AgentClient.lockFile(conf));
    assertThat(agent().isRunning()).as("nothing is known").isTrue();
    writeStatus("following", ProcessHandle.current().pid());
    assertThat(agent().isRunning()).isTrue();
    writeStatus("stopped", ProcessHandle.current().pid());
    assertThat(agent().isRunning()).isFalse();
    writeStatus("following", Integer.MAX_VALUE);
    assertThat(agent().isRunning()).as("killed").isEqualTo(ProcessHandle.of(1).isEmpty());
  }
}
