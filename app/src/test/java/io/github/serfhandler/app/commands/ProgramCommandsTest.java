package io.github.serfhandler.app.commands;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests {@code once} with a fake Serf agent, and the arguments that {@code once} and {@code run}
 * reject.
 */
class ProgramCommandsTest {
  @TempDir Path folder;

  private final FakeAgent agent = FakeAgent.start();

  @AfterEach
  void stop() {
    agent.close();
  }

  private static FakeMember node(String name) {
    return FakeMember.named(name).withTag("products", "shop");
  }

  private Run once(String options) {
    return Run.of(
        ("once shop/backup --rpc-addr="
                + agent.rpcAddr()
                + " --conf-dir="
                + folder
                + options
                + " -- mkdir "
                + folder.resolve("ran"))
            .split(" "));
  }

  private Run run(String words) {
    return Run.of(("run --conf-dir=" + folder + " " + words).split(" "));
  }

  @Test
  void aJobMovesOnlyWhenItsNodeFails() {
    agent.members(node("a"), node("b"), node("c"), FakeMember.named("other"));
    String chosen = once(" --dry-run").out().replaceAll("(?s).* on (.) \\(candidates.*", "$1");
    List<String> others = Stream.of("a", "b", "c").filter(name -> !name.equals(chosen)).toList();
    assertThat(others).hasSize(2);

    agent.members(node(others.get(0)), node(chosen), node(others.get(1)).withStatus("failed"));
    assertThat(once("").assertDone().out()).isEmpty();
    assertThat(folder.resolve("ran")).doesNotExist();

    agent.members(
        node(others.get(0)), node(chosen).withStatus("failed"), FakeMember.named("other"));
    once("").assertDone();
    assertThat(folder.resolve("ran")).exists();
  }

  @Test
  void aNodeThatHasLostAllOthersRunsNoJob() {
    agent.members(node("a"), node("b").withStatus("failed"));
    once("").assertFailed(1, "this node cannot reach any other node, and b may run it", "--alone");
    assertThat(folder.resolve("ran")).doesNotExist();
    once(" --alone").assertDone();
    assertThat(folder.resolve("ran")).exists();

    agent.members(node("a"), node("b").withStatus("left"));
    assertThat(once(" --dry-run").err())
        .contains("this node knows no other nodes, so it runs shop/backup");
    agent.members(FakeMember.named("a"), node("b"));
    once("").assertFailed(1, "a is not an alive node with shop");
  }

  @Test
  void explainsWhatIsWrong() throws IOException {
    run("shop/app -- no-such-program")
        .assertFailed(127, "cannot start no-such-program: it was not found in the PATH");
    run("shop/app -- " + Files.createFile(folder.resolve("text")))
        .assertFailed(126, "no permission to execute");
    Files.writeString(folder.resolve("services.json"), "{}");
    run("shop/app --once -- true").assertFailed(1, "key shop/app was not found in");
    run("shop/app java -jar x").assertFailed(2, "write -- before the program");
    run("shop/app --").assertFailed(2, "the program is missing");
    run("shop -- true").assertFailed(2, "write PRODUCT/KEY before --");
    run("shop/app --signal=KILL -- true").assertFailed(2, "is not one of HUP");
    run("shop/app --once --signal=HUP -- true").assertFailed(2, "are mutually exclusive");
  }
}
