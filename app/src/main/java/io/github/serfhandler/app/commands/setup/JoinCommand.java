package io.github.serfhandler.app.commands.setup;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.membership.MemberChecks;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.settings.ValueTypes;
import io.github.serfhandler.app.setup.AddressChoice;
import io.github.serfhandler.app.setup.Machine;
import io.github.serfhandler.app.setup.NetworkInterfaces;
import io.github.serfhandler.app.setup.NodeAddress;
import io.github.serfhandler.app.setup.NodeFiles;
import io.github.serfhandler.app.setup.NodeInstaller;
import io.github.serfhandler.app.setup.NodeSetup;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfJoinException;
import io.github.serfhandler.membership.ClusterSecret;
import io.github.serfhandler.membership.JoinToken;
import io.github.serfhandler.util.Addresses;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * {@code join}: reads its argument, and either sets up this machine with a token ({@link
 * TokenJoin}) or a secret ({@link SecretJoin}), changes the options of a member, or connects the
 * running Serf agent to an address. Stateless.
 */
public final class JoinCommand {
  private static final Setting<Path> SECRET_FILE =
      Setting.option(
          "--secret-file",
          ValueTypes.path("FILE"),
          null,
          "file containing the cluster secret, instead of a token");

  private static final Setting<Boolean> RETRY =
      Setting.ofSwitch("--retry", "if no member is ready, store the token and join later");

  private static final int MAX_INPUT_BYTES = 64 * 1024;

  private JoinCommand() {}

  public static Command command(Machine machine) {
    return new Command(
            "join", "adds this machine to a cluster", invocation -> run(invocation, machine))
        .arguments("[TOKEN|-|ADDRESS]")
        .options(SetupOptions.TOKEN_FILE, RETRY, SECRET_FILE)
        .options(SetupOptions.ALL)
        .settings("rpc")
        // A token must be able to repair a machine whose key files are missing.
        .ifSettingsAreWrong(Command.WrongSettings.REPORT);
  }

  private static int run(Invocation invocation, Machine machine)
      throws IOException, InterruptedException {
    Optional<String> argument = invocation.argument(0);
    Optional<Path> file = invocation.given(SetupOptions.TOKEN_FILE);
    Optional<Path> secretFile = invocation.given(SECRET_FILE);
    if (secretFile.isPresent()) {
      if (argument.isPresent() || file.isPresent()) {
        throw new UsageException("give either a token or --secret-file, not both");
      }
      ClusterSecret secret = secret(secretFile.get());
      requireSetupAllowed(invocation, machine);
      new SecretJoin(invocation, machine, new NodeInstaller(machine), secret).run();
      return ExitStatus.DONE;
    }
    if (argument.isEmpty() && file.isEmpty() && SetupOptions.hasChange(invocation)) {
      NodeInstaller node = new NodeInstaller(machine);
      if (node.setup().isPresent()) {
        changeMember(invocation, machine, node);
        return ExitStatus.DONE;
      }
    }
    if (invocation.given(SetupOptions.SEED).isPresent()) {
      throw new UsageException("--seed needs --secret-file, or a member and no token");
    }
    if (argument.isPresent() == file.isPresent()) {
      throw new UsageException(
          file.isPresent()
              ? "give either a token or --token-file, not both"
              : "the token is missing; to get one, run serf-handler invite on any node of the cluster");
    }
    if (argument.isPresent() && gossipPort(argument.get()).isPresent()) {
      connect(invocation, machine, argument.get());
      return ExitStatus.DONE;
    }
    JoinToken token = token(file.isPresent() ? read(file.get()) : read(argument.orElseThrow()));
    requireSetupAllowed(invocation, machine);
    if (invocation.value(RETRY)) {
      new RetryingJoin(invocation, machine, token).run();
    } else {
      new TokenJoin(invocation, machine, new NodeInstaller(machine), token).run(TokenJoin.PATIENCE);
    }
    return ExitStatus.DONE;
  }

  private static void requireSetupAllowed(Invocation invocation, Machine machine) {
    for (Setting<?> setting : SettingsTable.ALL) {
      if (invocation.settings().isFlag(setting) && !setting.equals(SettingsTable.LOG_LEVEL)) {
        throw new UsageException(setting.flag() + " needs an address instead of a token");
      }
    }
    machine.requireNodeControl("join");
  }

