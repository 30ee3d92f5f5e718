package io.github.serfhandler.cluster.reachability;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.cluster.MessageSize;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/**
 * A Serf query that asks nodes which services they consume and reach. {@link ConsumerReports} holds
 * the responses. Immutable.
 *
 * <pre>{@code
 * {"first": ["shop/web"], "asker": "web1", "proof": 2500}
 * }</pre>
 *
 * @param first the services to list first in a response
 * @param asker the querying node, whose instances are checked first
 * @param proof the maximum age of connection results, if the querying node wants fresh reachability
 *     checks
 */
public record DependencyQuery(Set<String> first, String asker, Optional<Duration> proof) {
  /**
   * Lower bound for the requested maximum age, so that a member can trigger at most one connection
   * per instance per second.
   */
  private static final long MIN_MILLIS = 1000;

  private static final long MAX_MILLIS = Duration.ofDays(1).toMillis();

  public DependencyQuery {
    first = Set.copyOf(first);
  }

  /** Returns a query that triggers no reachability checks. */
  public static DependencyQuery about(Set<String> services) {
    return new DependencyQuery(services, "", Optional.empty());
  }

  public byte[] payload() {
    List<String> names =
        MessageSize.fitting(new TreeSet<>(first), JsonValue::of, ConsumerReports.MAX_NAME_BYTES);
    JsonObject.Builder json = JsonObject.builder().put("first", JsonArray.ofTexts(names));
    proof.ifPresent(age -> json.put("asker", asker).put("proof", age.toMillis()));
    return json.build().compact().getBytes(UTF_8);
  }

  /**
   * Parses a payload. An invalid payload, such as that of a manual {@code serf query}, yields the
   * default query.
   */
  public static DependencyQuery parse(byte[] payload) {
    try {
      JsonValue json = JsonValue.parseMessage(payload);
      return new DependencyQuery(
          Set.copyOf(Json.texts(json.required("first"))),
          Json.text(json, "asker"),
          json.member("proof")
              .map(age -> Math.max(MIN_MILLIS, Math.min(MAX_MILLIS, age.asLong())))
              .map(Duration::ofMillis));
    } catch (JsonException e) {
      return about(Set.of());
    }
  }
}
