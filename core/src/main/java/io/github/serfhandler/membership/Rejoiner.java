package io.github.serfhandler.membership;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.memberlist.RemoteMembers;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Backoff;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.ReactiveWorker;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Tracked;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.ConnectProbe;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ProtocolException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Connects the Serf agent to its seeds, and to former members that it no longer knows. Thread-safe.
 *
 * <p>Serf reconnects only to the failed members in its own list, which is empty after a restart.
 * This class uses the {@link KnownNodes} instead, and continues after the first success. If web1
 * and web2 find only each other after a power failure, they therefore keep trying web3 and web4,
 * and the two halves merge as soon as the network allows it.
 *
 * <p>A node that is alone tries every two seconds. Other nodes back off, and the more so the larger
 * their cluster is, because one success is enough for all of them. The {@link IdentityGuard}
 * approves each join.
 *
 * <p>All known nodes may have been replaced while this machine was switched off. A node that is
 * alone, or sees only ephemeral nodes, therefore also tries the DNS names of its join token.
 *
 * <p>A node with seeds never stops trying those that are not members, because groups of machines
 * that have never met cannot miss each other. The delay is multiplied by the number of members, so
 * a group searches about five times a minute, whatever its size.
 */
public final class Rejoiner implements SnapshotListener, AutoCloseable {
  private static final Duration FIRST_DELAY = Duration.ofSeconds(2);
  private static final Duration MAX_DELAY = Duration.ofSeconds(15);
  private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(2);

  /** The delay grows by its own length for each this many members. */
  private static final int MEMBERS_PER_DELAY = 20;

  private static final int MAX_JOINS = 3;

  /**
   * How often the name is claimed without backing off, while members detect the old address's
   * failure.
   */
  private static final int PROMPT_CLAIMS = 15;

  /** How often a node with a new address asks a member whether it has accepted that address. */
  private static final int MOVE_CHECKS = 10;

  private static final Problem NO_MEMBERS =
      Problem.critical(ProblemCode.NODE_ISOLATED, "this node is alone")
          .because("it has joined a cluster, but its list of the other nodes is missing")
          .fix("run: serf-handler join ADDRESS_OF_A_MEMBER");

  private final Scheduler scheduler;
  private final Supplier<KnownNodes> known;
  private final Supplier<SerfClient> clients;
  private final Supplier<Keyring> keyring;
  private final Supplier<List<JoinHost>> hosts;
  private final Supplier<List<JoinHost>> seeds;
  private final IdentityGuard guard;
  private final Logger log;
  private final ReactiveWorker worker;

  /** Null while the Serf agent is unavailable. */
  private volatile @Nullable Snapshot snapshot;

  private final Tracked<List<Problem>> problems = new Tracked<>(List.of());

  // Confined to the worker thread.
  private final Backoff backoff = new Backoff(FIRST_DELAY, MAX_DELAY);
  private long due;
  private final Backoff lookupBackoff = new Backoff(FIRST_DELAY, MAX_DELAY);

  /** The hosts to search; empty while no lookup is needed. */
  private List<JoinHost> targets = List.of();

  private MemberSearch search = MemberSearch.NONE;
  private long lastLookup;

  /** The delay after the last lookup, for each member. */
  private Duration lookupDelay = Duration.ZERO;

  private int refusedClaims;
  private int moveChecks;
  private @Nullable InetSocketAddress movedTo;
  private long nextMoveCheck;

  /**
   * Creates a rejoiner, whose thread starts with the first pass.
   *
   * @param known supplies the nodes, which must be updated before this listener is called
   * @param clients opens a new connection, because a join can block one for many seconds
   * @param hosts supplies the DNS names of the token with which this machine joined
   * @param seeds supplies the values of {@code join --seed}
   */
  public Rejoiner(
      Scheduler scheduler,
      Supplier<KnownNodes> known,
      Supplier<SerfClient> clients,
      Supplier<Keyring> keyring,
      Supplier<List<JoinHost>> hosts,
      Supplier<List<JoinHost>> seeds,
      IdentityGuard guard,
      Logger log) {
    this.scheduler = scheduler;
    this.worker = scheduler.reactiveWorker(Activity.REJOIN, ReactiveWorker.DELAY);
    this.due = scheduler.nanoTime();
    this.nextMoveCheck = scheduler.nanoTime();
    this.known = known;
    this.clients = clients;
    this.keyring = keyring;
    this.hosts = hosts;
    this.seeds = seeds;
    this.guard = guard;
    this.log = log;
  }

  @Override
  public void lost(SerfException reason, boolean wasReachable) {
    snapshot = null;
    worker.signal();
  }

