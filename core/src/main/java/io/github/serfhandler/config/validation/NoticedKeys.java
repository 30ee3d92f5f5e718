package io.github.serfhandler.config.validation;

import io.github.serfhandler.config.ConfigStore.Drift;
import io.github.serfhandler.config.ConfigStore.KeyState;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The contents of the keys for which the commands of rules have run or are pending. With them, the
 * next daemon finds the changes that were stored during a restart or just before a crash.
 * Thread-safe.
 */
final class NoticedKeys {
  private static final int HASH_LENGTH = 12;

  private final List<KeyPattern> patterns;

  /** The patterns of the saved keys. A new rule does not run for the existing keys. */
  private final List<String> savedPatterns;

  /** A hash of each key that matches a pattern, by product and name. */
  private final Map<String, Map<String, String>> products = new ConcurrentHashMap<>();

  NoticedKeys(List<KeyPattern> patterns, StateFile file) {
    this.patterns = patterns;
    this.savedPatterns = patterns.isEmpty() ? List.of() : file.read(List.of(), this::restore);
  }

  private List<String> restore(JsonValue saved) {
    saved
        .required("products")
        .asObject()
        .members()
        .forEach((product, keys) -> {
          Map<String, String> hashes = new ConcurrentHashMap<>();
          keys.asObject().members().forEach((name, hash) -> hashes.put(name, hash.asText()));
          products.put(product, hashes);
        });
    return Json.texts(saved.required("patterns"));
  }

  /** Records a change, unless its product has never been {@link #found}. */
  void notice(Key key, Version version) {
    Map<String, String> hashes = products.get(key.product());
    if (hashes != null && patterns.stream().anyMatch(pattern -> pattern.matches(key))) {
      hashes.put(key.name(), hash(version));
    }
  }

  /** Returns the versions that differ from those that were noticed; none for a new product. */
  Map<Key, Version> missed(String product, Map<String, KeyState> keys) {
    Map<Key, Version> missed = new LinkedHashMap<>();
    Map<String, String> hashes = products.get(product);
    List<KeyPattern> known =
        patterns.stream().filter(one -> savedPatterns.contains(one.toString())).toList();
    keys.forEach((name, state) -> {
      Key key = new Key(product, name);
      if (hashes != null && known.stream().anyMatch(pattern -> pattern.matches(key))) {
        written(state)
            .filter(version -> !hash(version).equals(hashes.getOrDefault(name, "")))
            .ifPresent(version -> missed.put(key, version));
      }
    });
    return missed;
  }

  /** Records all keys of a product. */
  void found(String product, Map<String, KeyState> keys) {
    products
        .computeIfAbsent(product, any -> new ConcurrentHashMap<>())
        .keySet()
        .retainAll(keys.keySet());
    keys.forEach(
        (name, state) -> written(state).ifPresent(one -> notice(new Key(product, name), one)));
  }

  private static Optional<Version> written(KeyState state) {
    return state.shown().filter(any -> !state.drift().equals(Optional.of(Drift.BEHIND)));
  }

  private static String hash(Version version) {
    return version.deleted() ? "" : version.sha256().substring(0, HASH_LENGTH);
  }

  String text() {
    return JsonObject.builder()
            .put("patterns", JsonArray.ofTexts(patterns.stream().map(Object::toString).toList()))
            .put("products", Json.toObject(products, keys -> Json.toObject(keys, JsonValue::of)))
            .build()
            .compact()
        + "\n";
  }
}
