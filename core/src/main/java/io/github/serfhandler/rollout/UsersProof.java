package io.github.serfhandler.rollout;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.fleet.ReachQuery;
import io.github.serfhandler.fleet.ReachQuery.Doubt;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.rollout.RolloutLead.Host;
import io.github.serfhandler.rollout.TurnAnswer.State;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * Whether those who use the services of a node reach them with a lent version. Not thread-safe.
 *
 * <p>A node only knows its own checks. So when nodes say that all works, the one who leads asks all
 * users about them, once for the whole turn, and passes the answers on as "does not work yet" while
 * a user is in doubt. The rollout fails if a user does not reach a node, unless it did not before
 * the turn either. A user that is silent keeps its last word; one that has never answered is waited
 * for three times, since it may run no serf-handler.
 *
 * <p>A reload that restarts the service waits for its users, too, and fails without them. What it
 * prints may hold secrets and stays on its node. So the users are also asked about a node that has
 * not worked for ten seconds, and what they say is added if it gives the version back.
 */
final class UsersProof {
  private static final int QUESTIONS = 3;
  private static final long SLOW_NANOS = Duration.ofSeconds(10).toNanos();

  /** In a question that demands no new connection. */
  private static final long ANY_AGE = Duration.ofDays(1).toSeconds();

  /** What a user has said of a node that did not work yet, and when. */
  private record Hint(String text, long time) {}

  private final Host host;
  private final long timeoutNanos;

  /** When each node was asked that answered for the first time that it has the version. */
  private final Map<String, Long> lentAt = new HashMap<>();

  /** Since when users are in doubt about a node that works for itself. */
  private final Map<String, Long> doubtedAt = new HashMap<>();

  /** The last answer of each user. */
  private final Map<String, List<Doubt>> doubts = new TreeMap<>();

  /** How often each user was asked since its last answer. */
  private final Map<String, Integer> silences = new HashMap<>();

  /** The answers that wait for the users. */
  private final Map<String, TurnAnswer> held = new HashMap<>();

  /** The nodes that have said in this round that the version still does not work. */
  private final Set<String> slow = new HashSet<>();

  private final Map<String, Hint> hints = new HashMap<>();

  /**
   * Creates it for one rollout.
   *
   * @param timeout how long users may be in doubt
   */
  UsersProof(Host host, Duration timeout) {
    this.host = host;
    this.timeoutNanos = timeout.toNanos();
  }

  /**
   * Takes the answer of a node, and passes it on now or in {@link #prove}.
   *
   * @param askedAt when the question was sent
   */
  void answered(String node, TurnAnswer answer, long askedAt, Rollout rollout) {
    boolean isLent = answer.state() == State.LENT && rollout.failure().isEmpty();
    if (isLent) {
      lentAt.putIfAbsent(node, askedAt);
    }
    if (isLent && answer.worksFor(0)) {
      held.put(node, answer);
    } else {
      held.remove(node);
      doubtedAt.remove(node);
      long now = host.nanoTime();
      if (isLent && now - lentAt.getOrDefault(node, now) >= SLOW_NANOS) {
        slow.add(node);
      }
      Hint hint = hints.get(node);
      boolean isExplained =
          hint != null
              && now - hint.time <= SLOW_NANOS
              && answer.state() == State.RETURNED
              && answer.isFaulty();
      rollout.answered(node, hint != null && isExplained ? answer.adding(hint.text) : answer, now);
    }
  }

  /** Asks the users about the nodes that have said that all works, and passes the answers on. */
  void prove(Catalog members, Rollout rollout) {
    Map<String, TurnAnswer> answers = Map.copyOf(held);
    held.clear();
    Map<String, Long> seconds = new HashMap<>();
    answers.forEach(
        (node, answer) -> {
          if (members.node(node).filter(UsersProof::hasPort).isPresent()) {
            seconds.put(node, answer.seconds() + 1);
          }
        });
    boolean needsProof = !seconds.isEmpty();
    slow.removeIf(node -> members.node(node).filter(UsersProof::hasPort).isEmpty());
    slow.forEach(node -> seconds.putIfAbsent(node, ANY_AGE));
    Set<String> users = seconds.isEmpty() ? Set.of() : alive(members);
    if (!users.isEmpty()) {
      ask(ReachQuery.of(seconds), users, members);
    }
    long now = host.nanoTime();
    slow.forEach(node -> remember(node, now));
    slow.clear();
    answers.forEach(
        (node, answer) -> {
          String doubt = needsProof ? doubt(node, users, now, rollout) : "";
          if (doubt.isEmpty()) {
            doubtedAt.remove(node);
          } else if (now - doubtedAt.computeIfAbsent(node, first -> now) > timeoutNanos) {
            rollout.unreached(node, doubt);
          }
          rollout.answered(node, doubt.isEmpty() ? answer : answer.pending(doubt), now);
        });
  }

  private void remember(String node, long now) {
    long lentFor = Duration.ofNanos(now - lentAt.getOrDefault(node, now)).toSeconds();
    for (Map.Entry<String, List<Doubt>> user : doubts.entrySet()) {
      for (Doubt doubt : user.getValue()) {
        if (doubt.node().equals(node) && doubt.seconds() > 0 && doubt.seconds() <= lentFor) {
          hints.put(node, new Hint(user.getKey() + " does not reach " + doubt.reason(), now));
          return;
        }
      }
    }
  }

  private static Set<String> alive(Catalog members) {
    return members.nodes().stream()
        .filter(node -> node.status() == MemberStatus.ALIVE)
        .map(Node::name)
        .collect(Collectors.toCollection(TreeSet::new));
  }

  private static boolean hasPort(Node node) {
    return node.services().stream().anyMatch(service -> service.port() != 0);
  }

  private void ask(ReachQuery query, Set<String> users, Catalog members) {
    Set<String> expected = new HashSet<>(users);
    expected.removeIf(
        user -> silences.merge(user, 1, Integer::sum) > QUESTIONS && !doubts.containsKey(user));
    host.query(
        QueryRequest.builder(ReachQuery.NAME)
            .payload(Payload.of(query.payload()))
            .timeout(Rollout.ROUND),
        members.nodes().stream().map(Node::name).collect(Collectors.toSet()),
        expected,
        (user, answer) -> {
          try {
            doubts.put(user, ReachQuery.doubts(answer.bytes()));
            silences.remove(user);
          } catch (JsonException e) { // Another program answers there.
            silences.put(user, QUESTIONS);
          }
        });
    doubts.keySet().retainAll(users);
  }

  /** Returns why the users do not prove that a node works; empty if they do. */
  private String doubt(String node, Set<String> users, long now, Rollout rollout) {
    long lentFor = Duration.ofNanos(now - lentAt.getOrDefault(node, now)).toSeconds();
    String first = "";
    for (Map.Entry<String, List<Doubt>> user : doubts.entrySet()) {
      for (Doubt doubt : user.getValue()) {
        if (doubt.node().equals(node) && doubt.seconds() <= lentFor) {
          String reason = user.getKey() + " does not reach " + doubt.reason();
          if (doubt.isFailure()) {
            rollout.unreached(node, reason);
            return reason;
          }
          first = first.isEmpty() ? reason : first;
        }
      }
    }
    return users.stream()
        .filter(user -> silences.containsKey(user) && silences.get(user) < QUESTIONS)
        .map(user -> user + " has not said yet whether it reaches its services")
        .reduce(first, (one, other) -> one.isEmpty() ? other : one);
  }
}
