package io.github.serfhandler.discovery;

import io.github.serfhandler.catalog.Reachability;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.util.Addresses;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Passes the daemon's {@link Reachability} to commands and to the next daemon. The file exists only
 * while an instance is unreachable, failing or ejected, and expires a minute or two after the
 * daemon has stopped. Not thread-safe.
 */
public final class ReachabilityFile {
  private static final Duration MAX_AGE = Duration.ofMinutes(2);

  private final StateFile file;
  private final Clock clock;

  /** The results and the minute of the last write. */
  private List<?> written = List.of();

  public ReachabilityFile(FileStore store, Path confDir, Clock clock) {
    System.Logger log = System.getLogger(ReachabilityFile.class.getPackageName());
    this.file = new StateFile(store, confDir, "reachability.json", log);
    this.clock = clock;
  }

  /** Returns the saved results, or none if they have expired. */
  public Reachability read() {
    return file.read(Reachability.NONE, this::parse);
  }

  private Reachability parse(JsonValue json) {
    Instant time = Instant.parse(json.required("time").asText());
    Map<String, Set<InetSocketAddress>> ejected =
        Json.toMap(Json.object(json, "ejected"), ReachabilityFile::endpoints);
    return Duration.between(time, clock.instant()).abs().compareTo(MAX_AGE) > 0
        ? Reachability.NONE
        : new Reachability(
            endpoints(json.required("reachable")),
            endpoints(json.required("unreachable")),
            endpoints(Json.array(json, "failing")),
            ejected);
  }

  private static Set<InetSocketAddress> endpoints(JsonValue list) {
    Set<InetSocketAddress> all = new HashSet<>();
    for (JsonValue one : list.asArray()) {
      InetAddress addr = Addresses.parse(one.required("addr").asText());
      if (addr == null) {
        throw new IllegalArgumentException("an entry has no valid address");
      }
      all.add(new InetSocketAddress(addr, (int) one.required("port").asLong()));
    }
    return all;
  }

  /** Saves the results if they have changed or would soon expire. */
  public void write(Reachability results) {
    Instant minute = clock.instant().truncatedTo(ChronoUnit.MINUTES);
    if (!results.isUneventful()) {
      Reactions.dueIn(Duration.between(clock.instant(), minute.plusSeconds(60)).toNanos());
    }
    List<?> next =
        List.of(
            results.reachable(),
            results.unreachable(),
            results.failing(),
            results.ejected(),
            minute);
    if (next.equals(written) && file.isWritten()) {
      return;
    }
    written = next;
    if (results.isUneventful()) {
      file.remove();
    } else {
      file.writeStatus(
          JsonObject.builder()
              .put("time", minute.toString())
              .put("reachable", json(results.reachable()))
              .put("unreachable", json(results.unreachable()))
              .put("failing", json(results.failing()))
              .put("ejected", Json.toObject(results.ejected(), ReachabilityFile::json)));
    }
  }

  private static JsonArray json(Set<InetSocketAddress> endpoints) {
    List<JsonValue> all = new ArrayList<>();
    for (InetSocketAddress one : endpoints) {
      String addr = Addresses.text(one.getAddress());
      all.add(JsonObject.builder().put("addr", addr).put("port", one.getPort()).build());
    }
    return JsonArray.of(all);
  }
}
