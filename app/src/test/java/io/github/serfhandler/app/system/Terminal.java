package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import java.io.IOException;
import java.io.Writer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.Consumer;

/**
 * A Bash session that keeps its variables and background jobs between commands, as a reader's
 * terminal does. It ends with the test, together with its jobs. Confined to one thread.
 */
final class Terminal {
  private final Path files;
  private final Writer keyboard;
  private int commands;

  /** The exit status of a command, and its standard output and standard error. Immutable. */
  record Result(int status, String output) {}

  Terminal(Programs programs, Path directory) throws IOException {
    this(programs, directory, child -> {});
  }

  /** Starts the shell after changes to its command, such as entering namespaces. */
  Terminal(Programs programs, Path directory, Consumer<ProcessBuilder> changes) throws IOException {
    files = Files.createTempDirectory(directory, "terminal");
    keyboard =
        programs
            .shell(
                child -> {
                  child.directory(directory.toFile()).redirectInput(ProcessBuilder.Redirect.PIPE);
                  child.environment().put("no_proxy", "*");
                  changes.accept(child);
                },
                "exec bash")
            .process()
            .outputWriter(StandardCharsets.UTF_8);
  }

  /** Types a command, and waits for the next prompt. */
  Result run(String command) throws IOException {
    commands++;
    Path output = files.resolve(commands + ".output");
    Path status = files.resolve(commands + ".status");
    keyboard.write(
        "{ %s\n} </dev/null >'%s' 2>&1; echo $? >'%s'\n".formatted(command, output, status));
    keyboard.flush();
    Waiting.until(command, () -> assertThat(Files.readString(status)).endsWith("\n"));
    return new Result(Integer.parseInt(Files.readString(status).strip()), Files.readString(output));
  }
}
