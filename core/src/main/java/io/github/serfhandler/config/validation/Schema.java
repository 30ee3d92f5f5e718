package io.github.serfhandler.config.validation;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonBool;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.json.JsonValue;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A JSON Schema from a file, of draft 2020-12 unless its {@code $schema} names an older one.
 * Thread-safe.
 *
 * <p>The library that validates is loaded for the first content: most processes that Serf starts
 * never need it. A {@code $ref} must point into the file; nothing is fetched. {@code format} is not
 * checked.
 */
public final class Schema {
  /** The maximum size of a file, in bytes. */
  public static final int MAX_BYTES = 256 * 1024;

  private static final String OFFICIAL = "https://json-schema.org/draft/";

  private final Path file;
  private final JsonValue value;

  /** Why the file has no usable schema; null if it has one. */
  private final @Nullable SchemaException problem;

  private @Nullable SchemaValidator validator;

  private Schema(Path file, JsonValue value, @Nullable SchemaException problem) {
    this.file = file;
    this.value = value;
    this.problem = problem;
  }

  /** Returns a schema that accepts nothing, in place of one that cannot be read. */
  public static Schema unusable(Path file, String problem) {
    return new Schema(file, JsonObject.EMPTY, new SchemaException(file, problem, null));
  }

  /**
   * Reads the text of a schema.
   *
   * @param file the file of the text, for messages
   * @throws SchemaException if the text is not JSON, or refers to other files
   */
  public static Schema parse(Path file, String text) {
    JsonValue value;
    try {
      value = JsonValue.parseWritten(text);
    } catch (JsonException e) {
      throw new SchemaException(
          file, "not JSON: " + e.getMessage() + "; correct the schema file", e);
    }
    if (!(value instanceof JsonObject) && !(value instanceof JsonBool)) {
      String problem =
          value.kind() + " instead of an object; write a schema such as {\"type\":\"object\"}";
      throw new SchemaException(file, problem, null);
    }
    if (!text.contains("\"$id\"")) {
      // Skipped if there is an $id, because a reference may then point to another part of the same
      // file.
      rejectReferences(file, value);
    }
    return new Schema(file, value, /* problem= */ null);
  }

  // No lambdas here: the first one costs milliseconds in a process that Serf starts for an event.
  private static void rejectReferences(Path file, JsonValue value) {
    if (value instanceof JsonArray array) {
      for (JsonValue element : array) {
        rejectReferences(file, element);
      }
    } else if (value instanceof JsonObject object) {
      for (Map.Entry<String, JsonValue> member : object.members().entrySet()) {
        String keyword = member.getKey();
        if (!(member.getValue() instanceof JsonText text)) {
          if (!keyword.equals("const") && !keyword.equals("enum")) {
            rejectReferences(file, member.getValue());
          }
        } else if ((keyword.equals("$ref") || keyword.equals("$dynamicRef"))
            && !text.asText().startsWith("#")
            && !text.asText().startsWith(OFFICIAL)) {
          throw new SchemaException(
              file,
              keyword
                  + " refers to "
                  + SafeText.quote(text.asText())
                  + ", which is not in this file and is never fetched; copy it into $defs and write"
                  + " #/$defs/NAME",
              null);
        }
      }
    }
  }

  /** Returns the problem of an {@link #unusable} schema; empty for any other schema. */
  public Optional<String> problem() {
    return problem == null ? Optional.empty() : Optional.of(String.valueOf(problem.getMessage()));
  }

  public Path file() {
    return file;
  }

  /**
   * Loads the library and compiles the schema now rather than on the first validation.
   *
   * @throws SchemaException if the file is not a valid schema
   */
  public void prepare() {
    SchemaValidator unused = validator();
  }

  /**
   * Returns why a content is invalid; empty if it is valid. The result is one line of at most 200
   * characters with up to three locations and what the schema requires there, such as {@code /port
   * must be a number, not a text; / needs host}. It contains no values.
   *
   * @param forAuthor whether to show field names from the content that do not appear in the schema
   * @throws SchemaException if the file is not a valid schema
   * @throws InterruptedException if the thread was interrupted
   */
  public Optional<String> violation(JsonObject content, boolean forAuthor)
      throws InterruptedException {
    return validator().violation(content, forAuthor);
  }

  private synchronized SchemaValidator validator() {
    if (problem != null) {
      throw new SchemaException(problem);
    }
    SchemaValidator compiled = validator;
    if (compiled == null) {
      compiled = SchemaValidator.compile(file, value);
      validator = compiled;
    }
    return compiled;
  }

  @Override
  public String toString() {
    return file.toString();
  }
}
