package io.github.serfhandler.app.commands.setup;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.setup.Machine;
import io.github.serfhandler.app.setup.NetworkInterfaces;
import io.github.serfhandler.app.setup.SerfPreparation;
import io.github.serfhandler.problem.Problem;
import java.io.IOException;
import java.util.Optional;

/** {@code prepare-serf}: runs before each start of Serf, and after a package upgrade. Stateless. */
public final class PrepareSerfCommand {
  private PrepareSerfCommand() {}

  public static Command command() {
    return new Command(
            "prepare-serf",
            "chooses the address for Serf's next start; run by serf.service",
            PrepareSerfCommand::run)
        .ifSettingsAreWrong(Command.WrongSettings.REPORT);
  }

  private static int run(Invocation invocation) throws IOException, InterruptedException {
    Machine machine = Machine.local();
    machine.requireNodeControl("prepare-serf");
    Optional<Problem> problem =
        SerfPreparation.run(
            machine, NetworkInterfaces.local(), invocation.settings(), invocation::print);
    if (problem.isPresent()) {
      throw new FailedException(problem.get().toString());
    }
    return ExitStatus.DONE;
  }
}
