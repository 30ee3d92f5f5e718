package io.github.serfhandler.cluster.rollout;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.cluster.Queries;
import io.github.serfhandler.cluster.reachability.ReachabilityQuery;
import io.github.serfhandler.cluster.reachability.ReachabilityQuery.Doubt;
import io.github.serfhandler.cluster.rollout.BatchResponse.State;
import io.github.serfhandler.cluster.rollout.RolloutCoordinator.Host;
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
 * Whether those who use the services of a node reach them with a lent version. Not thread-safe.
 *
 * <p>A node only knows its own checks. So when nodes say that all works, the one who leads asks all
 * users about them, once for the whole turn, and passes the answers on as "does not work yet" while
 * a user is in doubt. The rollout fails if a user does not reach a node, unless it did not before
 * the turn either. A user that is silent keeps its last word; one that has never answered is waited
 * for three times, since it may run no serf-handler, unless it is known to have only Serf.
 *
 * <p>A reload that restarts the service waits for its users, too, and fails without them. What it
 * prints may hold secrets and stays on its node. So the users are also asked about a node that has
 * not worked for ten seconds, and what they say is added if it gives the version back.
 */
final class ReachabilityGate {
  private static final int QUESTIONS = 3;
  private static final long SLOW_NANOS = Duration.ofSeconds(10).toNanos();

  /** In a question that demands no new connection. */
  private static final long ANY_AGE = Duration.ofDays(1).toSeconds();

  /** What a user has said of a node that did not work yet, and when. */
  private record Hint(String text, long time) {}

  /** A node that has answered that it has the version. */
  private static final class Trial {
    final String node;

    /** When it was asked for the first of these answers. */
    final long lentAt;

    /** Its answer of this round that all works, which waits for the users; else null. */
    @Nullable BatchResponse held;

    /** Whether it has said in this round that the version still does not work. */
    boolean isSlow;

    /** Since when users are in doubt although it works for itself; null while they are not. */
    @Nullable Long doubtedAt;

    @Nullable Hint hint;

    Trial(String node, long lentAt) {
      this.node = node;
      this.lentAt = lentAt;
    }

    /** Returns whether a doubt is about this node, and has begun since it has the version. */
    boolean isAbout(Doubt doubt, long now) {
      return doubt.node().equals(node)
          && doubt.seconds() <= Duration.ofNanos(now - lentAt).toSeconds();
    }

    /** Returns an answer with what a user has just said, if the node has given the version back. */
    BatchResponse explain(BatchResponse answer, long now) {
      boolean hasFailed = answer.state() == State.RETURNED && answer.isFaulty();
      return hasFailed && hint != null && now - hint.time <= SLOW_NANOS
          ? answer.adding(hint.text)
          : answer;
    }
  }

  /** A node that may use services. */
  private static final class User {
    /** Its last answer; null before the first, and after it has failed or left. */
    @Nullable List<Doubt> doubts;

    /** How often it was asked since its last answer. */
    int silences;
  }

  private final Host host;
  private final long timeoutNanos;
  private final Map<String, Trial> trials = new TreeMap<>();
  private final Map<String, User> users = new TreeMap<>();

  /**
   * Creates it for one rollout.
   *
   * @param timeout how long users may be in doubt
   */
  ReachabilityGate(Host host, Duration timeout) {
    this.host = host;
    this.timeoutNanos = timeout.toNanos();
  }

  /**
   * Takes the answer of a node, and passes it on now or in {@link #prove}.
   *
   * @param askedAt when the question was sent
   */
  void answered(String node, BatchResponse answer, long askedAt, Rollout rollout) {
    boolean isLent = answer.state() == State.LENT && rollout.failure().isEmpty();
    Trial trial =
        isLent ? trials.computeIfAbsent(node, name -> new Trial(name, askedAt)) : trials.get(node);
    long now = host.nanoTime();
    if (trial == null) {
      rollout.answered(node, answer, now);
    } else if (isLent && answer.worksFor(0)) {
      trial.held = answer;
    } else {
      trial.held = null;
      trial.doubtedAt = null;
      trial.isSlow |= isLent && now - trial.lentAt >= SLOW_NANOS;
      rollout.answered(node, trial.explain(answer, now), now);
    }
  }

