package io.github.serfhandler.rollout;

import io.github.serfhandler.config.ConfigStore;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * New values for one or more keys of a product that are deployed in a single rolling update.
 * Immutable.
 *
 * <p>A message refers to one version of one key, so a set is {@link #asUpdate sent as one update}.
 * A set with one key is sent as that key's update. A larger set is sent as a version of a synthetic
 * key whose content maps key names to values: {@code {"db": {"port": 5433}, "web": {}}}. The
 * synthetic key is never published. The individual keys are, each with the version number of the
 * set.
 *
 * @param updates the updates, each for a different key
 */
record ChangeSet(List<Update> updates) {
  /**
   * Maximum number of keys in a set. Any member can send a set, and a node keeps state for each
   * key.
   */
  static final int MAX_KEYS = 500;

  /**
   * The name of the synthetic key in messages. It is not a legal name, so earlier releases reject
   * it.
   */
  private static final String WIRE_NAME = "+";

  /** The name of the synthetic key in files. */
  private static final String NAME = ConfigStore.CHANGE_SET;

  ChangeSet {
    updates = List.copyOf(updates);
  }

  /** Returns whether a key is the synthetic key of a multi-key set. */
  static boolean isMultiKey(Key key) {
    return key.name().equals(NAME);
  }

  /** Returns the name of a key in a message. */
  static String wireName(Key key) {
    return isMultiKey(key) ? WIRE_NAME : key.name();
  }

  /** Returns the key that a message names. */
  static Key key(String product, String wireName) {
    return new Key(product, wireName.equals(WIRE_NAME) ? NAME : wireName);
  }

  /**
   * Returns the single update that represents this set. The set must not be empty.
   *
   * @throws RejectedException if the combined values are too long
   */
  Update asUpdate(long number) {
    if (updates.size() == 1) {
      return updates.get(0).withNumber(number);
    }
    JsonObject.Builder values = JsonObject.builder();
    updates.forEach(update -> values.put(update.key().name(), update.content().orElseThrow()));
    return Update.of(new Key(updates.get(0).key().product(), NAME), number, values.build());
  }

  /**
   * Returns the set that an update represents.
   *
   * @throws RejectedException if the update is invalid
   */
  static ChangeSet of(Update update) {
    if (!isMultiKey(update.key()) || update.isDeletion()) {
      return new ChangeSet(List.of(update));
    }
    JsonObject content = update.content().orElseThrow();
    if (content.size() > MAX_KEYS) {
      throw new RejectedException("more than " + MAX_KEYS + " keys in one update");
    }
    List<Update> parts = new ArrayList<>();
    for (Map.Entry<String, JsonValue> value : content.members().entrySet()) {
      if (!(value.getValue() instanceof JsonObject part)) {
        throw new RejectedException("a value is not a JSON object");
      }
      Key key = new Key(update.key().product(), value.getKey());
      parts.add(Update.of(key, update.version().number(), part));
    }
    return new ChangeSet(parts);
  }
}
