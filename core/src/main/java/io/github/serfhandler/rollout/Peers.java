package io.github.serfhandler.rollout;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.rollout.BatchPlanner.NodePosition;
import io.github.serfhandler.rollout.BatchResponse.Evidence;
import io.github.serfhandler.rollout.BatchResponse.State;
import io.github.serfhandler.rollout.Rollout.Member;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The nodes of a product during a {@link Rollout}: their last responses, the candidates for the
 * next batch, and anything that blocks it. Not thread-safe.
 */
final class Peers {
  static final Comparator<NodePosition> ORDER = Comparator.comparing(NodePosition::position);

  /** How often silent nodes are queried, since a single query may not reach all nodes. */
  static final int QUERY_ATTEMPTS = 5;

  /** A node that has ignored this many queries runs an older release or no serf-handler. */
  static final int MAX_QUERIES = 10;

  /** The states that a node reports if it has never staged the version. */
  private static final Set<State> WITHOUT_IT =
      EnumSet.of(State.READY, State.FETCHING, State.REJECTED, State.OTHER);

  /** What is known about a node. */
  static final class Peer {
    final String name;
    boolean isAlive;
    List<String> services = List.of();
    List<String> down = List.of();

    /** The services that the node has had in rotation at any time during the update. */
    final Set<String> served = new TreeSet<>();

    /** Whether the node has never responded. */
    boolean isNew = true;

    boolean hasOnlySerf;

    /** The number of queries sent to the node since its last response. */
    int unansweredQueries;

    @Nullable BatchResponse answer;
    String position = Window.LAST;

    /** Whether the node may have staged the version. */
    boolean isOffered;

    /** When its batch began; null if another coordinator began it. */
    @Nullable Long offeredAt;

    /**
     * When the version was offered to the node, or when the node was last heard from after that.
     */
    long heardAt;

    Peer(String name) {
      this.name = name;
    }

    /** Records a response about a key. */
    void record(BatchResponse response, Key key, long now) {
      boolean isFirst = answer == null || isFetching();
      answer = response;
      unansweredQueries = 0;
      isNew = false;
      if (!isFetching()) { // Otherwise a node that keeps fetching would never time out.
        heardAt = now;
      }
      if (isFirst || !WITHOUT_IT.contains(response.state())) {
        position = Window.position(name, key, response.usesKey());
      }
    }

    /**
     * Tests the node's evidence. An earlier release reports only whether it can verify a change.
     */
    boolean has(Predicate<Evidence> wanted) {
      return answer != null
          && wanted.test(answer.evidence().orElse(new Evidence(answer.usesKey(), false)));
    }

    /** See {@link Rollout.Batch#doubt}. */
    Optional<String> doubt() {
      return answer == null || answer.reason().isEmpty()
          ? Optional.empty()
          : Optional.of("on %s, %s".formatted(name, answer.reasonText()));
    }

    /** See {@link Rollout#ofSource}. */
    boolean needsNoBatch(boolean isFirstSync) {
      return answer != null && answer.isNew() && !isOffered && (isFirstSync || !answer.usesKey());
    }

    boolean isPartlyStaged() {
      return answer != null && answer.isPartlyStaged();
    }

    boolean takesPart() {
      return answer != null;
    }

    /** Returns whether the node may run serf-handler but has not responded. */
    boolean isSilent() {
      return isAlive && !takesPart() && !hasOnlySerf;
    }

    /** Returns whether another query may yield a better response. */
    boolean needsQuery() {
      return answer == null
          ? isSilent()
          : isAlive && (answer.state() == State.BUSY || isFetching());
    }

    boolean isFetching() {
      return isIn(State.FETCHING);
    }

    boolean isIn(State state) {
      return answer != null && answer.state() == state;
    }

    boolean isHealthyFor(long seconds) {
      return answer != null && answer.isHealthyFor(seconds);
    }

    /** Returns whether the node was offered the version, and was unhealthy in its last response. */
    boolean isBroken() {
      return isOffered && answer != null && !isHealthyFor(0);
    }

