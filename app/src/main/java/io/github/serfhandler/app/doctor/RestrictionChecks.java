package io.github.serfhandler.app.doctor;

import io.github.serfhandler.app.settings.LocalPorts;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.setup.AccessRestrictions;
import io.github.serfhandler.app.setup.Machine;
import io.github.serfhandler.haproxy.Bind;
import io.github.serfhandler.haproxy.HaproxySettings;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Reports the {@link AccessRestrictions} that affect HAProxy and the node's ports. Stateless. */
final class RestrictionChecks {
  private RestrictionChecks() {}

  static void run(
      Machine machine, Settings settings, Optional<AgentChecks.Report> agent, Findings found) {
    List<HaproxySettings> files =
        settings.value(SettingsTable.FILES_RENDER).stream()
            .flatMap(entry -> entry.haproxy().stream())
            .toList();
    List<Bind> binds = files.stream().flatMap(file -> file.binds().stream()).toList();
    AccessRestrictions restrictions = new AccessRestrictions(machine);
    try {
      if (!files.isEmpty()) {
        restrictions.selinux().ifPresent(one -> found.warn("selinux", one.text(), one.remedy()));
      }
      if (machine.isRoot()) {
        // If other members reach the node's ports, another zone or a rule allows them.
        List<String> ports =
            found.hasPassed(InboundPortCheck.SUBJECT) ? List.of() : nodePorts(settings, agent);
        restrictions
            .firewalld(binds, ports)
            .ifPresent(one -> found.warn("firewalld", one.text(), one.remedy()));
      } else if (restrictions.hasFirewalld()) {
        found.skip("firewalld", "running, but its ports were not checked; the check needs root");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private static List<String> nodePorts(Settings settings, Optional<AgentChecks.Report> agent) {
    List<String> ports = new ArrayList<>();
    agent
        .flatMap(AgentChecks.Report::self)
        .filter(self -> self.addr() != null && !self.addr().isLoopbackAddress())
        .ifPresent(self -> ports.addAll(List.of(self.port() + "/tcp", self.port() + "/udp")));
    settings
        .get(SettingsTable.PEER_LISTEN)
        .filter(listen -> !LocalPorts.isLoopback(listen))
        .ifPresent(listen -> ports.add(listen.getPort() + "/tcp"));
    return ports;
  }
}
