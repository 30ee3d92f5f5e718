package io.github.serfhandler.membership;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.memberlist.RemoteMembers;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Tracked;
import io.github.serfhandler.util.Addresses;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Tells a machine with a new address or name from a clone, and keeps a clone out of the cluster.
 * Confined to the thread of the {@link Rejoiner}, except for its public methods.
 *
 * <p>If web1 starts at 10.0.0.7 and its disk says 10.0.0.1, it pings web1 at 10.0.0.1. A response
 * proves that it is a clone. It then stays out until it is renamed or an operator joins it, even
 * while the original reboots. Without a response, it takes web1's place. If its MAC addresses have
 * changed too, the original may just be switched off, so it keeps pinging for a week, and withdraws
 * when the original responds.
 */
public final class IdentityGuard {
  private static final Duration PING_INTERVAL = Duration.ofSeconds(5);
  private static final Duration MAX_SUSPICION = Duration.ofDays(7);

  /** How long the members may still list a former name as alive. */
  private static final Duration FAILURE_DETECTION = Duration.ofSeconds(30);

  /** The machine and the Serf agent of this node. */
  public interface Host {
    /** Returns the machine's MAC addresses. */
    Set<String> hardware();

    /** Returns whether this machine has joined a cluster and has lost its saved state since. */
    boolean hasLostMembers();

    /** Disconnects the Serf agent from the cluster, unless the user manages that agent. */
    void withdraw();

    /** Makes the cluster forget a former name; false if that has to be tried again later. */
    boolean retire(String name);
  }

  private final StateFile file;
  private final Host host;
  private final Clock clock;
  private volatile @Nullable NodeIdentity identity;

  /** The name and address of the Serf agent at the last review. */
  private String reviewed = "";

  private Instant pingedAt = Instant.EPOCH;

  /** A former name that has to be retired a second time; empty if there is none. */
  private String formerName = "";

  private Instant retiredAt = Instant.EPOCH;

  /** Where another machine has the name, although this one is not known to be the clone. */
  private Optional<InetSocketAddress> rival = Optional.empty();

  private final Tracked<List<Problem>> problems = new Tracked<>(List.of());

  private final Tracked<Boolean> hasLostMembers;

  public IdentityGuard(StateFile file, Host host, Clock clock) {
    this.file = file;
    this.host = host;
    this.clock = clock;
    this.identity =
        file.read(Optional.<NodeIdentity>empty(), json -> Optional.of(NodeIdentity.parse(json)))
            .orElse(null);
    this.hasLostMembers = new Tracked<>(identity != null && !identity.hasJoined());
  }

  /**
   * Compares the Serf agent with the saved identity. Blocks for up to two seconds.
   *
   * @param hasPeers whether the agent lists another alive member
   * @param knowsOthers whether this node remembers other members
   * @return whether the agent may try to join other members
   */
  boolean review(NameClaim claim, boolean hasPeers, boolean knowsOthers) {
    Member self = claim.self();
    InetSocketAddress address = NameClaim.gossipPort(self);
    Instant now = clock.instant();
    NodeIdentity next =
        identity != null
            ? identity
            : new NodeIdentity(
                self.name(), address, host.hardware(), !host.hasLostMembers(), Optional.empty());
    if (!reviewed.equals(self.name() + address)) {
      reviewed = self.name() + address;
      pingedAt = Instant.EPOCH;
      rival = Optional.empty();
      next = next.on(host.hardware(), now);
    }
    next =
        next.with(
            next.origin()
                .filter(one -> one.isConfirmed() || now.isBefore(one.since().plus(MAX_SUSPICION))));
    boolean isRenamed = !next.name().equals(self.name());
    if (!isRenamed && Duration.between(pingedAt, now).abs().compareTo(PING_INTERVAL) >= 0) {
      pingedAt = now;
      next = pingOriginal(next, claim, hasPeers);
    }
    boolean isClone = next.original(self.name()).isPresent();
    if (!isClone && (hasPeers || !knowsOthers)) {
      // A node that has met nobody yet may have found a rival through its seeds.
      rival = rival.filter(any -> !hasPeers);
      // The former name of a possible clone still belongs to its original.
      boolean ownsFormerName = isRenamed && hasPeers && next.origin().isEmpty();
      next = !ownsFormerName || retire(next, address, now) ? next.as(self, hasPeers) : next;
      if (!formerName.isEmpty()
          && hasPeers
          && Duration.between(retiredAt, now).abs().compareTo(FAILURE_DETECTION) >= 0
          && host.retire(formerName)) {
        formerName = "";
      }
    }
    update(next, self);
    return !isClone;
  }

