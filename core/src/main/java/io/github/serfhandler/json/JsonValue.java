package io.github.serfhandler.json;

import io.github.serfhandler.util.Sha256;
import io.github.serfhandler.util.TextDecoder;
import io.github.serfhandler.util.Utf8Buffer;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.Optional;

/**
 * A JSON value. Immutable.
 *
 * <p>Every value can be serialized and parsed back to an equal value. {@code toString()} returns
 * the type and size but never the content, which may be secret; use {@link #compact()} or {@link
 * #indented()} for the content.
 */
public sealed interface JsonValue
    permits JsonArray, JsonBool, JsonNull, JsonNumber, JsonObject, JsonText {

  /** Maximum nesting of arrays and objects. */
  int MAX_DEPTH = 128;

  /** Maximum length of a message in bytes: 64 KiB. Gossip carries far less. */
  int MAX_MESSAGE_BYTES = 64 * 1024;

  /**
   * Parses UTF-8 bytes. Parsing needs up to 20 bytes of memory per input byte, so limit the input
   * size first.
   *
   * @throws JsonException if the input is not exactly one JSON value
   */
  static JsonValue parse(byte[] utf8) {
    return new JsonReader(utf8).read();
  }

  /**
   * Parses UTF-8 bytes with a limit on their length.
   *
   * @deprecated Use {@link #parse(byte[])}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  static JsonValue parse(byte[] utf8, JsonLimits limits) {
    if (utf8.length > limits.maxBytes()) {
      throw new JsonException(
          "expected at most " + limits.maxBytes() + " bytes of JSON, found " + utf8.length);
    }
    return parse(utf8);
  }

  /**
   * Parses a message from another member of the cluster.
   *
   * @throws JsonException if the message is longer than {@link #MAX_MESSAGE_BYTES} or is not
   *     exactly one JSON value
   */
  static JsonValue parseMessage(byte[] utf8) {
    if (utf8.length > MAX_MESSAGE_BYTES) {
      throw new JsonException(
          "expected at most " + MAX_MESSAGE_BYTES + " bytes of JSON, found " + utf8.length);
    }
    return parse(utf8);
  }

  /**
   * Parses a string, like {@link #parse(byte[])}.
   *
   * @throws JsonException if the input is not exactly one JSON value
   */
  static JsonValue parse(String text) {
    return new JsonReader(text).read();
  }

  /**
   * Parses the text of a hand-written file. It may have a byte order mark, line and block comments
   * as in Java, and a trailing comma after the last field or element.
   *
   * @throws JsonException if the input is not exactly one JSON value
   */
  static JsonValue parseWritten(String text) {
    try {
      return parse(text);
    } catch (JsonException e) {
      // Strip comments only after a failure, so that strict JSON is parsed at full speed.
      return parse(JsonComments.blank(text.startsWith("\ufeff") ? text.substring(1) : text));
    }
  }

  /** Parses the bytes of a hand-written file, like {@link #parseWritten(String)}. */
  static JsonValue parseWritten(byte[] bytes) {
    try {
      return parse(bytes);
    } catch (JsonException e) {
      try {
        return parse(JsonComments.blank(TextDecoder.decode(bytes)));
      } catch (TextDecoder.EncodingException encoding) {
        throw new JsonException("line " + encoding.line() + ": " + encoding.reason());
      }
    }
  }

  /**
   * Returns a JSON string.
   *
   * @throws IllegalArgumentException if the text contains half of a surrogate pair
   */
  static JsonText of(String text) {
    return new JsonText(text);
  }

  /** Returns a JSON number for an integer. */
  static JsonNumber of(long number) {
    return JsonNumber.of(number);
  }

  /** Returns a JSON boolean. */
  static JsonBool of(boolean value) {
    return value ? JsonBool.TRUE : JsonBool.FALSE;
  }

  /** Describes the type for use in messages, for example {@code an object}. */
  String kind();

  /** Returns whether this is {@code null}. */
  default boolean isNull() {
    return false;
  }

  /**
   * Returns this value as an object.
   *
   * @throws JsonException if it has another type; the other {@code as...} methods fail in the same
   *     way
   */
  default JsonObject asObject() {
    throw JsonException.typeMismatch("an object", this);
  }

  /** Returns this as an array. */
  default JsonArray asArray() {
    throw JsonException.typeMismatch("an array", this);
  }

  /** Returns the content of a JSON string. */
  default String asText() {
    throw JsonException.typeMismatch("a string", this);
  }

  /**
   * Returns a JSON number as a 64-bit integer, regardless of its notation; {@code 1.0} is accepted.
   */
  default long asLong() {
    throw JsonException.typeMismatch("a number", this);
  }

  /** Returns the double nearest to a number. */
  default double asDouble() {
    throw JsonException.typeMismatch("a number", this);
  }

  /** Returns this value as a boolean. */
  default boolean asBoolean() {
    throw JsonException.typeMismatch("true or false", this);
  }

  /** Returns a field of an object; empty if it is missing. */
  default Optional<JsonValue> member(String name) {
    return asObject().member(name);
  }

  /** Returns a field of an object, and throws {@link JsonException} if it is missing. */
  default JsonValue required(String name) {
    Optional<JsonValue> member = member(name);
    if (member.isEmpty()) {
      throw new JsonException("the field " + name + " is missing");
    }
    return member.get();
  }

  /** Returns the value on one line without spaces. Safe for a terminal. */
  default String compact() {
    Utf8Buffer out = new Utf8Buffer();
    writeTo(out);
    return StandardCharsets.UTF_8.decode(out.bytes()).toString();
  }

  /** Appends the value as {@link #compact()} returns it. */
  default void writeTo(Utf8Buffer out) {
    JsonWriter.compact(out).write(this);
  }

  /**
   * Returns the value on multiple lines, indented by 4 spaces per level, without a trailing
   * newline.
   */
  default String indented() {
    Utf8Buffer out = new Utf8Buffer();
    writeIndented(out, Integer.MAX_VALUE);
    return StandardCharsets.UTF_8.decode(out.bytes()).toString();
  }

  /**
   * Returns the {@link #indented()} form, or the {@link #compact} form if the indented one would
   * exceed {@code maxBytes}. With deep nesting, indentation can make the output a hundred times
   * longer.
   */
  default Utf8Buffer indented(int maxBytes) {
    Utf8Buffer out = new Utf8Buffer();
    try {
      writeIndented(out, maxBytes);
    } catch (JsonException e) {
      out = new Utf8Buffer();
      writeTo(out);
    }
    return out;
  }

  /**
   * Appends the {@link #indented()} form.
   *
   * @param maxBytes the maximum length of {@code out}, since indentation can make the output a
   *     hundred times longer
   * @throws JsonException if the limit is exceeded; {@code out} then contains partial output
   */
  default void writeIndented(Utf8Buffer out, int maxBytes) {
    JsonWriter.indented(out, maxBytes).write(this);
  }

  /**
   * Appends {@link #indented()}.
   *
   * @deprecated Use {@link #writeIndented(Utf8Buffer, int)}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  default void writeIndented(io.github.serfhandler.render.Utf8Buffer out, int maxBytes) {
    writeIndented((Utf8Buffer) out, maxBytes);
  }

  /**
   * Returns the canonical form, which is identical for equal values, for use in signatures and
   * comparisons. It follows RFC 8785 (JCS), except that numbers keep their original text.
   */
  default byte[] canonical() {
    Utf8Buffer out = new Utf8Buffer();
    JsonWriter.canonical(out).write(this);
    return out.toByteArray();
  }

  /** Returns the SHA-256 of {@link #canonical} in hexadecimal. */
  default String sha256() {
    return HexFormat.of().formatHex(Sha256.of(canonical()));
  }
}
