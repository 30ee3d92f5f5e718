package io.github.serfhandler.run;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.config.VisibleFile;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.util.Map;
import java.util.Optional;

/**
 * The status of a supervised program, which the {@code run} command reports to the daemon.
 * Immutable.
 *
 * @param versions the {@link #number} of each key that was read, by {@code PRODUCT/KEY}
 * @param reason why the program is not yet running with these versions, without configuration
 *     values; empty if it is
 * @param isFailure whether the reason is a failure rather than a delay
 * @param isOom whether {@code run} has recently run out of memory
 */
record Report(
    String program, Map<String, Long> versions, String reason, boolean isFailure, boolean isOom) {
  /** The directory of the reports, in {@link io.github.serfhandler.files.StateFile#FOLDER}. */
  static final String FOLDER = "run";

  static final int MAX_BYTES = 64 * 1024;

  /** Sanitizes the texts, since any user who may write a report controls its content. */
  Report {
    program = SafeText.shorten(SafeText.replace(program, ' '), 100);
    reason = SafeText.shorten(SafeText.replace(reason, ' '), 300);
  }

  /**
   * Returns the version number in a key's file; -1 if there is none. Reports use the number because
   * a hash could leak a secret.
   */
  static long number(VisibleFile file) {
    return file.update().map(update -> update.version().number()).orElse(-1L);
  }

  byte[] bytes() {
    return JsonObject.builder()
        .put("program", program)
        .put("versions", Json.toObject(versions, JsonValue::of))
        .put("reason", reason)
        .put("failure", isFailure)
        .put("out_of_memory", isOom)
        .build()
        .line();
  }

  /** Reads a report from the start of a file; empty if the file has no complete report. */
  static Optional<Report> read(FileChannel file) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate((int) Math.min(file.size(), MAX_BYTES));
    file.read(bytes, 0);
    try {
      JsonValue json = JsonValue.parse(bytes.array());
      return Optional.of(
          new Report(
              json.required("program").asText(),
              Json.toMap(json.required("versions"), JsonValue::asLong),
              json.required("reason").asText(),
              json.required("failure").asBoolean(),
              Json.isTrue(json, "out_of_memory")));
    } catch (JsonException e) {
      return Optional.empty();
    }
  }
}
