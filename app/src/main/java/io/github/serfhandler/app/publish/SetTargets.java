package io.github.serfhandler.app.publish;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.text.NodeReasons;
import io.github.serfhandler.config.ConfigStatus;
import io.github.serfhandler.config.ConfigStatus.ProductStatus;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.schedule.Backoff;
import io.github.serfhandler.schedule.Poller;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedSet;
import java.util.function.Predicate;

/**
 * What one query shows about the nodes that are to receive a change set. It takes the place of a
 * query for each key. Confined to one thread.
 */
final class SetTargets {
  /** How long to wait for versions that other nodes have. */
  private static final Duration CATCH_UP_TIMEOUT = Duration.ofSeconds(15);

  /** How long to wait for a stopped daemon, which may be restarting. */
  private static final Duration RESTART_TIMEOUT = Duration.ofSeconds(15);

  /** How long to wait for a daemon that is starting, reloading or overloaded. */
  private static final Duration DAEMON_TIMEOUT = Duration.ofMinutes(1);

  /** This many queries take long enough to need an explanation. */
  private static final int MANY_QUERIES = 10;

  private static final String WAITING =
      "waiting for the daemon on this node, which does not respond yet";

  private final Invocation invocation;
  private final ProductNodes cluster;
  private final String product;
  private final AgentClient daemon;

  /** The responses about a set that does not exist. */
  final ProductNodes.Answers answers;

  final StorageCheck storage;
  final boolean servesPeers;

  /** Why this node cannot publish a set; empty if it can. */
  final String obstacle;

  /** Whether this node has all versions, so that the others need not be asked for theirs. */
  final boolean isCurrent;

  /** Whether a node that fetches nothing differs from this one, and so needs unchanged keys too. */
  final boolean mayMissKeys;

  private final Map<String, DryRun.Result> previews = new HashMap<>();
  private int askedKeys;

  SetTargets(Invocation invocation, ProductNodes cluster, String product)
      throws InterruptedException {
    this.invocation = invocation;
    this.cluster = cluster;
    this.product = product;
    this.daemon = new AgentClient(invocation.settings());
    Key probe = Factories.rules(invocation.settings()).probe(product);
    this.answers = query(probe);
    this.servesPeers = cluster.servesPeers();
    this.storage = new StorageCheck(invocation, cluster, probe, answers, /* knowsVersion= */ true);
    boolean storesSets = nodes(status -> status.key().isPresent()).contains(cluster.self());
    Map<String, ProductStatus> rows = storesSets ? cluster.products(product, answers) : Map.of();
    ProductStatus own = rows.get(cluster.self());
    Path state = invocation.settings().stateDir();
    if (own == null && isStopped()) {
      this.obstacle = "the daemon on this node is not running; start it first";
    } else if (own == null) {
      this.obstacle =
          "this node has no daemon that stores %s; run the command on a node of %1$s, or add it to config.keep"
              .formatted(product);
    } else {
      this.obstacle =
          Files.isWritable(state) ? "" : "this user cannot write to " + state + "; use sudo";
    }
    this.isCurrent = own != null && obstacle.isEmpty() && catchUp(own, rows);
    this.mayMissKeys =
        own != null
            && rows.entrySet().stream()
                .anyMatch(row ->
                    !isDaemon(row.getKey()) && !row.getValue().digest().equals(own.digest()));
  }

  /** Queries the nodes. Silence does not prove that the local daemon lacks the product. */
  private ProductNodes.Answers query(Key probe) throws InterruptedException {
    if (isStopped()) {
      invocation.warnOnce(WAITING);
      boolean unused = new Poller(RESTART_TIMEOUT, Duration.ofMillis(200)).await(daemon::isRunning);
    }
    long deadline = System.nanoTime() + DAEMON_TIMEOUT.toNanos();
    Backoff pauses = new Backoff(Duration.ofMillis(200), Duration.ofSeconds(4));
    while (true) {
      ProductNodes.Answers found = cluster.queryBeforeChange(probe, Duration.ZERO);
      if (found.statuses().containsKey(cluster.self())
          || found.errors().containsKey(cluster.self())
          || !mayStoreProduct()) {
        return found;
      } else if (System.nanoTime() - deadline > 0) {
        throw new FailedException(
            "cannot change %s: the daemon on this node does not respond; check: systemctl status serf-handler"
                .formatted(product));
      }
      invocation.warnOnce(WAITING);
      Thread.sleep(pauses.nextWithJitter().toMillis());
    }
  }