    /** Returns whether the node has rolled back but is not healthy yet. */
    boolean isRollingBack() {
      return isIn(State.RETURNED) && !isHealthyFor(0);
    }

    NodePosition nodePosition() {
      return nodePosition(position);
    }

    NodePosition nodePosition(String position) {
      return new NodePosition(name, position, services, down);
    }
  }

  private final Key key;
  private final Map<String, Peer> all = new TreeMap<>();

  /** Selects the nodes that are known to get requests. */
  Predicate<String> hasTraffic = node -> false;

  private long unchangedDepartures;

  Peers(Key key) {
    this.key = key;
  }

  /** Updates the list of the product's members, including failed ones. */
  void update(Collection<Member> members, long now) {
    Set<String> names = new HashSet<>();
    for (Member member : members) {
      names.add(member.name());
      Peer peer = all.computeIfAbsent(member.name(), Peer::new);
      if (peer.isAlive && !member.isAlive()) {
        peer.heardAt = now;
      }
      peer.isAlive = member.isAlive();
      if (member.isAlive()) {
        peer.services = member.services();
        peer.served.addAll(member.services());
        peer.down = member.down();
      } else {
        List<String> last = join(peer.services, peer.down); // A failed node may have lost its tags.
        peer.services = List.of();
        peer.down = last.isEmpty() ? join(member.services(), member.down()) : last;
      }
    }
    // The other nodes have left gracefully and roll the version back by themselves.
    unchangedDepartures +=
        all.values().stream().filter(peer -> !peer.isOffered && !names.contains(peer.name)).count();
    all.keySet().retainAll(names);
  }

  private static List<String> join(List<String> some, List<String> others) {
    return Stream.concat(some.stream(), others.stream()).toList();
  }

  boolean hasLeft(Peer peer) {
    return !peer.equals(all.get(peer.name));
  }

  /**
   * Returns whether the version may have made a node leave, and must not reach further ones. That
   * applies if its service has no instance to spare, or if most of the instances that were updated
   * first have left, and at least two. A scale-in, in contrast, also removes many nodes without the
   * version.
   *
   * @param hadPassed whether the node was last known to be healthy, which allows one more loss
   * @param updated the nodes that have staged the version, in that order
   */
  boolean isLossTooLarge(Peer gone, boolean hadPassed, Collection<Peer> updated) {
    boolean isScaleIn = BatchPlanner.UNAVAILABLE_DIVISOR * unchangedDepartures > all.size();
    List<Peer> alike =
        updated.stream().filter(peer -> !Collections.disjoint(peer.served, gone.served)).toList();
    int tolerated = hadPassed ? 2 : 1;
    int needed = hadPassed ? 1 : 2;
    boolean usesKey = gone.position.startsWith(Window.FIRST);
    return (!isScaleIn && (haveFirstLeft(updated, tolerated) || haveFirstLeft(alike, tolerated)))
        || (usesKey && gone.served.stream().anyMatch(service -> serving(service).size() < needed));
  }

  private boolean haveFirstLeft(Collection<Peer> ordered, int tolerated) {
    int lost = 0;
    int remaining = 0;
    for (Peer peer : ordered) {
      if (all.containsKey(peer.name)) {
        remaining++;
      } else if (++lost > Math.max(tolerated, remaining)) {
        return true;
      }
    }
    return false;
  }

  /** Returns all nodes, sorted by name. */
  Collection<Peer> all() {
    return all.values();
  }

  List<Peer> select(Predicate<Peer> wanted) {
    return all.values().stream().filter(wanted).toList();
  }

  /** Returns a node; null if it does not belong to the product. */
  @Nullable Peer get(String name) {
    return all.get(name);
  }

  /** Returns the nodes at positions that this object returned earlier; a silent node has two. */
  List<Peer> at(List<NodePosition> positions) {
    return positions.stream()
        .map(at -> Objects.requireNonNull(all.get(at.node())))
        .distinct()
        .toList();
  }

