package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests the warnings of {@code members}, which cron sends by mail: one for each change. */
@Timeout(600)
class MembersWarningsIT {
  @RegisterExtension final Programs programs = new Programs();

  @TempDir Path temp;

  private final FakeAgent agent = FakeAgent.start();

  @AfterEach
  void stopAgent() {
    agent.close();
  }

  private PackagedProgram members(String... more) {
    String[] args = new String[more.length + 3];
    args[0] = "members";
    args[1] = "--rpc-addr=" + agent.rpcAddr();
    args[2] = new ConfDir(temp.resolve("conf")).option();
    System.arraycopy(more, 0, args, 3, more.length);
    PackagedProgram program = programs.run(args);
    assertThat(program.status()).as(program.toString()).isZero();
    return program;
  }

  private static FakeMember node(String name) {
    return FakeMember.named(name)
        .withAddr("127.0.0." + name.substring(name.length() - 1))
        .withTag("products", "p")
        .withTag("svc", "p/web:80");
  }

  @Test
  void reportsTheStartOfAHoldOnce() {
    agent.members(node("node1"), node("node2"), node("node3"), node("node4"));
    assertThat(members().err()).isEmpty();
    agent.members(
        node("node1"),
        node("node2").withStatus("failed"),
        node("node3").withStatus("failed"),
        node("node4").withStatus("failed"));
    PackagedProgram begin = members();
    assertThat(begin.out()).isEqualTo("unchanged\n");
    assertThat(begin.err().lines()).hasSize(1);
    assertThat(begin.err())
        .startsWith("serf-handler: warning: this node has lost contact with most nodes")
        .contains("node2", "node3", "node4");
    assertThat(members().err()).isEmpty();
  }

  @Test
  void warnsIfTheNodeSubscribesToNothing() {
    agent.members(FakeMember.named("node1"));
    PackagedProgram first = members();
    assertThat(first.out()).isEqualTo("updated\n");
    assertThat(first.err()).isEqualTo("serf-handler: warning: " + PassResult.NO_PRODUCTS + "\n");
    PackagedProgram second = members();
    assertThat(second.out()).isEqualTo("unchanged\n");
    assertThat(second.err()).isEmpty();
  }
}
