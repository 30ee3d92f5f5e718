package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.testkit.FakeAgent;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests the temporary files of {@code agent --dev}. */
@Timeout(600)
class DevLeftoversIT {
  private static final Pattern SECOND_NODE = Pattern.compile("dev2  RPC (\\S+) .* log (\\S+)");

  @RegisterExtension final Programs programs = new Programs();

  @TempDir Path temp;

  /** Uses its own folder for temporary files, because clusters of other tests would delete them. */
  private PackagedProgram start(String... args) {
    String option = "-Djava.io.tmpdir=" + temp;
    return programs.start(child -> child.command().add(1, option), args);
  }

  @Test
  void removesFilesOfAKilledRun() throws IOException, InterruptedException {
    // The fake agent reserves an address that is free while it is stopped and that no other program
    // uses.
    try (FakeAgent address = FakeAgent.start()) {
      address.stop();
      ConfDir conf = new ConfDir(temp.resolve("conf"));
      String rpc = "--rpc-addr=" + address.rpcAddr();
      PackagedProgram program = start("agent", "--dev", "--nodes=2", rpc, conf.option());
      conf.awaitNodes("shop", "db", "dev2");
      Matcher second = SECOND_NODE.matcher(program.err());
      assertThat(second.find()).as(program.err()).isTrue();
      Path folder = Path.of(second.group(2)).getParent();
      assertThat(new ProcessBuilder("serf", "leave", "-rpc-addr=" + second.group(1)).start())
          .satisfies(leave -> assertThat(leave.waitFor()).isZero());
      Waiting.until("one agent", () -> assertThat(program.serfAgents()).hasSize(1));
      List<ProcessHandle> agents = program.serfAgents();
      assertThat(program.signal("KILL").status()).isEqualTo(128 + 9);
      Waiting.until("no agent", () -> assertThat(agents).noneMatch(ProcessHandle::isAlive));
      Waiting.until("no files", () -> assertThat(folder).doesNotExist());
    }
  }

  /** Runs a command in a terminal whose variables name no running node, after a shell command. */
  private PackagedProgram inTerminal(FakeAgent stopped, String before, String command) {
    List<String> words = Programs.command(command.split(" "));
    assertThat(words.remove("-Dserf-handler.ignore-dev-clusters=true")).isTrue();
    words.add(1, "-Djava.io.tmpdir=" + temp);
    PackagedProgram program =
        programs.shell(
            temp,
            "export SERF_RPC_ADDR=%s\n%s\nexec '%s'"
                .formatted(stopped.rpcAddr(), before, String.join("' '", words)));
    int unused = program.status();
    return program;
  }

  @Test
  void commandsThatFindNoNodeMentionTheClusterOnlyWhileItRuns() throws IOException {
    String hint = "a development cluster is running";
    try (FakeAgent none = FakeAgent.start()) {
      none.stop();
      PackagedProgram cluster = start("agent", "--dev").awaitErr("DNS server listening at");
      String export =
          cluster
              .err()
              .lines()
              .filter(line -> line.startsWith("  export "))
              .findAny()
              .orElseThrow();

      for (String command : List.of("status --json", "services", "config list", "ui")) {
        PackagedProgram lost = inTerminal(none, "", command);
        assertThat(lost.err()).contains(hint, export);
        assertThat(lost.out()).doesNotContain(hint);
        String advice =
            lost.err()
                .lines()
                .filter(line -> line.startsWith("  "))
                .collect(Collectors.joining("\n"));
        assertThat(inTerminal(none, advice, command).err())
            .doesNotContain(hint, "cannot reach", "not running");
      }
      assertThat(inTerminal(none, export + " SERF_HANDLER_CONF_DIR=gone", "nodes").err())
          .contains(hint);
      assertThat(inTerminal(none, "", "nodes --rpc-addr=" + none.rpcAddr()).err())
          .doesNotContain(hint);

      // The link keeps the file, as if the processes that delete it had been killed too.
      Matcher log = Pattern.compile(" log (\\S+)").matcher(cluster.err());
      assertThat(log.find()).isTrue();
      Path file = Path.of(log.group(1)).resolveSibling("environment");
      Path leftover = Files.createDirectory(temp.resolve("serf-handler-dev-1"));
      Files.createLink(leftover.resolve("environment"), file);
      assertThat(cluster.signal("KILL").status()).isEqualTo(128 + 9);

      assertThat(inTerminal(none, "", "nodes").err()).contains("cannot reach").doesNotContain(hint);
      Waiting.until("no files", () -> assertThat(file.getParent()).doesNotExist());
    }
  }
}
