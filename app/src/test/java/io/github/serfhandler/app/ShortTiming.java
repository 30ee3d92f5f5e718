package io.github.serfhandler.app;

import io.github.serfhandler.app.cli.Cli;
import io.github.serfhandler.app.cli.StandardStreams;
import io.github.serfhandler.app.cli.Timing;
import io.github.serfhandler.app.commands.Commands;
import java.io.File;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * The program with shorter grace periods and delays. Stateless.
 *
 * <pre>{@code
 * programs.start(ShortTiming::substitute, "agent"); // A daemon or a command in its own JVM.
 * Run.withShortTiming("rotate-keys"); // A command in the JVM of the test.
 * }</pre>
 *
 * <p>It shortens only waits that a test must sit out, and keeps every timeout, because its expiry
 * would fail a test on a loaded machine. A test needs the real program if it must act during the
 * soak time, if it writes a watched file in several steps, or if it asserts that a daemon logs no
 * warning.
 */
public final class ShortTiming {
  public static final Timing TIMING =
      new Timing(
          Timing.DEFAULT.retryGrace(),
          /* restartGrace= */ Duration.ofSeconds(1),
          Timing.DEFAULT.overloadGrace(),
          /* conflictGrace= */ Duration.ofSeconds(1),
          Timing.DEFAULT.deploymentGrace(),
          /* recordGrace= */ Duration.ofSeconds(3),
          Timing.DEFAULT.errorRetry(),
          Timing.DEFAULT.keyRetry(),
          Timing.DEFAULT.watchResponseDelay(),
          /* stagingDelay= */ Duration.ZERO,
          /* fileSettleTime= */ Duration.ZERO,
          /* sourceDebounce= */ Duration.ZERO,
          /* sourceSoak= */ Duration.ofSeconds(1),
          /* rolloutRound= */ Duration.ofMillis(400),
          /* keyOverlap= */ Duration.ofMillis(300));

  private ShortTiming() {}

  /** Changes a command line of the packaged program so that it starts this program instead. */
  public static void substitute(ProcessBuilder program) {
    List<String> command = program.command();
    int main = command.indexOf(Main.class.getName());
    int classPath = command.indexOf("-cp") + 1;
    Path testClasses = Path.of("target", "test-classes").toAbsolutePath();
    command.set(classPath, command.get(classPath) + File.pathSeparator + testClasses);
    command.set(main, ShortTiming.class.getName());
  }

  public static void main(String[] args) {
    Cli cli = Commands.cli(List.of(), StandardStreams.err()).withTiming(TIMING);
    // After a signal, System.exit would deadlock with the shutdown hook.
    Runtime.getRuntime().halt(cli.run(args));
  }
}
