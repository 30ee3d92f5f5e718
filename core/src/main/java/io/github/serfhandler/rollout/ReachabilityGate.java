package io.github.serfhandler.rollout;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.Queries;
import io.github.serfhandler.cluster.reachability.ReachabilityQuery;
import io.github.serfhandler.cluster.reachability.ReachabilityQuery.UnconfirmedTarget;
import io.github.serfhandler.rollout.BatchResponse.State;
import io.github.serfhandler.rollout.RolloutCoordinator.Host;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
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
 * healthy, the coordinator therefore queries all consumers about them, in as many queries as the
 * names of the batch need. While a consumer cannot confirm reachability, the node's response is
 * passed on as "not healthy yet". The rolling update fails if a consumer cannot reach a node,
 * unless that failure predates the batch. If a consumer does not respond, the failed connections
 * that it last reported still apply. Otherwise it is waited for only three times, because it may
 * not run serf-handler, and not at all if it is known to run only Serf.
 *
 * <p>A reload that restarts a service also waits for the consumers and fails if they cannot reach
 * it. The reload's output may contain secrets and stays on its node. The consumers are therefore
 * also queried about a node that has been unhealthy for ten seconds, and their responses are added
 * to the reason if the node rolls back.
 */
final class ReachabilityGate {
  private static final int QUERY_ATTEMPTS = 3;
  private static final int QUERIES_PER_ROUND = 3;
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

    /** For how long consumers have been asked in vain to confirm the node. */
    long doubtedNanos;

    /**
     * The consumers that have not reported on the healthy node yet; null before the first query.
     */
    @Nullable Set<String> awaited;

    boolean isConfirmed;

    /** The number of the last query about the node. */
    long lastQuery;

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
     * The doubts in the consumer's last response about each node; null before the first, and after
     * the consumer has failed or left.
     */
    @Nullable List<UnconfirmedTarget> doubts;

    /** The number of queries sent to the consumer since its last response. */
    int silences;

