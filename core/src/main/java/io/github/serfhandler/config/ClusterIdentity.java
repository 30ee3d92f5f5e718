package io.github.serfhandler.config;

import io.github.serfhandler.files.DamagedFiles;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.util.Sha256;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.Arrays;
import java.util.Base64;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Identifies this node's cluster in signatures, so that updates signed for another cluster are
 * rejected. The identity is derived from the setting {@code config.fleet}. Without that setting,
 * the identity in the first signed update is saved to a file and used from then on. Thread-safe.
 *
 * <p>A signature in the legacy format names no cluster, so it could come from any cluster that
 * trusts the same key. It is accepted as long as {@code config.fleet} is not set, which allows such
 * clusters to be upgraded node by node.
 */
public final class ClusterIdentity {
  /** The length of an identity in base64url characters. */
  static final int LENGTH = 8;

  private static final int BYTES = 6;
  private static final String FILE = "fleet";

  private final @Nullable FileStore store;
  private final Path file;
  private volatile String id;

  private ClusterIdentity(String id, @Nullable FileStore store, Path file) {
    this.id = id;
    this.store = store;
    this.file = file;
  }

  /** Returns the identity for the given {@code config.fleet} name. */
  public static ClusterIdentity of(String name) {
    byte[] hash = Sha256.of(("serf-handler fleet\n" + name).getBytes(StandardCharsets.UTF_8));
    return new ClusterIdentity(encode(Arrays.copyOf(hash, BYTES)), null, Path.of(FILE));
  }

  /** Returns the identity stored in a configuration directory; it may not be known yet. */
  public static ClusterIdentity remembered(Path confDir, FileStore store) {
    return new ClusterIdentity("", store, confDir.resolve(StateFile.FOLDER).resolve(FILE));
  }

  /** Returns the identity that a valid signature names; empty if it names none. */
  public static Optional<String> ofSignature(String signature) {
    return Optional.of(SignatureFormat.cluster(signature)).filter(ClusterIdentity::isValid);
  }

  /** Returns the text of a new random identity. */
  public static String random() {
    byte[] bytes = new byte[BYTES];
    new SecureRandom().nextBytes(bytes);
    return encode(bytes);
  }

  private static String encode(byte[] bytes) {
    return Base64.getUrlEncoder().withoutPadding().encodeToString(bytes);
  }

  /** Returns whether the text has the form of an identity. */
  public static boolean isValid(String text) {
    return text.length() == LENGTH && SignatureFormat.isBase64Url(text);
  }

  /** Returns the text of the identity; empty if it is not known yet. */
  public Optional<String> known() {
    if (id.isEmpty() && store != null) {
      // Another process may have stored it.
      Optional<byte[]> bytes = store.read(file, 2 * LENGTH);
      String text =
          bytes.isPresent() ? new String(bytes.get(), StandardCharsets.US_ASCII).strip() : "";
      id = isValid(text) ? text : "";
      if (bytes.isPresent() && id.isEmpty()) {
        DamagedFiles.keep(store, file);
      }
    }
    return id.isEmpty() ? Optional.empty() : Optional.of(id);
  }

  /**
   * Returns whether the given identity is that of this cluster. If none is known yet, the given one
   * is saved and accepted.
   */
  boolean accepts(String other) {
    if (other.equals(SignatureFormat.NO_CLUSTER)) {
      return store != null;
    }
    Optional<String> known = known();
    if (known.isPresent() || store == null) {
      return known.isPresent() && known.get().equals(other);
    }
    id = other;
    var unused = store.write(file, (other + "\n").getBytes(StandardCharsets.US_ASCII));
    return true;
  }
}
