package io.github.serfhandler.cluster.reachability;

import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.stream.Stream;

/** Selects the smallest of many elements without sorting them all. Stateless. */
final class Smallest {
  private Smallest() {}

  /** Returns at most {@code max} elements, in ascending order. */
  static <T> List<T> of(Stream<T> all, int max, Comparator<T> order) {
    if (max == 0) {
      return List.of();
    }
    PriorityQueue<T> smallest = new PriorityQueue<>(order.reversed());
    all.forEach(one -> {
      if (smallest.size() < max) {
        smallest.add(one);
      } else if (order.compare(one, smallest.element()) < 0) {
        smallest.remove();
        smallest.add(one);
      }
    });
    return smallest.stream().sorted(order).toList();
  }
}
