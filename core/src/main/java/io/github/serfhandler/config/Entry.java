package io.github.serfhandler.config;

import io.github.serfhandler.config.ChangeSetId.Membership;
import io.github.serfhandler.json.JsonObject;
import java.util.Optional;

/**
 * A version of a configuration key in this node's history, without its content. Immutable.
 *
 * @param version the version
 * @param time when this node received it, such as {@code 2026-11-25T08:30:00Z}; only for display
 * @param origin one line that says how this node received it, such as {@code query}; only for
 *     display
 * @param signature the signature of the {@link Update}; empty if it is not signed
 * @param size the length of the content in canonical form, in bytes; 0 for a deletion
 * @param order the order of the JSON fields; see {@link Update#order}
 * @param authorship who published the version, and why
 * @param earlier the signatures that this content had before
 */
public record Entry(
    Version version,
    String time,
    String origin,
    Optional<String> signature,
    int size,
    String order,
    Authorship authorship,
    EarlierSignatures earlier) {
  /** The prefix of the origin of versions that come from a configuration source. */
  public static final String STORE = "store: ";

  /** The origin of a version that was found in a value file without a history. */
  static final String FILE = "the file";

  /** Creates an entry without earlier signatures. */
  public Entry(
      Version version,
      String time,
      String origin,
      Optional<String> signature,
      int size,
      String order,
      Authorship authorship) {
    this(version, time, origin, signature, size, order, authorship, EarlierSignatures.NONE);
  }

  /** Creates an entry for a content whose JSON fields are sorted by name. */
  public Entry(Version version, String time, String origin, Optional<String> signature, int size) {
    this(version, time, origin, signature, size, "", Authorship.UNKNOWN);
  }

  /** Returns whether an update has the same content and the same field order. */
  public boolean hasContentOf(Update update) {
    // Nodes sort the fields of signed updates, so their order is irrelevant.
    return version.hasContentOf(update.version())
        && (signature.isPresent() || order.equals(update.order()));
  }

  Update with(Key key, Optional<JsonObject> content) {
    return new Update(key, version, content, signature, authorship);
  }

  /** Returns whether the version was found in a value file without a history. */
  public boolean isFromFile() {
    return origin.equals(FILE);
  }

  /** Returns whether the version comes from a configuration source. */
  public boolean isFromStore() {
    return origin.startsWith(STORE)
        || authorship.sourceTime() > 0
        || ChangeSetId.membership(authorship).filter(Membership::isFromSource).isPresent();
  }
}
