package io.github.serfhandler.config.validation;

import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.PurgeMarker;
import io.github.serfhandler.config.metadata.NodeMetadata;
import io.github.serfhandler.config.metadata.SharedMetadata;

/**
 * A pattern {@code PRODUCT/KEY} that selects configuration keys. In either part, {@code *} matches
 * any sequence of characters, including an empty one. Immutable.
 */
public record KeyPattern(String product, String key) {

  /**
   * Checks the parts.
   *
   * @throws IllegalArgumentException if no legal name can match one
   */
  public KeyPattern {
    // With a letter for each star, a pattern must be a legal name itself.
    if (!NameRules.isLegal(product.replace('*', 'a'))
        || !NameRules.isLegal(key.replace('*', 'a'))) {
      throw illegal(product + "/" + key);
    }
  }

  /**
   * Parses {@code PRODUCT/KEY}.
   *
   * @throws IllegalArgumentException if the text has another form
   */
  public static KeyPattern parse(String text) {
    int slash = text.indexOf('/');
    if (slash < 0) {
      throw illegal(text);
    }
    return new KeyPattern(text.substring(0, slash), text.substring(slash + 1));
  }

  private static IllegalArgumentException illegal(String text) {
    return new IllegalArgumentException(
        "match "
            + SafeText.quote(text)
            + ": expected PRODUCT/KEY, where * matches any characters; use a pattern such as shop/*, */limits or shop/db-*");
  }

  /**
   * Returns whether the pattern matches a key. Wildcards alone do not match per-instance metadata
   * keys, which change with every instance. No pattern matches a {@link PurgeMarker}.
   */
  public boolean matches(Key other) {
    return matchesName(product, other.product())
        && matchesName(key, other.name())
        && !PurgeMarker.isKey(other)
        && (!NodeMetadata.isKey(other.name()) || key.startsWith(SharedMetadata.KEY_PREFIX));
  }

  /** Returns whether the pattern matches keys of a product. */
  public boolean matchesProduct(String other) {
    return matchesName(product, other);
  }

  /**
   * Matches a name against a wildcard pattern. It backtracks only to the last star, so the time is
   * at most proportional to the product of both lengths.
   */
  private static boolean matchesName(String pattern, String name) {
    int at = 0;
    int star = -1;
    int retry = 0;
    int i = 0;
    while (i < name.length()) {
      if (at < pattern.length() && pattern.charAt(at) == '*') {
        star = at++;
        retry = i;
      } else if (at < pattern.length() && pattern.charAt(at) == name.charAt(i)) {
        at++;
        i++;
      } else if (star >= 0) {
        at = star + 1;
        i = ++retry;
      } else {
        return false;
      }
    }
    return pattern.substring(at).replace("*", "").isEmpty();
  }

  /** Returns {@code PRODUCT/KEY}. */
  @Override
  public String toString() {
    return product + "/" + key;
  }
}
