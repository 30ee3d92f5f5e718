package io.github.serfhandler.config.validation;

import dev.harrel.jsonschema.Error;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.json.JsonValue;
import java.net.URI;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Formats JSON Schema validation errors as one line that says what is wrong and what the schema
 * requires: {@code /rate must be a number, not a string}. Immutable.
 */
final class SchemaErrors {
  private static final int MAX_ERRORS = 3;
  private static final int MAX_LENGTH = 200;
  private static final int MAX_WANTED = 80;

  /** Keywords whose errors only repeat that a subschema failed. */
  private static final Set<String> SUMMARIES =
      Set.of(
          "allOf",
          "anyOf",
          "oneOf",
          "if",
          "then",
          "else",
          "$ref",
          "$dynamicRef",
          "properties",
          "items",
          "prefixItems",
          "patternProperties",
          "dependentSchemas",
          "propertyNames");

  /** Maps JSON Schema type names to the descriptions that {@link JsonValue#kind} uses. */
  private static final Map<String, String> TYPES =
      Map.of(
          "string", "a string",
          "number", "a number",
          "integer", "an integer",
          "boolean", "true or false",
          "array", "an array",
          "object", "an object");

  /** The schema that documents must match; null if the validated document is itself a schema. */
  private final @Nullable JsonValue schema;

  /** The field names that may appear in messages; null if all may. */
  private final @Nullable Set<String> names;

  /** The URI under which the library registered the schema. */
  private final String uri;

  private SchemaErrors(@Nullable JsonValue schema, @Nullable Set<String> names, String uri) {
    this.schema = schema;
    this.names = names;
    this.uri = uri;
  }

  /** Returns a formatter for errors found in a schema itself. */
  static SchemaErrors ofSchemas() {
    return new SchemaErrors(null, null, "");
  }

  /**
   * Returns a formatter that reveals only field names that occur in the schema, as names or
   * strings. Other field names in a document may be secret.
   */
  static SchemaErrors redacting(JsonValue schema, URI uri) {
    Set<String> names = new HashSet<>();
    collectNames(schema, names);
    return new SchemaErrors(schema, names, uri.toString());
  }

  /** Returns a formatter that reveals all field names, for the author of the document. */
  SchemaErrors forAuthor() {
    return new SchemaErrors(schema, null, uri);
  }

  private static void collectNames(JsonValue schema, Set<String> names) {
    if (schema instanceof JsonArray array) {
      array.forEach(element -> collectNames(element, names));
    } else if (schema instanceof JsonObject object) {
      names.addAll(object.members().keySet());
      object.members().values().forEach(value -> collectNames(value, names));
    } else if (schema instanceof JsonText text) {
      names.add(text.asText());
    }
  }

  /**
   * Returns the names of the missing fields for a {@code required} or {@code dependentRequired}
   * error, and an empty string for other keywords. These names come from the schema.
   */
  static String missingNames(String key, Object... arguments) {
    boolean required = key.startsWith("required") || key.startsWith("dependentRequired");
    return required && arguments.length > 0 && arguments[0] instanceof Collection<?> missing
        ? String.join(", ", missing.stream().map(String::valueOf).sorted().toList())
        : "";
  }

  String line(List<Error> errors, JsonValue content) {
    Set<String> messages = new LinkedHashSet<>();
    for (Error error : errors) {
      if (!SUMMARIES.contains(keyword(error))) {
        messages.add(describe(error, content));
      }
    }
    if (messages.isEmpty()) {
      messages.add(describe(errors.get(0), content));
    }
    String line = String.join("; ", messages.stream().limit(MAX_ERRORS).toList());
    if (messages.size() > MAX_ERRORS) {
      line += " and " + (messages.size() - MAX_ERRORS) + " more";
    }
    return shortened(line, MAX_LENGTH);
  }

  private static String shortened(String text, int length) {
    return text.length() <= length ? text : text.substring(0, length - 3) + "...";
  }

