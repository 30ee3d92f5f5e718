package io.github.serfhandler.cluster;

import io.github.serfhandler.cluster.KnownNodes.Known;
import io.github.serfhandler.schedule.Reactions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Draws conclusions from the times at which nodes disappeared. Immutable.
 *
 * <p>A failed node looks the same whether it was destroyed or is behind a network partition. A
 * partition, however, takes its nodes all at once. Nodes that disappeared within 30 s of each other
 * therefore form a <i>group</i>, and only a group that is at least as large as the rest of the
 * cluster suggests that this node is the isolated one. Thirty machines that were scaled in over a
 * week are thirty groups of one.
 */
public record Absences(KnownNodes known) {
  private static final long TOGETHER_MILLIS = Duration.ofSeconds(30).toMillis();

  /** Returns the size of the largest group among some nodes. */
  public int largestGroup(Collection<String> names) {
    return largestGroup(names, names);
  }

  /** Returns the size of the largest group among {@code all} that has one of {@code members}. */
  public int largestGroup(Collection<String> members, Collection<String> all) {
    long[] times = times(all);
    return members.stream().mapToInt(name -> countAround(since(name), times)).max().orElse(0);
  }

  private long since(String name) {
    Known one = known.nodes().get(name);
    return one == null ? 0 : one.absentSince();
  }

  private long[] times(Collection<String> names) {
    return names.stream().mapToLong(this::since).toArray();
  }

  private static int countAround(long time, long[] times) {
    int count = 0;
    for (long other : times) {
      count += Math.abs(other - time) <= TOGETHER_MILLIS ? 1 : 0;
    }
    return count;
  }

  /** Returns the number of alive nodes, including this one. */
  public int alive() {
    return 1 + names(Known::isAlive).size();
  }

  /** Returns the nodes that have failed or have disappeared without leaving. */
  public List<String> outOfContact() {
    return names(Known::isOutOfContact);
  }

  private List<String> names(Predicate<Known> filter) {
    return known.nodes().entrySet().stream()
        .filter(one -> filter.test(one.getValue()))
        .map(Map.Entry::getKey)
        .toList();
  }

  /**
   * Chooses the nodes to contact. A third are those that disappeared last, a third the permanent
   * daemons that disappeared last, and the rest are random, so that every node has its turn.
   */
  List<String> sample(Set<String> names, int size) {
    List<String> shuffled = new ArrayList<>(names);
    Collections.shuffle(shuffled);
    List<String> latest = new ArrayList<>(shuffled);
    latest.sort(Comparator.comparingLong(this::since).reversed());
    Stream<String> permanent =
        latest.stream().filter(name -> known.hasHandler(name) && !known.isEphemeral(name));
    return Stream.of(latest.stream().limit(size / 3), permanent.limit(size / 3), shuffled.stream())
        .flatMap(some -> some)
        .distinct()
        .limit(size)
        .toList();
  }

  /**
   * Returns the ephemeral nodes that may be forgotten, because they disappeared before a time.
   *
   * <p>A node that did not leave is kept if its group may be the other side of a partition: the
   * group has a permanent node, or is no minority. A side without any permanent node keeps every
   * group of several nodes, because otherwise both sides could grow and forget each other.
   *
   * @param isSelfEphemeral whether this node is ephemeral
   */
  public List<String> expired(long before, boolean isSelfEphemeral) {
    long[] all = times(outOfContact());
    long[] permanent = times(names(one -> one.isOutOfContact() && !one.isEphemeral()));
    boolean hasPermanent =
        !isSelfEphemeral || !names(one -> one.isAlive() && !one.isEphemeral()).isEmpty();
    int maxGroup = hasPermanent ? alive() - 1 : Math.min(1, alive() - 1);
    return names(one ->
        one.isEphemeral()
            && !one.isAlive()
            && Reactions.isDue(TimeUnit.MILLISECONDS.toNanos(one.absentSince() - before))
            && (!one.isOutOfContact()
                || (countAround(one.absentSince(), permanent) == 0
                    && countAround(one.absentSince(), all) <= maxGroup)));
  }
}
