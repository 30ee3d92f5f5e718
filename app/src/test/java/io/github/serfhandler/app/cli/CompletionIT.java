package io.github.serfhandler.app.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.github.serfhandler.app.commands.Commands;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Completes command lines in the installed shells. */
class CompletionIT {
  private static final Path SCRIPTS =
      Path.of("src", "test", "resources", "io", "github", "serfhandler", "app", "cli");

  @TempDir Path directory;

  @ParameterizedTest
  @ValueSource(strings = {"bash", "zsh", "fish"})
  void completesCommandsOptionsAndValues(String shell) throws Exception {
    Path script = script(shell, new Commands());
    assertThat(complete(shell, script, "serf-handler ag")).isEqualTo("agent");
    assertThat(complete(shell, script, "serf-handler config pu")).isEqualTo("publish");
    assertThat(complete(shell, script, "serf-handler help watch st")).isEqualTo("store");
    assertThat(complete(shell, script, "serf-handler agent --guard-ho")).startsWith("--guard-hold");
    assertThat(complete(shell, script, "serf-handler agent --log-level w")).isEqualTo("warn");
    assertThat(complete(shell, script, "serf-handler nodes --format=j")).endsWith("json");
    assertThat(complete(shell, script, "serf-handler completion fi")).isEqualTo("fish");
  }

  @ParameterizedTest
  @ValueSource(strings = {"bash", "zsh", "fish"})
  void doesNotInterpretSummaries(String shell) throws Exception {
    Path script = script(shell, new FakeCommand(invocation -> ExitStatus.DONE));
    assertThat(complete(shell, script, "serf-handler fake --fa")).startsWith("--fast");
    if (shell.equals("fish")) {
      assertThat(run(shell, script, "serf-handler fake --fa"))
          .isEqualTo("--fast\t" + FakeCommand.FAST.summary());
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"bash", "zsh", "fish"})
  void asksTheProgramForNamesAndHidesItsErrors(String shell) throws Exception {
    // This stand-in replaces timeout too, so that the result does not depend on time.
    for (String name : new String[] {"timeout", "serf-handler"}) {
      Path program =
          Files.writeString(
              directory.resolve(name),
              """
              #!/bin/sh
              echo warning >&2
              case ${*} in
                *' __complete why --rpc-addr=a:1 sh') echo shop/web ;;
                *' __complete why web n' | *' __complete config set --nodes=n') echo node1 ;;
              esac
              """);
      assertThat(program.toFile().setExecutable(true)).isTrue();
    }
    Path script = script(shell, new Commands());
    assertThat(complete(shell, script, "serf-handler why --rpc-addr=a:1 sh")).isEqualTo("shop/web");
    assertThat(complete(shell, script, "serf-handler why web n")).isEqualTo("node1");
    assertThat(complete(shell, script, "serf-handler config set --nodes=n")).endsWith("node1");
    assertThat(complete(shell, script, "serf-handler why --js")).isEqualTo("--json");
  }

  private Path script(String shell, CommandTable table) throws IOException {
    return Files.writeString(directory.resolve("completion"), Completion.script(shell, table));
  }

  /** Returns the last word of the completed line. */
  private String complete(String shell, Path script, String line) throws Exception {
    String completed = run(shell, script, line).replaceAll("\t.*", "");
    return completed.substring(completed.lastIndexOf(' ') + 1);
  }

  private String run(String shell, Path script, String line) throws Exception {
    assumeTrue(Files.isExecutable(Path.of("/usr/bin", shell)), shell + " is not installed");
    Path output = directory.resolve("output");
    Process process =
        new ProcessBuilder(
                "env",
                "PATH=" + directory + ":" + System.getenv("PATH"),
                shell,
                SCRIPTS.resolve("complete." + shell).toString(),
                script.toString(),
                line)
            .redirectInput(Path.of("/dev/null").toFile())
            .redirectErrorStream(true)
            .redirectOutput(output.toFile())
            .start();
    try {
      assertThat(process.waitFor(2, TimeUnit.MINUTES)).as("%s ends", shell).isTrue();
    } finally {
      process.destroyForcibly();
    }
    return Files.readString(output).strip();
  }
}
