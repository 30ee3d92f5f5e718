package io.github.serfhandler.app.commands.config;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.ShortTiming;
import io.github.serfhandler.app.cli.Cli;
import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.CommandTable;
import io.github.serfhandler.app.cli.Timing;
import io.github.serfhandler.app.commands.Commands;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/** The output and the status of a command that ran in this process. Immutable. */
public record Run(int status, String out, String err) {
  /** Runs a command with an empty environment. */
  public static Run of(String... args) {
    return of(new Commands(), args);
  }

  /** Runs a command that the test has created. The arguments start with its name. */
  public static Run of(Command command, String... args) {
    CommandTable table =
        new CommandTable() {
          @Override
          public List<String> names() {
            return List.of(command.name());
          }

          @Override
          public Optional<Command> find(String name) {
            return Optional.of(command);
          }

          @Override
          public Optional<String> group(String name) {
            return new Commands().group(name);
          }
        };
    return of(table, args);
  }

  /** Runs a command of the given table. */
  public static Run of(CommandTable table, String... args) {
    return of(table, Timing.DEFAULT, args);
  }

  private static Run of(CommandTable table, Timing timing, String... args) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    ByteArrayOutputStream err = new ByteArrayOutputStream();
    Cli cli =
        new Cli(
            table,
            Map.of(),
            new PrintStream(out, false, StandardCharsets.UTF_8),
            new PrintStream(err, false, StandardCharsets.UTF_8),
            Path.of("/dev/null"));
    int status = cli.withTiming(timing).run(args);
    return new Run(
        status, out.toString(StandardCharsets.UTF_8), err.toString(StandardCharsets.UTF_8));
  }

  /** Runs a command with an empty environment and {@link ShortTiming}. */
  public static Run withShortTiming(String... args) {
    return of(new Commands(), ShortTiming.TIMING, args);
  }

  /** Runs a part of a command, with the options for Serf and the configuration directory. */
  public static Run action(Command.Work work, String... options) {
    return of(
        new Command("check", "", work).settings("rpc conf_dir"),
        Stream.concat(Stream.of("check"), Stream.of(options)).toArray(String[]::new));
  }

  /** Asserts that the command succeeded and printed nothing to standard error. */
  public Run assertDone() {
    assertThat(status).as(toString()).isZero();
    assertThat(err).isEmpty();
    return this;
  }

  /**
   * Checks that the command failed with one line that contains these texts, and printed no result.
   */
  public void assertFailed(int expected, String... texts) {
    assertThat(status).as(toString()).isEqualTo(expected);
    assertThat(err.lines()).as("standard error").hasSize(1);
    assertThat(err).contains(texts);
    assertThat(out).isEmpty();
  }
}
