package io.github.serfhandler.app.setup;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.ConnectProbe;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Resolves the {@link AddressChoice} of a machine that {@code init} or {@code join} has set up,
 * with what its daemon has saved about the network. Stateless.
 */
public final class NodeAddress {
  /**
   * The state file that lists the addresses which the machine has had beside its cluster address.
   */
  public static final String FILE = "secondary-addresses.json";

  private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(1);

  private NodeAddress() {}

  /** Returns whether the settings are for a Serf agent that {@code init} or {@code join} set up. */
  public static boolean isManaged(Settings settings) {
    return settings.get(SettingsTable.KEYRING_FILE).equals(Optional.of(Path.of(NodeFiles.KEYRING)));
  }

  /** Returns the setup of the Serf agent that these settings use; empty if the user manages it. */
  public static Optional<NodeSetup> setup(Settings settings) {
    try {
      return isManaged(settings) ? NodeSetup.read(Path.of(NodeFiles.SETUP)) : Optional.empty();
    } catch (IOException | FailedException e) {
      return Optional.empty(); // prepare-serf logs the reason at each start of Serf.
    }
  }

  /** Returns the choice with its current address; empty if the machine has no suitable one. */
  public static Optional<AddressChoice> resolve(
      AddressChoice choice, NetworkInterfaces machine, Settings settings) {
    AgentClient daemon = new AgentClient(settings);
    return choice
        .resolve(
            machine,
            daemon.saved(FILE, Set.of(), NodeAddress::parse),
            ip -> leadsToMembers(ip, daemon))
        .map(choice::at);
  }

  static Set<InetAddress> parse(JsonValue saved) {
    return saved.asArray().elements().stream()
        .flatMap(one -> Stream.ofNullable(Addresses.parse(one.asText())))
        .collect(Collectors.toCollection(LinkedHashSet::new));
  }

  /** The only node of a cluster has no network that it could leave. */
  private static boolean leadsToMembers(InetAddress source, AgentClient daemon) {
    Map<String, InetSocketAddress> members =
        new HashMap<>(daemon.knownNodes().addressesOfMembers());
    if (members.isEmpty()) {
      return true;
    }
    members.values().removeIf(member -> !isRoutedFrom(source, member));
    return ConnectProbe.failures(members, PROBE_TIMEOUT).size() < members.size();
  }

  private static boolean isRoutedFrom(InetAddress source, InetSocketAddress member) {
    return NetworkInterfaces.routeTo(member).equals(Optional.of(source));
  }

  /** Returns why the Serf agent that these settings use has no address; empty if it has one. */
  public static Optional<Problem> problem(Settings settings) {
    Optional<AddressChoice> choice = setup(settings).map(NodeSetup::advertise);
    if (choice.isEmpty()) {
      return Optional.empty();
    }
    try {
      NetworkInterfaces machine = NetworkInterfaces.local();
      return choice
          .filter(one -> resolve(one, machine, settings).isEmpty())
          .map(one -> problem(one, machine));
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  static Problem problem(AddressChoice choice, NetworkInterfaces machine) {
    return lost(choice.missing(), machine)
        .fix(
            "restore the network, and the node returns by itself; or choose another address: serf-handler join --advertise INTERFACE");
  }

  static Problem lost(String reason, NetworkInterfaces machine) {
    return Problem.critical(ProblemCode.NODE_ADDRESS_LOST, "the Serf agent has lost its address")
        .because(reason + "; it has " + machine);
  }
}
