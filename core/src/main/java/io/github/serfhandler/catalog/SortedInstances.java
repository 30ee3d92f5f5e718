package io.github.serfhandler.catalog;

import java.util.AbstractList;
import java.util.List;
import java.util.RandomAccess;

/**
 * A list of instances that is known to be sorted and free of duplicates, so that a {@link View}
 * need not examine the services that have not changed. Immutable.
 */
final class SortedInstances extends AbstractList<Instance> implements RandomAccess {
  private final Instance[] instances;

  private SortedInstances(List<Instance> instances) {
    this.instances = instances.toArray(new Instance[0]);
  }

  /** Returns the instances in order and without duplicates. */
  static List<Instance> of(List<Instance> instances) {
    if (instances instanceof SortedInstances) {
      return instances;
    }
    return new SortedInstances(
        isSorted(instances) ? instances : instances.stream().sorted().distinct().toList());
  }

  /** Returns an immutable copy in the same order, which is of this class if it is sorted. */
  static List<Instance> copyOf(List<Instance> instances) {
    return !instances.isEmpty() && isSorted(instances)
        ? new SortedInstances(instances)
        : List.copyOf(instances);
  }

  private static boolean isSorted(List<Instance> instances) {
    for (int i = 1; i < instances.size(); i++) {
      if (instances.get(i - 1).compareTo(instances.get(i)) >= 0) {
        return false;
      }
    }
    return true;
  }

  @Override
  public Instance get(int index) {
    return instances[index];
  }

  @Override
  public int size() {
    return instances.length;
  }
}
