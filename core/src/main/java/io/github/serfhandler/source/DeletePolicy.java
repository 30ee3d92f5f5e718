package io.github.serfhandler.source;

/** What happens on the nodes when a key is deleted in its source. */
public enum DeletePolicy {
  /** The nodes keep the key. */
  OFF,
  /** The key is deleted, unless most keys of the source or of its product disappear at once. */
  ON,
  /** The key is always deleted. */
  ALL
}
