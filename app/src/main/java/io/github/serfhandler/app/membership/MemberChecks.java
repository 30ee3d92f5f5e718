package io.github.serfhandler.app.membership;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.setup.NodeFiles;
import io.github.serfhandler.app.setup.NodeInstaller;
import io.github.serfhandler.app.setup.NodeSetup;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.config.sync.PeerFetcher;
import io.github.serfhandler.memberlist.RemoteMembers;
import io.github.serfhandler.membership.JoinClient;
import io.github.serfhandler.membership.JoinException;
import io.github.serfhandler.membership.Keyring;
import io.github.serfhandler.membership.NameClaim;
import io.github.serfhandler.membership.PortCheck;
import io.github.serfhandler.schedule.Backoff;
import io.github.serfhandler.schedule.Poller;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.util.Addresses;
import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Clock;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Asks other members about this node, before and after a setup command changes it. Immutable. Each
 * check throws a {@link FailedException} with the remedy.
 */
public record MemberChecks(NodeInstaller node, Keyring keyring) {
  /** The number of members that are asked, because one member's view is not the cluster's. */
  private static final int WITNESSES = 3;

  /** Longer than the members need to detect the failure of this node's former address. */
  private static final Duration TIMEOUT = Duration.ofSeconds(45);

  /** After this time, one of the members that are asked is enough. */
  private static final Duration WAIT_FOR_ALL = Duration.ofSeconds(10);

  private static final String NO_AGENT =
      "the Serf agent does not respond; run: serf-handler doctor";

  public static FailedException nameTaken(String name, String address, String otherRemedy) {
    return new FailedException(
        "the cluster already has a node named %s, at %s; change the host name of this machine or choose a name with --name%s"
            .formatted(name, address, otherRemedy));
  }

  public static void requireOpen(List<String> blocked, String failure, InetSocketAddress target) {
    if (!blocked.isEmpty()) {
      throw new FailedException(
          "%s at %s on port %s; allow this traffic in the firewalls between all nodes, or choose another address with --advertise"
              .formatted(
                  failure, Addresses.text(target.getAddress()), String.join(" and ", blocked)));
    }
  }

  public static int peerPort(Member member) {
    return Optional.ofNullable(PeerFetcher.address(member))
        .map(InetSocketAddress::getPort)
        .orElse(0);
  }

  /** Returns a client with a token that this member issues to itself. */
  public static JoinClient client(Keyring keyring) {
    return JoinClient.withKeys(keyring, Clock.systemUTC());
  }

  /**
   * Refuses a name that another machine has, because Serf would stop one or both agents. The same
   * name at the same address is this machine, perhaps reinstalled. So is a failed node at this
   * machine's former address.
   */
  public void requireSameMachine(Member namesake, InetAddress address) {
    InetAddress other = namesake.addr();
    boolean isThisMachine =
        address.equals(other)
            || node.inspector().self().map(Member::addr).equals(Optional.ofNullable(other));
    boolean hasMoved =
        namesake.status() == MemberStatus.FAILED
            && node.inspector()
                .identity()
                .filter(saved -> saved.name().equals(namesake.name()) && saved.origin().isEmpty())
                .filter(saved -> saved.address().equals(NameClaim.gossipPort(namesake)))
                .isPresent();
    if (isThisMachine || hasMoved || other == null || namesake.status() == MemberStatus.LEFT) {
      return;
    }
    throw nameTaken(
        namesake.name(),
        Addresses.text(other),
        ", or if this machine replaces that node, shut that one down and run on any member: serf-handler remove "
            + namesake.name());
  }

  /** Requires that other members reach a new address, while Serf still runs at the old one. */
  public void requireReachable(Member self, NodeSetup setup)
      throws IOException, InterruptedException {
    InetSocketAddress serf =
        new InetSocketAddress(setup.advertise().address().ip(), NodeFiles.SERF_PORT);
    JoinClient client = client(keyring);
    List<Member> witnesses =
        node.inspector().peers().stream()
            .filter(peer -> peerPort(peer) != 0)
            .limit(WITNESSES)
            .toList();
    int failures = 0;
    for (Member peer : witnesses) {
      InetSocketAddress port = new InetSocketAddress(peer.addr(), peerPort(peer));
      try {
        requireOpen(
            PortCheck.standIn(serf, () -> client.blockedFrom(port, serf, peerPort(self))),
            peer.name() + " cannot reach this machine",
            serf);
      } catch (BindException e) {
        throw new FailedException(
            "cannot listen on %s: %s; stop the program that uses the port, which this command shows: ss -lntup"
                .formatted(Addresses.text(serf), e.getMessage()),
            e);
      } catch (JoinException e) {
        if (++failures == witnesses.size()) {
          throw new FailedException(
              "cannot check that other members reach %s: %s"
                  .formatted(Addresses.text(serf.getAddress()), e.getMessage()),
              e);
        }
      }
    }
  }