    /** Replaces the doubts about the nodes of a query. */
    void update(Set<String> nodes, List<UnconfirmedTarget> response) {
      List<UnconfirmedTarget> next = new ArrayList<>(doubts == null ? List.of() : doubts);
      next.removeIf(doubt -> nodes.contains(doubt.node()));
      for (UnconfirmedTarget doubt : response) {
        for (String node : nodes) {
          if (doubt.node().isEmpty() || doubt.node().equals(node)) {
            next.add(
                new UnconfirmedTarget(node, doubt.reason(), doubt.seconds(), doubt.isFailure()));
          }
        }
      }
      doubts = next;
    }
  }

  private final Host host;
  private final LoadBalancers balancers;
  private final List<String> stoppedServices;
  private final long timeoutNanos;
  private final Map<String, StagedNode> trials = new TreeMap<>();
  private final Map<String, User> consumers = new TreeMap<>();

  private long queries;
  private long verifiedAt;

  ReachabilityGate(Host host, RolloutCoordinator.Options options, LoadBalancers balancers) {
    this.host = host;
    this.balancers = balancers;
    this.stoppedServices = options.accepted().stoppedServices();
    this.timeoutNanos = options.timeout().toNanos();
  }

  /** Sends a query about no node, so that the load balancers identify themselves. */
  void findLoadBalancers(Catalog members, Set<String> serfOnly) {
    if (members.nodes().stream().noneMatch(ReachabilityGate::hasPort)) {
      return;
    }
    Set<String> silent = alive(members, serfOnly);
    for (int i = 1; i < QUERY_ATTEMPTS && !silent.isEmpty(); i++) {
      silent.removeAll(ask(new ReachabilityQuery(Map.of()), silent, members));
    }
    consumers.values().forEach(consumer -> consumer.silences = 0);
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
      trial.doubtedNanos = 0;
      trial.awaited = null;
      trial.isConfirmed = false;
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
    long earlierQueries = queries;
    Set<String> alive = alive(members, serfOnly);
    List<StagedNode> due =
        trials.values().stream()
            .filter(trial -> trial.held != null || trial.isSlow)
            .filter(trial -> members.node(trial.node).filter(ReachabilityGate::hasPort).isPresent())
            .sorted(
                Comparator.comparing((StagedNode trial) -> trial.isConfirmed)
                    .thenComparingLong(trial -> trial.lastQuery))
            .toList();
    askAbout(due, alive, members);
    long now = host.nanoTime();
    for (StagedNode trial : trials.values()) {
      BatchResponse answer = trial.held;
      if (answer != null) {
        String doubt = due.contains(trial) ? doubt(trial, alive, now, rollout) : "";
        trial.isConfirmed = doubt.isEmpty();
        // The time in which a large batch waits for its queries does not count.
        long waited = trial.lastQuery > earlierQueries ? now - verifiedAt : 0;
        trial.doubtedNanos =
            trial.isConfirmed ? 0 : trial.doubtedNanos + (trial.doubtedNanos == 0 ? 1 : waited);
        if (trial.doubtedNanos > timeoutNanos) {
          rollout.fail(RolloutFailure.byGate(trial.node, doubt));
        }
        rollout.answered(trial.node, trial.isConfirmed ? answer : answer.pending(doubt), now);
      } else if (trial.isSlow) {
        remember(trial, now);
      }
      trial.held = null;
      trial.isSlow = false;
    }
    verifiedAt = now;
  }

  /** Sends one query, and a few more while nodes are unconfirmed and the round has time left. */
  private void askAbout(List<StagedNode> due, Set<String> alive, Catalog members) {
    long begin = host.nanoTime();
    List<StagedNode> rest = due;
    for (int i = 0; i < QUERIES_PER_ROUND && !rest.isEmpty(); i++) {
      if (i > 0
          && (rest.get(0).isConfirmed || host.nanoTime() - begin >= Rollout.ROUND.toNanos())) {
        return;
      }
      Map<String, Long> seconds = new LinkedHashMap<>();
      rest.forEach(trial ->
          seconds.put(trial.node, trial.held == null ? ANY_AGE : trial.held.seconds() + 1));
      ReachabilityQuery query = ReachabilityQuery.of(seconds);
      Set<String> responded = ask(query, alive, members);
      for (StagedNode trial : rest.subList(0, query.seconds().size())) {
        trial.lastQuery = queries;
        if (trial.held != null) {
          trial.awaited =
              (trial.awaited == null ? alive : trial.awaited)
                  .stream().filter(name -> !responded.contains(name)).collect(Collectors.toSet());
        }
      }
      rest = rest.subList(query.seconds().size(), rest.size());
    }
  }

  /**
   * Returns the consumers' doubts about a node since it staged the version, each with its message.
   */
  private List<Map.Entry<UnconfirmedTarget, String>> doubts(StagedNode trial, long now) {
    List<Map.Entry<UnconfirmedTarget, String>> found = new ArrayList<>();
    consumers.forEach((name, consumer) -> {
      for (UnconfirmedTarget doubt :
          consumer.doubts == null ? List.<UnconfirmedTarget>of() : consumer.doubts) {
        boolean isAbandoned = consumer.silences >= QUERY_ATTEMPTS && doubt.reason().isConnecting();
        if (trial.isAbout(doubt, now)
            && !isAbandoned
            && !stoppedServices.contains(doubt.reason().subject())) {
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

  private static boolean hasPort(Node node) {
    return node.services().stream().anyMatch(service -> service.port() != 0);
  }

  private User consumer(String name) {
    return consumers.computeIfAbsent(name, first -> new User());
  }

  /** Sends a query, and returns the nodes that have responded. */
  private Set<String> ask(ReachabilityQuery query, Set<String> alive, Catalog members) {
    queries++;
    Set<String> responded = new HashSet<>();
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
          responded.add(name);
          consumer.silences = doubts == null ? QUERY_ATTEMPTS : 0;
          if (doubts != null) {
            consumer.update(query.seconds().keySet(), doubts);
            balancers.identify(name, answer.bytes());
          }
        });
    consumers.forEach(
        (name, one) -> one.doubts = KnownNodes.isAlive(members, name) ? one.doubts : null);
    return responded;
  }

  /** Returns why the consumers do not confirm that a node is reachable; empty if they do. */
  private String doubt(StagedNode trial, Set<String> alive, long now, Rollout rollout) {
    List<Map.Entry<UnconfirmedTarget, String>> doubts = doubts(trial, now);
    for (Map.Entry<UnconfirmedTarget, String> doubt : doubts) {
      if (doubt.getKey().isFailure()) {
        rollout.fail(RolloutFailure.byGate(trial.node, doubt.getValue()));
        return doubt.getValue();
      }
    }
    if (!doubts.isEmpty()) {
      return doubts.get(0).getValue();
    }
    if (trial.awaited == null) {
      return "its consumers have not been queried yet";
    }
    return trial.awaited.stream()
        .filter(name -> alive.contains(name) && consumer(name).silences < QUERY_ATTEMPTS)
        .map(name -> name + " has not yet reported its reachability checks")
        .findFirst()
        .orElse("");
  }
}
