package io.github.serfhandler.rollout;

import io.github.serfhandler.config.ConfigStore;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.json.JsonNull;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * The changes of one or more keys of a product that are deployed in a single rolling update.
 * Immutable.
 *
 * <p>A message refers to one version of one key, so a set is {@link #asUpdate sent as one update}.
 * A set with one value is sent as that key's update. Any other set is sent as a version of a
 * synthetic key whose content maps key names to values, or to null for a deletion: {@code {"db":
 * {"port": 5433}, "web": null}}. The synthetic key is never published. The individual keys are,
 * each with the version number of the set.
 *
 * <p>Earlier releases reject a set with a deletion or with more than 500 keys.
 *
 * @param updates the updates, each for a different key
 */
public record CombinedUpdate(List<Update> updates) {
  /**
   * Maximum number of keys in a set. Any member can send a set, and a node keeps state for each
   * key.
   */
  public static final int MAX_KEYS = 10_000;

  /** Maximum total {@link #size} of a set, which leaves room for the version number. */
  public static final int MAX_BYTES = Update.MAX_FILE_BYTES - 100;

  /**
   * The name of the synthetic key in messages. It is not a legal name, so earlier releases reject
   * it.
   */
  private static final String WIRE_NAME = "+";

  /** The name of the synthetic key in files. */
  private static final String NAME = ConfigStore.CHANGE_SET;

  public CombinedUpdate {
    updates = List.copyOf(updates);
  }

  /** Returns whether a key is the synthetic key of a multi-key set. */
  public static boolean isMultiKey(Key key) {
    return key.name().equals(NAME);
  }

  /** Returns the number of bytes that an update takes in a set. */
  public static int size(Update update) {
    return update.key().name().length() + "\"\":,".length() + value(update).canonical().length;
  }

  private static JsonValue value(Update update) {
    return update.content().isPresent() ? update.content().get() : JsonNull.NULL;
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
  public Update asUpdate(long number) {
    if (updates.size() == 1 && !updates.get(0).isDeletion()) {
      return updates.get(0).withNumber(number);
    }
    JsonObject.Builder values = JsonObject.builder();
    updates.forEach(update -> values.put(update.key().name(), value(update)));
    return Update.of(new Key(updates.get(0).key().product(), NAME), number, values.build());
  }

  /**
   * Returns the set that an update represents.
   *
   * @throws RejectedException if the update is invalid
   */
  static CombinedUpdate of(Update update) {
    if (!isMultiKey(update.key()) || update.isDeletion()) {
      return new CombinedUpdate(List.of(update));
    }
    JsonObject content = update.content().orElseThrow();
    if (content.size() > MAX_KEYS) {
      throw new RejectedException("more than " + MAX_KEYS + " keys in one update");
    }
    List<Update> parts = new ArrayList<>();
    for (Map.Entry<String, JsonValue> value : content.members().entrySet()) {
      Key key = new Key(update.key().product(), value.getKey());
      if (value.getValue() instanceof JsonObject part) {
        parts.add(Update.of(key, update.version().number(), part));
      } else if (value.getValue().isNull()) {
        parts.add(Update.ofDeletion(key, update.version().number()));
      } else {
        throw new RejectedException("a value is not a JSON object");
      }
    }
    return new CombinedUpdate(parts);
  }
}