  @Override
  public void read(Snapshot next) {
    boolean isSame = KnownNodes.hasSameMembers(snapshot, next);
    snapshot = next;
    if (!isSame) {
      worker.start(this::step, log);
      worker.signal();
    }
  }

  long step() throws InterruptedException {
    Snapshot current = snapshot;
    Member self =
        current == null
            ? null
            : current.catalog().node(current.self()).map(Node::member).orElse(null);
    if (current == null || self == null || self.status() != MemberStatus.ALIVE) {
      return reset();
    }
    List<Member> alive =
        current.catalog().members().stream()
            .filter(one -> one.status() == MemberStatus.ALIVE)
            .toList();
    NameClaim claim = new NameClaim(self, keyring.get());
    boolean isAlone = alive.size() == 1;
    KnownNodes nodes = known.get();
    InetSocketAddress own = NameClaim.gossipPort(self);
    InetSocketAddress former = guard.formerAddress().orElse(own);
    boolean mayJoin = guard.review(claim, !isAlone, !nodes.nodes().isEmpty());
    if (!former.equals(own) && !own.equals(movedTo)) {
      movedTo = own;
      moveChecks = MOVE_CHECKS;
    }
    // Nothing announces that an original has returned, or that a member has accepted an address.
    if (!guard.isSettled(self) || (!isAlone && moveChecks > 0)) {
      Reactions.pollIn(FIRST_DELAY);
    }
    if (mayJoin && !isAlone && moveChecks > 0 && nextMoveCheck - scheduler.nanoTime() <= 0) {
      checkMove(claim, alive);
    }
    List<JoinHost> wanted = new ArrayList<>(seeds.get());
    boolean hasSeeds = !wanted.isEmpty();
    // The Reconnector tries the failed members, with a replay of the events that they have missed.
    List<Member> skipped = new ArrayList<>(current.catalog().members());
    skipped.removeIf(one -> one.status() == MemberStatus.LEFT);
    if (needsLookup(nodes, alive)) {
      wanted.addAll(hosts.get());
      skipped = alive; // Other machines may have the addresses of the failed ones by now.
    }
    report(hasSeeds, alive); // A lookup may take seconds.
    lookUpIfDue(mayJoin ? wanted : List.of(), claim, skipped, alive);
    report(hasSeeds, alive);
    Map<String, InetSocketAddress> missing = new HashMap<>(nodes.addressesToRejoin());
    if (!mayJoin || missing.isEmpty()) {
      return reset();
    }
    if (due - scheduler.nanoTime() <= 0) {
      // If this node has received another node's address, the two may have swapped addresses.
      missing.replaceAll((name, address) -> address.equals(own) ? former : address);
      missing.values().removeIf(own::equals);
      // Probe first, because Serf would wait 10 s for each machine that is switched off.
      missing.keySet().removeAll(ConnectProbe.failures(missing, PROBE_TIMEOUT).keySet());
      boolean isWaiting =
          missing.isEmpty()
              ? isAlone
              : !joinSome(missing.values(), claim, alive) && ++refusedClaims <= PROMPT_CLAIMS;
      Duration delay =
          isWaiting
              ? FIRST_DELAY
              : backoff.nextWithJitter().multipliedBy(1 + alive.size() / MEMBERS_PER_DELAY);
      due = scheduler.nanoTime() + delay.toNanos();
    }
    return Math.max(0, due - scheduler.nanoTime());
  }

  static boolean needsLookup(KnownNodes known, List<Member> alive) {
    // A machine that knows no node is still being checked by the join command.
    return !known.nodes().isEmpty()
        && (alive.size() == 1 || alive.stream().allMatch(Node::isEphemeral));
  }

  private void lookUpIfDue(
      List<JoinHost> wanted, NameClaim claim, List<Member> skipped, List<Member> alive)
      throws InterruptedException {
    if (!wanted.equals(targets)) {
      targets = wanted;
      lookupBackoff.reset();
      search = MemberSearch.NONE;
      lastLookup = scheduler.nanoTime();
      lookupDelay = FIRST_DELAY.dividedBy(alive.size()); // The known addresses come first.
    }
    if (targets.isEmpty()) {
      return;
    }
    if (untilLookup(alive) <= 0) {
      lookUp(claim, skipped, alive);
      lastLookup = scheduler.nanoTime();
      lookupDelay = lookupBackoff.nextWithJitter();
    }
    Reactions.dueIn(untilLookup(alive));
  }

  /** Uses the current number of members, so that a node which is cut off does not wait long. */
  private long untilLookup(List<Member> alive) {
    return lastLookup + lookupDelay.toNanos() * alive.size() - scheduler.nanoTime();
  }

