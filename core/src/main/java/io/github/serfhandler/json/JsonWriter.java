package io.github.serfhandler.json;

import io.github.serfhandler.util.Utf8Buffer;
import java.util.HexFormat;

/** Appends values to a buffer: on one line, indented or in canonical form. Not thread-safe. */
final class JsonWriter {
  private final Utf8Buffer out;
  private final boolean indented;
  private final boolean canonical;
  private final boolean sorted;
  private final int maxBytes;
  private int depth;

  private JsonWriter(
      Utf8Buffer out, boolean indented, boolean canonical, boolean sorted, int maxBytes) {
    this.out = out;
    this.indented = indented;
    this.canonical = canonical;
    this.sorted = sorted;
    this.maxBytes = maxBytes;
  }

  static JsonWriter compact(Utf8Buffer out) {
    return new JsonWriter(out, false, false, false, Integer.MAX_VALUE);
  }

  /** Writes the form that {@link JsonValue#canonical} describes. */
  static JsonWriter canonical(Utf8Buffer out) {
    return new JsonWriter(out, false, true, true, Integer.MAX_VALUE);
  }

  /** Writes the form that {@link JsonObject#line} describes. */
  static JsonWriter line(Utf8Buffer out) {
    return new JsonWriter(out, false, true, false, Integer.MAX_VALUE);
  }

  static JsonWriter indented(Utf8Buffer out, int maxBytes) {
    return new JsonWriter(out, true, false, false, maxBytes);
  }

  void write(JsonValue value) {
    if (value instanceof JsonObject object) {
      object(object);
    } else if (value instanceof JsonArray array) {
      array(array);
    } else if (value instanceof JsonText text) {
      quoted(text.asText());
    } else if (value instanceof JsonNumber number) {
      out.ascii(number.text());
    } else if (value instanceof JsonBool bool) {
      out.ascii(bool == JsonBool.TRUE ? "true" : "false");
    } else {
      out.ascii("null");
    }
    if (out.length() > maxBytes) {
      throw new JsonException("expected to fit " + maxBytes + " bytes when indented");
    }
  }

  private void object(JsonObject object) {
    char before = '{';
    depth++;
    for (JsonField member : sorted ? object.byName : object.asWritten) {
      out.ascii(before);
      newLine();
      quoted(member.getKey());
      out.ascii(indented ? ": " : ":");
      write(member.getValue());
      before = ',';
    }
    close(before, '{', '}');
  }

  private void array(JsonArray array) {
    char before = '[';
    depth++;
    for (JsonValue element : array.elements()) {
      out.ascii(before);
      newLine();
      write(element);
      before = ',';
    }
    close(before, '[', ']');
  }

  private void close(char before, char open, char close) {
    depth--;
    if (before == open) {
      out.ascii(open);
    } else {
      newLine();
    }
    out.ascii(close);
  }

  private void quoted(String text) {
    if (!canonical) {
      out.quoted(text);
      return;
    }
    // RFC 8785, 3.2.2.2, requires fewer escapes than Utf8Buffer uses for human-readable output.
    out.ascii('"');
    int plain = 0;
    for (int i = 0; i < text.length(); i++) {
      char c = text.charAt(i);
      if (c < ' ' || c == '"' || c == '\\') {
        out.text(text.substring(plain, i)).ascii(escape(c));
        plain = i + 1;
      }
    }
    out.text(text.substring(plain)).ascii('"');
  }

  private static String escape(char c) {
    return switch (c) {
      case '"', '\\' -> "\\" + c;
      case '\b' -> "\\b";
      case '\f' -> "\\f";
      case '\n' -> "\\n";
      case '\r' -> "\\r";
      case '\t' -> "\\t";
      default -> "\\u00" + HexFormat.of().toHexDigits((byte) c);
    };
  }

  private void newLine() {
    if (indented) {
      out.ascii('\n');
      for (int i = 0; i < depth; i++) {
        out.ascii("    ");
      }
    }
  }
}
