package io.github.serfhandler.config;

import java.util.Optional;

/**
 * Announces a version whose content is too long for gossip. Nodes fetch the content from the holder
 * and check its hash. Immutable.
 *
 * @param key the key
 * @param version the version; never a deletion
 * @param size the length of the content in canonical form, in bytes
 * @param signature the signature of the {@link Update}
 * @param holder the name of the node that has the content, 1 to 128 characters
 * @param authorship the authorship of the {@link Update}
 */
public record Announcement(
    Key key,
    Version version,
    long size,
    Optional<String> signature,
    String holder,
    Authorship authorship) {
  private static final int MAX_HOLDER = 128;

  public Announcement {
    if (version.deleted()) {
      throw new RejectedException("a deletion cannot be announced");
    }
    if (size < 2 || size > Update.MAX_FILE_BYTES) {
      throw new RejectedException("field n must be a size from 2 to " + Update.MAX_FILE_BYTES);
    }
    if (signature.isPresent()) {
      String unused = SignatureFormat.require(signature.get());
    }
    if (holder.isEmpty() || holder.length() > MAX_HOLDER) {
      throw new RejectedException("field f is not a valid node name");
    }
  }

  @Override
  public String toString() {
    return key + " " + version;
  }
}