  private void lookUp(NameClaim claim, List<Member> skipped, List<Member> alive)
      throws InterruptedException {
    Set<InetAddress> addresses = skipped.stream().map(Member::addr).collect(Collectors.toSet());
    // The original token may have expired, but the gossip key is all that a new one needs.
    search =
        JoinClient.withKeys(claim.keyring(), scheduler.clock())
            .findMembers(targets, addresses, claim.self().port());
    Set<InetSocketAddress> found = new HashSet<>(search.members());
    found.addAll(search.assumed());
    alive.forEach(member -> found.remove(NameClaim.gossipPort(member)));
    boolean unused = joinSome(found, claim, alive);
  }

  /**
   * Neither side of a rejection can tell which has the wrong secret, so a group reports it only if
   * it has no more members than there are rejections. One machine with a wrong secret thus causes
   * no problem in a cluster.
   */
  private void report(boolean hasSeeds, List<Member> alive) {
    boolean isOutnumbered = hasSeeds && search.rejecting().size() >= alive.size();
    problems.set(
        guard.hasLostMembers() || isOutnumbered
            ? List.of(hasSeeds ? search.problem() : NO_MEMBERS)
            : List.of());
  }

  /** Returns why this node has not found its cluster, if its known nodes cannot show that. */
  public List<Problem> problems() {
    return problems.get();
  }

  public Input problemChanges() {
    return problems;
  }

  private long reset() {
    backoff.reset();
    refusedClaims = 0;
    due = scheduler.nanoTime();
    return WorkerThread.NEVER;
  }

  /**
   * Claims the name at one more member. If two nodes have moved and find each other first, one of
   * them learns of the other members through gossip, although these still reject its address.
   */
  private void checkMove(NameClaim claim, List<Member> alive) throws InterruptedException {
    String name = claim.self().name();
    // Each node starts elsewhere in the list, so that they do not all ask the same members.
    List<Member> peers =
        alive.stream()
            .filter(one -> !one.name().equals(name))
            .sorted(Comparator.comparing(Member::name))
            .toList();
    InetSocketAddress peer =
        NameClaim.gossipPort(
            peers.get(Math.floorMod(name.hashCode() + --moveChecks, peers.size())));
    try {
      RemoteMembers members = RemoteMembers.read(peer, claim.keyring().decoded());
      if (members.alive().stream().noneMatch(one -> one.name().equals(name))
          && guard.admits(claim, members)) {
        join(peer);
      }
    } catch (IOException e) {
      log.log(Level.DEBUG, "cannot read the members at " + Addresses.text(peer) + ": " + e);
    }
    nextMoveCheck = scheduler.nanoTime() + FIRST_DELAY.toNanos();
  }

  /** Joins a few of the nodes; false if one of them lists this node's name at another address. */
  private boolean joinSome(Collection<InetSocketAddress> nodes, NameClaim claim, List<Member> alive)
      throws InterruptedException {
    List<InetSocketAddress> remaining = new ArrayList<>(nodes);
    Collections.shuffle(remaining);
    List<Member> group = new ArrayList<>(alive);
    for (int i = 0; i < MAX_JOINS && !remaining.isEmpty(); i++) {
      InetSocketAddress address = remaining.remove(0);
      try {
        RemoteMembers members = RemoteMembers.read(address, claim.keyring().decoded());
        if (!guard.admits(claim, members)) {
          return false;
        }
        members.alive().forEach(member -> remaining.remove(NameClaim.gossipPort(member)));
        if (!isLoneNamesake(members.alive(), group)) {
          group.addAll(members.alive());
          join(address);
        }
      } catch (ProtocolException e) {
        join(address); // The Serf agent may understand the member, although this process does not.
      } catch (IOException e) {
        log.log(Level.DEBUG, "cannot read the members at " + Addresses.text(address) + ": " + e);
      }
    }
    return true;
  }

  /** Returns whether a node stays out of a group because of its name, and must not be fetched. */
  private static boolean isLoneNamesake(List<Member> remote, List<Member> group) {
    return remote.size() == 1
        && group.stream()
            .filter(one -> one.name().equals(remote.get(0).name()))
            .anyMatch(
                one -> !NameClaim.gossipPort(one).equals(NameClaim.gossipPort(remote.get(0))));
  }

  private void join(InetSocketAddress member) {
    String address = Addresses.text(member);
    try (SerfClient client = clients.get()) {
      int unused = client.join(List.of(address), /* replay= */ false);
      log.log(Level.INFO, "reconnected to the member at " + address);
    } catch (SerfException e) {
      // status reports a node whose Serf agent runs but has not joined.
      log.log(Level.DEBUG, "cannot reconnect to " + address + ": " + e.getMessage());
    }
  }

  @Override
  public void close() {
    worker.close();
  }
}
