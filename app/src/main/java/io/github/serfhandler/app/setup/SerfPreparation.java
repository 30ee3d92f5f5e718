package io.github.serfhandler.app.setup;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.setup.NetworkInterfaces.Address;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.util.Addresses;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Updates the files of a Serf agent that {@code init} or {@code join} has set up, for the agent's
 * next start: the machine's current address, and the unit and the Serf of this release. Since the
 * daemon starts next, its access to Docker is updated too. Stateless.
 *
 * <p>All other content of the files is kept. If the operator has set an address in Serf's
 * configuration by hand, that address is kept too.
 */
public final class SerfPreparation {
  static final String TRANSACTION = "prepare-serf";

  private static final Pattern BIND = Pattern.compile("\\[?(.*?)]?:" + NodeFiles.SERF_PORT);

  private static final Pattern GROUP = Pattern.compile("(?m)^#?SupplementaryGroups=(\\d+)$");

  private SerfPreparation() {}

  /**
   * Writes the files that have changed. Does nothing on a machine that is not set up.
   *
   * @param settings the valid settings, since an invalid one must not keep Serf from starting
   * @return the problem if the machine has no suitable address
   */
  public static Optional<Problem> run(
      Machine machine, NetworkInterfaces interfaces, Settings settings, Consumer<String> output)
      throws IOException, InterruptedException {
    NodeInstaller node = new NodeInstaller(machine);
    Optional<String> text = machine.read(NodeFiles.SERF_CONFIG);
    if (node.setup().isEmpty() || text.isEmpty()) {
      return Optional.empty();
    }
    NodeSetup setup = node.setup().get();
    JsonObject config = parse(NodeFiles.SERF_CONFIG, text.get());
    List<SystemFile> files = new ArrayList<>();
    machine
        .read(NodeFiles.SERF_UNIT_FILE)
        .filter(unit -> unit.startsWith(NodeFiles.MARK))
        .ifPresent(unit -> files.add(NodeFiles.upgradedSerfUnit(unit)));
    Optional<AddressChoice> choice =
        hasOverride(machine, config)
            ? Optional.empty()
            : choice(setup.advertise(), config, interfaces);
    Optional<AddressChoice> resolved =
        choice.flatMap(one -> NodeAddress.resolve(one, interfaces, node.ofService(settings)));
    resolved.ifPresent(one ->
        files.add(
            NodeFiles.serfConfig(
                config.without("interface").with("bind", JsonValue.of(NodeFiles.bind(one))))));
    // Without a last address, the daemon never restarts the agent.
    AddressChoice unmanaged =
        new AddressChoice(
            setup.advertise().advertise(), setup.advertise().isAutomatic(), Optional.empty());
    files.add(NodeFiles.setup(setup.with(resolved.or(() -> choice).orElse(unmanaged))));
    dockerAccess(machine, settings).ifPresent(files::add);
    for (SystemFile file : files) {
      write(machine, file, output);
    }
    useIncludedSerf(machine, output);
    return choice
        .filter(any -> resolved.isEmpty())
        .map(one -> NodeAddress.problem(one, interfaces));
  }

  /** Comes last, so that the agent gets its address even if the program cannot be copied. */
  private static void useIncludedSerf(Machine machine, Consumer<String> output)
      throws IOException, InterruptedException {
    Optional<Path> program = IncludedSerf.prepare(machine, /* isDryRun= */ false);
    Optional<String> unit = machine.read(NodeFiles.SERF_UNIT_FILE);
    if (program.isPresent() && unit.isPresent()) {
      String content = NodeFiles.withSerfProgram(unit.get(), program.get());
      write(machine, SystemFile.of(NodeFiles.SERF_UNIT_FILE, content), output);
    }
  }

  private static void write(Machine machine, SystemFile file, Consumer<String> output)
      throws IOException, InterruptedException {
    // Compare first, because init and join hold the lock while they start Serf.
    if (!machine.read(file.path()).equals(Optional.of(file.content()))) {
      boolean unused =
          Transaction.run(
              machine,
              TRANSACTION,
              /* isDryRun= */ false,
              output,
              transaction -> transaction.write(file));
    }
  }

  private static JsonObject parse(String file, String config) {
    try {
      return JsonValue.parse(config).asObject();
    } catch (JsonException e) {
      // The parser's message may quote the RPC key.
      throw new FailedException(
          "cannot choose the address: %s is not a JSON object; correct the file".formatted(file),
          e);
    }
  }

  /**
   * Returns the drop-in for Docker's current group; systemd refuses a group that does not exist.
   */
  private static Optional<SystemFile> dockerAccess(Machine machine, Settings settings)
      throws IOException, InterruptedException {
    Matcher group = GROUP.matcher(machine.read(NodeFiles.DOCKER_UNIT_DROP_IN).orElse(""));
    if (!group.find()) {
      return Optional.empty();
    }
    try {
      return Optional.of(
          NodeFiles.dockerUnitDropIn(
              DockerSocket.find(machine, settings.get(SettingsTable.DOCKER_SOCKET))));
    } catch (FailedException e) {
      // Docker may start later. The daemon reports it if it cannot use the socket.
      boolean exists =
          machine.programs().run(List.of("getent", "group", group.group(1))).succeeded();
      return Optional.of(
          SystemFile.of(
              NodeFiles.DOCKER_UNIT_DROP_IN,
              group.replaceFirst((exists ? "" : "#") + "SupplementaryGroups=$1")));
    }
  }

  private static boolean hasOverride(Machine machine, JsonObject config) throws IOException {
    for (String file : Preflight.otherFiles(machine, NodeFiles.SERF_DIRECTORY, ".json")) {
      JsonObject other = parse(file, machine.read(file).orElse("{}"));
      if (Stream.of("bind", "advertise", "interface")
          .anyMatch(key -> other.member(key).isPresent())) {
        return true;
      }
    }
    return config.member("advertise").isPresent();
  }

  /**
   * Returns the choice, with the address in Serf's configuration as its last one; empty if {@code
   * init} and {@code join} cannot have written that configuration.
   */
  private static Optional<AddressChoice> choice(
      AddressChoice saved, JsonObject config, NetworkInterfaces interfaces) {
    Optional<String> device = config.member("interface").map(JsonValue::asText);
    Optional<String> bind = config.member("bind").map(JsonValue::asText);
    if (device.isPresent() || bind.isEmpty()) {
      return device
          .filter(name -> name.equals(saved.advertise()) && bind.isEmpty())
          .map(any -> saved);
    }
    Matcher host = BIND.matcher(bind.get());
    InetAddress ip = host.matches() ? Addresses.parse(host.group(1)) : null;
    InetAddress explicit = Addresses.parse(saved.advertise());
    if (ip == null || ip.isAnyLocalAddress() || (explicit != null && !explicit.equals(ip))) {
      return Optional.empty();
    }
    Address unknown = new Address(saved.advertise(), "", ip, 0, /* isStable= */ true);
    return Optional.of(saved.at(interfaces.find(ip).or(saved::last).orElse(unknown)));
  }
}