  /**
   * Asks the users about the nodes that have said that all works, and passes the answers on.
   *
   * @param serfOnly the members that are no users, unless they have answered
   */
  void prove(Catalog members, Set<String> serfOnly, Rollout rollout) {
    Map<Trial, BatchResponse> held = new LinkedHashMap<>();
    List<Trial> slow = new ArrayList<>();
    Map<String, Long> seconds = new HashMap<>();
    for (Trial trial : trials.values()) {
      boolean hasPort = members.node(trial.node).filter(ReachabilityGate::hasPort).isPresent();
      BatchResponse answer = trial.held;
      if (answer != null) {
        held.put(trial, answer);
      }
      if (hasPort && answer != null) {
        seconds.put(trial.node, answer.seconds() + 1);
      } else if (hasPort && trial.isSlow) {
        slow.add(trial);
      }
      trial.held = null;
      trial.isSlow = false;
    }
    boolean needsProof = !seconds.isEmpty();
    slow.forEach(trial -> seconds.put(trial.node, ANY_AGE));
    Set<String> alive = seconds.isEmpty() ? Set.of() : alive(members, serfOnly);
    if (!alive.isEmpty()) {
      ask(ReachabilityQuery.of(seconds), alive, members);
    }
    long now = host.nanoTime();
    slow.forEach(trial -> remember(trial, now));
    held.forEach(
        (trial, answer) -> {
          String doubt = needsProof ? doubt(trial, alive, now, rollout) : "";
          if (doubt.isEmpty()) {
            trial.doubtedAt = null;
          } else if (trial.doubtedAt == null) {
            trial.doubtedAt = now;
          } else if (now - trial.doubtedAt > timeoutNanos) {
            rollout.unreached(trial.node, doubt);
          }
          rollout.answered(trial.node, doubt.isEmpty() ? answer : answer.pending(doubt), now);
        });
  }

  /** Returns what the users say of a node since it has the version, each with its text. */
  private List<Map.Entry<Doubt, String>> doubts(Trial trial, long now) {
    List<Map.Entry<Doubt, String>> found = new ArrayList<>();
    users.forEach(
        (name, user) -> {
          for (Doubt doubt : user.doubts == null ? List.<Doubt>of() : user.doubts) {
            if (trial.isAbout(doubt, now)) {
              found.add(Map.entry(doubt, name + " does not reach " + doubt.reason()));
            }
          }
        });
    return found;
  }

  private void remember(Trial trial, long now) {
    doubts(trial, now).stream()
        .filter(doubt -> doubt.getKey().seconds() > 0)
        .findFirst()
        .ifPresent(doubt -> trial.hint = new Hint(doubt.getValue(), now));
  }

  private Set<String> alive(Catalog members, Set<String> serfOnly) {
    return members.nodes().stream()
        .filter(node -> node.status() == MemberStatus.ALIVE)
        .map(Node::name)
        .filter(name -> !serfOnly.contains(name) || user(name).doubts != null)
        .collect(Collectors.toCollection(TreeSet::new));
  }

  private static boolean isAlive(Catalog members, String name) {
    return members.node(name).filter(node -> node.status() == MemberStatus.ALIVE).isPresent();
  }

  private static boolean hasPort(Node node) {
    return node.services().stream().anyMatch(service -> service.port() != 0);
  }

  private User user(String name) {
    return users.computeIfAbsent(name, first -> new User());
  }

  private void ask(ReachabilityQuery query, Set<String> alive, Catalog members) {
    Set<String> expected = new HashSet<>();
    for (String name : alive) {
      User user = user(name);
      user.silences++;
      if (user.silences <= QUESTIONS || user.doubts != null) {
        expected.add(name);
      }
    }
    host.query(
        Queries.REACHABILITY.request(query).timeout(Rollout.ROUND),
        members.nodes().stream().map(Node::name).collect(Collectors.toSet()),
        expected,
        (name, answer) -> {
          User user = user(name);
          List<Doubt> doubts = Queries.REACHABILITY.response(name, answer).orElse(null);
          user.doubts = doubts == null ? user.doubts : doubts;
          user.silences = doubts == null ? QUESTIONS : 0;
        });
    users.forEach((name, user) -> user.doubts = isAlive(members, name) ? user.doubts : null);
  }

  /** Returns why the users do not prove that a node works; empty if they do. */
  private String doubt(Trial trial, Set<String> alive, long now, Rollout rollout) {
    List<Map.Entry<Doubt, String>> doubts = doubts(trial, now);
    for (Map.Entry<Doubt, String> doubt : doubts) {
      if (doubt.getKey().isFailure()) {
        rollout.unreached(trial.node, doubt.getValue());
        return doubt.getValue();
      }
    }
    if (!doubts.isEmpty()) {
      return doubts.get(0).getValue();
    }
    return alive.stream()
        .filter(name -> user(name).silences > 0 && user(name).silences < QUESTIONS)
        .map(name -> name + " has not said yet whether it reaches its services")
        .findFirst()
        .orElse("");
  }
}
