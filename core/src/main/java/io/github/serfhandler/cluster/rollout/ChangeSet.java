package io.github.serfhandler.cluster.rollout;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * What goes from node to node in one rollout: new values for one or more keys of a product.
 * Immutable.
 *
 * <p>A message is about one version of one key, so a set {@link #asUpdate travels as one update}. A
 * set of one is its update. A larger one is a version of a key of its own, whose content has the
 * values by the names of the keys: {@code {"db": {"port": 5433}, "web": {}}}. That is never
 * published; the keys are, all with its number.
 *
 * @param updates of different keys
 */
record ChangeSet(List<Update> updates) {
  /** Any member can send a set, and a node remembers something about each key. */
  static final int MAX_KEYS = 500;

  /** The key for several ones in a message, which earlier versions reject, as it is not legal. */
  private static final String WIRE_NAME = "+";

  /** The same in files. */
  private static final String NAME = "keys.that.change.together";

  ChangeSet {
    updates = List.copyOf(updates);
  }

  /** Returns whether a key stands for several ones. */
  static boolean isSeveral(Key key) {
    return key.name().equals(NAME);
  }

  /** Returns the name of a key in a message. */
  static String wireName(Key key) {
    return isSeveral(key) ? WIRE_NAME : key.name();
  }

  /** Returns the key that a message names. */
  static Key key(String product, String wireName) {
    return new Key(product, wireName.equals(WIRE_NAME) ? NAME : wireName);
  }

  /**
   * Returns the update that stands for this set, which must not be empty.
   *
   * @throws RejectedException if the values are too long together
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
   * Returns the set that an update of the key for several ones stands for.
   *
   * @throws RejectedException if it is not valid
   */
  static ChangeSet ofSeveral(Update update) {
    JsonObject content = update.content().orElseThrow();
    if (content.size() > MAX_KEYS) {
      throw new RejectedException("more than " + MAX_KEYS + " keys together");
    }
    List<Update> parts = new ArrayList<>();
    for (Map.Entry<String, JsonValue> value : content.members().entrySet()) {
      if (!(value.getValue() instanceof JsonObject part)) {
        throw new RejectedException("a value is no object");
      }
      Key key = new Key(update.key().product(), value.getKey());
      parts.add(Update.of(key, update.version().number(), part));
    }
    return new ChangeSet(parts);
  }
}
