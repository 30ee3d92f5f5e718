package io.github.serfhandler.app.commands.setup;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.membership.MemberChecks;
import io.github.serfhandler.app.setup.AddressChoice;
import io.github.serfhandler.app.setup.DockerSocket;
import io.github.serfhandler.app.setup.Machine;
import io.github.serfhandler.app.setup.NetworkInterfaces;
import io.github.serfhandler.app.setup.NodeInstaller;
import io.github.serfhandler.app.setup.NodeSetup;
import io.github.serfhandler.app.setup.Transaction;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.membership.JoinClient;
import io.github.serfhandler.membership.JoinClient.Handover;
import io.github.serfhandler.membership.JoinException;
import io.github.serfhandler.membership.JoinToken;
import io.github.serfhandler.membership.Keyring;
import io.github.serfhandler.membership.NameClaim;
import io.github.serfhandler.membership.PortCheck;
import io.github.serfhandler.membership.SigningPolicy;
import io.github.serfhandler.schedule.Poller;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.util.Addresses;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.security.Security;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * Sets up this machine as a member of the cluster that issued a token. Confined to one thread.
 *
 * <p>It obtains the keys and checks the node name and the member's ports before it changes
 * anything. It then starts both services, lets the member check this machine's ports, and only then
 * joins. So the other nodes never see a machine that cannot work.
 *
 * <p>A machine that is already connected needs no valid token, so that provisioning tools can
 * repeat the command. It still tries a token whose key it does not know, because it may have missed
 * a key rotation. The same applies to a member in a container that starts with changed variables.
 */
final class TokenJoin {
  /** How long to retry, because the member may be booting together with this machine. */
  static final Duration PATIENCE = Duration.ofSeconds(30);

  private static final Duration RETRY_DELAY = Duration.ofSeconds(2);

  private final Invocation invocation;
  private final Machine machine;
  private final NodeInstaller node;
  private final JoinToken token;
  private final JoinClient client;
  private final SetupOptions options;

  TokenJoin(Invocation invocation, Machine machine, NodeInstaller node, JoinToken token) {
    this.invocation = invocation;
    this.machine = machine;
    this.node = node;
    this.token = token;
    this.client = new JoinClient(token, Clock.systemUTC());
    this.options = new SetupOptions(invocation, node.setup());
  }

