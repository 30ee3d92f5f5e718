package io.github.serfhandler.source;

import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import java.util.Objects;

/**
 * The pattern of a source's key names, with the placeholders {@code PRODUCT} and {@code KEY}, such
 * as {@code /PRODUCT/KEY} or {@code /config/PRODUCT/KEY.json}. Immutable.
 *
 * @param productFirst whether the product comes before the key
 * @param head the text before the first placeholder
 * @param between the text between the placeholders
 * @param tail the text after the second placeholder
 */
public record KeyLayout(boolean productFirst, String head, String between, String tail) {
  /** The default pattern, {@code /PRODUCT/KEY}. */
  public static final KeyLayout DEFAULT = new KeyLayout(true, "/", "/", "");

  private static final String PRODUCT = "PRODUCT";
  private static final String KEY = "KEY";
  private static final int MAX_LENGTH = 512;

  /**
   * Parses a pattern.
   *
   * @throws IllegalArgumentException if it is invalid; the message is one line
   */
  public static KeyLayout parse(String pattern) {
    int product = pattern.indexOf(PRODUCT);
    int key = pattern.indexOf(KEY);
    if (product < 0
        || key < 0
        || product != pattern.lastIndexOf(PRODUCT)
        || key != pattern.lastIndexOf(KEY)
        || pattern.length() > MAX_LENGTH) {
      throw new IllegalArgumentException(
          "must contain PRODUCT and KEY exactly once each; use a pattern such as /config/PRODUCT/KEY");
    }
    boolean productFirst = product < key;
    String first = productFirst ? PRODUCT : KEY;
    String second = productFirst ? KEY : PRODUCT;
    int begin = Math.min(product, key);
    int end = Math.max(product, key);
    String between = pattern.substring(begin + first.length(), end);
    boolean separates = false;
    for (int i = 0; i < between.length(); i++) {
      separates |= !NameRules.isLegal("a" + between.charAt(i) + "a");
    }
    if (!separates) { // Without a separator, the end of the first name would be ambiguous.
      throw new IllegalArgumentException(
          "must separate PRODUCT and KEY with a character that names cannot contain, such as /");
    }
    return new KeyLayout(
        productFirst,
        pattern.substring(0, begin),
        between,
        pattern.substring(end + second.length()));
  }

  /**
   * The product and name of a key.
   *
   * @deprecated Use {@link Key}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public record Place(String product, String key) {}

  /**
   * Parses the source's name for a key into product and key name.
   *
   * @deprecated Use {@link #key}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public Place place(String storeKey) {
    Key key = key(storeKey);
    return new Place(key.product(), key.name());
  }

  /**
   * Returns the name that a key has in the source.
   *
   * @deprecated Use {@link #storeKey(Key)}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public String storeKey(String product, String key) {
    return storeKey(new Key(product, key));
  }

  /** Returns the name that a key has in the source. */
  public String storeKey(Key key) {
    String first = productFirst ? key.product() : key.name();
    String second = productFirst ? key.name() : key.product();
    return head + first + between + second + tail;
  }

  /**
   * Parses the source's name for a key.
   *
   * @throws RejectedException if the name does not match this pattern; the reason is one line and
   *     does not include the key
   */
  public Key key(String storeKey) {
    int at = storeKey.indexOf(between, Math.min(head.length(), storeKey.length()));
    int end = storeKey.length() - tail.length();
    if (!storeKey.startsWith(head)
        || !storeKey.endsWith(tail)
        || at < 0
        || at + between.length() > end) {
      throw new RejectedException("it does not match the pattern " + this);
    }
    String first = storeKey.substring(head.length(), at);
    String second = storeKey.substring(at + between.length(), end);
    if (NameRules.isLegal(first) && second.contains(between)) {
      String parent = head + first;
      throw new RejectedException(
          "it has more parts than the pattern %1$s; to publish the keys below %2$s, set --keys=%2$s%3$s"
              .formatted(this, parent, between + toString().substring(head.length())));
    }
    if (!NameRules.isLegal(first) || !NameRules.isLegal(second)) {
      throw new RejectedException(
          "its product and key names must have 1 to 63 of the characters A-Z a-z 0-9 . _ -, begin with a letter or digit and not contain .. (the pattern is %s)"
              .formatted(this));
    }
    return productFirst ? new Key(first, second) : new Key(second, first);
  }

  /** Returns the pattern. */
  @Override
  public String toString() {
    return storeKey(new Key(PRODUCT, KEY));
  }

  // Written out, because linking the generated method would slow down each start.
  @Override
  public int hashCode() {
    return Objects.hash(productFirst, head, between, tail);
  }
}
