package io.github.serfhandler.config.supervisor;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.KvFolder;
import io.github.serfhandler.config.kv.KvMapping;
import io.github.serfhandler.config.kv.PlainPair;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.render.RenderException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.regex.Pattern;

/**
 * Turns the keys of a {@link KvFolder} into variables, as envconsul does. Stateless.
 *
 * <p>A variable has the name of its key without the prefix, and the unchanged value. With the
 * folder {@code mail/}, the key {@code mail/db/host} yields {@code db/host}, which is envconsul's
 * default, and also {@code db_host}, which is its name with {@code -sanitize} and the only one that
 * a shell can read. A key that is itself called {@code db_host} takes precedence. Folder entries,
 * whose names end with a slash, yield nothing.
 */
final class FolderVariables {
  /** Names that are also passed unchanged. */
  private static final Pattern VERBATIM = Pattern.compile("[A-Za-z0-9_][A-Za-z0-9_./:-]*");

  private static final Pattern NOT_PORTABLE = Pattern.compile("[^A-Za-z0-9_]");

  private FolderVariables() {}

  /**
   * Returns the variables.
   *
   * @param names the keys of the folder, with their full names
   * @param contents returns the content of a key
   * @throws RenderException if a value is not text, or if it is ambiguous
   */
  static Map<String, String> of(
      KvFolder folder, SortedMap<Key, String> names, Function<Key, JsonObject> contents) {
    SortedMap<String, List<Key>> byName = new TreeMap<>();
    names.forEach(
        (key, name) -> {
          if (!name.endsWith("/")) {
            byName.computeIfAbsent(name, any -> new ArrayList<>()).add(key);
          }
        });
    Map<String, String> sanitized = new TreeMap<>();
    Map<String, String> verbatim = new TreeMap<>();
    byName.forEach(
        (name, keys) -> {
          Key key = choose(name, keys, contents);
          String variable = name.substring(folder.prefix().length());
          String value = text(name, key, contents.apply(key));
          sanitized.put(NOT_PORTABLE.matcher(variable).replaceAll("_"), value);
          if (VERBATIM.matcher(variable).matches()) {
            verbatim.put(variable, value);
          }
        });
    sanitized.putAll(verbatim);
    return sanitized;
  }

  /** Chooses among the keys with the same name, in the order of the KV API. */
  private static Key choose(String name, List<Key> keys, Function<Key, JsonObject> contents) {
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
    return KvMapping.folderProduct(name, List.of(key.product())).isPresent() ? 1 : 2;
  }

  private static String text(String name, Key key, JsonObject content) {
    byte[] bytes = PlainPair.of(key, content).map(PlainPair::value).orElseGet(content::line);
    String text = new String(bytes, UTF_8);
    if (!Arrays.equals(text.getBytes(UTF_8), bytes)) {
      throw new RenderException(
          "cannot convert the key %s to an environment variable: its value is not UTF-8 text; encode it, or move it out of the key prefix"
              .formatted(SafeText.quote(name)));
    }
    return text;
  }
}
