package io.github.serfhandler.config.sync;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.problem.Incident;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.util.Names;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongSupplier;
import java.util.function.Predicate;

/**
 * Holds back the writes of a node that may have missed versions, until it has compared the product
 * with other nodes. That is necessary whenever the {@link PartitionHealDetector} says so. The loop
 * of {@link ConfigSync} owns the state. Only {@link #members}, {@link #lost} and {@link #isDone}
 * are for other threads, and they exchange immutable values with it.
 *
 * <p>The node compares with three others, since one may be just as new. The comparisons of
 * anti-entropy count too, and this class asks for more only once a client has had to wait.
 *
 * <p>The node waits for up to 2 minutes while versions keep arriving. It waits 4 s if no other
 * daemon of the product is alive or only some respond, and 12 s if all are alive but silent. It
 * does not wait if it knows no other node, or if its Serf agent is down.
 */
final class CatchUp {
  /** The number of nodes that are asked at a time. */
  static final int COMPARED_NODES = 3;

  /**
   * How long to wait for a rejoin, for further nodes, and for gossip from those that cannot be
   * asked.
   */
  static final Duration GRACE = Duration.ofSeconds(4);

  /** How long to wait for a daemon without any progress. It exceeds the timeout of one pull. */
  static final Duration PATIENCE = Duration.ofSeconds(12);

  /** The longest wait, since a stream of writes can keep two nodes from ever being equal. */
  static final Duration LIMIT = Duration.ofMinutes(2);

  static final Duration ROUND = Duration.ofMillis(500);

  /** The access to the cluster. No method blocks. */
  interface Cluster {
    /** Returns whether a node runs a daemon that can be asked. */
    boolean canAsk(Node node);

    /** Starts a comparison, whose result goes to {@link #compared}. */
    void ask(String product, Node node, boolean isRepeated);

    /** Returns whether this node has had other members, which it may be about to rejoin. */
    boolean remembersOthers();

    /** Returns whether a transfer is in progress, whose versions arrive together at its end. */
    default boolean isReceiving() {
      return false;
    }

    /** Returns whether this node stores any key of a product. */
    boolean hasKeys(String product);
  }

  /** The progress of one product. */
  private static final class Progress {
    final long began;
    final CompletableFuture<Boolean> done = new CompletableFuture<>();

    /** For each node that has responded, whether this node has obtained all of its versions. */
    final Map<String, Boolean> results = new HashMap<>();

    boolean hasAsked;
    boolean isAwaited;

    /** When the last version arrived; {@link #began} before the first. */
    long arrivedAt;

    /** When a node last responded to a comparison. */
    long heardAt;

    /** When {@link #PATIENCE} last started. */
    long advancedAt;

    long nextRound;

    Progress(long began) {
      this.began = began;
      this.heardAt = began;
      this.arrivedAt = began;
      this.advancedAt = began;
      this.nextRound = began;
    }

    boolean hasAllOf(Node node) {
      return results.getOrDefault(node.name(), false);
    }

    boolean isBehind(Node node) {
      return !results.getOrDefault(node.name(), true);
    }
  }

  private final Cluster cluster;
  private final LongSupplier nanoTime;
  private final Logger log;

  private final Map<String, Progress> products = new HashMap<>();

  /**
   * This node's view of the cluster.
   *
   * @param period changes whenever this node may have been cut off from most members
   * @param others the other alive members
   */
  private record Members(long period, boolean isSerfAvailable, List<Node> others) {}

  /** The latest time at which the wait for each product ends in a period. */
  private record Done(long period, Map<String, Long> ends) {}

  private volatile Members latest = new Members(0, false, List.of());
  private volatile Done done = new Done(0, Map.of());

  /** The value of {@link #latest} to which {@link #products} belong. */
  private Members members = latest;

  CatchUp(Cluster cluster, LongSupplier nanoTime, Logger log) {
    this.cluster = cluster;
    this.nanoTime = nanoTime;
    this.log = log;
  }

  /** Sets the members, and makes all products wait again if a partition has healed. */
  void members(List<Node> others, boolean hasHealed) {
    latest = new Members(latest.period + (hasHealed ? 1 : 0), true, others);
  }

  /** Records that the Serf agent is unavailable, which cuts this node off. */
  void lost() {
    latest = new Members(latest.period, false, List.of());
  }

  /** Returns whether a product is known to need no wait. */
  boolean isDone(String product) {
    Done known = done;
    Members now = latest;
    Long end = known.period == now.period ? known.ends.get(product) : null;
    return !now.isSerfAvailable || (end != null && nanoTime.getAsLong() - end >= 0);
  }

  private void adoptMembers() {
    Members before = members;
    members = latest;
    if (members.period != before.period) {
      products.replaceAll((product, last) -> successor(last));
    }
  }

  private Progress successor(Progress last) {
    Progress next = new Progress(nanoTime.getAsLong());
    next.isAwaited = last.isAwaited && !last.done.isDone();
    if (next.isAwaited) {
      var unused = next.done.thenAccept(last.done::complete);
    }
    return next;
  }

  /** Sets the products that this node stores. The waits for all others fail. */
  void subscribe(Set<String> names) {
    adoptMembers();
    names.forEach(this::progress);
    for (String product : List.copyOf(products.keySet())) {
      if (!names.contains(product)) {
        progress(product).done.complete(false);
        products.remove(product);
      }
    }
  }

