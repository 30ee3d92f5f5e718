package io.github.serfhandler.service.legacy;

import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.config.metadata.SharedMetadata;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * What this node has to publish so that other nodes see the tags and metadata of its instances of
 * one service as they are registered. A pure function. Immutable.
 *
 * <p>An instance has what its node says of it, otherwise what all have in common. So a thousand
 * equal instances need one key, and a primary beside its replicas two:
 *
 * <ol>
 *   <li>The first instance of a service writes what all have in common.
 *   <li>If an instance is shown otherwise than it is registered, its node says so at once ({@link
 *       #now}). It never changes what others have.
 *   <li>If that has left more keys than needed, they are removed without haste ({@link #later}):
 *       what most instances have becomes common, after each of the others has its own.
 * </ol>
 *
 * @param shared what all instances shall have in common; empty to leave it
 * @param own what this node shall say of its instances, by their place; empty to leave it
 */
record MetadataPlan(
    Optional<SharedMetadata> shared, Optional<SortedMap<String, InstanceMetadata>> own) {
  /** Nothing to publish. */
  static final MetadataPlan NOTHING = new MetadataPlan(Optional.empty(), Optional.empty());

  /**
   * What is registered and published of a service. Immutable.
   *
   * @param registered the metadata of this node's instances by their place
   * @param shared what all instances have in common
   * @param own what this node says of its instances; also of some that it had before
   */
  record State(
      SortedMap<String, InstanceMetadata> registered,
      Optional<SharedMetadata> shared,
      SortedMap<String, InstanceMetadata> own) {
    private InstanceMetadata common() {
      return shared.map(SharedMetadata::metadata).orElse(InstanceMetadata.NONE);
    }

    /** Returns whether an instance has what a user or an older version has written for all. */
    private boolean follows(InstanceMetadata instance) {
      return instance.isEmpty() && shared.isPresent() && !shared.get().isRegistered();
    }
  }

  /**
   * An instance on another node. Immutable.
   *
   * @param isShared whether it has what all have in common
   */
  record Other(InstanceMetadata metadata, boolean isShared) {}

  /**
   * Returns what is wrong now.
   *
   * @param others whether other nodes have instances without metadata of their own
   */
  static MetadataPlan now(State state, boolean others) {
    SortedMap<String, InstanceMetadata> own = new TreeMap<>(state.own);
    state.registered.forEach(
        (place, instance) -> {
          if (state.follows(instance)) {
            own.remove(place);
          } else if (own.containsKey(place) || !instance.equals(state.common())) {
            own.put(place, instance);
          }
        });
    if (own.equals(state.own)) {
      return NOTHING;
    }
    List<InstanceMetadata> different = state.registered.values().stream().distinct().toList();
    if (state.shared.isEmpty()
        && state.own.isEmpty()
        && !others
        && different.size() == 1
        && !different.get(0).isWarning()) {
      return share(different.get(0));
    }
    return new MetadataPlan(Optional.empty(), Optional.of(own));
  }

  /** Returns the same without instances at other places than these. */
  MetadataPlan only(Set<String> places) {
    return new MetadataPlan(
        shared,
        own.map(
            instances -> {
              SortedMap<String, InstanceMetadata> kept = new TreeMap<>(instances);
              kept.keySet().retainAll(places);
              return kept;
            }));
  }

  private static MetadataPlan share(InstanceMetadata common) {
    return new MetadataPlan(Optional.of(new SharedMetadata(common, true)), Optional.empty());
  }

  /**
   * Returns what saves keys without a change of what is shown. To be called if there is nothing to
   * do {@link #now}.
   *
   * @param gone places of instances that this node has no more
   * @param canShare whether the service can have something in common
   */
  static MetadataPlan later(State state, List<String> gone, List<Other> others, boolean canShare) {
    SortedMap<String, InstanceMetadata> own = new TreeMap<>(state.own);
    own.keySet().removeAll(gone);
    InstanceMetadata most = canShare ? most(state, others) : null;
    if (most != null && most.equals(state.common())) {
      own.values().removeIf(most::equals);
      if (own.equals(state.own)
          && state.shared.isPresent()
          && !state.shared.get().isRegistered()
          && state.registered.containsValue(most)) {
        return share(most); // An older version has written it.
      }
    } else if (most != null) {
      state.registered.forEach(
          (place, instance) -> {
            if (!state.follows(instance)) {
              own.putIfAbsent(place, instance);
            }
          });
      boolean isUnused =
          others.stream().noneMatch(Other::isShared)
              && state.own.keySet().containsAll(state.registered.keySet());
      if (isUnused && state.registered.containsValue(most)) {
        return share(most);
      }
    }
    return own.equals(state.own) ? NOTHING : new MetadataPlan(Optional.empty(), Optional.of(own));
  }

  /** Returns what more than half of all instances have; null without such a majority. */
  private static @Nullable InstanceMetadata most(State state, List<Other> others) {
    List<InstanceMetadata> all = new ArrayList<>();
    state.registered.values().forEach(one -> all.add(state.follows(one) ? state.common() : one));
    others.forEach(other -> all.add(other.metadata()));
    Map<InstanceMetadata, Integer> numbers = new HashMap<>();
    for (InstanceMetadata one : all) {
      if (numbers.merge(one, 1, Integer::sum) * 2 > all.size() && !one.isWarning()) {
        return one;
      }
    }
    return null;
  }
}