  /** Returns whether this node's daemon, whose tag remains, would store the product if it ran. */
  private boolean isStopped() {
    return cluster.hasPeerPort(cluster.self())
        && new LocalCopy(invocation).stores(product, cluster)
        && Files.exists(AgentClient.lockFile(invocation.settings().confDir()))
        && !daemon.isRunning();
  }

  /** Returns whether a daemon runs here, and does not say that it lacks the product. */
  private boolean mayStoreProduct() {
    if (!cluster.hasPeerPort(cluster.self()) || !daemon.isRunning()) {
      return false;
    }
    ConfigStatus all =
        cluster.askOnly("", List.of(cluster.self()), Duration.ZERO).statuses().get(cluster.self());
    return all == null
        || all.products().stream().anyMatch(row -> row.product().equals(product))
        || (all.more() && new LocalCopy(invocation).stores(product, cluster));
  }

  private boolean isDaemon(String node) {
    return cluster.hasPeerPort(node) || nodes(status -> status.key().isPresent()).contains(node);
  }

  private SortedSet<String> nodes(Predicate<ConfigStatus> filter) {
    return ProductNodes.names(
        answers.statuses().entrySet().stream()
            .filter(node -> filter.test(node.getValue()))
            .map(Map.Entry::getKey)
            .toList());
  }

  /** Waits until no node has had more versions than this one has, and returns whether none has. */
  private boolean catchUp(ProductStatus own, Map<String, ProductStatus> rows)
      throws InterruptedException {
    long most = rows.values().stream().mapToLong(ProductStatus::versions).max().orElseThrow();
    return own.versions() >= most
        || new Poller(CATCH_UP_TIMEOUT, Duration.ofMillis(500))
            .await(() ->
                cluster
                    .askOnly(product, List.of(cluster.self()), Duration.ZERO)
                    .statuses()
                    .values()
                    .stream()
                    .flatMap(status -> status.products().stream())
                    .anyMatch(row -> row.versions() >= most));
  }

  /**
   * Returns another node that requires a rolling update for a key. Only those whose rules differ
   * from this node's, and older releases, are asked.
   */
  Optional<String> requiringRollout(Key key) {
    Collection<String> nodes = nodes(status -> status.isRolling() || status.products().isEmpty());
    nodes.remove(cluster.self());
    if (nodes.isEmpty()) {
      return Optional.empty();
    } else if (++askedKeys == MANY_QUERIES) {
      invocation.note(
          "each key takes a query, because these nodes run an older serf-handler or have other rules for rolling updates: "
              + NodeReasons.names(nodes));
    }
    return cluster.ask(key, nodes, Duration.ZERO).requiringRollout();
  }

  /** Prints what an update would do on the nodes, and fails if one would reject it. */
  void preview(Update update, String name) throws InterruptedException {
    int unused =
        new DryRun(invocation, cluster, new LocalCopy(invocation), name, previews)
            .run(update, /* isUnchanged= */ false, /* showsDifference= */ true, answers);
  }

  /** Returns why some nodes cannot get the set as a whole; empty if all can. */
  Optional<String> inParts() {
    SortedSet<String> nodes = cluster.holders(product);
    nodes.removeIf(node -> node.equals(cluster.self()) || cluster.isSerfOnly(node));
    if (!servesPeers && !nodes.isEmpty()) {
      return Optional.of("there is no peer port on this node");
    }
    SortedSet<String> older = nodes(status -> status.key().isEmpty());
    nodes.removeIf(node -> cluster.hasPeerPort(node) && !older.contains(node));
    return Optional.of(nodes)
        .filter(all -> !all.isEmpty())
        .map(all ->
            "these nodes have no daemon, no peer port or an older serf-handler: "
                + NodeReasons.names(all));
  }
}
