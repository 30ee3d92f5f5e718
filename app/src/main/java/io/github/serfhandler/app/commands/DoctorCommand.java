package io.github.serfhandler.app.commands;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.Command.WrongSettings;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.Rows;
import io.github.serfhandler.app.cli.StandardStreams;
import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.diagnostics.PairLabels;
import io.github.serfhandler.app.doctor.Doctor;
import io.github.serfhandler.app.doctor.Findings;
import io.github.serfhandler.app.doctor.Findings.Check;
import io.github.serfhandler.client.SafeText;
import java.time.Clock;
import java.util.List;
import java.util.Map;

/** {@code doctor}: checks what the program needs, and explains how to fix it. */
final class DoctorCommand {
  /** The terms that people see for subjects whose names in JSON must not change. */
  private static final Map<String, String> LABELS = Map.of("resident agent", "daemon");

  private DoctorCommand() {}

  static Command command() {
    return new Command(
            "doctor", "checks this machine and explains how to fix problems", DoctorCommand::run)
        .options(Rows.FORMAT)
        .settings("*")
        .ifSettingsAreWrong(WrongSettings.REPORT)
        // doctor reports an insecure settings file and skips every check that could run a program
        // named in it.
        .acceptInsecureSettings();
  }

  private static int run(Invocation invocation) {
    Map<String, String> environment = System.getenv();
    List<Check> checks =
        new Doctor(
                invocation.settings(),
                invocation.configStore(),
                environment,
                Clock.systemUTC(),
                new AgentClient(invocation.settings())::isRunning)
            .examine();
    boolean colour = StandardStreams.outWantsColour(environment);
    Rows rows = new Rows("result", "subject", "finding", "remedy", "code");
    PairLabels pairs = new PairLabels(invocation::configStore);
    boolean failed = false;
    for (Check check : checks) {
      failed |= check.result() == Findings.Result.FAIL;
      // Monitoring scripts treat any result other than "ok" as a fault.
      String result = check.result() == Findings.Result.SKIP ? "ok" : check.result().word();
      rows.add(result, check.subject(), check.finding(), check.remedy(), check.code());
      if (!invocation.value(Rows.FORMAT)) {
        invocation.printData(pairs.apply(line(check, colour)));
      }
    }
    if (invocation.value(Rows.FORMAT)) {
      rows.print(invocation);
    }
    return failed ? ExitStatus.FAILED : ExitStatus.DONE;
  }

  private static String line(Check check, boolean colour) {
    String word = check.result().word();
    String code =
        switch (check.result()) {
          case OK -> "\u001b[32m";
          case SKIP -> "\u001b[36m";
          case WARN -> "\u001b[33m";
          case FAIL -> "\u001b[31m";
        };
    return (colour ? code + word + "\u001b[0m" : word)
        + " ".repeat(6 - word.length())
        + (LABELS.getOrDefault(check.subject(), check.subject())
            + ": "
            + SafeText.escape(check.finding()))
        + (check.remedy().isEmpty() ? "" : " \u2014 " + SafeText.escape(check.remedy()));
  }
}
