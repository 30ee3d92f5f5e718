package io.github.serfhandler.config;

import java.util.Optional;

/**
 * A version of a key in this node's history, without its content. Immutable.
 *
 * @param version the version
 * @param time when this node received it, as {@code 2026-11-25T08:30:00Z}; only shown to users
 * @param origin how this node received it, one line, as {@code query}; only shown to users
 * @param signature the signature of the {@link Update}; empty if it is not signed
 * @param size length of the content in canonical form, in bytes; 0 if deleted
 * @param order the order of the members, see {@link Update#order}
 * @param authorship who has published it, and why; only shown to users
 */
public record Entry(
    Version version,
    String time,
    String origin,
    Optional<String> signature,
    int size,
    String order,
    Authorship authorship) {
  /** Start of the origin of versions that come from a followed store. */
  public static final String STORE = "store: ";

  /** Creates an entry of a content whose members are in the order of their names. */
  public Entry(Version version, String time, String origin, Optional<String> signature, int size) {
    this(version, time, origin, signature, size, "", Authorship.UNKNOWN);
  }

  /** Returns whether an update has the same content in the same order. */
  public boolean hasContentOf(Update update) {
    // Nodes sort what is signed.
    return version.hasContentOf(update.version())
        && (signature.isPresent() || order.equals(update.order()));
  }

  /** Returns whether the version comes from a followed store. */
  public boolean isFromStore() {
    return origin.startsWith(STORE);
  }
}
