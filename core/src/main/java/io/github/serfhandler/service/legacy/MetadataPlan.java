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
 * The configuration updates that this node must publish so that other nodes see the registered tags
 * and metadata of its instances of one service. Plans are computed by pure functions. Immutable.
 *
 * <p>An instance has the metadata in its node's key if there is an entry for it, and otherwise the
 * metadata in the service's shared key. A thousand identical instances therefore need one key, and
 * a primary with replicas needs two:
 *
 * <ol>
 *   <li>The first instance of a service writes the shared key.
 *   <li>If the published metadata of an instance differs from its registration, its node writes an
 *       override immediately ({@link #now}). This never affects other instances.
 *   <li>Redundant keys are removed later ({@link #cleanup}): the metadata of the majority becomes
 *       the shared value once every other instance has an override.
 * </ol>
 *
 * @param shared the new shared metadata; empty to leave it unchanged
 * @param own the new overrides of this node, by endpoint; empty to leave them unchanged
 */
record MetadataPlan(
    Optional<SharedMetadata> shared, Optional<SortedMap<String, InstanceMetadata>> own) {
  /** Nothing to publish. */
  static final MetadataPlan NOTHING = new MetadataPlan(Optional.empty(), Optional.empty());

  /**
   * The registered and the published metadata of a service. Immutable.
   *
   * @param registered the metadata of this node's instances, by endpoint
   * @param shared the published shared metadata
   * @param own the published overrides of this node, which may include former instances
   */
  record State(
      SortedMap<String, InstanceMetadata> registered,
      Optional<SharedMetadata> shared,
      SortedMap<String, InstanceMetadata> own) {
    private InstanceMetadata common() {
      return shared.map(SharedMetadata::metadata).orElse(InstanceMetadata.NONE);
    }

    /**
     * Returns whether an instance has no metadata of its own and inherits shared metadata written
     * by a user or an older release.
     */
    private boolean inheritsShared(InstanceMetadata instance) {
      return instance.isEmpty() && shared.isPresent() && !shared.get().isRegistered();
    }
  }

  /**
   * An instance on another node. Immutable.
   *
   * @param isShared whether the instance uses the shared metadata
   */
  record Other(InstanceMetadata metadata, boolean isShared) {}

  /**
   * Returns the urgent updates, which make the published metadata match the registrations.
   *
   * @param others whether other nodes have instances without an override
   */
  static MetadataPlan now(State state, boolean others) {
    SortedMap<String, InstanceMetadata> own = new TreeMap<>(state.own);
    state.registered.forEach((endpoint, instance) -> {
      if (state.inheritsShared(instance)) {
        own.remove(endpoint);
      } else if (own.containsKey(endpoint) || !instance.equals(state.common())) {
        own.put(endpoint, instance);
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

  /** Returns a copy that keeps only the overrides for the given endpoints. */
  MetadataPlan only(Set<String> endpoints) {
    if (own.isEmpty()) {
      return this;
    }
    SortedMap<String, InstanceMetadata> kept = new TreeMap<>(own.get());
    kept.keySet().retainAll(endpoints);
    return new MetadataPlan(shared, Optional.of(kept));
  }

  private static MetadataPlan share(InstanceMetadata common) {
    return new MetadataPlan(Optional.of(new SharedMetadata(common, true)), Optional.empty());
  }

  /**
   * Returns the cleanup updates, which reduce the number of keys without changing the effective
   * metadata. Call this method only if {@link #now} returns nothing to publish.
   *
   * @param gone the endpoints of instances that have been removed from this node
   * @param canShare whether the service can have a shared key
   */
  static MetadataPlan cleanup(
      State state, List<String> gone, List<Other> others, boolean canShare) {
    SortedMap<String, InstanceMetadata> own = new TreeMap<>(state.own);
    own.keySet().removeAll(gone);
    InstanceMetadata majority = canShare ? majority(state, others) : null;
    if (majority != null && majority.equals(state.common())) {
      own.values().removeIf(majority::equals);
      if (own.equals(state.own)
          && state.shared.isPresent()
          && !state.shared.get().isRegistered()
          && state.registered.containsValue(majority)) {
        return share(majority); // An older release wrote the shared key.
      }
    } else if (majority != null) {
      state.registered.forEach((endpoint, instance) -> {
        if (!state.inheritsShared(instance)) {
          own.putIfAbsent(endpoint, instance);
        }
      });
      boolean isUnused =
          others.stream().noneMatch(Other::isShared)
              && state.own.keySet().containsAll(state.registered.keySet());
      if (isUnused && state.registered.containsValue(majority)) {
        return share(majority);
      }
    }
    return own.equals(state.own) ? NOTHING : new MetadataPlan(Optional.empty(), Optional.of(own));
  }

  /**
   * Returns the metadata that more than half of all instances have, or null if there is no such
   * majority.
   */
  private static @Nullable InstanceMetadata majority(State state, List<Other> others) {
    List<InstanceMetadata> all = new ArrayList<>();
    state
        .registered
        .values()
        .forEach(one -> all.add(state.inheritsShared(one) ? state.common() : one));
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
