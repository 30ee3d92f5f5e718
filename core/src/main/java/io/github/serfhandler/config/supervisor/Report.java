package io.github.serfhandler.config.supervisor;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.config.VisibleFile;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * What {@code run} tells the agent about its program. Immutable.
 *
 * @param versions the {@link #number} of each key that it has read, by {@code PRODUCT/KEY}
 * @param reason why the program does not work with these yet, without configuration; empty if it
 *     does
 * @param isFailure whether that needs more than time
 */
record Report(String program, Map<String, Long> versions, String reason, boolean isFailure) {
  /** The directory of the reports, in {@link StateFile#FOLDER}. */
  static final String FOLDER = "run";

  static final int MAX_BYTES = 64 * 1024;

  /** Any user who may write a report can put anything into it. */
  Report {
    program = SafeText.shorten(SafeText.replace(program, ' '), 100);
    reason = SafeText.shorten(SafeText.replace(reason, ' '), 300);
  }

  /**
   * Returns the version in the file of a key; -1 if there is none. A hash could betray a secret.
   */
  static long number(VisibleFile file) {
    return file.update().map(update -> update.version().number()).orElse(-1L);
  }

  byte[] bytes() {
    JsonObject.Builder numbers = JsonObject.builder();
    versions.forEach(numbers::put);
    return JsonObject.builder()
        .put("program", program)
        .put("versions", numbers.build())
        .put("reason", reason)
        .put("failure", isFailure)
        .build()
        .line();
  }

  /** Reads a file from its start; empty if it has no whole report. */
  static Optional<Report> read(FileChannel file) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate((int) Math.min(file.size(), MAX_BYTES));
    file.read(bytes, 0);
    try {
      JsonValue json = JsonValue.parse(bytes.array());
      Map<String, Long> versions = new TreeMap<>();
      json.required("versions")
          .asObject()
          .members()
          .forEach((key, number) -> versions.put(key, number.asLong()));
      return Optional.of(
          new Report(
              json.required("program").asText(),
              versions,
              json.required("reason").asText(),
              json.required("failure").asBoolean()));
    } catch (JsonException e) {
      return Optional.empty();
    }
  }
}
