package io.github.serfhandler.json;

import io.github.serfhandler.util.advice.JsonMistakes;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CoderResult;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Parses one JSON value according to RFC 8259. Duplicate field names, a byte order mark and
 * unpaired surrogates are errors, because parsers disagree about them. An instance is used once, by
 * one thread.
 */
final class JsonReader {
  /** Shared instances for 0 to 9, so that a long array of single digits needs little memory. */
  private static final JsonNumber[] DIGITS = new JsonNumber[10];

  static {
    for (int i = 0; i < DIGITS.length; i++) {
      DIGITS[i] = JsonNumber.of(i);
    }
  }

  /** Maximum length in the input, including quotes, of a string or number that is shared. */
  private static final int MAX_SHARED_LENGTH = 4;

  /** The position from which values are shared, so that ordinary inputs need no lookups. */
  private static final int SHARING_START = 64 * 1024;

  private final Map<String, JsonValue> shared = new HashMap<>();
  private final String text;
  private int at;
  private int depth;
  private int firstLine = 1;
  private int firstColumn = 1;

  JsonReader(String text) {
    this.text = text;
    int lone = JsonText.loneSurrogate(text);
    if (lone >= 0) {
      throw problem(lone, "expected Unicode, found half of a surrogate pair");
    }
  }

  JsonReader(byte[] utf8) {
    CharBuffer out = CharBuffer.allocate(utf8.length);
    CoderResult result =
        StandardCharsets.UTF_8.newDecoder().decode(ByteBuffer.wrap(utf8), out, true);
    this.text = out.flip().toString();
    if (result.isError()) {
      throw problem(text.length(), "expected UTF-8, found other bytes");
    }
  }

  /** Sets the position of the text within a longer input, for error messages. */
  JsonReader startingAt(int line, int column) {
    firstLine = line;
    firstColumn = column;
    return this;
  }

  JsonValue read() {
    if (peek() == '\uFEFF') {
      throw expected("a value without a byte order mark before it");
    }
    JsonValue value = value();
    skipSpace();
    if (at < text.length()) {
      throw expected("nothing after the value");
    }
    return value;
  }

  private JsonValue value() {
    skipSpace();
    int start = at;
    return switch (peek()) {
      case '{' -> object();
      case '[' -> array();
      case '"' -> share(start, new JsonText(quoted()));
      case 't' -> word("true", JsonBool.TRUE);
      case 'f' -> word("false", JsonBool.FALSE);
      case 'n' -> word("null", JsonNull.NULL);
      case '-', '0', '1', '2', '3', '4', '5', '6', '7', '8', '9' -> share(start, number());
      default -> throw unquoted("a value");
    };
  }

  /**
   * Returns the first instance of a short string or number that has just been read. Each further
   * instance would need about 70 bytes of memory for as little as three bytes of input.
   */
  private JsonValue share(int start, JsonValue value) {
    if (!isShared(start)) {
      return value;
    }
    JsonValue first = shared.putIfAbsent(text.substring(start, at), value);
    return first == null ? value : first;
  }

  private boolean isShared(int start) {
    return start >= SHARING_START && at - start > 1 && at - start <= MAX_SHARED_LENGTH;
  }

  private JsonObject object() {
    enter();
    List<JsonField> members = new ArrayList<>();
    Set<String> names = null; // Allocated only if the names are not ascending.
    String last = null;
    skipSpace();
    if (!take('}')) {
      do {
        skipSpace();
        if (peek() != '"') {
          throw unquoted(members.isEmpty() ? "a field name or '}'" : "a field name");
        }
        int start = at;
        String name = quoted();
        if (isShared(start)) {
          name = share(start, new JsonText(name)).asText();
        }
        if (names == null && last != null && name.compareTo(last) <= 0) {
          names = new HashSet<>();
          for (JsonField member : members) {
            names.add(member.getKey());
          }
        }
        if (names != null && !names.add(name)) {
          at = start;
          throw problem(at, "expected each field name only once in an object");
        }
        skipSpace();
        if (!take(':')) {
          throw expected("':'");
        }
        last = name;
        members.add(new JsonField(name, value()));
        skipSpace();
      } while (take(','));
      if (!take('}')) {
        throw expected("',' or '}'");
      }
    }
    depth--;
    return JsonObject.checked(members);
  }

  private JsonArray array() {
    enter();
    List<JsonValue> elements = new ArrayList<>();
    skipSpace();
    if (!take(']')) {
      do {
        elements.add(value());
        skipSpace();
      } while (take(','));
      if (!take(']')) {
        throw expected("',' or ']'");
      }
    }
    depth--;
    return JsonArray.of(elements);
  }

  private void enter() {
    if (++depth > JsonValue.MAX_DEPTH) {
      throw problem(
          at, "expected at most " + JsonValue.MAX_DEPTH + " levels of nested arrays and objects");
    }
    at++;
  }

  private JsonValue word(String word, JsonValue value) {
    if (!text.startsWith(word, at)) {
      throw unquoted("a value");
    }
    at += word.length();
    return value;
  }

