package io.github.serfhandler.app.publish;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.cluster.ProgressWait;
import io.github.serfhandler.cluster.status.EphemeralCopies;
import io.github.serfhandler.config.ConfigStatus;
import io.github.serfhandler.config.ConfigStatus.KeyStatus;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.schedule.Backoff;
import io.github.serfhandler.util.Names;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;

/**
 * Obtains evidence that some node has stored an update, because Serf does not redeliver a message.
 * Not thread-safe.
 *
 * <p>The evidence is a node's report of the new version. Without it the publication fails, with one
 * exception: a node whose event handler receives only user events can store a value, but can never
 * respond. If no node of the product responds, and one of them has never been seen with a daemon,
 * the update is therefore reported as sent but unconfirmed. A node without the product in its tags
 * gets this benefit only if nothing suggests a mistake: the publisher knows the version number, no
 * tag names the product, and no product has a similar name.
 *
 * @param before the responses about the key before the update
 * @param knowsVersion whether the publisher can number the update without a response
 */
public record StorageCheck(
    Invocation invocation,
    ProductNodes cluster,
    Key key,
    ProductNodes.Answers before,
    boolean knowsVersion) {
  /** Time within which an event normally reaches all nodes. */
  static final Duration GOSSIP_TIME = Duration.ofSeconds(1);

  /** How long a node that has just responded may take to store the update. */
  static final Duration TIMEOUT = Duration.ofSeconds(30);

  /** The number of nodes that are asked first, if this node does not store the product. */
  private static final int SAMPLE = 3;

  /** Fails if all alive nodes have said that they do not store the product. Sends nothing. */
  void requireProduct() {
    if (before.responding().isEmpty() && cluster.of(key.product()).isEmpty()) {
      if (cluster.withUnknownProducts().isEmpty()) {
        throw new FailedException("cannot change %s: %s".formatted(key, explainAbsence()));
      }
      invocation.warnOnce(
          "no alive node has the product %s in its tags; only nodes that list it in their settings apply this change%s"
              .formatted(key.product(), cluster.productHint(key.product())));
    }
  }

  /** Fails if {@link #confirm} would fail for lack of a node. Sends nothing. */
  void requireReceiver() {
    if (before.responding().isEmpty() && eventOnlyNodes().isEmpty()) {
      throw new FailedException("no node would store %s: %s".formatted(key, explainAbsence()));
    }
  }

  /**
   * Waits until a node has stored an update that was just sent.
   *
   * @return false, after a warning, if the only possible receivers cannot respond
   * @throws FailedException if no node confirms the update although one could
   */
  public boolean confirm(Update update) throws InterruptedException {
    Set<String> responding = before.responding();
    Set<String> eventOnly = responding.isEmpty() ? eventOnlyNodes() : Set.of();
    if (!eventOnly.isEmpty()) {
      invocation.warn(
          "%s was sent, but whether a node has stored it is unknown, because there is no response from %s; for a confirmation, run serf-handler agent there, or pass queries to serf-handler event"
              .formatted(update, SafeText.escape(Names.of(eventOnly))));
      return false;
    }
    long sent = System.nanoTime();
    SortedSet<String> all = cluster.holders(key.product());
    all.addAll(responding);
    // The local node responds fastest, and receives the update before the query.
    Collection<String> first =
        responding.contains(cluster.self())
            ? List.of(cluster.self())
            : responding.stream().limit(SAMPLE).toList();
    if (isStored(update, ask(update, first))) {
      return true;
    }
    Backoff pauses = new Backoff(Duration.ofMillis(100), Duration.ofSeconds(4));
    // This wait has its own pauses and timeout, which --timeout does not change.
    new ProgressWait(Optional.empty(), line -> {})
        .poll(pauses, () -> round(update, sent, responding, all));
    return true;
  }

  /** Queries the nodes, and returns whether one has the update. Fails if waiting is pointless. */
  private boolean round(Update update, long sent, Set<String> responding, Set<String> all) {
    long elapsed = System.nanoTime() - sent;
    // Until the update has spread, do not wait for the nodes that were silent before.
    boolean isEarly = elapsed < GOSSIP_TIME.toNanos() && !responding.isEmpty();
    ProductNodes.Answers now = ask(update, isEarly ? responding : all);
    if (isStored(update, now)) {
      return true;
    }
    if (responding.isEmpty() && now.responding().isEmpty()) {
      throw unconfirmed(update, explainAbsence());
    }
    responding.addAll(now.responding());
    SortedMap<String, String> refusals = refusals(update, now);
    if (!isEarly && refusals.keySet().containsAll(responding)) {
      String node = refusals.firstKey();
      throw new FailedException(
          "%s was not published: no node has stored it; %s: %s"
              .formatted(update, SafeText.escape(node), refusals.get(node)));
    }
    if (elapsed > TIMEOUT.toNanos()) {
      throw unconfirmed(
          update, "it may still be applied; see: " + LocalCopy.command("status", key));
    }
    return false;
  }

  private static FailedException unconfirmed(Update update, String reason) {
    return new FailedException(
        "no node has confirmed that it stored %s: %s".formatted(update, reason));
  }

  private ProductNodes.Answers ask(Update update, Collection<String> nodes) {
    return cluster.ask(key, nodes, Duration.ZERO).knowing(Optional.of(update.version()));
  }

  /** Returns whether a node has the update, or a concurrent one that has replaced it. */
  private boolean isStored(Update update, ProductNodes.Answers now) {
    Version wanted = update.version();
    for (String node : now.statuses().keySet()) {
      boolean wasOlder =
          before.statuses().containsKey(node)
              && status(before, node).version().map(wanted::isNewerThan).orElse(true);
      if (status(now, node)
          .version()
          .filter(has -> has.equals(wanted) || (wasOlder && has.isNewerThan(wanted)))
          .isPresent()) {
        return true;
      }
    }
    return false;
  }

  /** Returns why nodes do not store the update, for those that give a reason. */
  private static SortedMap<String, String> refusals(Update update, ProductNodes.Answers now) {
    SortedMap<String, String> reasons = new TreeMap<>(now.errors());
    reasons.keySet().retainAll(now.responding());
    for (String node : now.statuses().keySet()) {
      KeyStatus status = status(now, node);
      Optional<Version> newer = status.version().filter(has -> has.isNewerThan(update.version()));
      if (newer.isPresent()) {
        reasons.put(node, "the node has " + newer.get() + "; specify a higher --version");
      } else if (!status.reason().isEmpty() && !status.isFetching() && !status.isPlanned()) {
        reasons.put(node, status.reason());
      }
    }
    return reasons;
  }

  private static KeyStatus status(ProductNodes.Answers answers, String node) {
    return Optional.ofNullable(answers.statuses().get(node))
        .flatMap(ConfigStatus::key)
        .orElse(KeyStatus.NONE);
  }

  /** Returns the nodes that may store the update without being able to say so. */
  private Set<String> eventOnlyNodes() {
    SortedSet<String> nodes = cluster.of(key.product());
    Set<String> unknown = cluster.withUnknownProducts();
    if (nodes.isEmpty()
        && knowsVersion
        && cluster.failed(List.of(key.product())).isEmpty()
        && cluster.productHint(key.product()).isEmpty()) {
      nodes.addAll(unknown);
    }
    if (unknown.contains(cluster.self())
        && new LocalCopy(invocation).stores(key.product(), cluster)) {
      nodes.add(cluster.self());
    }
    nodes.removeAll(cluster.withDaemon());
    return nodes;
  }

  private String explainAbsence() {
    SortedSet<String> down = cluster.of(key.product());
    down.addAll(cluster.failed(List.of(key.product())));
    String hint = cluster.productHint(key.product());
    return down.isEmpty() || !hint.isEmpty()
        ? "no responding node stores the product %s%s"
            .formatted(
                key.product(),
                hint.isEmpty()
                    ? "; start a node that has it in its products tag, or add it to config.keep on a permanent node"
                    : hint)
        : "no node of %s responds; start serf-handler on %s, and try again"
            .formatted(key.product(), SafeText.escape(Names.of(down)));
  }

  /** Warns if only ephemeral nodes store a value, and no silent daemon might. Sends nothing. */
  public void warnIfOnlyEphemeral(Update update) {
    Set<String> nodes = before.responding();
    if (!update.isDeletion()
        && !nodes.isEmpty()
        && nodes.stream().allMatch(cluster::isEphemeral)
        && cluster.possibleHolders(key.product()).stream().allMatch(cluster::isEphemeral)) {
      Problem problem = EphemeralCopies.problem(key.product());
      invocation.warnOnce(problem.text() + ": " + problem.reason() + "; " + problem.remedy());
    }
  }
}
