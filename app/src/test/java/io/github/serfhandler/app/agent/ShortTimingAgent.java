package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.Main;
import io.github.serfhandler.app.cli.Cli;
import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.CommandTable;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.StandardStreams;
import io.github.serfhandler.app.cli.StopSignal;
import io.github.serfhandler.app.settings.SettingsLoader;
import java.io.File;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * A program whose only command is {@code agent}, with shorter waits in rolling updates. Stateless.
 *
 * <p>It keeps every timeout and the interval between queries, because their expiry would fail a
 * test on a loaded machine. A test that must act during the soak time needs the real program.
 */
public final class ShortTimingAgent implements CommandTable {
  private static final Timing TIMING =
      new Timing(
          Timing.DEFAULT.retryGrace(),
          Timing.DEFAULT.restartGrace(),
          Timing.DEFAULT.overloadGrace(),
          Duration.ofSeconds(1),
          Timing.DEFAULT.deploymentGrace(),
          Timing.DEFAULT.errorRetry(),
          Timing.DEFAULT.keyRetry(),
          Timing.DEFAULT.watchResponseDelay(),
          /* stagingDelay= */ Duration.ZERO,
          /* sourceDebounce= */ Duration.ZERO,
          /* sourceSoak= */ Duration.ofSeconds(1));

  private ShortTimingAgent() {}

  /** Changes a command line of the packaged program so that it starts this program instead. */
  public static void substitute(ProcessBuilder program) {
    List<String> command = program.command();
    int main = command.indexOf(Main.class.getName());
    int classPath = command.indexOf("-cp") + 1;
    Path testClasses = Path.of("target", "test-classes").toAbsolutePath();
    command.set(classPath, command.get(classPath) + File.pathSeparator + testClasses);
    command.set(main, ShortTimingAgent.class.getName());
  }

  public static void main(String[] args) {
    Cli cli =
        new Cli(
            new ShortTimingAgent(),
            System.getenv(),
            StandardStreams.out(),
            StandardStreams.err(),
            SettingsLoader.DEFAULT_FILE);
    // After a signal, System.exit would deadlock with the shutdown hook.
    Runtime.getRuntime().halt(cli.run(args));
  }

  @Override
  public List<String> names() {
    return List.of("agent");
  }

  @Override
  public Optional<Command> find(String name) {
    return names().contains(name)
        ? Optional.of(new Command(name, "runs the daemon", ShortTimingAgent::run).settings("*"))
        : Optional.empty();
  }

  private static int run(Invocation invocation) throws IOException, InterruptedException {
    StopSignal stop = invocation.stopSignal();
    stop.reloadOnHangup();
    return Daemon.run(
        invocation,
        invocation.settings(),
        TIMING,
        stop,
        settings -> Workload.agent(settings, List.of()),
        workload -> "");
  }
}
