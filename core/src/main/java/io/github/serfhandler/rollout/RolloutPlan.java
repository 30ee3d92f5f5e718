package io.github.serfhandler.rollout;

import io.github.serfhandler.rollout.Backlog.Item;
import io.github.serfhandler.schedule.Backoff;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Decides which updates of a {@link Backlog} go next, from the results of earlier attempts. Not
 * thread-safe.
 *
 * <p>The halves of a failed set go first, then new updates, and last the sets whose result was
 * inconclusive. Such a set stays together and apart from others until one of its own values
 * changes. Another key may be the repair of the outage that its retry has to wait for.
 *
 * <p>After an attempt that says nothing about its values, the product backs off until its next
 * change. The back-off begins at 15 s, and doubles up to 5 minutes.
 */
final class RolloutPlan {
  private static final class Retry {
    final Backoff pauses = new Backoff(Duration.ofSeconds(15), Duration.ofMinutes(5));
    long due;

    /** The {@link Backlog#changes} when the back-off began. */
    long changes;
  }

  /** By product. */
  private final Map<String, Retry> retries = new HashMap<>();

  private final Deque<List<Item>> halves = new ArrayDeque<>();
  private final List<List<Item>> inconclusive = new ArrayList<>();

  /** Forgets the results that changes have outdated. */
  void update(Backlog backlog) {
    halves.removeIf(half -> half.stream().noneMatch(backlog::contains));
    inconclusive.removeIf(set -> !backlog.containsAll(set));
    for (Item item : backlog.items()) {
      retries.computeIfPresent(
          item.product(), (product, retry) -> item.change() > retry.changes ? null : retry);
    }
  }

  /** Returns the nanoseconds for which an update still backs off. */
  long backoff(Item item, long now) {
    Retry retry = retries.get(item.product());
    return retry == null ? 0 : retry.due - now;
  }

  /** Returns the updates from which the next change set is formed. */
  List<Item> candidates(Backlog backlog, long now) {
    Set<Item> apart = new HashSet<>();
    inconclusive.forEach(apart::addAll);
    List<List<Item>> sets = new ArrayList<>();
    halves.forEach(half -> sets.add(half.stream().filter(backlog::contains).toList()));
    sets.removeIf(half -> half.stream().anyMatch(apart::contains));
    sets.add(backlog.items().stream().filter(one -> !apart.contains(one)).toList());
    sets.addAll(inconclusive);
    for (List<Item> set : sets) {
      List<Item> due = set.stream().filter(one -> backoff(one, now) <= 0).toList();
      if (!due.isEmpty()) {
        return due;
      }
    }
    return List.of();
  }

  boolean wasInconclusive(List<Item> set) {
    return inconclusive.contains(set);
  }

  void backOff(List<Item> set, boolean isInconclusive, Backlog backlog, long now) {
    Retry retry = retries.computeIfAbsent(set.get(0).product(), first -> new Retry());
    retry.due = now + retry.pauses.next().toNanos();
    retry.changes = backlog.changes;
    if (isInconclusive) {
      inconclusive.add(set);
    }
  }

  /** Lets each half of a failed set be tried separately. */
  void halve(List<Item> set) {
    inconclusive.remove(set);
    halves.addFirst(set.subList(set.size() / 2, set.size()));
    halves.addFirst(set.subList(0, set.size() / 2));
  }
}
