package io.github.serfhandler.source.watch;

import io.github.serfhandler.config.Entry;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.json.JsonObject;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * What a watcher knows about the value that its source has for a key. Immutable.
 *
 * @param sha256 the hash of the content, as in a {@link Version}; empty if there is no content
 * @param order the order of the JSON fields, as in {@link JsonObject#order}; a different order is a
 *     different value
 */
record SourceValue(State state, String sha256, String order) {
  /** How the value relates to what the nodes should have. */
  enum State {
    /** The value has not been reported yet, or cannot be used. */
    UNKNOWN,
    /** The key was deleted, and the deletion has not been published yet. */
    DELETED,
    /** The value of another source takes precedence. */
    ELSEWHERE,
    /** The nodes should have the value exactly as it is written. */
    AS_WRITTEN,
    /**
     * The nodes have the value with its fields sorted by name, as the releases 67d2ff01 and
     * 5235e92d published it. That form is kept until the value changes in the source. Otherwise,
     * upgrading serf-handler would change most configuration files and reload the programs that
     * read them.
     */
    SORTED,
    /** A rolling update to the value is in progress or has failed. */
    ROLLING
  }

  static final SourceValue UNKNOWN = new SourceValue(State.UNKNOWN, "", "");
  static final SourceValue DELETED = new SourceValue(State.DELETED, "", "");
  static final SourceValue ELSEWHERE = new SourceValue(State.ELSEWHERE, "", "");

  /**
   * Returns the value to record for the content in the source.
   *
   * @param isSigned whether the content is published signed, and therefore sorted
   * @param nodes the entry that the nodes have; empty if they do not have the key
   * @param before the previous value in the source; null if the source did not have the key
   */
  static SourceValue of(
      JsonObject content, boolean isSigned, Optional<Entry> nodes, @Nullable SourceValue before) {
    SourceValue value =
        new SourceValue(State.AS_WRITTEN, content.sha256(), isSigned ? "" : content.order());
    SourceValue sorted = value.with(State.SORTED);
    boolean hasChanged = before != null && !before.sha256.isEmpty() && !before.equals(sorted);
    return !value.order.isEmpty() && !hasChanged && nodes.filter(sorted::matches).isPresent()
        ? sorted
        : value;
  }

  /** Returns the value for a version that was published from this source. */
  static SourceValue published(Version version, String order) {
    return version.deleted() ? DELETED : new SourceValue(State.AS_WRITTEN, version.sha256(), order);
  }

  SourceValue with(State next) {
    return new SourceValue(next, sha256, order);
  }

  boolean isKnown() {
    return state != State.UNKNOWN;
  }

  /** Returns whether an entry on the nodes matches this value. */
  boolean matches(Entry entry) {
    return matches(entry.version(), entry.order());
  }

  /** Returns whether a version with the given field order matches this value. */
  boolean matches(Version version, String itsOrder) {
    return switch (state) {
      case UNKNOWN, ELSEWHERE, ROLLING -> false;
      case DELETED -> version.deleted();
      case AS_WRITTEN -> sha256.equals(version.sha256()) && order.equals(itsOrder);
      case SORTED -> sha256.equals(version.sha256()) && itsOrder.isEmpty();
    };
  }

  /**
   * Returns whether both values are known and differ in content or field order, ignoring their
   * state.
   */
  boolean differsFrom(SourceValue other) {
    return isKnown() && other.isKnown() && !equals(sha256.isEmpty() ? other : other.with(state));
  }
}
