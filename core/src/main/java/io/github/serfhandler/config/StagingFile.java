package io.github.serfhandler.config;

import io.github.serfhandler.config.StagedVersion.Baseline;
import io.github.serfhandler.files.Checksum;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.Optional;
import java.util.Set;

/**
 * The file {@code KEY.turn}, which holds a staged version with its content, or a rolled-back
 * version. Immutable.
 *
 * @param content the content; empty for a deletion, and after a rollback
 * @param isDeletion whether the key is deleted. The version in {@code staged} is then a stand-in.
 *     Earlier releases take such a file for one that was rolled back
 */
record StagingFile(StagedVersion staged, Optional<JsonObject> content, boolean isDeletion) {
  private static final long FORMAT = 1;
  private static final int MAX_BYTES = Update.MAX_FILE_BYTES + 512 * 1024;

  /**
   * Maximum number of pre-existing failures to save. A node has only a few services, each with a
   * few checks.
   */
  private static final int MAX_BROKEN = 200;

  /** Reads the file; empty if it does not exist or is invalid. */
  static Optional<StagingFile> read(FileStore store, Path file) {
    if (!Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)) {
      return Optional.empty();
    }
    // If the file is damaged, the key's value file counts as edited.
    return store
        .read(file, MAX_BYTES)
        .flatMap(bytes -> StateFile.parse(store, file, bytes, json -> parse(json.asObject())))
        .orElse(Optional.empty());
  }

  private static Optional<StagingFile> parse(JsonObject object) {
    if (object.required("format").asLong() != FORMAT) {
      return Optional.empty();
    }
    Version version =
        new Version(object.required("version").asLong(), false, object.required("sha256").asText());
    Optional<JsonObject> content = object.member("content").map(JsonValue::asObject);
    if (content.isPresent() && !content.get().sha256().equals(version.sha256())) {
      return Optional.empty();
    }
    boolean isDeletion = Json.isTrue(object, "deleted");
    StagedVersion staged =
        new StagedVersion(
            version,
            content.isPresent() || isDeletion
                ? Math.toIntExact(object.required("turn").asLong())
                : 0,
            object.required("position").asText(),
            object.required("from").asText(),
            Json.text(object, "fault"),
            new Baseline(
                Set.copyOf(Json.texts(Json.array(object, "broken"))),
                Json.toMap(
                    Json.object(object, "instances"), count -> Math.toIntExact(count.asLong())),
                Set.copyOf(Json.texts(Json.array(object, "stopped")))));
    return Optional.of(new StagingFile(staged, content, isDeletion));
  }

  byte[] bytes() {
    JsonObject.Builder object =
        JsonObject.builder()
            .put("format", FORMAT)
            .put("version", staged.version().number())
            .put("sha256", staged.version().sha256())
            .put("turn", staged.batch())
            .put("position", staged.position())
            .put("from", staged.from());
    if (!staged.fault().isEmpty()) {
      object.put("fault", staged.fault());
    }
    Baseline baseline = staged.baseline();
    if (!baseline.broken().isEmpty()) {
      object.put(
          "broken",
          JsonArray.ofTexts(baseline.broken().stream().sorted().limit(MAX_BROKEN).toList()));
    }
    if (!baseline.instances().isEmpty()) {
      object.put("instances", Json.toObject(baseline.instances(), JsonValue::of));
    }
    if (!baseline.stopped().isEmpty()) {
      object.put("stopped", JsonArray.ofTexts(baseline.stopped().stream().sorted().toList()));
    }
    if (isDeletion) {
      object.put("deleted", true);
    }
    content.ifPresent(value -> object.put("content", value));
    return Checksum.add(object.build().compact() + "\n").getBytes(StandardCharsets.UTF_8);
  }

  /** Returns the file as it is after a rollback. */
  StagingFile rolledBack(String fault) {
    return new StagingFile(staged.returned(fault), Optional.empty(), isDeletion);
  }

  /** Returns the version that applications get while it is staged. */
  Version shown() {
    return isDeletion ? Version.ofDeletion(staged.version().number()) : staged.version();
  }
}
