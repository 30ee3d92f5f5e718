package io.github.serfhandler.app.cli;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.client.SerfAuthException;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

class CliTest {
  private static final String[] SETTINGS = {"fake", "--config=/none/settings.yml"};

  private final ByteArrayOutputStream out = new ByteArrayOutputStream();
  private final ByteArrayOutputStream err = new ByteArrayOutputStream();
  private FakeCommand command = new FakeCommand(invocation -> ExitStatus.DONE);

  @Test
  void readsFlagsInBothForms() {
    assertThat(run("fake", "--rpc-addr", "a:1", "--count=7", "--fast", "thing")).isZero();
    Invocation call = requireNonNull(command.last);
    assertThat(call.settings().text(SettingsTable.RPC_ADDR)).isEqualTo("a:1");
    assertThat(call.value(FakeCommand.COUNT)).isEqualTo(7);
    assertThat(call.value(FakeCommand.FAST)).isTrue();
    assertThat(call.arguments()).containsExactly("thing");
    assertThat(err.toString(StandardCharsets.UTF_8)).isEmpty();
  }

  @Test
  void removesTheShutdownHookWhenTheCommandReturns() {
    List<Thread> hooks = new ArrayList<>();
    command =
        new FakeCommand(invocation -> {
          hooks.add(invocation.stopSignal().hook);
          return ExitStatus.DONE;
        });
    assertThat(run("fake")).isZero();
    assertThat(hooks).hasSize(1).noneMatch(Runtime.getRuntime()::removeShutdownHook);
  }

  @Test
  void usesDefaultsForMissingOptions() {
    assertThat(run("fake")).isZero();
    Invocation call = requireNonNull(command.last);
    assertThat(call.value(FakeCommand.COUNT)).isEqualTo(3);
    assertThat(call.value(FakeCommand.FAST)).isFalse();
    assertThat(call.given(FakeCommand.COUNT)).isEmpty();
  }

  @Test
  void usesTheLastValueOfARepeatedFlag() {
    assertThat(run("fake", "--rpc-addr=a:1", "--rpc-addr=b:2")).isZero();
    assertThat(requireNonNull(command.last).settings().text(SettingsTable.RPC_ADDR))
        .isEqualTo("b:2");
  }

  @Test
  void collectsAllValuesOfARepeatableFlag() {
    assertThat(run("fake", "--script=user:a=x", "--script", "query:b=y z")).isZero();
    assertThat(requireNonNull(command.last).settings().text(SettingsTable.HANDLERS_SCRIPTS))
        .isEqualTo("user:a=x\nquery:b=y z");
  }

  @Test
  void rejectsALineBreakInARepeatableFlag() {
    assertThat(run("fake", "--script=user:a=cd /x\nrm -rf *")).isEqualTo(2);
    assertThat(err.toString(StandardCharsets.UTF_8)).contains("--script contains a line break");
  }

  @Test
  void readsOptionsAfterTwoDashesAsArguments() {
    assertThat(run("fake", "--fast", "--", "--count")).isZero();
    assertThat(requireNonNull(command.last).arguments()).containsExactly("--count");
  }

