package io.github.serfhandler.source.watch;

import io.github.serfhandler.config.Entry;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.json.JsonObject;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * What a follower knows of the value that its store has for a key. Immutable.
 *
 * @param sha256 of the content, as in a {@link Version}; empty without a content
 * @param order of its members, as {@link JsonObject#order}: another order is another value
 */
record SourceValue(State state, String sha256, String order) {
  /** What the nodes should have of the value. */
  enum State {
    /** The value was not reported yet, or cannot be used. */
    UNKNOWN,
    /** The key is deleted, and that is not published yet. */
    DELETED,
    /** The value of a preferred store counts. */
    ELSEWHERE,
    /** The nodes should have it as it is written. */
    AS_WRITTEN,
    /**
     * The nodes have its members in the order of their names, as 67d2ff01 and 5235e92d published
     * them. That stays until it changes in the store: else an update of this program would change
     * most configuration files, and reload their readers.
     */
    SORTED,
    /** It goes from node to node, or did not work. */
    IN_TURNS
  }

  static final SourceValue UNKNOWN = new SourceValue(State.UNKNOWN, "", "");
  static final SourceValue DELETED = new SourceValue(State.DELETED, "", "");
  static final SourceValue ELSEWHERE = new SourceValue(State.ELSEWHERE, "", "");

  /**
   * Returns what follows from a content in the store.
   *
   * @param isSigned whether the nodes get it signed, and therefore sorted
   * @param nodes what the nodes have; empty if they do not have the key
   * @param before the last value of the store; null if it did not have the key
   */
  static SourceValue of(
      JsonObject content, boolean isSigned, Optional<Entry> nodes, @Nullable SourceValue before) {
    SourceValue value =
        new SourceValue(State.AS_WRITTEN, content.sha256(), isSigned ? "" : content.order());
    SourceValue sorted = value.with(State.SORTED);
    boolean hasChanged = before != null && !before.sha256.isEmpty() && !before.equals(sorted);
    return !value.order.isEmpty() && !hasChanged && nodes.filter(sorted::isIn).isPresent()
        ? sorted
        : value;
  }

  /** Returns the value that this store has published. */
  static SourceValue published(Version version, String order) {
    return version.deleted() ? DELETED : new SourceValue(State.AS_WRITTEN, version.sha256(), order);
  }

  SourceValue with(State next) {
    return new SourceValue(next, sha256, order);
  }

  boolean isKnown() {
    return state != State.UNKNOWN;
  }

  /** Returns whether a version on the nodes is what they should have of this value. */
  boolean isIn(Entry entry) {
    return isIn(entry.version(), entry.order());
  }

  /** Returns whether a version whose members have this order is what the nodes should have. */
  boolean isIn(Version version, String itsOrder) {
    return switch (state) {
      case UNKNOWN, ELSEWHERE, IN_TURNS -> false;
      case DELETED -> version.deleted();
      case AS_WRITTEN -> sha256.equals(version.sha256()) && order.equals(itsOrder);
      case SORTED -> sha256.equals(version.sha256()) && itsOrder.isEmpty();
    };
  }

  /** Returns whether both are known and differ in more than what the nodes have of them. */
  boolean differsFrom(SourceValue other) {
    return isKnown() && other.isKnown() && !equals(sha256.isEmpty() ? other : other.with(state));
  }
}
