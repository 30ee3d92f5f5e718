package io.github.serfhandler.cluster.reachability;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.time.Duration;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/**
 * The question that {@link ConsumerReports} has the answers to. Immutable.
 *
 * <pre>{@code
 * {"first": ["shop/web"], "asker": "web1", "proof": 2500}
 * }</pre>
 *
 * @param first the services that come first in an answer
 * @param asker the node whose instances are proved first
 * @param proof how old connections may be, if the asker wants new ones
 */
public record DependencyQuery(Set<String> first, String asker, Optional<Duration> proof) {
  /** What a member can demand: at most one connection to an instance in a second. */
  private static final long MIN_MILLIS = 1000;

  private static final long MAX_MILLIS = Duration.ofDays(1).toMillis();

  public DependencyQuery {
    first = Set.copyOf(first);
  }

  /** Returns a question that causes no connection. */
  public static DependencyQuery about(Set<String> services) {
    return new DependencyQuery(services, "", Optional.empty());
  }

  public byte[] payload() {
    JsonObject.Builder json =
        JsonObject.builder()
            .put(
                "first",
                JsonArray.ofTexts(
                    ConsumerReports.fitting(new TreeSet<>(first), ConsumerReports.MAX_NAME_BYTES)));
    proof.ifPresent(age -> json.put("asker", asker).put("proof", age.toMillis()));
    return json.build().compact().getBytes(UTF_8);
  }

  /** Reads a payload; one that is none asks for nothing special, as a person's with serf query. */
  public static DependencyQuery parse(byte[] payload) {
    try {
      JsonValue json = JsonValue.parseMessage(payload);
      Set<String> first = new HashSet<>();
      json.required("first").asArray().forEach(name -> first.add(name.asText()));
      return new DependencyQuery(
          first,
          json.member("asker").map(JsonValue::asText).orElse(""),
          json.member("proof")
              .map(age -> Math.max(MIN_MILLIS, Math.min(MAX_MILLIS, age.asLong())))
              .map(Duration::ofMillis));
    } catch (JsonException e) {
      return about(Set.of());
    }
  }
}
