package io.github.serfhandler.json;

/**
 * Thrown when input is not valid JSON or a value has an unexpected type. The message is one line
 * and never quotes the content, which may be secret.
 */
public final class JsonException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  JsonException(String problem) {
    super(problem);
  }

  static JsonException typeMismatch(String expected, JsonValue found) {
    return new JsonException("expected " + expected + ", found " + found.kind());
  }
}