  @Test
  void readsASingleDashAsAnArgument() {
    assertThat(run("fake", "-")).isZero();
    assertThat(requireNonNull(command.last).arguments()).containsExactly("-");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "fkae | serf-handler: unknown command \"fkae\"; did you mean fake? see serf-handler --help",
        "validate | serf-handler: unknown command \"validate\"; to validate the settings, run: serf-handler agent --check; see serf-handler --help",
        "xyzzy | serf-handler: unknown command \"xyzzy\"; see serf-handler --help",
        "help fkae | serf-handler: unknown command \"fkae\"; did you mean fake? see serf-handler"
            + " --help",
        "--fast fake | serf-handler: the command must come before its options; see serf-handler --help",
        "fake --rpc-adr=a | serf-handler: unknown option --rpc-adr; did you mean --rpc-addr? see"
            + " serf-handler fake --help",
        "fake -rpc-addr=a:1 | serf-handler: unknown option -rpc-addr; did you mean --rpc-addr? see"
            + " serf-handler fake --help",
        "fake --zzz | serf-handler: unknown option --zzz; see serf-handler fake --help",
        "fake --conf-dir=x | serf-handler: --conf-dir is not an option of fake; see serf-handler"
            + " fake --help",
        "fake --rpc-addr | serf-handler: --rpc-addr requires a value; write --rpc-addr=HOST:PORT; see serf-handler fake --help",
        "fake --rpc-addr --fast | serf-handler: --rpc-addr requires a value; write --rpc-addr=HOST:PORT; see serf-handler fake --help",
        "fake --count | serf-handler: --count requires a value; write --count=N; see serf-handler fake --help",
        "fake --count=10 | serf-handler: --count: \"10\" is out of range; the allowed range is 1 to 9; see serf-handler fake --help",
        "fake --fast=on | serf-handler: --fast takes no value; write --fast alone; see"
            + " serf-handler fake --help",
        "fake a b | serf-handler: unexpected argument \"b\"; see serf-handler fake --help",
        "fake --rpc-addr=x | --rpc-addr: \"x\" is not HOST:PORT; write an address such as 127.0.0.1:7373 or [::1]:7373",
      })
  void reportsWrongUsageWithOneLineAndStatusTwo(String line, String expected) {
    assertThat(run(line.trim().split(" ", -1))).isEqualTo(ExitStatus.USAGE);
    assertThat(err.toString(StandardCharsets.UTF_8)).isEqualTo(expected + "\n");
    assertThat(out.toByteArray()).isEmpty();
    assertThat(command.last).isNull();
  }

  @Test
  void aCommandCannotUseASettingThatDoesNotExist() {
    Command fake = new Command("fake", "does nothing", invocation -> ExitStatus.DONE);
    assertThatThrownBy(() -> fake.settings("rpc conf_dri"))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessage("fake uses an unknown setting: conf_dri");
  }

  @Test
  void doesNotShowTheValueOfAnUnknownOption() {
    run("fake", "--rpc-atuh=hunter2");
    run("fake", "--rpc-atuh", "hunter2");
    assertThat(err.toString(StandardCharsets.UTF_8)).doesNotContain("hunter2");
  }

  @Test
  void printsRequestedHelpToStandardOutput() {
    for (String[] args :
        List.of(
            new String[] {"--help"},
            new String[] {"-h"},
            new String[] {"help"},
            new String[] {"fake", "--help"},
            new String[] {"help", "fake"})) {
      out.reset();
      assertThat(run(args)).isZero();
      assertThat(out.toString(StandardCharsets.UTF_8)).contains("serf-handler").contains("Usage");
    }
    assertThat(err.toByteArray()).isEmpty();
  }

  @Test
  void printsHelpToStandardErrorWithoutACommand() {
    assertThat(run()).isEqualTo(ExitStatus.USAGE);
    assertThat(err.toString(StandardCharsets.UTF_8)).contains("Inspect the cluster:");
    assertThat(out.toByteArray()).isEmpty();
  }

  @Test
  void printsTheVersion() {
    assertThat(run("--version")).isZero();
    assertThat(out.toString(StandardCharsets.UTF_8))
        .matches("serf-handler \\S+ \\(Java .+\\) commit \\S+\n");
  }

  @Test
  void returnsTheStatusOfTheCommand() {
    command = new FakeCommand(invocation -> ExitStatus.FAILED);
    assertThat(run("fake")).isEqualTo(ExitStatus.FAILED);
  }

  @Test
  void reportsAFailureWithOneLineAndStatusOne() {
    command =
        new FakeCommand(invocation -> {
          throw new FailedException("no agent\nat a:1; start one");
        });
    assertThat(run("fake")).isEqualTo(ExitStatus.FAILED);
    assertThat(err.toString(StandardCharsets.UTF_8))
        .isEqualTo("serf-handler: no agent\\nat a:1; start one\n");
  }

  @Test
  void explainsFileErrors() {
    command =
        new FakeCommand(invocation -> {
          throw new AccessDeniedException("/conf/services.json");
        });
    assertThat(run("fake")).isEqualTo(ExitStatus.FAILED);
    assertThat(err.toString(StandardCharsets.UTF_8))
        .isEqualTo("serf-handler: /conf/services.json: access denied\n");
  }

  @Test
  void reportsAnInternalErrorWithOneLineAndAHint() {
    command =
        new FakeCommand(invocation -> {
          throw new IllegalStateException("oops");
        });
    assertThat(run("fake")).isEqualTo(ExitStatus.FAILED);
    assertThat(err.toString(StandardCharsets.UTF_8))
        .isEqualTo(
            "serf-handler: unexpected error: IllegalStateException: oops; run it again with --log-level=debug for a stack trace\n");
  }

  /**
   * Returns two errors caused by lack of memory. Java throws the second for a class whose
   * initialization failed earlier.
   */
  static List<Error> suggestsTheVariableForMoreMemory() {
    Error unusable = new NoClassDefFoundError("Could not initialize class a.B");
    Throwable unused =
        unusable.initCause(
            new ExceptionInInitializerError(
                "Exception java.lang.OutOfMemoryError: Java heap space [in thread \"fleet\"]"));
    return List.of(new OutOfMemoryError("Java heap space"), unusable);
  }

  @ParameterizedTest
  @MethodSource
  void suggestsTheVariableForMoreMemory(Error error) {
    command =
        new FakeCommand(invocation -> {
          throw error;
        });
    assertThat(run("fake")).isEqualTo(ExitStatus.FAILED);
    assertThat(err.toString(StandardCharsets.UTF_8))
        .matches(
            "serf-handler: out of memory: the Java heap is limited to \\d+ MiB, which is too small for this cluster; set SERF_HANDLER_HEAP=\\d+m in the environment\n");
  }

  /** Java reports this failure as an {@code OutOfMemoryError}, but more memory would not help. */
  @Test
  void namesTheLimitOfProcessesIfAThreadCannotStart() {
    command =
        new FakeCommand(invocation -> {
          throw new OutOfMemoryError("unable to create native thread: possibly out of memory");
        });
    assertThat(run("fake")).isEqualTo(ExitStatus.FAILED);
    assertThat(err.toString(StandardCharsets.UTF_8))
        .contains("too many processes", "TasksMax=")
        .doesNotContain("SERF_HANDLER_HEAP");
  }

  @Test
  void suggestsTheOptionAndTheSettingForTheKey() {
    command =
        new FakeCommand(invocation -> {
          throw new SerfAuthException("the agent wants an auth key", false, null);
        });
    assertThat(run("fake")).isEqualTo(ExitStatus.FAILED);
    assertThat(err.toString(StandardCharsets.UTF_8))
        .isEqualTo(
            "serf-handler: the agent wants an auth key; put the key in a file and use --rpc-auth-file, or rpc.auth_file in the settings\n");
  }

  @Test
  void showsTheStackTraceOfAnInternalErrorAtDebug() {
    command =
        new FakeCommand(invocation -> {
          throw new IllegalStateException("oops");
        });
    assertThat(run("fake", "--log-level=debug")).isEqualTo(ExitStatus.FAILED);
    assertThat(err.toString(StandardCharsets.UTF_8))
        .startsWith("serf-handler: unexpected error: IllegalStateException: oops\n")
        .contains("\tat io.github.serfhandler.app.cli.CliTest");
  }

  @Test
  void keepsTheInterruptFlag() {
    command =
        new FakeCommand(invocation -> {
          throw new InterruptedException();
        });
    assertThat(run("fake")).isEqualTo(ExitStatus.FAILED);
    assertThat(Thread.interrupted()).isTrue();
  }

  @Test
  void flushesTheOutputOfTheCommand() {
    command =
        new FakeCommand(invocation -> {
          invocation.out().println("größe");
          return ExitStatus.DONE;
        });
    assertThat(run("fake")).isZero();
    assertThat(out.toString(StandardCharsets.UTF_8)).isEqualTo("größe\n");
  }

  /** If the command failed, systemd would stop the application. */
  @Test
  void aFaultOfDiscoveryIsAWarningInTheUnitOfAnApplication() {
    Map<String, String> beside = Map.of("INVOCATION_ID", "1", "MAINPID", "7");
    Map<String, String> after = Map.of("INVOCATION_ID", "1", "SERVICE_RESULT", "success");
    Map<String, String> timer = Map.of("INVOCATION_ID", "1");
    for (String[] invalid : List.of(new String[] {"fake", "--cuont=1"}, SETTINGS)) {
      assertThat(run(beside, invalid)).as("another command").isEqualTo(ExitStatus.USAGE);
      FakeCommand before = command;
      command = new FakeCommand(invocation -> ExitStatus.DONE).optionalInUnits();
      assertThat(run(beside, invalid)).isZero();
      assertThat(run(after, invalid)).isZero();
      assertThat(run(timer, invalid)).isEqualTo(ExitStatus.USAGE);
      command = before;
    }
    assertThat(err.toString(StandardCharsets.UTF_8)).contains("--cuont", "/none/settings.yml");
  }

  private int run(String... args) {
    return run(Map.of(), args);
  }

  private int run(Map<String, String> environment, String... args) {
    return new Cli(
            command,
            environment,
            new PrintStream(out, false, StandardCharsets.UTF_8),
            new PrintStream(err, false, StandardCharsets.UTF_8),
            Path.of("/dev/null"))
        .run(args);
  }

  @Test
  void acceptsJsonOnlyWhereThereIsAFormat() {
    assertThat(run("fake", "--json")).isEqualTo(ExitStatus.USAGE);
    Command unused = command.find("fake").orElseThrow().options(Rows.FORMAT);
    assertThat(run("fake", "--json", "thing")).isZero();
    assertThat(requireNonNull(command.last).value(Rows.FORMAT)).isTrue();
    assertThat(run("fake", "--json", "--format=table")).isZero();
    assertThat(requireNonNull(command.last).value(Rows.FORMAT)).isFalse();
    assertThat(run("fake", "--json=no")).isEqualTo(ExitStatus.USAGE);
  }
}
