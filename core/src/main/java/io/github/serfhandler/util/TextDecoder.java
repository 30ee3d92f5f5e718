package io.github.serfhandler.util;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.Charset;
import java.nio.charset.CoderResult;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.regex.Pattern;

/**
 * Decodes text files as editors save them: in UTF-8 or UTF-16, possibly with Windows line endings.
 * Stateless.
 */
public final class TextDecoder {
  private static final byte[] GIT_CRYPT = "\0GITCRYPT\0".getBytes(UTF_8);

  private static final Pattern HASH = Pattern.compile("\\d+[eE]\\d+");

  private TextDecoder() {}

  /** Thrown when a file is not valid text in a supported encoding. */
  public static final class EncodingException extends Exception {
    private final int line;

    private EncodingException(int line, String reason) {
      super(reason, null, false, false);
      this.line = line;
    }

    /** Returns the line number of the first invalid byte. */
    public int line() {
      return line;
    }

    /** Returns what was found, and the remedy: {@code not UTF-8; save the file as UTF-8}. */
    public String reason() {
      return String.valueOf(getMessage());
    }
  }

  /**
   * Decodes a file in UTF-8, or in UTF-16 as Notepad and Windows PowerShell may write it, and
   * removes the byte order mark.
   */
  public static String decode(byte[] bytes) throws EncodingException {
    Charset encoding = encoding(bytes);
    CharBuffer out = CharBuffer.allocate(bytes.length);
    CoderResult result = encoding.newDecoder().decode(ByteBuffer.wrap(bytes), out, true);
    String text = out.flip().toString();
    if (result.isError() || startsWith(bytes, GIT_CRYPT)) {
      throw new EncodingException(
          (int) text.chars().filter(c -> c == '\n').count() + 1,
          startsWith(bytes, GIT_CRYPT)
              ? "data encrypted with git-crypt (run git-crypt unlock)"
              : isBinary(bytes)
                  ? "not text; was it encrypted or compressed? Save it as text in UTF-8"
                  : "not " + encoding + "; save the file as UTF-8");
    }
    return text.startsWith("\ufeff") ? text.substring(1) : text;
  }

  private static boolean startsWith(byte[] bytes, byte[] start) {
    return bytes.length >= start.length
        && Arrays.equals(bytes, 0, start.length, start, 0, start.length);
  }

  /** Returns whether the bytes contain control characters that no editor writes. */
  private static boolean isBinary(byte[] bytes) {
    for (byte b : bytes) {
      if (b >= 0 && b < ' ' && "\t\n\f\r\u001b".indexOf(b) < 0) {
        return true;
      }
    }
    return false;
  }

  /** Converts UTF-16 to UTF-8 without a byte order mark. Other input is returned unchanged. */
  public static byte[] withoutUtf16(byte[] bytes) {
    Charset encoding = encoding(bytes);
    if (encoding.equals(UTF_8)) {
      return bytes;
    }
    String text = new String(bytes, encoding);
    return (text.startsWith("\ufeff") ? text.substring(1) : text).getBytes(UTF_8);
  }

  /**
   * Recognises UTF-16 by its byte order mark, or by two ASCII characters at the start (RFC 4627,
   * section 3).
   */
  public static Charset encoding(byte[] bytes) {
    if (bytes.length < 2 || bytes.length % 2 != 0) {
      return UTF_8;
    }
    boolean hasMore = bytes.length > 3;
    if ((bytes[0] == (byte) 0xFF && bytes[1] == (byte) 0xFE)
        || (hasMore && bytes[0] > 0 && bytes[1] == 0 && bytes[2] > 0 && bytes[3] == 0)) {
      return StandardCharsets.UTF_16LE;
    }
    return (bytes[0] == (byte) 0xFE && bytes[1] == (byte) 0xFF)
            || (hasMore && bytes[0] == 0 && bytes[1] > 0 && bytes[2] == 0 && bytes[3] > 0)
        ? StandardCharsets.UTF_16BE
        : UTF_8;
  }

  /**
   * Normalizes the text of a file that is embedded in another one: removes the byte order mark and
   * replaces CR LF with LF.
   *
   * @param text decoded as UTF-8, or with one character for each byte
   */
  public static String withUnixLines(String text) {
    String rest = text.startsWith("\ufeff") ? text.substring(1) : text;
    return (rest.startsWith("\u00ef\u00bb\u00bf") ? rest.substring(3) : rest).replace("\r\n", "\n");
  }

  /**
   * Returns whether a text is a valid JSON number that is more likely the short hash of a commit or
   * an image, such as {@code 6e12345}.
   */
  public static boolean isHash(String text) {
    return HASH.matcher(text).matches();
  }
}
