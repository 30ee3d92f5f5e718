package io.github.serfhandler.network.api.kv;

/**
 * The names that a request of the key-value API concerns. Immutable.
 *
 * @param isPrefix whether all names that begin with {@code name} are meant
 * @param seesAll whether the client may see products to which this node does not belong
 */
record KeySelection(String name, boolean isPrefix, boolean seesAll) {
  boolean contains(String other) {
    return isPrefix ? other.startsWith(name) : other.equals(name);
  }
}
