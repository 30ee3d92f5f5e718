package io.github.serfhandler.config.sync;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.MemberStatus;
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
 * with other nodes. That is necessary after a start, a restart of the Serf agent, and a join to at
 * least as many nodes as it knew. Thread-safe.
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

  @GuardedBy("this")
  private final Map<String, Progress> products = new HashMap<>();

  /** The other alive members. */
  @GuardedBy("this")
  private List<Node> others = List.of();

  /** The lowest number of alive members since the last beginning; 0 without the Serf agent. */
  @GuardedBy("this")
  private int fewest;

  CatchUp(Cluster cluster, LongSupplier nanoTime, Logger log) {
    this.cluster = cluster;
    this.nanoTime = nanoTime;
    this.log = log;
  }

  /** Updates the members, and begins again if this node may have been cut off from most of them. */
  synchronized void members(Snapshot snapshot) {
    others =
        snapshot.catalog().nodes().stream()
            .filter(
                node -> node.status() == MemberStatus.ALIVE && !node.name().equals(snapshot.self()))
            .toList();
    int alive = others.size() + 1;
    if (alive >= 2 * fewest) {
      fewest = alive;
      products.replaceAll((product, last) -> successor(last));
    }
    fewest = Math.min(fewest, alive);
  }

  private Progress successor(Progress last) {
    Progress next = new Progress(nanoTime.getAsLong());
    next.isAwaited = last.isAwaited && !last.done.isDone();
    if (next.isAwaited) {
      var unused = next.done.thenAccept(last.done::complete);
    }
    return next;
  }

  /** Records that the Serf agent is unavailable, which cuts this node off. */
  synchronized void lost() {
    others = List.of();
    fewest = 0;
  }

  /** Sets the products that this node stores. The waits for all others fail. */
  synchronized void subscribe(Set<String> names) {
    names.forEach(this::progress);
    for (String product : List.copyOf(products.keySet())) {
      if (!names.contains(product)) {
        progress(product).done.complete(false);
        products.remove(product);
      }
    }
  }

  private synchronized Progress progress(String product) {
    return products.computeIfAbsent(product, name -> new Progress(nanoTime.getAsLong()));
  }

  /** Returns the end of the wait for a product. If it has not ended, {@link #step} is due. */
  synchronized CompletableFuture<Boolean> await(String product) {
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
  synchronized void compared(String product, String node, boolean hasAll) {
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
  synchronized void advanced(String product) {
    Progress progress = products.get(product);
    if (progress != null) {
      progress.arrivedAt = nanoTime.getAsLong();
      progress.advancedAt =
          progress.hasAsked ? Math.max(progress.advancedAt, progress.heardAt) : progress.arrivedAt;
    }
  }

  /** Ends waits and asks nodes. Returns the nanoseconds until the next call. */
  synchronized long step() {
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
  private synchronized List<Node> possibleHolders(String product) {
    Predicate<Node> belongs = node -> node.products().contains(product);
    Predicate<Node> isPermanent = node -> !node.isEphemeral();
    boolean hasPermanent = others.stream().anyMatch(belongs.and(isPermanent));
    return others.stream().filter(hasPermanent ? belongs : belongs.or(isPermanent)).toList();
  }

  /** Returns whether a node is worth waiting for while no comparison has succeeded. */
  private boolean canSupply(Node node, String product, Progress progress) {
    // Nodes that cannot be asked send the missing versions one by one.
    boolean isReceiving =
        progress.arrivedAt != progress.began
            && nanoTime.getAsLong() - progress.arrivedAt < GRACE.toNanos();
    return node.products().contains(product) && (isReceiving || cluster.canAsk(node));
  }

  @GuardedBy("this")
  private boolean isOver(String product, Progress progress) {
    long now = nanoTime.getAsLong();
    boolean isGraceOver = now - progress.began >= GRACE.toNanos();
    if (others.isEmpty()) {
      return isGraceOver || fewest == 0 || !cluster.remembersOthers();
    }
    List<Node> holders = possibleHolders(product);
    long compared = holders.stream().filter(progress::hasAllOf).count();
    List<String> awaited =
        holders.stream()
            .filter(
                node ->
                    progress.isBehind(node)
                        || (compared == 0 && canSupply(node, product, progress)))
            .map(Node::name)
            .toList();
    if (awaited.isEmpty()) {
      return isGraceOver
          || compared == holders.size()
          || (compared >= COMPARED_NODES && cluster.hasKeys(product));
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