  /**
   * Sets up the machine.
   *
   * @param patience how long to wait for a member that hands over the keys
   */
  void run(Duration patience) throws IOException, InterruptedException {
    // Otherwise most retries would get the result of an earlier DNS lookup from Java's cache.
    Security.setProperty("networkaddress.cache.ttl", "0");
    Security.setProperty("networkaddress.cache.negative.ttl", "0");
    options.requireNoOtherCluster(node, token.clusterId(), "token");
    List<String> products = options.products().orElse(token.products());
    if (products.isEmpty()) {
      throw new UsageException("--product is missing, and the inviting node belongs to no product");
    }
    String name = node.nameToSave(options.name());
    String zone = options.zone();
    String role = options.role();
    boolean isEphemeral = options.isEphemeral();
    Optional<SigningPolicy> signing =
        options.signing(token.clusterId(), token.signing(), node.settings());
    node.requireUsable();
    Optional<DockerSocket> docker = options.docker(node);
    NetworkInterfaces interfaces = NetworkInterfaces.local();
    Optional<AddressChoice> chosen = options.advertise(interfaces, node.settings());
    Optional<Handover> handover = requestKeys(node.nodeName(name), patience);
    Keyring keyring =
        handover.isPresent() ? handover.get().keyring() : node.keyring().orElseThrow();
    InetSocketAddress contact = handover.map(Handover::serfPort).orElse(token.members().get(0));
    AddressChoice advertise =
        chosen
            .or(() ->
                NetworkInterfaces.routeTo(contact)
                    .map(source -> AddressChoice.ofRoute(source, interfaces)))
            .orElseThrow(() ->
                new FailedException(
                    "this machine has no route to the member at %s; connect it to that network, or choose an address with --advertise"
                        .formatted(host(contact))));
    if (handover.isPresent()) {
      MemberChecks checks = new MemberChecks(node, keyring);
      handover
          .get()
          .namesake()
          .ifPresent(other -> checks.requireSameMachine(other, advertise.address().ip()));
      String member = handover.get().member().name();
      MemberChecks.requireOpen(
          PortCheck.blocked(handover.get().serfPort(), 0, keyring),
          "this machine cannot reach " + member,
          handover.get().serfPort());
    }
    boolean isFounder = node.setup().filter(NodeSetup::isFounder).isPresent();
    NodeSetup setup =
        new NodeSetup(
            token.clusterId(),
            isFounder,
            advertise,
            name,
            products,
            zone,
            role,
            isEphemeral,
            signing,
            token.hosts().isEmpty()
                ? node.setup().map(NodeSetup::hosts).orElse(List.of())
                : token.hosts(),
            options.seeds());
    NodeChange change = new NodeChange(machine, node, options, docker);
    // With a token of its own, this machine has handed the keys to itself.
    Optional<Transaction.Work> connect =
        handover
            .filter(one -> interfaces.find(one.serfPort().getAddress()).isEmpty())
            .map(member ->
                transaction ->
                    transaction.change(
                        "join %s at %s".formatted(member.member().name(), host(member.serfPort())),
                        () -> connect(member)));
    if (change.apply(setup, keyring, connect)) {
      change.printMembership(setup);
      options.printNextSteps(machine);
    }
  }

  /** Obtains the keys from a member; empty if this machine is connected and keeps its own. */
  private Optional<Handover> requestKeys(String name, Duration patience)
      throws IOException, InterruptedException {
    Optional<Keyring> own = node.keyring();
    boolean keepsName = node.inspector().self().map(Member::name).equals(Optional.of(name));
    boolean isConnected =
        (keepsName && node.inspector().hasPeers()) || node.isRestartingContainer(name);
    if (own.isEmpty() || !isConnected) {
      return Optional.of(retry(patience, () -> client.requestKeys(name)));
    }
    if (token.isIssuedBy(own.get())) {
      return Optional.empty();
    }
    try {
      return Optional.of(client.requestKeys(name));
    } catch (JoinException e) {
      invocation.note("The token was not accepted, but this machine is already a member.");
      return Optional.empty();
    }
  }

  private <T> T retry(Duration patience, WorkerThread.Call<T, JoinException> request)
      throws InterruptedException {
    Poller poller = new Poller(patience, RETRY_DELAY);
    for (boolean isFirst = true; ; isFirst = false) {
      try {
        return request.run();
      } catch (JoinException e) {
        if (isFirst && e.isTemporary() && !poller.hasExpired()) {
          invocation.note(
              "No member is ready yet; retrying for %d s.".formatted(patience.toSeconds()));
        }
        if (!e.isTemporary() || !poller.awaitRetry()) {
          throw new FailedException(String.valueOf(e.getMessage()), e);
        }
      }
    }
  }

  private void connect(Handover handover) throws InterruptedException {
    Member self =
        node.inspector()
            .self()
            .orElseThrow(() -> new FailedException("the Serf agent has stopped again"));
    InetSocketAddress serf = NameClaim.gossipPort(self);
    InetSocketAddress peerPort = client.directPort(handover);
    MemberChecks.requireOpen(
        retry(PATIENCE, () -> client.blockedFrom(peerPort, serf, MemberChecks.peerPort(self))),
        handover.member().name() + " cannot reach this machine",
        serf);
    new MemberChecks(node, handover.keyring()).join(handover.serfPort());
    node.awaitRemembered(handover.member().name());
  }

  private static String host(InetSocketAddress address) {
    return Addresses.text(address.getAddress());
  }
}
