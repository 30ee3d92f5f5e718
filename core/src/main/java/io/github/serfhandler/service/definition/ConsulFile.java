package io.github.serfhandler.service.definition;

import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.util.TextDecoder;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.PrimitiveIterator;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/** A configuration file of Consul in JSON or HCL, with the line of each field. Immutable. */
public final class ConsulFile {
  /** Maximum size of a file. */
  public static final int MAX_BYTES = 1024 * 1024;

  private static final Pattern HCL_DEFINITION =
      Pattern.compile("(?m)^[ \t]*+\"?(?:service|check)s?\"?\\s*+[={]");

  private final String name;
  private final boolean isHcl;
  private final Blocks blocks = new Blocks();
  private final JsonObject content;

  /** Parses a text of limited size, and throws the same exception as {@link #parse}. */
  ConsulFile(String name, String text) {
    this.name = name;
    boolean isObject = text.stripLeading().startsWith("{"); // HCL 1 includes JSON.
    this.isHcl = isHcl(name) || (!hasExtension(name) && !isObject);
    if (text.isBlank()) {
      content = JsonObject.EMPTY;
    } else if (!isObject && isHcl) {
      content = new HclReader(text, blocks).read();
    } else if (!isObject && HCL_DEFINITION.matcher(text).find()) {
      throw new IllegalArgumentException(
          "line 1: expected JSON, found HCL; change the file's extension to .hcl");
    } else {
      content = copyFields(json(text), blocks.root(), jsonLines(text).skip(1).iterator());
    }
  }

  /**
   * Returns the content of a file as JSON, including Consul's own settings. A single block is an
   * object, and repeated blocks are an array; {@code services}, {@code checks} and {@code watches}
   * are always arrays. Top-level names are in lower case. Other names are as written, although
   * Consul ignores their case.
   *
   * @param fileName selects the format by its extension
   * @throws IllegalArgumentException if the file is invalid. The message starts with the line, and
   *     contains neither the file name nor any value.
   */
  public static JsonObject parse(String fileName, byte[] content) {
    if (content.length > MAX_BYTES) {
      throw new IllegalArgumentException(
          "line 1: expected at most " + MAX_BYTES + " bytes; split the file");
    }
    try {
      return new ConsulFile(fileName, TextDecoder.decode(content)).content();
    } catch (TextDecoder.EncodingException e) {
      throw new IllegalArgumentException("line " + e.line() + ": " + e.reason(), e);
    }
  }

  /** Returns whether a file name has the extension of JSON or HCL. */
  public static boolean hasExtension(String fileName) {
    return isHcl(fileName) || fileName.toLowerCase(Locale.ROOT).endsWith(".json");
  }

  /** Returns whether a file name has the extension of HCL. */
  public static boolean isHcl(String fileName) {
    return fileName.toLowerCase(Locale.ROOT).endsWith(".hcl");
  }

  /** Returns whether this file is HCL. Without a known extension, its content decides. */
  boolean isHcl() {
    return isHcl;
  }

  String name() {
    return name;
  }

  JsonObject content() {
    return content;
  }

  /** Returns the line of a field in a part of {@link #content}, or else the line of that part. */
  int line(JsonObject object, String field) {
    return blocks.line(object, field);
  }

  private static JsonObject json(String text) {
    try {
      JsonValue value = JsonValue.parseWritten(text);
      if (value instanceof JsonObject object) {
        return object;
      }
      throw new IllegalArgumentException("line 1: expected an object, found " + value.kind());
    } catch (JsonException e) {
      throw new IllegalArgumentException(e.getMessage(), e);
    }
  }

  /** Returns the line of each object and each field in valid JSON, in their written order. */
  private static IntStream jsonLines(String text) {
    IntStream.Builder lines = IntStream.builder();
    int line = 1;
    String end = ""; // What ends the current string or comment.
    for (int i = 0; i < text.length(); i++) {
      char c = text.charAt(i);
      line += c == '\n' ? 1 : 0;
      if (end.isEmpty()) {
        if (c == '{' || c == ':') {
          lines.add(line);
        } else if (c == '"') {
          end = "\"";
        } else if (c == '/') {
          end = text.charAt(++i) == '*' ? "*/" : "\n";
        }
      } else if (text.startsWith(end, i)) {
        i += end.length() - 1;
        end = "";
      } else if (c == '\\' && end.equals("\"")) {
        i++;
      }
    }
    return lines.build();
  }

  private JsonObject copyFields(JsonObject from, Blocks.Builder to, PrimitiveIterator.OfInt lines) {
    from.written().forEach((field, value) -> to.add(field, lines.nextInt(), copy(value, lines)));
    return to.build();
  }

  private JsonValue copy(JsonValue value, PrimitiveIterator.OfInt lines) {
    if (value instanceof JsonArray array) {
      List<JsonValue> elements = new ArrayList<>();
      array.forEach(element -> elements.add(copy(element, lines)));
      return JsonArray.of(elements);
    }
    return value instanceof JsonObject object
        ? copyFields(object, blocks.open(lines.nextInt()), lines)
        : value;
  }
}