  /** Changes the options of a member, which needs no token because it has the keys. */
  private static void changeMember(Invocation invocation, Machine machine, NodeInstaller node)
      throws IOException, InterruptedException {
    machine.requireNodeControl("join");
    node.requireUsable();
    SetupOptions options = new SetupOptions(invocation, node.setup());
    AddressChoice address = options.memberAddress(NetworkInterfaces.local(), node.settings());
    NodeSetup setup = options.setup(node, node.setup().orElseThrow().clusterId(), address);
    NodeChange change = new NodeChange(machine, node, options, options.docker(node));
    if (change.apply(setup, InitCommand.keyring(node, machine), Optional.empty())) {
      change.printMembership(setup);
    }
  }

  private static String read(Path file) {
    try (InputStream in = Files.newInputStream(file)) {
      return new String(in.readNBytes(MAX_INPUT_BYTES), UTF_8);
    } catch (IOException e) {
      // Omit the path if the user has passed the token itself by mistake.
      throw new FailedException(
          file.toString().contains(JoinToken.PREFIX)
              ? "--token-file takes the path of a file; pass the token as an argument instead"
              : "cannot read the token: " + FailedException.describe(e),
          e);
    }
  }

  private static ClusterSecret secret(Path file) {
    try (InputStream in = Files.newInputStream(file)) {
      return ClusterSecret.parse(new String(in.readNBytes(MAX_INPUT_BYTES), UTF_8));
    } catch (IOException e) {
      // The message omits the path, which may be the secret itself.
      throw new FailedException(
          "cannot read the secret: the file that --secret-file names is missing or unreadable");
    } catch (IllegalArgumentException e) {
      throw new UsageException(
          "invalid secret: %s; to create a secret, run: openssl rand -base64 32"
              .formatted(e.getMessage()));
    }
  }

  private static String read(String argument) throws IOException {
    return argument.equals("-")
        ? new String(System.in.readNBytes(MAX_INPUT_BYTES), UTF_8)
        : argument;
  }

  private static JoinToken token(String text) {
    try {
      return JoinToken.parse(text);
    } catch (IllegalArgumentException e) {
      throw new UsageException(
          "invalid token: %s; copy the whole line that serf-handler invite prints on any node"
              .formatted(e.getMessage()));
    }
  }

  /** Parses an IP address, with or without a port; empty for any other text. */
  private static Optional<InetSocketAddress> gossipPort(String text) {
    Matcher parts = Pattern.compile("(?:\\[(.+)]|([\\d.]+))(?::(\\d{1,5}))?").matcher(text);
    int port =
        parts.matches() && parts.group(3) != null
            ? Integer.parseInt(parts.group(3))
            : NodeFiles.SERF_PORT;
    return Optional.ofNullable(Addresses.parse(parts.matches() ? parts.replaceFirst("$1$2") : text))
        .filter(any -> port <= Addresses.MAX_PORT)
        .map(ip -> new InetSocketAddress(ip, port));
  }

  private static void connect(Invocation invocation, Machine machine, String address)
      throws IOException, InterruptedException {
    for (Setting<?> option : SetupOptions.ALL) {
      if (invocation.given(option).isPresent()) {
        throw new UsageException(option.flag() + " needs a token instead of an address");
      }
    }
    if (invocation.value(RETRY)) {
      throw new UsageException("--retry needs a token instead of an address");
    }
    invocation.settings().problems().forEach(invocation::warn);
    try (SerfClient client = Factories.client(invocation.settings())) {
      Optional<MemberChecks> checks = Optional.empty();
      if (NodeAddress.setup(invocation.settings()).isPresent()
          && invocation.settings().isDefault(SettingsTable.RPC_ADDR)) {
        NodeInstaller node = new NodeInstaller(machine);
        checks = node.keyring().map(keyring -> new MemberChecks(node, keyring));
      }
      if (checks.isPresent()) {
        checks.get().join(gossipPort(address).orElseThrow());
        checks.get().awaitSeen();
      } else {
        int unused = client.join(List.of(address), /* replay= */ false);
      }
      invocation.print("connected to the member at " + address);
    } catch (SerfJoinException e) {
      throw new FailedException(
          e.getMessage()
              + "; if this machine is new or the keys have been rotated, use a token from serf-handler invite instead",
          e);
    }
  }
}
