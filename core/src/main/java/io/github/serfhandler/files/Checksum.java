package io.github.serfhandler.files;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.zip.CRC32;

/**
 * A CRC-32 at the end of a text, written as a marker and one space or tab per bit. Earlier releases
 * and JSON tools ignore the whitespace, and drop it when they rewrite the text. Stateless.
 */
public final class Checksum {
  private static final String MARKER = "\t \t";

  private Checksum() {}

  /** Inserts the checksum before the final line break, if any. Empty JSON needs no checksum. */
  public static String add(String text) {
    String body = text.stripTrailing();
    if (body.isEmpty() || body.equals("{}")) {
      return text;
    }
    CRC32 crc = new CRC32();
    crc.update(body.getBytes(UTF_8));
    String bits = Long.toBinaryString(crc.getValue()).replace('0', ' ').replace('1', '\t');
    return body + MARKER + bits + (text.endsWith("\n") ? "\n" : "");
  }

  /** Returns whether the text or a part of it has a checksum. */
  public static boolean isIn(String text) {
    return text.contains(MARKER);
  }

  /** Returns the bytes, or throws {@link IllegalArgumentException} if their checksum is wrong. */
  public static byte[] verify(byte[] bytes) {
    String text = new String(bytes, UTF_8);
    if (isIn(text) && !add(text).equals(text)) {
      throw new IllegalArgumentException("its checksum does not match");
    }
    return bytes;
  }
}