  /** Returns the silent nodes that have been queried fewer than {@code most} times. */
  List<Peer> silent(int most) {
    return select(peer -> peer.isSilent() && peer.unansweredQueries < most);
  }

  /** Returns the live nodes that have had a service in rotation. */
  List<Peer> serving(String service) {
    return select(peer -> peer.isAlive && peer.served.contains(service));
  }

  /** Returns the nodes that may have staged the version. */
  List<Peer> offered() {
    return select(peer -> peer.isOffered);
  }

  List<String> names(Predicate<Peer> wanted) {
    return select(wanted).stream().map(peer -> peer.name).toList();
  }

  List<Peer> participants() {
    return select(Peer::takesPart);
  }

  List<NodePosition> positions(Predicate<Peer> wanted) {
    return participants().stream().filter(wanted).map(Peer::nodePosition).sorted(ORDER).toList();
  }

  BatchPlanner planner() {
    return new BatchPlanner(all.values().stream().map(Peer::nodePosition).toList());
  }

  /** Returns the nodes that would receive the version only when it is published. */
  private List<Peer> missing() {
    return select(peer -> !peer.isAlive || !peer.takesPart());
  }

  private boolean isTooMany(List<Peer> missing) {
    return missing.size() > 1 && missing.size() > all.size() / BatchPlanner.UNAVAILABLE_DIVISOR;
  }

  private String describe(List<Peer> missing) {
    return "%d of %d nodes cannot take part (unavailable, an older release, or only Serf) and would all change at once at the end"
        .formatted(missing.size(), all.size());
  }

  /**
   * Returns why no further node may stage the version now; empty if nothing blocks the update.
   *
   * @param isFinal whether to consider only obstacles that will not resolve by themselves
   */
  Optional<String> obstacle(boolean isFinal) {
    List<Peer> missing = missing();
    if (isTooMany(missing)) {
      return Optional.of(describe(missing));
    }
    List<NodePosition> waiting = positions(peer -> peer.isAlive && !peer.isOffered);
    BatchPlanner planner = planner();
    if (!isFinal && !waiting.stream().allMatch(planner::isLastInRotation)) {
      return Optional.empty();
    }
    return waiting.stream()
        .flatMap(node -> node.services().stream().flatMap(s -> last(planner, node, s, isFinal)))
        .findFirst();
  }

  /**
   * Returns a message if a node has the last instance of a service in rotation; otherwise an empty
   * stream.
   */
  private Stream<String> last(
      BatchPlanner planner, NodePosition node, String service, boolean isFinal) {
    List<Peer> others =
        select(peer -> peer.down.contains(service) && !peer.name.equals(node.node()));
    // The new version may fix an instance that is merely unhealthy, so that node is updated first.
    if (!planner.isLastInRotation(node, service)
        || (isFinal && others.stream().anyMatch(peer -> peer.isAlive && isRepairable(peer)))) {
      return Stream.empty();
    }
    return Stream.of(
        "only %s has %s in rotation, and the update would restart it; first return the service to rotation on %s"
            .formatted(
                node.node(),
                service,
                others.stream().map(Peers::describeDown).collect(Collectors.joining(" or "))));
  }

  private static boolean isRepairable(Peer peer) {
    return peer.isOffered || (peer.answer != null && peer.answer.reason().isEmpty());
  }

  private static String describeDown(Peer peer) {
    BatchResponse answer = peer.answer;
    return !peer.isAlive
        ? peer.name + " (failed)"
        : answer == null || answer.reason().isEmpty()
            ? peer.name
            : "%s (%s)".formatted(peer.name, answer.reasonText());
  }