  /** Connects the Serf agent to a member, unless another machine has this node's name. */
  public void join(InetSocketAddress member) throws InterruptedException {
    Member self = node.inspector().self().orElseThrow(() -> new FailedException(NO_AGENT));
    claimName(self, member);
    try (SerfClient agent = node.inspector().client()) {
      int unused = agent.join(List.of(Addresses.text(member)), /* replay= */ false);
    }
    // Another machine may have joined under the same name at the same moment.
    claimName(self, member);
  }

  private void claimName(Member self, InetSocketAddress member) throws InterruptedException {
    NameClaim claim = new NameClaim(self, keyring);
    await(() -> {
      try {
        RemoteMembers members = RemoteMembers.read(member, keyring.decoded());
        Optional<String> obstacle = holder(claim, members);
        if (obstacle.isEmpty()) {
          claim.release(members, NameClaim.gossipPort(self));
        }
        return obstacle;
      } catch (IOException e) {
        return Optional.empty(); // Serf's own attempt reports the cause.
      }
    });
  }

  /** Describes a holder of the name that may be gone, and fails for one that is running. */
  private static Optional<String> holder(NameClaim claim, RemoteMembers members) {
    Optional<NameClaim.Holder> holder = claim.holder(members);
    Optional<String> address = holder.map(one -> Addresses.text(one.address().getAddress()));
    if (holder.filter(NameClaim.Holder::responds).isPresent()) {
      throw nameTaken(claim.self().name(), address.orElseThrow(), "");
    }
    return address.map(other ->
        "the cluster lists the name %s at %s; if that is another machine, choose a name with --name"
            .formatted(claim.self().name(), other));
  }

  /**
   * Waits until another member lists this node at its address and with its services, and no member
   * that was asked lists another machine under its name.
   */
  public void awaitSeen() throws InterruptedException {
    node.inspector().awaitAnnounced();
    long begin = System.nanoTime();
    await(() -> notSeen(System.nanoTime() - begin < WAIT_FOR_ALL.toNanos()));
  }

  private Optional<String> notSeen(boolean needsAll) throws InterruptedException {
    Optional<Member> self = node.inspector().self();
    if (self.isEmpty()) {
      return Optional.of(NO_AGENT);
    }
    String name = self.get().name();
    List<Member> peers = node.inspector().peers();
    if (peers.isEmpty()) {
      Optional<InetSocketAddress> original =
          node.inspector().identity().flatMap(saved -> saved.original(name));
      if (original.isPresent()) {
        throw nameTaken(name, Addresses.text(original.get().getAddress()), "");
      }
      return Optional.of(
          "this node has not reached any other member; serf-handler status shows why, and if their addresses have changed, run: serf-handler join ADDRESS_OF_A_MEMBER");
    }
    Set<Boolean> results = new HashSet<>();
    for (Member peer : peers.subList(0, Math.min(WITNESSES, peers.size()))) {
      try {
        RemoteMembers members = RemoteMembers.read(NameClaim.gossipPort(peer), keyring.decoded());
        Optional<String> holder = holder(new NameClaim(self.get(), keyring), members);
        if (holder.isPresent()) {
          return holder;
        }
        results.add(
            members.find(name).filter(listed -> isCurrent(listed, self.get())).isPresent()
                && hasServices(peer, self.get()));
      } catch (IOException e) {
        // This member may have just failed, and another one is enough.
      }
    }
    return results.contains(true) && !(needsAll && results.contains(false))
        ? Optional.empty()
        : Optional.of(
            "no other member lists this node with its services; run serf-handler status on another node");
  }

  private static boolean isCurrent(Member listed, Member self) {
    return listed.status() == MemberStatus.ALIVE
        && NameClaim.gossipPort(listed).equals(NameClaim.gossipPort(self))
        && listed.tags().equals(self.tags());
  }

  /**
   * Returns whether a member's daemon has this node's services, which may not fit into the tags.
   */
  private boolean hasServices(Member peer, Member self) throws InterruptedException {
    InetSocketAddress port = PeerFetcher.address(peer);

    try {
      return port == null
          || client(keyring).servicesOf(port, self.name()) >= node.inspector().announced();
    } catch (JoinException e) {
      return true; // For an earlier release or a stopped daemon, the tags have to suffice.
    }
  }

  /** Repeats a check until it returns no obstacle, and fails with the last one. */
  private static void await(WorkerThread.Call<Optional<String>, RuntimeException> check)
      throws InterruptedException {
    Poller poller = new Poller(TIMEOUT, new Backoff(Duration.ofMillis(200), Duration.ofSeconds(2)));
    for (Optional<String> obstacle = check.run(); obstacle.isPresent(); obstacle = check.run()) {
      if (!poller.awaitRetry()) {
        throw new FailedException("after %d s, %s".formatted(TIMEOUT.toSeconds(), obstacle.get()));
      }
    }
  }
}