  private JsonNumber number() {
    int end = JsonNumber.end(text, at);
    if (end < 0) {
      if (text.startsWith("--", at)) {
        throw expected("a value");
      }
      at = ~end;
      throw expected("a digit");
    }
    if (end - at > JsonNumber.MAX_LENGTH) {
      throw expected("a number of at most " + JsonNumber.MAX_LENGTH + " characters");
    }
    if (end < text.length() && isWord(text.charAt(end))) {
      throw problem(at, "expected a value, found " + describeBadNumber(end));
    }
    JsonNumber number =
        end - at == 1 ? DIGITS[text.charAt(at) - '0'] : new JsonNumber(text.substring(at, end));
    at = end;
    return number;
  }

  /**
   * Describes, for an error message, a token that starts like a number but continues at {@code
   * end}.
   */
  private String describeBadNumber(int end) {
    char next = text.charAt(end);
    boolean isZero = text.charAt(end - 1) == '0' && (end - at == 1 || text.charAt(end - 2) == '-');
    if (isZero && next >= '0' && next <= '9') {
      return "a number that begins with 0, which JSON does not allow";
    }
    return isZero && (next == 'x' || next == 'X')
        ? "a hexadecimal number, which JSON does not allow"
        : "a string without double quotes";
  }

  private static boolean isWord(char c) {
    return Character.isLetterOrDigit(c) || "_$.+-".indexOf(c) >= 0;
  }

  private String quoted() {
    int start = ++at;
    while (true) {
      char c = character();
      if (c == '"') {
        return text.substring(start, at++);
      }
      if (c == '\\') {
        return escaped(new StringBuilder().append(text, start, at));
      }
      at++;
    }
  }

  /** Reads the rest of a string that contains escapes. */
  private String escaped(StringBuilder out) {
    while (true) {
      char c = character();
      at++;
      if (c == '"') {
        return out.toString();
      }
      if (c == '\\') {
        escape(out);
      } else {
        out.append(c);
      }
    }
  }

  private void escape(StringBuilder out) {
    char c = peek();
    switch (c) {
      case '"', '\\', '/' -> out.append(c);
      case 'b' -> out.append('\b');
      case 'f' -> out.append('\f');
      case 'n' -> out.append('\n');
      case 'r' -> out.append('\r');
      case 't' -> out.append('\t');
      case 'u' -> {
        unicode(out);
        return;
      }
      default -> throw expected("one of \" \\ / b f n r t u after a backslash");
    }
    at++;
  }

  private void unicode(StringBuilder out) {
    int start = at - 1;
    char c = fourDigits();
    out.append(c);
    if (Character.isHighSurrogate(c) && text.startsWith("\\u", at)) {
      at++;
      char low = fourDigits();
      if (Character.isLowSurrogate(low)) {
        out.append(low);
        return;
      }
    }
    if (Character.isSurrogate(c)) {
      at = start;
      throw expected("surrogate escapes in pairs");
    }
  }

  /** Reads the four digits after the {@code u} at the current position. */
  private char fourDigits() {
    at++;
    int code = 0;
    for (int i = 0; i < 4; i++, at++) {
      if (!HexFormat.isHexDigit(peek())) {
        throw expected("a hexadecimal digit");
      }
      code = code << 4 | HexFormat.fromHexDigit(peek());
    }
    return (char) code;
  }

  /**
   * Returns the current character inside a string, and fails on a control character or the end of
   * the input.
   */
  private char character() {
    if (at >= text.length()) {
      throw expected("a closing quote");
    }
    char c = text.charAt(at);
    if (c < ' ') {
      throw expected("control characters to be escaped");
    }
    return c;
  }

  private void skipSpace() {
    while (at < text.length()) {
      char c = text.charAt(at);
      if (c != ' ' && c != '\n' && c != '\r' && c != '\t') {
        return;
      }
      at++;
    }
  }

  private boolean take(char c) {
    if (peek() != c) {
      return false;
    }
    at++;
    return true;
  }

  /**
   * Returns the current character, or NUL at the end of the input. No JSON token starts with NUL.
   */
  private char peek() {
    return at < text.length() ? text.charAt(at) : '\0';
  }

  /**
   * Returns the error for a position at which the quotes around a string or field name may be
   * missing.
   */
  private JsonException unquoted(String what) {
    int index = Math.min(at, text.length());
    boolean isWord = JsonMistakes.at(text, index).isEmpty() && Character.isLetter(peek());
    return isWord
        ? problem(index, "expected " + what + ", found a word without double quotes")
        : expected(what);
  }

  private JsonException expected(String what) {
    int index = Math.min(at, text.length());
    String found = JsonMistakes.at(text, index);
    return problem(index, "expected " + what + (found.isEmpty() ? "" : ", found " + found));
  }

  private JsonException problem(int index, String problem) {
    int line = firstLine;
    int lineStart = 0;
    for (int i = text.indexOf('\n'); i >= 0 && i < index; i = text.indexOf('\n', i + 1)) {
      line++;
      lineStart = i + 1;
    }
    int column = text.codePointCount(lineStart, index) + (lineStart == 0 ? firstColumn : 1);
    return new JsonException("line " + line + ", column " + column + ": " + problem);
  }
}
