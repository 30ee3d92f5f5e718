package io.github.serfhandler.app.commands.consul;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.util.Names;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * The results of one run, which determine its output and exit status. Confined to one thread.
 *
 * <p>In a step, a line that begins with {@code $} is a command that root can run as it is printed.
 */
final class Findings {
  private static final int MAX_NAMES = 10;

  /** The kinds of finding, in the order of the output. */
  enum Kind {
    OK("Needs no step"),
    CHANGED("Changes"),
    STEP("Advice"),
    REQUIRED("Needs a step, or clients will fail"),
    UNKNOWN("Unknown"),
    DIFFERS("Differs"),
    BLOCKS("Cannot move");

    private final String heading;

    Kind(String heading) {
      this.heading = heading;
    }
  }

  /** Work that reads from an agent. */
  interface Inspection {
    void run() throws IOException, InterruptedException;
  }

  private record Finding(Kind kind, String topic, String message, String step) {
    JsonObject json() {
      return JsonObject.builder()
          .put("kind", (kind == Kind.REQUIRED ? Kind.STEP : kind).name().toLowerCase(Locale.ROOT))
          .put("required", kind.compareTo(Kind.REQUIRED) >= 0)
          .put("topic", topic)
          .put("message", message)
          .put("step", step)
          .build();
    }
  }

  private final List<Finding> all = new ArrayList<>();
  private final Kind firstFailure;
  private final List<String> accepted;

  /**
   * Creates an empty result.
   *
   * @param firstFailure the mildest kind of finding that fails the command
   * @param accepted the topics whose required steps and differences count only as advice
   */
  Findings(Kind firstFailure, List<String> accepted) {
    this.firstFailure = firstFailure;
    this.accepted = accepted;
  }

  void ok(String topic, String message) {
    all.add(new Finding(Kind.OK, topic, message, ""));
  }

  void changed(String topic, String message) {
    all.add(new Finding(Kind.CHANGED, topic, message, ""));
  }

  void step(String topic, String message, String step) {
    all.add(new Finding(Kind.STEP, topic, message, step));
  }

  void step(boolean isRequired, String topic, String message, String step) {
    Kind kind = isRequired && !accepted.contains(topic) ? Kind.REQUIRED : Kind.STEP;
    all.add(new Finding(kind, topic, message, step));
  }

  void required(String topic, String message, String step) {
    step(true, topic, message, step);
  }

  void unknown(String topic, String message, String step) {
    all.add(new Finding(Kind.UNKNOWN, topic, message, step));
  }

  void differs(String topic, String message) {
    all.add(new Finding(accepted.contains(topic) ? Kind.STEP : Kind.DIFFERS, topic, message, ""));
  }

  void blocks(String topic, String message, String step) {
    all.add(new Finding(Kind.BLOCKS, topic, message, step));
  }

  /** Runs an inspection, and lists its topics as unknown if it fails. */
  void inspect(Inspection inspection, String... topics) throws InterruptedException {
    try {
      inspection.run();
    } catch (IOException e) {
      Stream.of(topics).forEach(topic -> unknown(topic, FailedException.describe(e), ""));
    }
  }

  /** Joins the first names of a list that may be long. */
  static String names(Collection<String> names) {
    return Names.of(names, ", ", MAX_NAMES);
  }

  boolean isOk() {
    return all.stream().allMatch(one -> one.kind.compareTo(firstFailure) < 0);
  }

  JsonObject json() {
    return JsonObject.builder()
        .put("ok", isOk())
        .put("findings", Json.toArray(all, Finding::json))
        .build();
  }

  void print(Consumer<String> out) {
    for (Kind kind : Kind.values()) {
      List<Finding> section = all.stream().filter(one -> one.kind == kind).toList();
      if (!section.isEmpty()) {
        out.accept(kind.heading + ":");
        for (Finding one : section) {
          out.accept("  " + one.topic + ": " + one.message);
          one.step.lines().forEach(line -> out.accept("      " + line));
        }
        out.accept("");
      }
    }
  }
}