  /**
   * Members keep a name that fails only after its removal, unless another member has its address.
   * So after a move, the removal is repeated once.
   */
  private boolean retire(NodeIdentity former, InetSocketAddress address, Instant now) {
    formerName = former.address().equals(address) ? "" : former.name();
    retiredAt = now;
    return host.retire(former.name());
  }

  private NodeIdentity pingOriginal(NodeIdentity saved, NameClaim claim, boolean hasPeers) {
    Optional<InetSocketAddress> known = saved.original(saved.name());
    if (known.isPresent()) {
      // Only an operator connects a clone, in order to replace the original.
      return hasPeers && !claim.isUsedAt(known.get())
          ? withOrigin(saved, known.get(), /* isConfirmed= */ false)
          : saved;
    }
    Optional<InetSocketAddress> found =
        Stream.concat(
                Stream.of(saved.address()),
                saved.origin().map(NodeIdentity.Origin::address).stream())
            .distinct()
            .filter(claim::isUsedAt)
            .findFirst();
    if (found.isPresent() && hasPeers) {
      host.withdraw();
    }
    return found
        .map(original -> withOrigin(saved, original, /* isConfirmed= */ true))
        .orElse(saved);
  }

  private NodeIdentity withOrigin(
      NodeIdentity saved, InetSocketAddress address, boolean isConfirmed) {
    return saved.with(Optional.of(new NodeIdentity.Origin(address, clock.instant(), isConfirmed)));
  }

  /** Returns whether another {@link #review} is needless until the members change. */
  boolean isSettled(Member self) {
    NodeIdentity saved = identity;
    return saved != null
        && saved.origin().isEmpty()
        && rival.isEmpty()
        && formerName.isEmpty()
        && saved.name().equals(self.name())
        && saved.address().equals(NameClaim.gossipPort(self));
  }

  /** Returns this node's last address in the cluster; empty before its first start. */
  Optional<InetSocketAddress> formerAddress() {
    return Optional.ofNullable(identity).map(NodeIdentity::address);
  }

  /**
   * Returns whether the agent may join the member with this list, and if so frees its name there.
   * Must follow a {@link #review}.
   */
  boolean admits(NameClaim claim, RemoteMembers members) throws IOException, InterruptedException {
    NodeIdentity saved = Objects.requireNonNull(identity);
    boolean keepsName = saved.name().equals(claim.self().name());
    Optional<NameClaim.Holder> holder = claim.holder(members);
    rival = holder.filter(NameClaim.Holder::responds).map(NameClaim.Holder::address);
    if (holder.isEmpty()) {
      claim.release(members, keepsName ? saved.address() : NameClaim.gossipPort(claim.self()));
    } else if (rival.isPresent()
        && (!keepsName || saved.origin().isPresent() || Node.isEphemeral(claim.self()))) {
      // If this machine's name or hardware is new, the other machine had the name first. If this
      // node is ephemeral, the other one has replaced it.
      saved =
          withOrigin(
              saved.as(claim.self(), /* hasPeers= */ false), rival.get(), /* isConfirmed= */ true);
    }
    update(saved, claim.self());
    return holder.isEmpty();
  }

  private void update(NodeIdentity next, Member self) {
    identity = next;
    hasLostMembers.set(!next.hasJoined());
    file.write(next.json());
    Optional<InetSocketAddress> original = next.original(self.name());
    String remedy =
        original.isPresent()
            ? "unless it replaces the other machine (see \"Clones\" in the manual), rename the one at %s; there, run: serf-handler join --name NAME"
                .formatted(host(self))
            : "run on the newer of the two machines: serf-handler join --name NAME";
    Optional<InetSocketAddress> other = original.or(() -> rival);
    problems.set(other.map(at -> List.of(conflict(self, at).fix(remedy))).orElse(List.of()));
  }

  private static Problem conflict(Member self, InetSocketAddress other) {
    return Problem.critical(
            ProblemCode.NODE_NAME_CONFLICT,
            "two machines have the node name " + SafeText.escape(self.name()))
        .because(
            "the name belongs to the machine at %s, so the one at %s stays out of the cluster"
                .formatted(Addresses.text(other.getAddress()), host(self)));
  }

  private static String host(Member member) {
    return Addresses.text(NameClaim.gossipPort(member).getAddress());
  }

  /** Returns the name conflict that keeps this node out of the cluster, if there is one. */
  public List<Problem> problems() {
    return problems.get();
  }

  public Input problemChanges() {
    return problems;
  }

  /** Returns whether this node belongs to a cluster, but has no record of any other member. */
  public boolean hasLostMembers() {
    return hasLostMembers.get();
  }
}
