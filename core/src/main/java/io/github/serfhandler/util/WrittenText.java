package io.github.serfhandler.util;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.Charset;
import java.nio.charset.CoderResult;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.regex.Pattern;

/** Decodes text as people save it: in UTF-8 or UTF-16, with the line ends of Windows. Stateless. */
public final class WrittenText {
  private static final byte[] GIT_CRYPT = "\0GITCRYPT\0".getBytes(UTF_8);

  private static final Pattern HASH = Pattern.compile("\\d+[eE]\\d+");

  private WrittenText() {}

  /** The text has another encoding than UTF-8. */
  public static final class EncodingException extends Exception {
    private static final long serialVersionUID = 1L;

    private final int line;

    private EncodingException(int line, String reason) {
      super(reason, null, false, false);
      this.line = line;
    }

    /** Returns the line of the first byte that is not UTF-8. */
    public int line() {
      return line;
    }

    /** Returns what was found, and the remedy: {@code not UTF-8; save the file as UTF-8}. */
    public String reason() {
      return String.valueOf(getMessage());
    }
  }

  /**
   * Returns the text of a file in UTF-8, or in UTF-16 as Notepad and Windows PowerShell also write
   * it, without its byte order mark.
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
              ? "what git-crypt has encrypted (run git-crypt unlock)"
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

  /** Whether there are control characters that no editor writes. */
  private static boolean isBinary(byte[] bytes) {
    for (byte b : bytes) {
      if (b >= 0 && b < ' ' && "\t\n\f\r\u001b".indexOf(b) < 0) {
        return true;
      }
    }
    return false;
  }

  /** Returns the bytes of a file as they are, or as UTF-8 without a mark if they are UTF-16. */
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
   * Returns the text of a file that becomes part of another one, as editors of this machine save
   * it: without a byte order mark, and with LF instead of CR LF.
   *
   * @param text decoded as UTF-8, or with a character for each byte
   */
  public static String withUnixLines(String text) {
    String rest = text.startsWith("\ufeff") ? text.substring(1) : text;
    return (rest.startsWith("\u00ef\u00bb\u00bf") ? rest.substring(3) : rest).replace("\r\n", "\n");
  }

  /**
   * Returns whether a text is a number in JSON, but in most cases the short hash of a commit or an
   * image: {@code 6e12345}.
   */
  public static boolean isHash(String text) {
    return HASH.matcher(text).matches();
  }
}
