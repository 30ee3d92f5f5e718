package io.github.serfhandler.config;

import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonNumber;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.util.Utf8Buffer;
import java.nio.charset.StandardCharsets;
import java.util.Optional;

/**
 * A version of a key with its content, or the deletion of a key. Immutable. Create it with the
 * {@code of} methods, which validate the content.
 *
 * <p>The JSON fields of the content keep the order in which they were written. Nodes with earlier
 * releases sort the fields, so {@link #version} does not depend on the order, which is compared
 * separately; see {@link #replaces}. Signatures do not cover the order either, so signed content is
 * sorted.
 *
 * @param content the content without {@link #VERSION_MEMBER}; empty for a deletion
 * @param signature the publisher's signature; see {@link Trust}
 * @param authorship only for the history; ignored by {@code equals}
 */
public record Update(
    Key key,
    Version version,
    Optional<JsonObject> content,
    Optional<String> signature,
    Authorship authorship) {
  /** The JSON field of a configuration file that holds the version number. */
  public static final String VERSION_MEMBER = "_version";

  /** Maximum length of a configuration file: 1 MiB. */
  public static final int MAX_FILE_BYTES = 1024 * 1024;

  /**
   * Maximum nesting depth of a content. It is lower than {@link JsonValue#MAX_DEPTH} because
   * messages wrap the content in another object.
   */
  public static final int MAX_DEPTH = 64;

  /** Checks the form of the signature. */
  public Update {
    if (signature.isPresent()) {
      String unused = SignatureFormat.require(signature.get());
      content = content.isPresent() ? Optional.of(content.get().sorted()) : content;
    }
  }

  /** Creates an update whose author is not known. */
  public Update(
      Key key, Version version, Optional<JsonObject> content, Optional<String> signature) {
    this(key, version, content, signature, Authorship.UNKNOWN);
  }

  /** Creates an update without a signature. */
  public static Update of(Key key, long number, JsonObject content) {
    if (content.member(VERSION_MEMBER).isPresent()) {
      throw new RejectedException(
          "the content has a field "
              + VERSION_MEMBER
              + ", which is reserved for the version number; remove it");
    }
    if (content.depth() > MAX_DEPTH) {
      throw new RejectedException(
          "the content is nested deeper than " + MAX_DEPTH + " levels of arrays and objects");
    }
    Version version = Version.of(number, content);
    return new Update(key, version, Optional.of(content), Optional.empty());
  }

  /** Creates an update that deletes the key, without a signature. */
  public static Update ofDeletion(Key key, long number) {
    return new Update(key, Version.ofDeletion(number), Optional.empty(), Optional.empty());
  }

  /** Creates an update, or a deletion if there is no content. */
  public static Update of(Key key, long number, Optional<JsonObject> content) {
    return content.isPresent() ? of(key, number, content.get()) : ofDeletion(key, number);
  }

  /** Returns an unsigned update with the same content and another version number. */
  public Update withNumber(long number) {
    Version other = new Version(number, version.deleted(), version.sha256());
    return new Update(key, other, content, Optional.empty(), authorship);
  }

  /** Returns a copy with the given signature. */
  public Update withSignature(String text) {
    return withSignature(Optional.of(text));
  }

  /** Returns a copy with the given signature, or without a signature if the argument is empty. */
  public Update withSignature(Optional<String> text) {
    return new Update(key, version, content, text, authorship);
  }

  /** Returns a copy with the given authorship. */
  public Update with(Authorship author) {
    return new Update(key, version, content, signature, author);
  }

  /** Returns a copy whose JSON fields are sorted by name. */
  Update sorted() {
    return new Update(key, version, content.map(JsonObject::sorted), signature, authorship);
  }

  /** Returns the order of the JSON fields (see {@link JsonObject#order}); empty for a deletion. */
  public String order() {
    return content.isPresent() ? content.get().order() : "";
  }

  /**
   * Returns whether this update replaces the stored entry. If one version exists with two field
   * orders, all nodes choose the same one. The sorted order, which may come from an earlier
   * release, has the lowest precedence. A signed entry is never replaced just to change the order.
   */
  boolean replaces(Entry newest) {
    return version.isNewerThan(newest.version())
        || (version.equals(newest.version())
            && newest.signature().isEmpty()
            && order().compareTo(newest.order()) > 0);
  }

  /** Returns whether this deletes the key. */
  public boolean isDeletion() {
    return content.isEmpty();
  }

  /**
   * Returns the bytes of the configuration file, the same on every node; none for a deletion. The
   * file is indented, unless that would make it too long.
   *
   * @throws RejectedException if it is too long even on one line
   */
  public byte[] fileBytes() {
    if (content.isEmpty()) {
      return new byte[0];
    }
    Utf8Buffer out =
        content
            .get()
            .with(VERSION_MEMBER, JsonValue.of(version.number()))
            .indented(MAX_FILE_BYTES - 1)
            .ascii('\n');
    if (out.length() > MAX_FILE_BYTES) {
      throw new RejectedException("with its " + VERSION_MEMBER + ", it " + tooLong(out.length()));
    }
    return out.toByteArray();
  }

  /** Returns the error text for a configuration value or file that is too large. */
  public static String tooLong(long bytes) {
    return "has %d bytes; the maximum is %d (1 MiB). Split it, or remove unnecessary white space"
        .formatted(bytes, MAX_FILE_BYTES);
  }

  /**
   * Parses a value that a user wants to publish.
   *
   * @return the object, which may have a {@link #VERSION_MEMBER}
   * @throws RejectedException if the input is not an acceptable JSON object
   */
  public static JsonObject readObject(byte[] bytes) {
    if (bytes.length > MAX_FILE_BYTES) {
      throw new RejectedException(tooLong(bytes.length));
    }
    try {
      JsonValue value = JsonValue.parseWritten(bytes);
      if (value instanceof JsonObject object) {
        return UnprocessedContent.reject(object);
      }
      throw new RejectedException(
          "contains " + value.kind() + "; expected a JSON object, such as {\"user\": \"me\"}");
    } catch (JsonException e) {
      boolean isEmpty = new String(bytes, StandardCharsets.UTF_8).replace("\ufeff", "").isBlank();
      throw new RejectedException(
          isEmpty
              ? "is empty; expected a JSON object, such as {\"user\": \"me\"}"
              : "not JSON: " + e.getMessage());
    }
  }

  /** Reads a configuration file. A version written as a string is accepted. */
  public static Update ofFile(Key key, byte[] bytes) {
    JsonValue value;
    try {
      value = JsonValue.parse(bytes);
    } catch (JsonException e) {
      throw new RejectedException("not JSON: " + e.getMessage());
    }
    if (!(value instanceof JsonObject object)) {
      throw new RejectedException("not a JSON object");
    }
    return of(key, number(VERSION_MEMBER, object), object.without(VERSION_MEMBER));
  }

  /**
   * Returns a JSON field as a version number. The field must be an integer or a string of digits.
   */
  public static long number(String name, JsonObject object) {
    JsonValue value = object.member(name).orElse(null);
    if (value == null) {
      throw new RejectedException(name + " is missing");
    }
    long number = -1;
    if (value instanceof JsonText text) {
      number = Version.parseNumber(text.asText());
    } else if (value instanceof JsonNumber integer) {
      number = Version.parseNumber(integer.text());
    }
    if (number < 0) {
      throw new RejectedException(
          name
              + " is not a valid version: expected an integer or a string of digits from 0 to "
              + Version.MAX_NUMBER);
    }
    return number;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof Update that
        && key.equals(that.key)
        && version.equals(that.version)
        && content.equals(that.content)
        && signature.equals(that.signature);
  }

  @Override
  public int hashCode() {
    return key.hashCode() * 31 + version.hashCode();
  }

  /** Returns a description such as {@code shop/db version 12 (deleted)}. */
  @Override
  public String toString() {
    return key + " " + version;
  }
}
