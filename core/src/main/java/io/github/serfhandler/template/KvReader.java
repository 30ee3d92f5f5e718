package io.github.serfhandler.template;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.PublishedConfig;
import io.github.serfhandler.config.kv.KvMapping;
import io.github.serfhandler.config.kv.PlainPair;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.render.RenderException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Function;

/** Reads this node's keys by their names in Consul's KV API. Confined to one thread. */
final class KvReader {
  final PublishedConfig config;

  /**
   * The names of the pairs in the last listing. A key is the hash of its name, so they are final.
   */
  private Map<Key, String> names = Map.of();

  KvReader(PublishedConfig config) {
    this.config = config;
  }

  /**
   * Returns the value of a key; empty if this node does not have it.
   *
   * @throws RenderException if the value is ambiguous or is not text
   */
  Optional<String> get(String name) {
    List<Key> keys = new ArrayList<>();
    config.products().forEach(product -> keys.add(PlainPair.key(product, name)));
    KvMapping.configurationKey(name).ifPresent(keys::add);
    Map<Key, JsonObject> contents = new TreeMap<>();
    keys.forEach(key -> read(key).ifPresent(content -> contents.put(key, content)));
    if (contents.isEmpty()) {
      return Optional.empty();
    }
    Function<Key, JsonObject> content = key -> contents.getOrDefault(key, JsonObject.EMPTY);
    Key key = KvMapping.choose(name, List.copyOf(contents.keySet()), content);

    Optional<String> text = new KvMapping(key, content.apply(key)).text();
    if (text.isEmpty()) {
      throw new RenderException("the KV key " + SafeText.quote(name) + " is not UTF-8 text");
    }
    return text;
  }

  /** Returns the values in a folder by their relative names, without the entries of folders. */
  Map<String, String> list(String folder, boolean isRecursive) {
    String prefix = folder.isEmpty() || folder.endsWith("/") ? folder : folder + "/";
    Map<String, String> values = new TreeMap<>();
    for (String name : allNames(prefix.startsWith(KvMapping.ALIAS_FOLDER))) {
      boolean isListed = isRecursive || name.indexOf('/', prefix.length()) < 0;
      if (name.startsWith(prefix) && !name.endsWith("/") && isListed) {
        get(name).ifPresent(value -> values.put(name.substring(prefix.length()), value));
      }
    }
    return values;
  }

  private List<String> allNames(boolean usesAliases) {
    List<String> all = new ArrayList<>();
    Map<Key, String> pairs = new HashMap<>();
    for (String product : config.products()) {
      for (String stored : config.keys(product)) {
        Key key = new Key(product, stored);
        if (PlainPair.isKey(key)) {
          Optional.ofNullable(names.get(key))
              .or(() -> read(key).flatMap(json -> PlainPair.of(key, json)).map(PlainPair::name))
              .ifPresent(name -> pairs.put(key, name));
        } else {
          all.add(usesAliases ? KvMapping.ALIAS_FOLDER + key : key.toString());
        }
      }
    }
    names = pairs;
    all.addAll(pairs.values());
    return all;
  }

  private Optional<JsonObject> read(Key key) {
    return config.read(key.product(), key.name());
  }
}
