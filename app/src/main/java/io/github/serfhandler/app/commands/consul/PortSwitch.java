package io.github.serfhandler.app.commands.consul;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.StopSignal;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.setup.Machine;
import io.github.serfhandler.app.setup.NodeFiles;
import io.github.serfhandler.app.setup.SystemFile;
import io.github.serfhandler.app.setup.Transaction;
import io.github.serfhandler.exec.ProgramResult;
import io.github.serfhandler.json.JsonValue;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/**
 * Moves this machine's ports from Consul to serf-handler.
 *
 * <p>The daemon loads the final settings while Consul still runs, and then keeps trying to open the
 * ports. Invalid settings therefore never stop Consul, and the daemon takes over even if this
 * command is killed after Consul has ended. If it does not respond at the ports, Consul starts
 * again.
 */
record PortSwitch(Machine machine, Findings findings) {
  private static final String UNIT = "consul";
  private static final String DROP_IN = "/etc/systemd/system/consul.service.d/zz-serf-handler.conf";

  /**
   * A disabled unit still starts if another wants it, and a masked one fails those that require it.
   */
  private static final String KEEP_OFF =
      """
      # Written by serf-handler from-consul --switch. Delete this file to let Consul start again.
      # Consul's start is skipped, and units that are ordered after it wait for serf-handler's API instead.
      [Service]
      ExecCondition=+timeout 30 sh -c 'until [ -S "$$0" ]; do sleep 0.2; done; exit 1' %s
      ExecStop=
      Restart=no
      """;

  /** Returns whether an earlier run has completed, given a client of Consul's address. */
  boolean isDone(ApiClient api) throws IOException, InterruptedException {
    return machine.read(DROP_IN).isPresent()
        && ApiClient.isSerfHandler(api.object("/v1/agent/self"));
  }

  /** Reports the units that cannot run while Consul is off. */
  void assess() throws InterruptedException {
    if (!machine.hasSystemd() || !machine.isActive(UNIT)) {
      findings.step(
          "units",
          "Consul does not run as consul.service, so --switch cannot stop it",
          "Follow \"Switch manually\" in the manual's page \"Move from Consul\".");
      return;
    }
    String bound = machine.property(UNIT, "BoundBy") + " " + machine.property(UNIT, "RequisiteOf");
    if (!bound.isBlank()) {
      findings.required(
          "units",
          "these units run only while Consul does: " + bound.strip(),
          "Change their BindsTo= or Requisite= to Wants=, and run:\n$ systemctl daemon-reload");
    }
  }

  void run(Listeners listeners) throws IOException, InterruptedException {
    if (!listeners.isCopied()) {
      throw new FailedException(
          "nothing was changed, because this machine has not been copied; use --write and --compare first");
    } else if (!machine.isActive(UNIT)) {
      throw new FailedException(
          "nothing was changed, because Consul does not run as consul.service; see \"Switch manually\" in the manual's page \"Move from Consul\"");
    }
    Path file = machine.path(NodeFiles.SETTINGS);
    DaemonReadiness daemon = new DaemonReadiness(file);
    String settings = new SettingsEditor(file).edit(listeners.chosen());
    String socket = JsonValue.of(listeners.settings().text(SettingsTable.API_SOCKET)).compact();
    List<InetSocketAddress> dns =
        Stream.of(SettingsTable.DNS_LISTEN, SettingsTable.DNS_BRIDGE)
            .flatMap(setting -> Stream.ofNullable(listeners.chosen().get(setting)))
            .toList();
    // Ctrl-C or a closed terminal must not end this process halfway through a change or its
    // reversal.
    List<Runnable> signals =
        Stream.of("INT", "TERM", "HUP").map(name -> StopSignal.intercept(name, () -> {})).toList();
    try {
      boolean unused =
          Transaction.run(
              machine,
              "from-consul",
              false,
              line -> findings.changed("switch", line),
              changes -> {
                changes.enable(NodeFiles.DAEMON_UNIT);
                changes.write(SettingsEditor.withContent(machine, settings));
                changes.write(
                    new SystemFile(DROP_IN, KEEP_OFF.formatted(socket), SystemFile.Access.PUBLIC));
                reload(changes);
                daemon.awaitSettings();
                changes.change("stop consul.service", this::handOver);
                daemon.awaitPorts(dns);
              });
    } catch (FailedException e) {
      restartConsul(daemon);
      throw e;
    } finally {
      signals.forEach(Runnable::run);
    }
  }

  /** A reload first validates the settings as the service's user, and logs what is wrong. */
  private void reload(Transaction changes) throws IOException, InterruptedException {
    try {
      changes.reload(NodeFiles.DAEMON_UNIT);
    } catch (FailedException e) {
      throw new FailedException(
          "Consul keeps running, because the service rejects its settings: "
              + machine.lastLog(NodeFiles.DAEMON_UNIT),
          e);
    }
  }

  /** Kills Consul, because a graceful stop would deregister its services on all other machines. */
  private void handOver() throws InterruptedException {
    // systemd can report an error for helper processes although it has sent the signal.
    ProgramResult unused = machine.programs().run(List.of("systemctl", "kill", "-s", "KILL", UNIT));
    machine.systemctl("stop", "--job-mode=ignore-dependencies", UNIT);
    machine.systemctl("kill", "-s", "HUP", "--kill-who=main", NodeFiles.DAEMON_UNIT);
    machine.resetFailed(UNIT);
  }

  private void restartConsul(DaemonReadiness daemon) throws InterruptedException {
    if (!machine.isActive(UNIT)) {
      try {
        daemon.awaitSettings();
      } finally {
        machine.systemctl("start", "--no-block", UNIT);
      }
    }
  }
}
