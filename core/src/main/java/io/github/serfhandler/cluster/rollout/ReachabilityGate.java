package io.github.serfhandler.cluster.rollout;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.cluster.Queries;
import io.github.serfhandler.cluster.reachability.ReachabilityQuery;
import io.github.serfhandler.cluster.reachability.ReachabilityQuery.UnconfirmedTarget;
import io.github.serfhandler.cluster.rollout.BatchResponse.State;
import io.github.serfhandler.cluster.rollout.RolloutCoordinator.Host;
import io.github.serfhandler.haproxy.traffic.RequestQuery;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Verifies during a rolling update that consumers can still reach the services of a node that has
 * staged the version. Not thread-safe.
 *
 * <p>A node only knows the results of its own health checks. When nodes report that they are
 * healthy, the coordinator therefore queries all consumers about them, once for the whole batch.
 * While a consumer cannot confirm reachability, the node's response is passed on as "not healthy
 * yet". The rolling update fails if a consumer cannot reach a node, unless that failure predates
 * the batch. If a consumer does not respond, the failed connections that it last reported still
 * apply. Otherwise it is waited for only three times, because it may not run serf-handler, and not
 * at all if it is known to run only Serf.
 *
 * <p>A reload that restarts a service also waits for the consumers and fails if they cannot reach
 * it. The reload's output may contain secrets and stays on its node. The consumers are therefore
 * also queried about a node that has been unhealthy for ten seconds, and their responses are added
 * to the reason if the node rolls back.
 */
final class ReachabilityGate {
  private static final int QUERY_ATTEMPTS = 3;
  private static final long SLOW_NANOS = Duration.ofSeconds(10).toNanos();

  /** The maximum result age for a query that should trigger no new connection. */
  private static final long ANY_AGE = Duration.ofDays(1).toSeconds();

  /** What a consumer reported about a node that was not healthy yet, and when. */
  private record Hint(String text, long time) {}

  /** A node that has reported that it staged the version. */
  private static final class StagedNode {
    final String node;

    /** When the query was sent to which the node first reported the version as staged. */
    final long stagedAt;

    /**
     * The node's healthy response from this round, held back until the consumers confirm it;
     * otherwise null.
     */
    @Nullable BatchResponse held;

    /**
     * Whether the node reported in this round that it is still unhealthy after {@code SLOW_NANOS}.
     */
    boolean isSlow;

    /**
     * Since when consumers have failed to confirm the node although it reports itself healthy; null
     * if they confirm it.
     */
    @Nullable Long doubtedAt;

    @Nullable Hint hint;

    StagedNode(String node, long stagedAt) {
      this.node = node;
      this.stagedAt = stagedAt;
    }

    /** Returns whether a doubt concerns this node and began after the node staged the version. */
    boolean isAbout(UnconfirmedTarget doubt, long now) {
      return doubt.node().equals(node)
          && doubt.seconds() <= Duration.ofNanos(now - stagedAt).toSeconds();
    }

    /**
     * Adds a consumer's recent report to the response if the node has rolled the version back
     * because of a failure.
     */
    BatchResponse explain(BatchResponse answer, long now) {
      boolean hasFailed = answer.state() == State.RETURNED && answer.isFaulty();
      return hasFailed && hint != null && now - hint.time <= SLOW_NANOS
          ? answer.adding(hint.text)
          : answer;
    }
  }

  /** A node that may consume services. */
  private static final class User {
    /**
     * The consumer's last response; null before the first, and after the consumer has failed or
     * left.
     */
    @Nullable List<UnconfirmedTarget> doubts;

    /** The number of queries sent to the consumer since its last response. */
    int silences;
  }

  private final Host host;
  private final RequestGate requests;
  private final long timeoutNanos;
  private final Map<String, StagedNode> trials = new TreeMap<>();
  private final Map<String, User> consumers = new TreeMap<>();

