package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.faults.Namespaces;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Types the first example of "Write a handler in Java", on a machine with its own network. */
@Timeout(600)
class HandlerPageIT {
  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path temp;

  @Test
  void theFirstExampleRespondsToAQuery() throws IOException {
    String page = Files.readString(Path.of("../docs/how-to/write-a-handler.md"));
    Files.writeString(
        Files.createDirectory(temp.resolve("handlers")).resolve("DeployHandler.java"),
        MarkdownBlocks.of(page, "java").get(0));
    List<String> commands = MarkdownBlocks.of(page, "sh");
    Programs.writeLauncher(temp);

    try (Namespaces machine = Namespaces.ofNetwork()) {
      Terminal terminal = new Terminal(programs, temp, machine.inside());
      Path log = Files.createFile(temp.resolve("log"));
      var unused = terminal.run("cd '%s'; PATH=$PWD:$PATH".formatted(temp));
      unused = terminal.run(commands.get(0).strip() + " >log 2>&1 &");
      List<String> typed = commands.get(1).lines().toList();
      Waiting.until(
          "the handler, which has no version yet",
          () -> assertThat(terminal.run(typed.get(1)).output()).contains("version failed on dev1"));

      assertThat(terminal.run(typed.get(0)).status()).isZero();
      Waiting.until("the event", () -> assertThat(log).content().contains("deployed 1.4.2"));
      assertThat(terminal.run(typed.get(1)).output()).contains("Response from 'dev1': 1.4.2");
    }
  }
}