  /**
   * Returns the nodes of the next batch. Silent nodes between them count toward the batch size,
   * because they stage the version if they receive the query. A node with the last instance of a
   * service in rotation waits for the others.
   */
  List<NodePosition> choose() {
    List<NodePosition> waiting =
        new ArrayList<>(positions(peer -> peer.isAlive && !peer.isOffered));
    Set<String> known = waiting.stream().map(NodePosition::node).collect(Collectors.toSet());
    waiting.addAll(silentPositions());
    BatchPlanner planner = planner();
    int having = positions(peer -> peer.isOffered).size();
    Optional<NodePosition> canary = having == 0 ? canary(planner) : Optional.empty();
    if (canary.isPresent()) {
      return List.of(canary.get());
    }
    List<NodePosition> free =
        waiting.stream()
            .sorted(ORDER)
            .dropWhile(node -> !known.contains(node.node()) || planner.isLastInRotation(node))
            .takeWhile(node -> !planner.isLastInRotation(node))
            .toList();
    return planner.next(free, having).stream().filter(node -> known.contains(node.node())).toList();
  }

  /**
   * Returns, in order, the nodes of the next batch that have not responded since the given time and
   * may have stopped. Once a node has the version, its silence counts as a failure, so a node that
   * keeps ignoring queries now is dropped from the rolling update. After the last batch, returns
   * such nodes of the earlier batches, whose reports of a fault may have been lost.
   */
  List<Peer> quiet(long since) {
    List<Peer> quiet = new ArrayList<>();
    List<NodePosition> next = choose();
    if (next.isEmpty()) {
      quiet.addAll(
          at(
              positions(peer ->
                  peer.isOffered
                      && peer.heardAt - since < 0
                      && peer.unansweredQueries < QUERY_ATTEMPTS)));
    }
    boolean isChanged = false;
    for (Peer peer : at(next)) {
      if (!peer.isFetching() && peer.heardAt - since < 0) {
        if (peer.unansweredQueries < MAX_QUERIES) {
          quiet.add(peer);
        } else {
          peer.answer = null;
          isChanged = true;
        }
      }
    }
    return isChanged ? quiet(since) : quiet;
  }

  /** Returns the first node that gets requests, unless only other nodes use the key. */
  private Optional<NodePosition> canary(BatchPlanner planner) {
    List<NodePosition> nodes = positions(peer -> peer.isAlive);
    return nodes.stream()
        .takeWhile(node -> node.position().charAt(0) == nodes.get(0).position().charAt(0))
        .filter(node -> hasTraffic.test(node.node()) && !planner.isLastInRotation(node))
        .findFirst();
  }

  /**
   * Returns the number of batches that {@link #choose} will still yield, assuming that nothing
   * fails and silent nodes stay silent.
   */
  int batchesLeft() {
    List<NodePosition> waiting = new ArrayList<>(positions(peer -> !peer.isOffered));
    Set<NodePosition> known = Set.copyOf(waiting);
    waiting.addAll(silentPositions());
    waiting.sort(ORDER);
    if (positions(peer -> peer.isOffered).isEmpty()) {
      canary(planner()).filter(waiting::remove).ifPresent(node -> waiting.add(0, node));
    }
    return planner().count(waiting, known::contains, positions(peer -> peer.isOffered).size());
  }

  /** Returns the possible positions of the nodes that have not responded. */
  List<NodePosition> silentPositions() {
    List<NodePosition> positions = new ArrayList<>();
    for (Peer peer : all.values()) {
      if (peer.isSilent()) {
        for (boolean usesKey : List.of(true, false)) {
          positions.add(peer.nodePosition(Window.position(peer.name, key, usesKey)));
        }
      }
    }
    return positions;
  }

  /** Returns the position of the node that precedes the given one. */
  String before(NodePosition node) {
    List<NodePosition> all = silentPositions();
    all.addAll(positions(peer -> true));
    return all.stream()
        .map(NodePosition::position)
        .filter(position -> position.compareTo(node.position()) < 0)
        .max(Comparator.naturalOrder())
        .orElse(Window.FIRST);
  }

  /**
   * Returns a planner that counts all instances on updated nodes as in rotation, since the new
   * version may be what took them out.
   */
  BatchPlanner allInUse() {
    return new BatchPlanner(
        all.values().stream()
            .map(peer -> peer.isOffered ? peer.nodePosition().inUse() : peer.nodePosition())
            .toList());
  }
}