  /**
   * Creates a gate for one rolling update.
   *
   * @param timeout how long consumers may take to confirm reachability
   * @param requests must also confirm a batch before its responses are passed on as healthy
   */
  ReachabilityGate(Host host, Duration timeout, RequestGate requests) {
    this.requests = requests;
    this.host = host;
    this.timeoutNanos = timeout.toNanos();
  }

  /**
   * Accepts a node's response and passes it to the rollout, either now or in {@link #verify}.
   *
   * @param askedAt when the query was sent
   */
  void answered(String node, BatchResponse answer, long askedAt, Rollout rollout) {
    boolean isStaged = answer.state() == State.LENT && rollout.failure().isEmpty();
    StagedNode trial =
        isStaged
            ? trials.computeIfAbsent(node, name -> new StagedNode(name, askedAt))
            : trials.get(node);
    long now = host.nanoTime();
    if (trial == null) {
      rollout.answered(node, answer, now);
    } else if (isStaged && answer.isHealthyFor(0)) {
      trial.held = answer;
    } else {
      trial.held = null;
      trial.doubtedAt = null;
      trial.isSlow |= isStaged && now - trial.stagedAt >= SLOW_NANOS;
      rollout.answered(node, trial.explain(answer, now), now);
    }
  }

  /**
   * Queries the consumers about the nodes that reported themselves healthy, and passes those nodes'
   * responses to the rollout.
   *
   * @param serfOnly the members that run only Serf, which are not treated as consumers unless they
   *     have responded
   */
  void verify(Catalog members, Set<String> serfOnly, Rollout rollout) {
    Map<StagedNode, BatchResponse> held = new LinkedHashMap<>();
    List<StagedNode> slow = new ArrayList<>();
    Map<String, Long> seconds = new HashMap<>();
    for (StagedNode trial : trials.values()) {
      boolean hasPort = members.node(trial.node).filter(ReachabilityGate::hasPort).isPresent();
      BatchResponse answer = trial.held;
      if (answer != null) {
        held.put(trial, answer);
      }
      if (hasPort && answer != null) {
        seconds.put(trial.node, answer.seconds() + 1);
        requests.healthy(trial.node, trial.stagedAt, answer.seconds());
      } else if (hasPort && trial.isSlow) {
        slow.add(trial);
      }
      trial.held = null;
      trial.isSlow = false;
    }
    boolean needsVerification = !seconds.isEmpty();
    slow.forEach(trial -> seconds.put(trial.node, ANY_AGE));
    Set<String> alive = seconds.isEmpty() ? Set.of() : alive(members, serfOnly);
    if (!alive.isEmpty()) {
      ask(ReachabilityQuery.of(seconds), alive, members);
    }
    long now = host.nanoTime();
    slow.forEach(trial -> remember(trial, now));
    String requestDoubt = held.isEmpty() ? "" : verifyRequests(rollout);
    held.forEach(
        (trial, answer) -> {
          String doubt = needsVerification ? doubt(trial, alive, now, rollout) : "";
          if (doubt.isEmpty()) {
            trial.doubtedAt = null;
          } else if (trial.doubtedAt == null) {
            trial.doubtedAt = now;
          } else if (now - trial.doubtedAt > timeoutNanos) {
            rollout.unreached(trial.node, doubt);
          }
          String reason = doubt.isEmpty() ? requestDoubt : doubt;
          rollout.answered(trial.node, reason.isEmpty() ? answer : answer.pending(reason), now);
        });
  }

  /** Returns why real requests do not confirm the batch; empty if they do, or if there are none. */
  private String verifyRequests(Rollout rollout) {
    // A resumed update has staged nodes, but no current batch.
    RequestGate.Verdict verdict =
        requests.verify(rollout.current().isEmpty() ? rollout.stagedNodes() : rollout.current());
    verdict.failedNode().ifPresent(node -> rollout.unreached(node, verdict.reason()));
    // After a failure, the nodes' own health decides how many may roll back together.
    return verdict.failedNode().isPresent() ? "" : verdict.reason();
  }

