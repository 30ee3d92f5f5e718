package io.github.serfhandler.source.watch;

import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.source.Checkout;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The status of a watched source. Immutable.
 *
 * @param name the name of the source, such as {@code etcd http://127.0.0.1:2379}
 * @param state {@code starting}, {@code following}, or {@link Sources#FAILING} with the reason
 * @param lastSuccess when the source was last read, in milliseconds since 1970; the current time
 *     while a watch is active, and 0 if it was never read
 * @param leftOut the first keys that are not published, with their reasons, and the number of
 *     further ones
 * @param keys the number of keys in the source
 * @param revision the revision of the source; 0 if it has none
 * @param checkout the state of the git checkout; empty if the source is not a checkout
 * @param counters event counts since startup, by their names in the status file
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
  public SourceStatus {
    leftOut = List.copyOf(leftOut);
    counters = Map.copyOf(counters);
  }

  /** Returns why the source cannot be read; empty if it can be, or has not been read yet. */
  public String failure() {
    return state.startsWith(Sources.FAILING) ? state.substring(Sources.FAILING.length()) : "";
  }

  /** Returns the entry for this source in the status file. */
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
