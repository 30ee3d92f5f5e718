package io.github.serfhandler.app.commands.setup;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.settings.ValueTypes;
import io.github.serfhandler.app.setup.NodeInspector;
import io.github.serfhandler.app.setup.NodeSetup;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.config.sync.PeerFetcher;
import io.github.serfhandler.membership.JoinHost;
import io.github.serfhandler.membership.JoinToken;
import io.github.serfhandler.membership.Keyring;
import io.github.serfhandler.membership.KeyringFile;
import io.github.serfhandler.util.Addresses;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/** {@code invite}: prints a command with which another machine joins the cluster. Stateless. */
public final class InviteCommand {
  static final Setting<Duration> TTL =
      Setting.option(
          "--ttl", ValueTypes.duration("1s", "8760h"), "24h", "how long the token is valid");

  private static final Setting<List<String>> HOST =
      Setting.option(
          "--host",
          ValueTypes.texts("NAME[:PORT]", ","),
          null,
          "DNS name of members or of their load balancer; may be repeated");

  private InviteCommand() {}

  public static Command command() {
    return new Command(
            "invite", "prints the command with which another machine joins", InviteCommand::run)
        .options(TTL, HOST)
        .settings("rpc keyring_file");
  }

  private static int run(Invocation invocation) throws IOException {
    List<JoinHost> hosts = hosts(invocation);
    Path keyringFile = keyringFile(invocation.settings(), "create a token");
    Keyring keyring = KeyringFile.open(keyringFile).current();
    Path setupFile = keyringFile.resolveSibling(NodeSetup.FILE);
    NodeSetup setup =
        NodeSetup.read(setupFile)
            .orElseThrow(() ->
                new FailedException(
                    "cannot create a token: %s is missing; run this command on another node"
                        .formatted(setupFile)));
    Optional<String> conflict = setup.signingConflict(invocation.settings());
    if (conflict.isPresent()) {
      throw new FailedException("cannot create a token: " + conflict.get());
    }
    try (SerfClient client = Factories.client(invocation.settings())) {
      JoinToken token = issue(client, keyring, setup, invocation.value(TTL)).withHosts(hosts);
      invocation.progress(joinCommand(token));
      invocation.note(validity(token));
      // Only a warning, because a clone can rename itself with its own token.
      exclusion(invocation.settings(), client).ifPresent(invocation::warn);
    }
    for (JoinHost host : hosts) {
      if (host.resolve().join().isEmpty()) {
        invocation.warn(
            "%s does not resolve on this machine; make sure that it does on the machines that join"
                .formatted(host.name()));
      }
    }
    return ExitStatus.DONE;
  }

  private static List<JoinHost> hosts(Invocation invocation) {
    Optional<List<String>> given = invocation.given(HOST);
    if (given.filter(all -> all.isEmpty() || all.size() > JoinToken.MAX_HOSTS).isPresent()) {
      throw new UsageException("--host: give 1 to %d names".formatted(JoinToken.MAX_HOSTS));
    }
    return UsageException.parse(
        "--host: ", () -> given.orElse(List.of()).stream().map(JoinHost::parse).toList());
  }

  /** Returns the path of the keyring, and fails if {@code init} or {@code join} did not set it. */
  static Path keyringFile(Settings settings, String operation) {
    return settings
        .get(SettingsTable.KEYRING_FILE)
        .orElseThrow(() ->
            new FailedException(
                "cannot %s: this machine was not set up with init or join; if you configured Serf yourself, see \"Use an existing Serf cluster\" in the manual, and otherwise run: serf-handler init"
                    .formatted(operation)));
  }

  /**
   * Returns why a command for the whole cluster has no effect here; empty unless this is a clone.
   */
  private static Optional<String> exclusion(Settings settings, SerfClient client) {
    return NodeInspector.identity(settings)
        .flatMap(saved -> saved.original(client.stats().agentName()))
        .map(original ->
            "this machine stays out of the cluster, because the one at %s has the same node name; run the command on a member, or rename this machine: serf-handler join --name NAME"
                .formatted(Addresses.text(original.getAddress())));
  }

  /** Fails on a clone, which would take all members for unavailable. */
  static void requireNoClone(Settings settings, SerfClient client) {
    Optional<String> reason = exclusion(settings, client);
    if (reason.isPresent()) {
      throw new FailedException(reason.get());
    }
  }

  /**
   * Creates a token with this node's products, and the addresses of this and random other nodes.
   */
  static JoinToken issue(SerfClient client, Keyring keyring, NodeSetup setup, Duration ttl) {
    if (keyring.isRotating()) {
      throw new FailedException(
          "cannot create a token: a key rotation is in progress or was interrupted; wait for it, or complete it: serf-handler rotate-keys");
    }
    AgentStats stats = client.stats();
    List<Member> members = new ArrayList<>(client.members());
    members.removeIf(member -> member.status() != MemberStatus.ALIVE);
    Collections.shuffle(members);
    members.sort(Comparator.comparing(member -> !member.name().equals(stats.agentName())));
    List<InetSocketAddress> ports =
        members.stream()
            .flatMap(member -> Optional.ofNullable(PeerFetcher.address(member)).stream())
            .toList();
    if (ports.isEmpty()) {
      throw new FailedException(
          "cannot create a token: no node has a peer port; make sure that serf-handler is running, with events and config.sync on: serf-handler doctor");
    }
    List<String> products =
        NameRules.parts(stats.tags().getOrDefault("products", "")).stream()
            .filter(NameRules::isLegal)
            .toList();
    return JoinToken.issue(keyring, setup.clusterId(), Instant.now().plus(ttl), ports, products)
        .withSigning(setup.signing());
  }

  static String joinCommand(JoinToken token) {
    return "serf-handler join " + token.text();
  }

  static String validity(JoinToken token) {
    return "Keep the token secret: it admits any number of machines until %s."
            .formatted(token.expiry())
        + (token.signing().isPresent()
            ? " It contains the trusted keys, so it needs this or a later release."
            : "");
  }
}
