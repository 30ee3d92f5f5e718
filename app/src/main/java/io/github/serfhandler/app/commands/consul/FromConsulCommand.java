package io.github.serfhandler.app.commands.consul;

import static io.github.serfhandler.app.commands.consul.ConsulJson.text;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.Rows;
import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.settings.ValueTypes;
import io.github.serfhandler.app.setup.Machine;
import io.github.serfhandler.app.text.ShellWord;
import io.github.serfhandler.json.JsonObject;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * {@code from-consul}: assesses a move from Consul, copies this node, compares both, or switches.
 * Immutable.
 */
public final class FromConsulCommand {
  private static final Setting<List<String>> CONSUL_CONFIG =
      Setting.option(
          "--consul-config",
          ValueTypes.texts("PATH", ","),
          "/etc/consul.d",
          "Consul's configuration directory or file; may be repeated");
  private static final Setting<Boolean> WRITE =
      Setting.ofSwitch("--write", "write definitions and settings, and copy the registrations");
  private static final Setting<Boolean> COMPARE =
      Setting.ofSwitch("--compare", "compare services, checks, health, DNS and keys");
  private static final Setting<Boolean> SWITCH =
      Setting.ofSwitch("--switch", "stop Consul for good, and take over its ports");
  private static final Setting<List<String>> ACCEPT =
      Setting.option(
          "--accept",
          ValueTypes.texts("TOPIC", ","),
          "",
          "treat a topic's steps and differences as advice; may be repeated");

  private final Map<String, String> variables;
  private final Machine machine;

  private FromConsulCommand(Map<String, String> variables, Machine machine) {
    this.variables = variables;
    this.machine = machine;
  }

  public static Command command(Map<String, String> variables, Machine machine) {
    return new Command(
            "from-consul",
            "assesses a move from Consul, copies its services, and compares both",
            new FromConsulCommand(variables, machine)::run)
        .options(CONSUL_CONFIG, WRITE, COMPARE, SWITCH, ACCEPT, Rows.FORMAT)
        .settings("api.socket");
  }

  private int run(Invocation invocation) throws IOException, InterruptedException {
    List<Setting<Boolean>> modes =
        Stream.of(WRITE, COMPARE, SWITCH).filter(invocation::value).toList();
    if (modes.size() > 1) {
      throw new UsageException(
          "--write, --compare and --switch cannot be combined; run one after the other");
    } else if (modes.contains(WRITE) || modes.contains(SWITCH)) {
      requireService(invocation, modes.get(0).flag());
    }
    boolean areStepsDue = modes.contains(COMPARE) || modes.contains(SWITCH);
    Findings findings =
        new Findings(
            areStepsDue ? Findings.Kind.REQUIRED : Findings.Kind.UNKNOWN, invocation.value(ACCEPT));
    ConsulEnvironment environment = new ConsulEnvironment(variables);
    ConsulAgent consul;
    try {
      if (modes.contains(SWITCH)
          && new PortSwitch(machine, findings).isDone(environment.client())) {
        return print(invocation, findings, "This machine has already been switched.");
      }
      consul = ConsulAgent.read(environment.client(), invocation.value(ACCEPT).contains("acls"));
    } catch (IOException e) {
      findings.unknown("consul", FailedException.describe(e), remedy(e));
      return print(invocation, findings, "");
    }

    ConsulDirectories files =
        readFiles(invocation, text(consul.config(), "DataDir"), environment.token);
    String success =
        modes.contains(WRITE)
            ? write(invocation, consul, files, findings)
            : inspect(invocation, consul, files, findings);
    return print(invocation, findings, success);
  }

