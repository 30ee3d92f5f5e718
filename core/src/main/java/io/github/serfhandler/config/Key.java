package io.github.serfhandler.config;

import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.client.SafeText;
import java.nio.file.Path;

/**
 * The name of a configuration value, written {@code PRODUCT/NAME}. Immutable.
 *
 * @param product the product that the key belongs to, a legal name
 * @param name the key's name within the product, a legal name
 */
public record Key(String product, String name) implements Comparable<Key>, KeySelector {
  public Key {
    requireName("product", product);
    requireName("key", name);
  }

  /** Parses {@code PRODUCT/NAME}. */
  public static Key parse(String text) {
    int slash = text.indexOf('/');
    if (slash < 0) {
      throw new RejectedException("expected PRODUCT/KEY, found " + SafeText.quote(text));
    }
    return new Key(text.substring(0, slash), text.substring(slash + 1));
  }

  /** Returns the name if it is legal, and otherwise throws {@link RejectedException}. */
  public static String requireName(String what, String name) {
    try {
      return NameRules.requireLegal(what, name);
    } catch (IllegalArgumentException e) {
      throw new RejectedException(String.valueOf(e.getMessage()));
    }
  }

  /** Returns the file {@code PRODUCT/NAME.json} that users and programs read. */
  public Path file(Path confDir) {
    return confDir.resolve(product).resolve(name + ".json");
  }

  @Override
  public int compareTo(Key other) {
    int products = product.compareTo(other.product);
    return products != 0 ? products : name.compareTo(other.name);
  }

  @Override
  public String toString() {
    return product + "/" + name;
  }
}
