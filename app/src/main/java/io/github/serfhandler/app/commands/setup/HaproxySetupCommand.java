package io.github.serfhandler.app.commands.setup;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.ValueTypes;
import io.github.serfhandler.app.setup.Machine;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.haproxy.Bind;
import io.github.serfhandler.haproxy.HaproxySettings.Mode;
import java.io.IOException;
import java.util.List;
import java.util.function.Predicate;

/** {@code haproxy setup}: configures HAProxy on this machine as a load balancer. */
public final class HaproxySetupCommand {
  private static final Setting<List<String>> BIND =
      Setting.option(
          "--bind",
          ValueTypes.texts("SERVICE=ADDR:PORT", ","),
          "",
          "service and the address at which HAProxy accepts its requests; may be repeated");
  private static final Setting<List<String>> PROTOCOL =
      Setting.option(
          "--protocol",
          ValueTypes.texts("http|tcp|grpc", ","),
          "http",
          "protocol of all services or, as SERVICE=PROTOCOL, of one; may be repeated");
  private static final Setting<Boolean> DRY_RUN =
      Setting.ofSwitch("--dry-run", "validate and print the changes, without making them");

  private HaproxySetupCommand() {}

  public static Command command() {
    return new Command(
            "haproxy setup",
            "configures HAProxy to balance requests over the instances of services",
            HaproxySetupCommand::run)
        .options(BIND, PROTOCOL, DRY_RUN)
        .settings("rpc");
  }

  private static int run(Invocation invocation) throws IOException, InterruptedException {
    HaproxyBinds.requireSyntax(invocation.value(BIND));
    HaproxyProtocols protocols = HaproxyProtocols.parse(invocation.value(PROTOCOL));
    Settings settings = invocation.settings();
    HaproxySetup setup =
        new HaproxySetup(
            Machine.local(), settings, new HaproxyReadiness(new AgentClient(settings)));
    Snapshot snapshot = snapshot(invocation);
    List<Bind> binds =
        HaproxyBinds.resolve(invocation.value(BIND), snapshot.subscription(), snapshot.catalog());
    HaproxyBinds.warnings(binds, snapshot).forEach(invocation::warn);

    boolean isDryRun = invocation.value(DRY_RUN);
    boolean hasChanged =
        setup.run(binds, protocols, snapshot, isDryRun, invocation::progress, invocation::warn);
    if (!hasChanged) {
      invocation.print("nothing to change");
    } else if (!isDryRun) {
      nextSteps(binds, protocols).forEach(invocation::print);
    }
    return ExitStatus.DONE;
  }

  private static Snapshot snapshot(Invocation invocation) {
    Settings settings = invocation.settings();
    try (SerfClient client = Factories.client(settings)) {
      return Factories.discovery(
              settings,
              List.of(),
              Factories.store(invocation::warn),
              invocation.configStore(),
              null,
              invocation::warn)
          .preview(client.stats().agentName(), client.members());
    }
  }

  private static List<String> nextSteps(List<Bind> binds, HaproxyProtocols protocols) {
    Predicate<Bind> isHttp = bind -> protocols.of(bind.service()) == Mode.HTTP;
    Bind first = binds.stream().filter(isHttp).findFirst().orElse(binds.get(0));
    String host =
        List.of("*", "0.0.0.0", "[::]").contains(first.addr()) ? "localhost" : first.addr();
    String status = "  serf-handler status";
    String serves = "HAProxy serves " + HaproxySetup.text(binds) + ". To check it, run:";
    return isHttp.test(first)
        ? List.of("", serves, "  curl http://" + host + ":" + first.port() + "/", status)
        : List.of("", serves, status);
  }
}
