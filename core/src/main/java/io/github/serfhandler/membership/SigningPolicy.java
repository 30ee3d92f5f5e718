package io.github.serfhandler.membership;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.config.PublicKey;
import io.github.serfhandler.config.RejectedException;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The signatures that a cluster requires for configuration, as {@code init --trust} sets them and a
 * {@link JoinToken} passes them on. Immutable.
 *
 * @param keys the value of {@code config.trusted}, sorted
 * @param clusterName the value of {@code config.fleet}
 */
public record SigningPolicy(List<PublicKey> keys, String clusterName) {
  /** The maximum number of keys, which keeps a token short. */
  public static final int MAX_KEYS = 16;

  public SigningPolicy {
    keys = keys.stream().distinct().sorted(Comparator.comparing(PublicKey::text)).toList();
    if (keys.isEmpty() || clusterName.isBlank() || !SafeText.isSafe(clusterName)) {
      throw new IllegalArgumentException("the trusted keys or the cluster name are invalid");
    }
  }

  /**
   * Parses the result of {@link #keysText}.
   *
   * @throws IllegalArgumentException if a value is invalid; the message does not quote it
   */
  public static SigningPolicy parse(String keys, String clusterName) {
    try {
      return new SigningPolicy(
          Stream.of(keys.split(",", -1)).map(PublicKey::parse).toList(), clusterName);
    } catch (RejectedException e) {
      throw new IllegalArgumentException("the name of a trusted key is invalid", e);
    }
  }

  /** Returns the keys, separated by commas. */
  public String keysText() {
    return keys.stream().map(PublicKey::text).collect(Collectors.joining(","));
  }
}
