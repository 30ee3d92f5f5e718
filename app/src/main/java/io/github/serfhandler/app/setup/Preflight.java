package io.github.serfhandler.app.setup;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.settings.Origin;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SerfAuthException;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.util.Names;
import java.io.Closeable;
import java.io.IOException;
import java.net.BindException;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The checks that {@code init} and {@code join} make before they change a machine. Stateless. Each
 * throws a {@link FailedException} with the remedy.
 */
final class Preflight {
  private static final String KEEP_IT =
      "to keep using it, see \"Use an existing Serf cluster\" in the manual";

  private interface Binder {
    Closeable bind() throws IOException;
  }

  private Preflight() {}

  /** Refuses to replace or to mix with a Serf configuration that somebody else has written. */
  static void requireNoSerfConfiguration(Machine machine) throws IOException {
    Optional<String> unit = machine.read(NodeFiles.SERF_UNIT_FILE);
    Optional<String> found =
        unit.isPresent() && !unit.get().startsWith(NodeFiles.MARK)
            ? Optional.of(NodeFiles.SERF_UNIT_FILE)
            : otherFiles(machine, NodeFiles.SERF_DIRECTORY, ".json").stream().findFirst();
    if (found.isEmpty()) {
      found = otherFiles(machine, NodeFiles.SERF_UNIT_FILE + ".d", ".conf").stream().findFirst();
    }
    if (found.isPresent()) {
      throw new FailedException(
          "this machine already has a Serf configuration in %s; %s, or else stop Serf and move that file away"
              .formatted(found.get(), KEEP_IT));
    }
  }

  /** Lists the files in a directory that {@code init} and {@code join} do not write. */
  static List<String> otherFiles(Machine machine, String directory, String suffix)
      throws IOException {
    if (!Files.isDirectory(machine.path(directory))) {
      return List.of();
    }
    try (Stream<Path> files = Files.list(machine.path(directory))) {
      return files
          .map(file -> directory + "/" + file.getFileName())
          .filter(file -> file.endsWith(suffix) && !file.equals(NodeFiles.SERF_CONFIG))
          .sorted()
          .toList();
    }
  }

  /** Refuses settings that would make the daemon use another Serf agent or other keys. */
  static void requireNoOverrides(Settings settings) {
    List<Setting<?>> own =
        List.of(
            SettingsTable.CONFIG,
            SettingsTable.RPC_ADDR,
            SettingsTable.RPC_AUTH,
            SettingsTable.RPC_AUTH_FILE,
            SettingsTable.KEYRING_FILE);
    for (Setting<?> setting : own) {
      Origin origin = settings.origin(setting);
      String value = settings.text(setting);
      if (origin.source() != Origin.Source.DEFAULT
          && !List.of(NodeFiles.RPC_KEY, NodeFiles.KEYRING, NodeFiles.SETTINGS).contains(value)
          && !value.equals(setting.defaultText())) {
        throw new FailedException(
            "%s: %s conflicts with the Serf agent that this command sets up; remove the setting"
                .formatted(origin, setting));
      }
    }
  }

  /**
   * Accepts a running Serf agent only if it is the one that Debian's package starts without any
   * configuration. If none runs, its ports must be free.
   */
  static void requireNoCluster(Machine machine, InetSocketAddress rpc, InetAddress address)
      throws IOException, InterruptedException {
    List<String> others;
    try (SerfClient client = SerfClient.open(SerfClientOptions.builder().address(rpc).build())) {
      String self = client.stats().agentName();
      others =
          client.members().stream()
              .filter(member -> member.status() == MemberStatus.ALIVE)
              .map(Member::name)
              .filter(name -> !name.equals(self))
              .toList();
    } catch (SerfAuthException e) {
      throw runningAgent("with an RPC key");
    } catch (SerfException e) {
      requireFreeTcp(InetAddress.getLoopbackAddress(), rpc.getPort());
      requireFreeTcp(address, NodeFiles.SERF_PORT);
      requireFree(
          NodeFiles.SERF_PORT + "/udp", () -> new DatagramSocket(NodeFiles.SERF_PORT, address));
      return;
    }
    if (!others.isEmpty()) {
      throw runningAgent("in a cluster with " + Names.of(others));
    }
    if (!machine.isActive(NodeFiles.SERF_UNIT)) {
      throw runningAgent("outside serf.service");
    }
  }

  private static FailedException runningAgent(String how) {
    return new FailedException(
        "a Serf agent is already running on this machine %s; %s, or else stop it"
            .formatted(how, KEEP_IT));
  }

  static void requireFreeTcp(InetAddress address, int port) throws IOException {
    requireFree(port + "/tcp", () -> new ServerSocket(port, 1, address));
  }

  private static void requireFree(String port, Binder binder) throws IOException {
    try {
      binder.bind().close();
    } catch (BindException e) {
      throw new FailedException(
          "cannot listen on port %s: %s; stop the program that uses it, which this command shows: ss -lntup"
              .formatted(port, e.getMessage()),
          e);
    }
  }
}
