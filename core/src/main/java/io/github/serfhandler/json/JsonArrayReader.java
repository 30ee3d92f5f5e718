package io.github.serfhandler.json;

import io.github.serfhandler.util.TextDecoder;
import io.github.serfhandler.util.advice.JsonMistakes;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharsetDecoder;
import java.nio.charset.CoderResult;
import java.util.Optional;

/**
 * Reads a JSON array of objects from a stream, one object at a time, so that the memory needed does
 * not depend on the length of the array. It accepts the same encodings, comments and trailing
 * commas as {@link JsonValue#parseWritten(byte[])}. Not thread-safe.
 *
 * <p>This class only finds the end of each object; {@link JsonReader} parses the object.
 */
public final class JsonArrayReader {
  private static final int END = -1;
  private static final int BUFFER_SIZE = 8192;

  /**
   * Strings and whitespace need far less memory than values, so with them an object may exceed its
   * length limit by this factor.
   */
  private static final int TEXT_FACTOR = 8;

  private final InputStream in;
  private final int maxLength;
  private final CharsetDecoder decoder;
  private final ByteBuffer bytes = ByteBuffer.allocate(BUFFER_SIZE);
  private final CharBuffer chars = CharBuffer.allocate(BUFFER_SIZE).flip();

  private int line = 1;
  private int column = 1;
  private int objectLine;
  private boolean isFirst = true;

  /**
   * Reads up to the opening bracket. The caller closes the stream.
   *
   * @param maxLength the maximum number of characters of one object, not counting whitespace and
   *     the contents of strings; with those, an object may be eight times as long
   * @throws JsonException if the input does not begin with an array
   */
  public JsonArrayReader(InputStream in, int maxLength) throws IOException {
    this.in = in;
    this.maxLength = maxLength;
    byte[] start = in.readNBytes(4);
    this.decoder = TextDecoder.encoding(start).newDecoder();
    bytes.put(start).flip();
    if (peek() == '\uFEFF') {
      chars.get();
    }
    skipSpace();
    if (peek() != '[') {
      throw expected("an array");
    }
    take();
  }

  /**
   * Returns the next object, or empty at the end of the array; do not call it again after that.
   *
   * @throws JsonException if the input is not an array of objects, or the object is too long. The
   *     line and column in the message refer to the whole input
   */
  public Optional<JsonObject> next() throws IOException {
    skipSpace();
    if (!isFirst && peek() != ']') {
      if (peek() != ',') {
        throw expected("',' or ']'");
      }
      take();
      skipSpace();
    }
    isFirst = false;
    if (peek() == ']') {
      take();
      skipSpace();
      if (peek() != END) {
        throw expected("nothing after the array");
      }
      return Optional.empty();
    }
    if (peek() != '{') {
      throw expected("an object");
    }
    objectLine = line;
    int objectColumn = column;
    String text = JsonComments.blank(objectText());
    return Optional.of(new JsonReader(text).startingAt(objectLine, objectColumn).read().asObject());
  }

  /** Returns the number of the line on which the last object began. */
  public int line() {
    return objectLine;
  }

  /** Returns the text up to the closing brace, or up to an error that the parser will report. */
  private String objectText() throws IOException {
    StringBuilder text = new StringBuilder();
    int depth = 0;
    int length = 0;
    do {
      if (peek() == END) {
        break;
      }
      char c = copy(text);
      if (c == '{' || c == '[') {
        depth++;
      } else if (c == '}' || c == ']') {
        depth--;
      } else if (c == '"' && !copyString(text)) {
        break;
      } else if (c == '/' && !copyComment(text)) {
        break;
      }
      if (c > ' ' && ++length > maxLength) {
        throw tooLong(maxLength);
      }
    } while (depth > 0);
    return text.toString();
  }

  /** Copies the rest of a string, and returns whether the string is terminated. */
  private boolean copyString(StringBuilder text) throws IOException {
    while (peek() != END) {
      char c = copy(text);
      if (c == '"' || c < ' ') {
        return c == '"';
      }
      if (c == '\\' && peek() != END) {
        copy(text);
      }
    }
    return false;
  }

  /** Copies what follows a slash, and returns whether that is a complete comment. */
  private boolean copyComment(StringBuilder text) throws IOException {
    if (peek() != '/' && peek() != '*') {
      return false;
    }
    boolean isLine = copy(text) == '/';
    char before = ' ';
    while (peek() != END) {
      char c = copy(text);
      if (isLine ? c == '\n' : before == '*' && c == '/') {
        return true;
      }
      before = c;
    }
    return isLine;
  }

  private void skipSpace() throws IOException {
    for (int c = peek(); c == '/' || " \t\r\n".indexOf(c) >= 0; c = peek()) {
      take();
      if (c == '/' && !copyComment(new StringBuilder())) {
        throw problem("expected a complete comment after '/'");
      }
    }
  }

  private char copy(StringBuilder text) {
    if (text.length() >= (long) TEXT_FACTOR * maxLength) {
      throw tooLong(text.length());
    }
    char c = take();
    text.append(c);
    return c;
  }

  /** Consumes the character that {@link #peek} has returned. */
  private char take() {
    char c = chars.get();
    if (c == '\n') {
      line++;
      column = 1;
    } else if (!Character.isLowSurrogate(c)) {
      column++;
    }
    return c;
  }

  private int peek() throws IOException {
    if (!chars.hasRemaining()) {
      decode();
    }
    return chars.hasRemaining() ? chars.get(chars.position()) : END;
  }

  /** Refills the buffer. Unlike a Reader, it delivers all characters before an invalid byte. */
  private void decode() throws IOException {
    bytes.compact();
    int count = in.readNBytes(bytes.array(), bytes.position(), bytes.remaining());
    boolean isLast = count < bytes.remaining();
    bytes.position(bytes.position() + count).flip();
    CoderResult result = decoder.reset().decode(bytes, chars.clear(), isLast);
    if (!chars.flip().hasRemaining() && result.isError()) {
      throw problem("expected " + decoder.charset() + ", found other bytes");
    }
  }

  private JsonException tooLong(int limit) {
    return new JsonException(
        "line %d: expected an object of at most %d characters, found a longer one"
            .formatted(objectLine, limit));
  }

  private JsonException expected(String what) throws IOException {
    String found = JsonMistakes.at(peek() == END ? "" : chars.toString(), 0);
    return problem("expected " + what + (found.isEmpty() ? "" : ", found " + found));
  }

  private JsonException problem(String problem) {
    return new JsonException("line " + line + ", column " + column + ": " + problem);
  }
}
