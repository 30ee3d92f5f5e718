package io.github.serfhandler.source.watch;

import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.source.Checkout;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The state of a followed store. Immutable.
 *
 * @param name the store, as {@code etcd http://127.0.0.1:2379}
 * @param state {@code starting}, {@code following}, or {@link Sources#FAILING} with the reason
 * @param lastSuccess when the store was last read, in milliseconds since 1970: now, while it
 *     reports its changes; 0 if it never was
 * @param leftOut the first keys that are not published, with the reason, and the number of others
 * @param keys how many keys it has
 * @param revision its revision; 0 if it has none
 * @param checkout what it is to git; empty if it is no checkout
 * @param counters what happened since the start, by the names in the status file
 */
public record SourceStatus(
    String name,
    String state,
    long lastSuccess,
    List<String> leftOut,
    int keys,
    long revision,
    Optional<Checkout> checkout,
    Map<String, Long> counters) {
  /** Copies list and map. */
  public SourceStatus {
    leftOut = List.copyOf(leftOut);
    counters = Map.copyOf(counters);
  }

  /** Returns why it cannot be read; empty if it can, or was not read yet. */
  public String failure() {
    return state.startsWith(Sources.FAILING) ? state.substring(Sources.FAILING.length()) : "";
  }

  /** Returns the entry of the status file. */
  JsonObject json() {
    JsonObject.Builder status =
        JsonObject.builder()
            .put("source", name)
            .put("state", state)
            .put("problems", JsonArray.ofTexts(leftOut))
            .put("keys", keys)
            .put("revision", revision);
    counters.forEach(status::put);
    return status.build();
  }
}
