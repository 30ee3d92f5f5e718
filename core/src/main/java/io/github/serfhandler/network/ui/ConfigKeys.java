package io.github.serfhandler.network.ui;

import io.github.serfhandler.config.ConfigIndex;
import io.github.serfhandler.config.ConfigStore.KeyState;
import io.github.serfhandler.config.Entry;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.kv.PlainPair;
import io.github.serfhandler.config.metadata.SharedMetadata;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.network.ui.Overview.Section;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/**
 * Lists the configuration keys for the dashboard. Confined to one thread.
 *
 * <p>The keys are sharded over many sections, so that a change resends one section and not all of
 * perhaps 10,000 keys.
 */
final class ConfigKeys {
  private static final int SECTIONS = 32;

  /**
   * A key as the page shows it.
   *
   * @param pairName the name in Consul's KV API; empty for ordinary configuration
   */
  private record Row(String product, String name, long version, String time, String pairName) {
    JsonArray json() {
      List<JsonValue> cells =
          List.of(
              JsonValue.of(product),
              JsonValue.of(name),
              JsonValue.of(version),
              JsonValue.of(time),
              JsonValue.of(pairName));
      return JsonArray.of(cells.subList(0, cells.size() - (pairName.isEmpty() ? 1 : 0)));
    }
  }

  private Set<String> products = Set.of();
  private final Map<String, Section> sections = new HashMap<>();

  /** A cache of the API names of the listed plain pairs. The name of a key never changes. */
  private final Map<Key, String> pairNames = new HashMap<>();

  /** Returns all keys after a refresh of the index; empty if nothing has changed. */
  Optional<Map<String, Section>> scan(ConfigIndex index, ConfigIndex.Refreshed refreshed) {
    Set<String> known = products;
    products = index.products();
    if (refreshed.changes().isEmpty() && products.equals(known)) {
      return Optional.empty();
    }
    boolean[] isChanged = new boolean[SECTIONS];
    Arrays.fill(isChanged, !products.equals(known));
    for (ConfigIndex.Change change : refreshed.changes()) {
      isChanged[section(change.key().name())] = true;
      if (change.now().flatMap(KeyState::version).map(Version::deleted).orElse(true)) {
        pairNames.remove(change.key());
      }
    }
    return Optional.of(sections(index, isChanged));
  }

  private static int section(String key) {
    return Math.floorMod(key.hashCode(), SECTIONS);
  }

  /**
   * Returns whether a key is listed. Keys with service tags and metadata are hidden, because
   * serf-handler publishes them itself.
   */
  private static boolean isShown(String key) {
    return !key.startsWith(SharedMetadata.KEY_PREFIX);
  }

  private String pairName(ConfigIndex index, Key key) {
    String known = pairNames.get(key);
    try {
      return known != null ? known : PlainPair.name(LocalStore.of(index.store()), key).orElse("");
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return "";
    }
  }

  private Map<String, Section> sections(ConfigIndex index, boolean[] isChanged) {
    List<List<Row>> rows = new ArrayList<>();
    for (int i = 0; i < SECTIONS; i++) {
      rows.add(new ArrayList<>());
    }
    for (String product : new TreeSet<>(index.products())) {
      index
          .keys(product)
          .forEach((name, state) -> {
            Entry newest = !isChanged[section(name)] ? null : state.newest().orElse(null);
            if (newest != null && !newest.version().deleted() && isShown(name)) {
              Key key = new Key(product, name);
              String pairName = pairName(index, key);
              if (!pairName.isEmpty()) {
                pairNames.put(key, pairName);
              }
              rows.get(section(name))
                  .add(new Row(product, name, newest.version().number(), newest.time(), pairName));
            }
          });
    }
    for (int i = 0; i < SECTIONS; i++) {
      if (isChanged[i]) {
        sections.put("keys" + i, Section.of(rows.get(i), Row::json));
      }
    }
    return Map.copyOf(sections);
  }
}
