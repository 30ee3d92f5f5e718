package io.github.serfhandler.docker;

import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.util.Addresses;
import java.time.DateTimeException;
import java.time.Instant;
import java.util.Optional;

/**
 * An event of a container. Immutable.
 *
 * @param number the signal of {@link Kind#SIGNALLED}, or the exit status of {@link Kind#ENDED}; -1
 *     if it is unknown
 * @param time when the event happened, in epoch nanoseconds; 0 if that is unknown
 */
record ContainerEvent(Kind kind, String id, int number, long time) {
  enum Kind {
    SIGNALLED,
    ENDED,
    /** Any other event after which the container has to be inspected again. */
    CHANGED,
    IRRELEVANT
  }

  /** Returns whether the event is known to precede a start, so that it concerns an earlier run. */
  boolean precedes(String startedAt) {
    try {
      return time > 0 && Instant.EPOCH.plusNanos(time).isBefore(Instant.parse(startedAt));
    } catch (DateTimeException e) {
      return false;
    }
  }

  /** Parses an event of Docker or Podman; empty if it is malformed. */
  static Optional<ContainerEvent> parse(byte[] line) {
    try {
      JsonValue json = JsonValue.parse(line);
      long time = Fields.find(json, "timeNano").map(JsonValue::asLong).orElse(0L);
      if (Fields.text(json, "Type").equals("network")) {
        // Connecting or disconnecting a container can change its published ports.
        String id = Fields.text(json, "Actor", "Attributes", "container");
        return Optional.of(
            new ContainerEvent(id.isEmpty() ? Kind.IRRELEVANT : Kind.CHANGED, id, -1, time));
      }
      // Docker appends details, as in "health_status: healthy".
      Kind kind =
          switch (Fields.text(json, "Action").split(":", 2)[0]) {
            case "start" -> Kind.CHANGED;
            case "kill" -> Kind.SIGNALLED;
            case "die", "died" -> Kind.ENDED;
            case "health_status", "pause", "unpause", "rename", "stop", "destroy", "remove" ->
                Kind.CHANGED;
            default -> Kind.IRRELEVANT;
          };
      String attribute = kind == Kind.SIGNALLED ? "signal" : "exitCode";
      int number = Addresses.number(Fields.text(json, "Actor", "Attributes", attribute));
      return Optional.of(new ContainerEvent(kind, Fields.text(json, "Actor", "ID"), number, time));
    } catch (JsonException e) {
      return Optional.empty();
    }
  }
}
