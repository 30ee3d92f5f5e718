package io.github.serfhandler.run;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.KvFolder;
import io.github.serfhandler.config.kv.KvMapping;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.render.RenderException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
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
    names.forEach((key, name) -> {
      if (!name.endsWith("/")) {
        byName.computeIfAbsent(name, any -> new ArrayList<>()).add(key);
      }
    });
    Map<String, String> sanitized = new TreeMap<>();
    Map<String, String> verbatim = new TreeMap<>();
    byName.forEach((name, keys) -> {
      Key key = KvMapping.choose(name, keys, contents);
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

  private static String text(String name, Key key, JsonObject content) {
    Optional<String> text = new KvMapping(key, content).text();
    if (text.isEmpty()) {
      throw new RenderException(
          "cannot convert the key %s to an environment variable: its value is not UTF-8 text; encode it, or move it out of the key prefix"
              .formatted(SafeText.quote(name)));
    }
    return text.get();
  }
}
