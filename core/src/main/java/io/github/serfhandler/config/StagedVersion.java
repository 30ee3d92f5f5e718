package io.github.serfhandler.config;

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
 * @param brokenBefore what was already unhealthy on this node before the version was staged
 */
public record StagedVersion(
    Version version,
    int batch,
    String position,
    String from,
    String fault,
    Set<String> brokenBefore) {
  public StagedVersion {
    brokenBefore = Set.copyOf(brokenBefore);
  }

  /** Creates a staged version with no fault and no pre-existing failures. */
  public StagedVersion(Version version, int batch, String position, String from) {
    this(version, batch, position, from, "", Set.of());
  }

  /** Returns a copy with the failures that existed before the version was staged. */
  public StagedVersion after(Set<String> broken) {
    return new StagedVersion(version, batch, position, from, fault, broken);
  }

  /** Returns whether the node has rolled the version back and will never stage it again. */
  public boolean isReturned() {
    return batch == 0;
  }

  /** Returns a copy that is marked as rolled back, with the given fault. */
  public StagedVersion returned(String why) {
    return new StagedVersion(version, 0, position, from, why, brokenBefore);
  }
}