  /**
   * Returns the consumers' doubts about a node since it staged the version, each with its message.
   */
  private List<Map.Entry<UnconfirmedTarget, String>> doubts(StagedNode trial, long now) {
    List<Map.Entry<UnconfirmedTarget, String>> found = new ArrayList<>();
    consumers.forEach(
        (name, consumer) -> {
          for (UnconfirmedTarget doubt :
              consumer.doubts == null ? List.<UnconfirmedTarget>of() : consumer.doubts) {
            boolean isAbandoned =
                consumer.silences >= QUERY_ATTEMPTS && doubt.reason().isConnecting();
            if (trial.isAbout(doubt, now) && !isAbandoned) {
              found.add(Map.entry(doubt, doubt.reason().text(name)));
            }
          }
        });
    return found;
  }

  private void remember(StagedNode trial, long now) {
    doubts(trial, now).stream()
        .filter(doubt -> doubt.getKey().seconds() > 0)
        .findFirst()
        .ifPresent(doubt -> trial.hint = new Hint(doubt.getValue(), now));
  }

  private Set<String> alive(Catalog members, Set<String> serfOnly) {
    return members.nodes().stream()
        .filter(node -> node.status() == MemberStatus.ALIVE)
        .map(Node::name)
        .filter(name -> !serfOnly.contains(name) || consumer(name).doubts != null)
        .collect(Collectors.toCollection(TreeSet::new));
  }

  private static boolean isAlive(Catalog members, String name) {
    return members.node(name).filter(node -> node.status() == MemberStatus.ALIVE).isPresent();
  }

  private static boolean hasPort(Node node) {
    return node.services().stream().anyMatch(service -> service.port() != 0);
  }

  private User consumer(String name) {
    return consumers.computeIfAbsent(name, first -> new User());
  }

  private void ask(ReachabilityQuery query, Set<String> alive, Catalog members) {
    Set<String> expected = new HashSet<>();
    for (String name : alive) {
      User consumer = consumer(name);
      consumer.silences++;
      if (consumer.silences <= QUERY_ATTEMPTS || consumer.doubts != null) {
        expected.add(name);
      }
    }
    host.query(
        Queries.REACHABILITY.request(query).timeout(Rollout.ROUND),
        members.nodes().stream().map(Node::name).collect(Collectors.toSet()),
        expected,
        (name, answer) -> {
          User consumer = consumer(name);
          List<UnconfirmedTarget> doubts = Queries.REACHABILITY.response(name, answer).orElse(null);
          consumer.doubts = doubts == null ? consumer.doubts : doubts;
          consumer.silences = doubts == null ? QUERY_ATTEMPTS : 0;
          if (doubts != null && RequestQuery.isFromObserver(answer.bytes())) {
            requests.addObserver(name);
          }
        });
    consumers.forEach(
        (name, consumer) -> consumer.doubts = isAlive(members, name) ? consumer.doubts : null);
  }

  /** Returns why the consumers do not confirm that a node is reachable; empty if they do. */
  private String doubt(StagedNode trial, Set<String> alive, long now, Rollout rollout) {
    List<Map.Entry<UnconfirmedTarget, String>> doubts = doubts(trial, now);
    for (Map.Entry<UnconfirmedTarget, String> doubt : doubts) {
      if (doubt.getKey().isFailure()) {
        rollout.unreached(trial.node, doubt.getValue());
        return doubt.getValue();
      }
    }
    if (!doubts.isEmpty()) {
      return doubts.get(0).getValue();
    }
    return alive.stream()
        .filter(name -> consumer(name).silences > 0 && consumer(name).silences < QUERY_ATTEMPTS)
        .map(name -> name + " has not yet reported its reachability checks")
        .findFirst()
        .orElse("");
  }
}