  private String describe(Error error, JsonValue content) {
    String pointer = error.getInstanceLocation();
    String keyword = keyword(error);
    @Nullable JsonValue limit = child(subschema(error, ""), keyword);
    String wanted =
        limit == null ? "" : shortened(SafeText.replace(limit.compact(), '?'), MAX_WANTED);
    String says = "violates " + keyword + (wanted.isEmpty() ? "" : ": " + wanted);
    @Nullable JsonValue wrong = schema == null ? at(content, pointer) : null;
    if (wrong != null) {
      says = "cannot be " + shortened(SafeText.replace(wrong.compact(), '?'), MAX_WANTED);
    } else if (error.getEvaluationPath().contains("/propertyNames/")) {
      says = "has a field whose name " + says;
    } else if (keyword.isEmpty()) {
      says = "is not allowed" + allowed(error);
    } else if (keyword.equals("required") || keyword.equals("dependentRequired")) {
      says = "needs " + SafeText.replace(String.valueOf(error.getError()), '?');
    } else if (limit != null) {
      says =
          switch (keyword) {
            case "type" -> "must be " + types(limit) + ", not " + kind(at(content, pointer));
            case "const" -> "must be " + wanted;
            case "enum" -> "must be one of " + wanted;
            case "minimum" -> "must be at least " + wanted;
            case "maximum" -> "must be at most " + wanted;
            default -> says;
          };
    }
    return redactedPointer(pointer, content) + " " + says;
  }

  private static String types(JsonValue type) {
    List<JsonValue> all = type instanceof JsonArray many ? many.elements() : List.of(type);
    return String.join(
        " or ", all.stream().map(one -> TYPES.getOrDefault(one.asText(), one.asText())).toList());
  }

  private static String kind(@Nullable JsonValue value) {
    return value == null ? "that" : value.kind();
  }

  /** Returns the violated keyword; empty for the schema {@code false}, which has none. */
  private static String keyword(Error error) {
    @Nullable String keyword = error.getKeyword();
    return keyword == null ? "" : keyword;
  }

  /**
   * Returns a message suffix that lists the fields the schema defines where an additional field was
   * rejected; empty if there are none.
   */
  private String allowed(Error error) {
    return child(subschema(error, "/additionalProperties"), "properties")
            instanceof JsonObject known
        ? "; the schema allows "
            + shortened(
                SafeText.replace(String.join(", ", known.members().keySet()), '?'), MAX_WANTED)
        : "";
  }

  /**
   * Returns the subschema that an error refers to, or one that encloses it.
   *
   * @param end the suffix to remove from the error's schema location in order to reach the
   *     enclosing subschema
   * @return null if there is no such subschema, or if it has its own URI
   */
  private @Nullable JsonValue subschema(Error error, String end) {
    String location = error.getSchemaLocation();
    return schema != null && location.startsWith(uri + "#") && location.endsWith(end)
        ? at(schema, location.substring(uri.length() + 1, location.length() - end.length()))
        : null;
  }

  /** Returns the value at a JSON pointer; null if there is none. */
  private static @Nullable JsonValue at(@Nullable JsonValue root, String pointer) {
    @Nullable JsonValue at = root;
    String[] tokens = pointer.split("/", -1);
    for (int i = 1; i < tokens.length && at != null; i++) {
      at = child(at, token(tokens[i]));
    }
    return at;
  }

  private static @Nullable JsonValue child(@Nullable JsonValue parent, String token) {
    return parent instanceof JsonArray array
        ? array.elements().get(Integer.parseInt(token))
        : parent instanceof JsonObject object ? object.member(token).orElse(null) : null;
  }

  private static String token(String escaped) {
    return escaped.replace("~1", "/").replace("~0", "~");
  }

  /**
   * Returns a JSON pointer in which {@code *} replaces the field names that must not be revealed.
   */
  String redactedPointer(String pointer, JsonValue content) {
    StringBuilder out = new StringBuilder();
    @Nullable JsonValue at = content;
    String[] tokens = pointer.split("/", -1);
    for (int i = 1; i < tokens.length; i++) {
      String token = token(tokens[i]);
      boolean shown = at instanceof JsonArray || names == null || names.contains(token);
      out.append('/').append(shown ? SafeText.replace(token, '?') : "*");
      at = child(at, token);
    }
    return out.length() == 0 ? "/" : out.toString();
  }
}
