package io.github.serfhandler.config.kv;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.render.RenderException;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * The key and content under which a pair of Consul's KV API is stored. Immutable.
 *
 * <p>A JSON object without flags that is named {@code PRODUCT/KEY} or {@code config/PRODUCT/KEY}
 * becomes ordinary configuration. Everything else is stored byte for byte as a {@link PlainPair}:
 * in the product whose folder contains the name, or else in the default product. With the products
 * {@code shop} (the default) and {@code blog}:
 *
 * <pre>{@code
 * shop/db                {"port": 5432}   shop/db
 * shop/WORKERS           4                shop/kv.…
 * config/blog,prod/data  debug: false     blog/kv.…
 * mail/db                {"port": 5432}   shop/kv.…
 * }</pre>
 *
 * <p>A name keeps its kind until it is deleted. An existing pair accepts any value, and existing
 * configuration accepts only JSON objects, so that a typing error cannot hide it from clients. If
 * both exist, the configuration has the name {@code PRODUCT/KEY}, and the pair has the name {@code
 * config/PRODUCT/KEY}.
 *
 * @param content for configuration, the object as it was sent, including any {@code _version}
 */
public record KvMapping(Key key, JsonObject content) {
  /** The folder in which each configuration key has a second name, as Spring Cloud expects. */
  public static final String ALIAS_FOLDER = "config/";

  /**
   * Maps a pair to its key and content.
   *
   * @param defaultProduct the product for names outside the folders of all products; empty if the
   *     node has none
   * @param products the products to which the caller can publish
   * @param exists whether a key is currently published and not deleted
   * @throws RejectedException if the name is invalid, if the value does not suit existing
   *     configuration, or if there is no product for the pair
   */
  public static KvMapping of(
      PlainPair pair, String defaultProduct, Collection<String> products, Predicate<Key> exists) {
    return map(pair, defaultProduct, products, exists, /* createsConfiguration= */ true);
  }

  /**
   * Maps a pair of a Consul export. Unlike {@link #of}, this never creates a configuration key,
   * because clients would then read a reformatted value.
   */
  public static KvMapping ofImported(
      PlainPair pair, String defaultProduct, Collection<String> products, Predicate<Key> exists) {
    return map(pair, defaultProduct, products, exists, /* createsConfiguration= */ false);
  }

  private static KvMapping map(
      PlainPair pair,
      String defaultProduct,
      Collection<String> products,
      Predicate<Key> exists,
      boolean createsConfiguration) {
    String name = pair.name();
    if (!PlainPair.isName(name)) {
      throw new RejectedException(
          "a key must have 1 to %d characters and must not start with a slash; rename %s"
              .formatted(PlainPair.MAX_NAME, SafeText.quote(name)));
    }
    List<Key> candidates =
        Stream.concat(folderProduct(name, products).stream(), Stream.of(defaultProduct))
            .filter(product -> !product.isEmpty())
            .map(product -> PlainPair.key(product, name))
            .toList();
    Optional<Key> stored =
        Stream.concat(
                candidates.stream(),
                products.stream().sorted().map(product -> PlainPair.key(product, name)))
            .filter(exists)
            .findFirst();
    Optional<Key> key = configurationKey(name).filter(one -> products.contains(one.product()));
    if (stored.isPresent()
        && key.filter(one -> one.toString().equals(name)).filter(exists).isEmpty()) {
      return new KvMapping(stored.get(), pair.content());
    }
    if (key.isPresent() && (createsConfiguration || exists.test(key.get()))) {
      try {
        return new KvMapping(key.get(), configuration(pair));
      } catch (RejectedException e) {
        if (exists.test(key.get()) && !isSpringDocument(name, key.get())) {
          throw new RejectedException(
              "%s: %s. This key holds a product's configuration; send a JSON object without flags, or delete the key first"
                  .formatted(key.get(), e.reason()));
        }
      }
    }
    if (candidates.isEmpty()) {
      throw new RejectedException(
          "this node has no product in which to store %s; set the products tag of its Serf agent"
              .formatted(SafeText.quote(name)));
    }
    return new KvMapping(candidates.get(0), pair.content());
  }

  /** Returns the value that clients read; empty if it is not UTF-8 text. */
  public Optional<String> text() {
    byte[] bytes = PlainPair.of(key, content).map(PlainPair::value).orElseGet(content::line);
    String text = new String(bytes, UTF_8);
    return Arrays.equals(text.getBytes(UTF_8), bytes) ? Optional.of(text) : Optional.empty();
  }

  private static JsonObject configuration(PlainPair pair) {
    if (pair.flags() != 0) {
      throw new RejectedException("flags cannot be stored with a product's configuration");
    }
    return Update.readObject(pair.value());
  }

  /** Spring's YAML in {@code config/NAME/data} is independent of a key {@code NAME/data}. */
  private static boolean isSpringDocument(String name, Key key) {
    return key.name().equals("data") && name.equals(ALIAS_FOLDER + key);
  }

  /** Returns the key that a name of the form {@code [config/]PRODUCT/KEY} denotes. */
  public static Optional<Key> configurationKey(String name) {
    try {
      return Optional.of(Key.parse(withoutAliasFolder(name)));
    } catch (RejectedException e) {
      return Optional.empty();
    }
  }

  /**
   * Returns the product whose folder contains a name. The folders of {@code shop} are {@code
   * shop/}, {@code config/shop/} and those of Spring's profiles, {@code config/shop,PROFILE/}. A
   * product called {@code config} does not own the subfolders of {@code config/}.
   */
  public static Optional<String> folderProduct(String name, Collection<String> products) {
    String path = withoutAliasFolder(name);
    String folder = path.substring(0, Math.max(0, path.indexOf('/')));
    return Optional.of(path.equals(name) ? folder : folder.split(",", -1)[0])
        .filter(products::contains);
  }

  /** Chooses among the keys with the same name, in the order of the KV API. */
  public static Key choose(String name, List<Key> keys, Function<Key, JsonObject> contents) {
    Key best = Collections.min(keys, Comparator.comparingInt(key -> rank(name, key)));
    for (Key other : keys) {
      if (rank(name, other) == rank(name, best)
          && !contents.apply(other).equals(contents.apply(best))) {
        throw new RenderException(
            "the key %s has different values in the products %s and %s; delete one with: serf-handler config delete %s %s"
                .formatted(
                    SafeText.quote(name),
                    best.product(),
                    other.product(),
                    other.product(),
                    other.name()));
      }
    }
    return best;
  }

  private static int rank(String name, Key key) {
    if (!PlainPair.isKey(key)) {
      return name.equals(key.toString()) ? 0 : 3;
    }
    return folderProduct(name, List.of(key.product())).isPresent() ? 1 : 2;
  }

  /** Strips the prefix from {@code config/PRODUCT/KEY}, but not from {@code config/db}. */
  public static String withoutAliasFolder(String name) {
    return name.startsWith(ALIAS_FOLDER) && name.indexOf('/', ALIAS_FOLDER.length()) >= 0
        ? name.substring(ALIAS_FOLDER.length())
        : name;
  }
}
