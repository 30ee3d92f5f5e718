package io.github.serfhandler.config;

import java.util.Map;
import java.util.Set;

/**
 * A staged version: an unpublished version of a key that this node uses during a rolling update, or
 * has rolled back. Immutable.
 *
 * @param batch the batch in which the node staged the version, starting at 1; 0 if it has rolled
 *     the version back
 * @param position the node's position in the update order
 * @param from the publishing node
 * @param fault why this content must not be retried automatically; empty if it may be retried
 * @param baseline what the health of the node is compared with
 */
public record StagedVersion(
    Version version, int batch, String position, String from, String fault, Baseline baseline) {

  /**
   * The state of the node before the version was staged. Immutable.
   *
   * @param broken what was already unhealthy
   * @param instances the number of instances in rotation, by {@code PRODUCT/SERVICE}
   * @param stopped the services that the version is meant to stop or reduce
   */
  public record Baseline(Set<String> broken, Map<String, Integer> instances, Set<String> stopped) {
    public Baseline {
      broken = Set.copyOf(broken);
      instances = Map.copyOf(instances);
      stopped = Set.copyOf(stopped);
    }
  }

  /** Creates a staged version with no fault and an empty baseline. */
  public StagedVersion(Version version, int batch, String position, String from) {
    this(version, batch, position, from, "", new Baseline(Set.of(), Map.of(), Set.of()));
  }

  /**
   * @deprecated Use the canonical constructor.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public StagedVersion(
      Version version, int batch, String position, String from, String fault, Set<String> broken) {
    this(version, batch, position, from, fault, new Baseline(broken, Map.of(), Set.of()));
  }

  /** Returns a copy with the state of the node before the version was staged. */
  public StagedVersion after(Baseline before) {
    return new StagedVersion(version, batch, position, from, fault, before);
  }

  /**
   * @deprecated Use {@link #after(Baseline)}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public StagedVersion after(Set<String> broken) {
    return after(new Baseline(broken, baseline.instances, baseline.stopped));
  }

  /** Returns whether the node has rolled the version back and will never stage it again. */
  public boolean isReturned() {
    return batch == 0;
  }

  /** Returns a copy that is marked as rolled back, with the given fault. */
  public StagedVersion returned(String why) {
    return new StagedVersion(version, 0, position, from, why, baseline);
  }

  /**
   * @deprecated Use {@link Baseline#broken}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public Set<String> brokenBefore() {
    return baseline.broken;
  }
}