  private Progress progress(String product) {
    return products.computeIfAbsent(product, name -> new Progress(nanoTime.getAsLong()));
  }

  /** Returns the end of the wait for a product. If it has not ended, {@link #step} is due. */
  CompletableFuture<Boolean> await(String product) {
    adoptMembers();
    Progress progress = progress(product);
    if (!progress.isAwaited) {
      progress.isAwaited = true;
      progress.advancedAt = nanoTime.getAsLong();
      if (progress.advancedAt - progress.began >= LIMIT.toNanos() || isOver(product, progress)) {
        progress.done.complete(true);
      }
    }
    return progress.done;
  }

  /** Records whether this node has all versions that another node had after the wait began. */
  void compared(String product, String node, boolean hasAll) {
    adoptMembers();
    Progress progress = products.get(product);
    if (progress != null && !progress.done.isDone()) {
      progress.results.merge(node, hasAll, Boolean::logicalOr);
      progress.heardAt = nanoTime.getAsLong();
    }
  }

  /**
   * Records that a version of a product has arrived, which is progress unless asked nodes are
   * silent.
   */
  void advanced(String product) {
    Progress progress = products.get(product);
    if (progress != null) {
      progress.arrivedAt = nanoTime.getAsLong();
      progress.advancedAt =
          progress.hasAsked ? Math.max(progress.advancedAt, progress.heardAt) : progress.arrivedAt;
    }
  }

  /** Ends waits and asks nodes. Returns the nanoseconds until the next call. */
  long step() {
    adoptMembers();
    long wait = WorkerThread.NEVER;
    for (Map.Entry<String, Progress> entry : Map.copyOf(products).entrySet()) {
      Progress progress = entry.getValue();
      if (!progress.isAwaited || progress.done.isDone()) {
        continue;
      }
      if (isOver(entry.getKey(), progress)) {
        progress.done.complete(true);
      } else {
        wait = Math.min(wait, askIfDue(entry.getKey(), progress));
      }
    }
    Map<String, Long> ends = new HashMap<>();
    products.forEach(
        (name, one) -> ends.put(name, one.began + (one.done.isDone() ? 0 : LIMIT.toNanos())));
    done = new Done(members.period, ends);
    return wait;
  }

  private long askIfDue(String product, Progress progress) {
    long now = nanoTime.getAsLong();
    if (now - progress.nextRound >= 0) {
      progress.nextRound = now + ROUND.toNanos();
      List<Node> nodes = new ArrayList<>(possibleHolders(product));
      nodes.removeIf(node -> progress.hasAllOf(node) || !cluster.canAsk(node));
      Collections.shuffle(nodes);
      // Once nodes have proved to be ahead, further ones would only add traffic.
      List<Node> ahead = nodes.stream().filter(progress::isBehind).toList();
      (ahead.isEmpty() ? nodes : ahead)
          .stream()
              .sorted(Comparator.comparing(Node::isEphemeral))
              .limit(COMPARED_NODES)
              .forEach(node -> cluster.ask(product, node, progress.hasAsked));
      progress.hasAsked |= !nodes.isEmpty();
    }
    return progress.nextRound - now;
  }

  /** If no other permanent node belongs to a product, any permanent node may keep the copy. */
  private List<Node> possibleHolders(String product) {
    Predicate<Node> belongs = node -> node.products().contains(product);
    Predicate<Node> isPermanent = node -> !node.isEphemeral();
    boolean hasPermanent = members.others.stream().anyMatch(belongs.and(isPermanent));
    return members.others.stream()
        .filter(hasPermanent ? belongs : belongs.or(isPermanent))
        .toList();
  }

  /** Returns whether a node is worth waiting for while no comparison has succeeded. */
  private boolean canSupply(Node node, String product, Progress progress) {
    // Nodes that cannot be asked send the missing versions one by one.
    boolean isReceiving =
        progress.arrivedAt != progress.began
            && nanoTime.getAsLong() - progress.arrivedAt < GRACE.toNanos();
    return node.products().contains(product) && (isReceiving || cluster.canAsk(node));
  }

  private boolean isOver(String product, Progress progress) {
    long now = nanoTime.getAsLong();
    boolean isGraceOver = now - progress.began >= GRACE.toNanos();
    if (members.others.isEmpty()) {
      return isGraceOver || !members.isSerfAvailable || !cluster.remembersOthers();
    }
    List<Node> holders = possibleHolders(product);
    long compared = holders.stream().filter(progress::hasAllOf).count();
    List<String> awaited =
        holders.stream()
            .filter(node ->
                progress.isBehind(node) || (compared == 0 && canSupply(node, product, progress)))
            .map(Node::name)
            .toList();
    if (awaited.isEmpty()) {
      return isGraceOver
          || compared == holders.size()
          || (compared >= COMPARED_NODES && cluster.hasKeys(product));
    }
    if (cluster.isReceiving()) {
      progress.advancedAt = now;
    }
    if (now - progress.advancedAt < PATIENCE.toNanos() && now - progress.began < LIMIT.toNanos()) {
      return false;
    }
    String text =
        "cannot catch up with the configuration of %s on %s, so writes on this node may lose against earlier ones; check that serf-handler runs there, and see: serf-handler config status %1$s"
            .formatted(product, Names.of(awaited));
    log.log(Level.WARNING, Incident.fallback(ProblemCode.CONFIG_NOT_COMPARED, text, text));
    return true;
  }
}