  /**
   * Reports the steps for clients, and then assesses, compares or switches. Returns the text for a
   * success.
   */
  private String inspect(
      Invocation invocation, ConsulAgent consul, ConsulDirectories files, Findings findings)
      throws IOException, InterruptedException {
    Settings settings = invocation.settings();
    findings.ok("files", "these paths were read as Consul's configuration: " + files.configuration);
    PortSwitch portSwitch = new PortSwitch(machine, findings);
    new ClientSteps(consul, files, settings, findings).run();
    portSwitch.assess();
    if (invocation.value(SWITCH)) {
      if (findings.isOk()) {
        portSwitch.run(new Listeners(consul, settings));
      }
      return "serf-handler now responds at Consul's ports. Consul stays off, also after a reboot.";
    } else if (invocation.value(COMPARE)) {
      findings.inspect(
          () -> new Comparison(consul, files, ApiClient.ofDaemon(settings), findings).run(settings),
          "serf-handler");
      return "Consul and serf-handler agree. When they do on all machines, "
          + next(invocation, SWITCH);
    }
    new Assessment(consul, settings, findings).run(new CopyPlan(consul, files, findings));
    return "Nothing blocks the move. After init or join, " + next(invocation, WRITE);
  }

  /** Reads the configuration that the option names, or else the agent's command line. */
  private ConsulDirectories readFiles(Invocation invocation, String dataDir, String token) {
    List<ConsulProcess> agents = ConsulProcess.find(machine, dataDir);
    ConsulProcess agent = agents.size() == 1 ? agents.get(0) : null;
    List<Path> paths =
        agent == null || invocation.given(CONSUL_CONFIG).isPresent()
            ? invocation.value(CONSUL_CONFIG).stream().map(Path::of).toList()
            : agent.values("config-dir|config-file").stream()
                .map(agent.workingDirectory()::resolve)
                .toList();
    return new ConsulDirectories(paths, agent, dataDir, token);
  }

  /** Names the next command, with the options that it needs too. */
  private static String next(Invocation invocation, Setting<Boolean> mode) {
    StringBuilder text = new StringBuilder("run: serf-handler from-consul " + mode.flag());
    for (Setting<List<String>> option : List.of(CONSUL_CONFIG, ACCEPT)) {
      if (invocation.given(option).isPresent()) {
        text.append(
            " " + ShellWord.of(option.flag() + "=" + String.join(",", invocation.value(option))));
      }
    }
    return text.toString();
  }

  private String write(
      Invocation invocation, ConsulAgent consul, ConsulDirectories files, Findings findings)
      throws IOException, InterruptedException {
    CopyPlan plan = new CopyPlan(consul, files, findings);
    if (files.errors.isEmpty()) {
      Settings settings =
          new DefinitionWriter(machine, consul, files.configuration, findings).write(plan);
      findings.ok(
          "settings",
          "the API listens at %s, and DNS at %s"
              .formatted(
                  settings.text(SettingsTable.API_LISTEN),
                  settings.text(SettingsTable.DNS_LISTEN)));
      findings.inspect(
          () -> new RegistrationCopier(consul, settings, findings).copy(plan), "services");
    } else {
      findings.blocks(
          "files", "nothing was changed, because not all files of Consul could be read", "");
    }
    return "This machine is copied. After all machines and the keys, " + next(invocation, COMPARE);
  }

  private void requireService(Invocation invocation, String flag)
      throws IOException, InterruptedException {
    machine.requireRoot("from-consul " + flag);
    machine.requireSystemd("from-consul " + flag);
    machine.requireServiceSettings(flag, invocation.settings());
    try {
      JsonObject unused = ApiClient.ofDaemon(invocation.settings()).object("/v1/agent/self");
    } catch (ApiClient.Rejection e) {
      throw new FailedException(e.getMessage() + "; run serf-handler init or join first", e);
    }
  }

  private static String remedy(IOException e) {
    if (e instanceof ApiClient.Rejection rejection && rejection.status == 403) {
      return ConsulAgent.TOKEN_STEP;
    }
    return "Check that Consul and its servers respond, and that CONSUL_HTTP_ADDR names the local agent; sudo passes it on only with -E.\nFor https://, check CONSUL_CACERT, CONSUL_CLIENT_CERT, CONSUL_CLIENT_KEY and CONSUL_TLS_SERVER_NAME.";
  }

  private static int print(Invocation invocation, Findings findings, String success) {
    if (invocation.value(Rows.FORMAT)) {
      invocation.printData(findings.json().indented());
    } else {
      findings.print(invocation::print);
      invocation.print(
          findings.isOk()
              ? success
              : "Resolve these findings before you switch. If a step or a difference does not affect your clients, name its topic in the option --accept.");
    }
    return findings.isOk() ? ExitStatus.DONE : ExitStatus.FAILED;
  }
}
