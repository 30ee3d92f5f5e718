package io.github.serfhandler.util;

import io.github.serfhandler.client.SafeText;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;

/**
 * A growable buffer of UTF-8 text. It is reusable, so that rendering large files creates no
 * garbage. Not thread-safe.
 */
public class Utf8Buffer {
  private byte[] bytes = new byte[512];
  private int length;

  /** The size of {@link #bytes} beyond which its content is compressed instead. */
  private int maxBytes = Integer.MAX_VALUE;

  /** The text that precedes {@link #bytes}; null until there has been any. */
  private Content.@Nullable Builder compressed;

  /**
   * Returns a buffer that saves memory by compressing its text, once a text has exceeded the given
   * size. Read such a text with {@link #content}.
   */
  public static Utf8Buffer compressingAbove(int size) {
    Utf8Buffer buffer = new Utf8Buffer();
    buffer.maxBytes = size;
    return buffer;
  }

  /** Removes the content and keeps the memory. */
  public void clear() {
    length = 0;
    if (compressed != null) {
      compressed.clear();
    }
  }

  /** Returns the number of bytes. */
  public int length() {
    return compressed == null ? length : compressed.length() + length;
  }

  /** Returns the text, which is valid until the buffer changes. */
  public Content content() {
    ByteBuffer plain = ByteBuffer.wrap(bytes, 0, length).asReadOnlyBuffer();
    return compressed == null ? Content.of(plain) : compressed.build(plain);
  }

  /** Returns the bytes, read-only and valid until the buffer changes. */
  public ByteBuffer bytes() {
    return content().toBuffer().asReadOnlyBuffer();
  }

  /** Returns a copy of the bytes. */
  public byte[] toByteArray() {
    byte[] copy = new byte[length()];
    bytes().get(copy);
    return copy;
  }

  /** Appends ASCII text. */
  // The deprecated method drops the high byte of each character, which is zero for ASCII.
  @SuppressWarnings("deprecation")
  public Utf8Buffer ascii(String text) {
    reserve(text.length());
    text.getBytes(0, text.length(), bytes, length);
    length += text.length();
    return this;
  }

  /** Appends one ASCII character. */
  public Utf8Buffer ascii(char c) {
    reserve(1);
    bytes[length++] = (byte) c;
    return this;
  }

  /** Appends bytes. */
  public Utf8Buffer raw(byte[] more) {
    reserve(more.length);
    System.arraycopy(more, 0, bytes, length, more.length);
    length += more.length;
    return this;
  }

  /** Appends text without escapes. */
  public Utf8Buffer text(String text) {
    return raw(text.getBytes(StandardCharsets.UTF_8));
  }

  /** Appends characters without escapes. */
  public Utf8Buffer text(char[] text, int from, int count) {
    reserve(count);
    for (int i = from; i < from + count; i++) {
      if (text[i] >= 0x80) {
        return text(new String(text, i, from + count - i));
      }
      bytes[length++] = (byte) text[i];
    }
    return this;
  }

  /** Appends a number, which must not be negative. */
  public Utf8Buffer number(int number) {
    int digits = 1;
    for (int rest = number / 10; rest > 0; rest /= 10) {
      digits++;
    }
    reserve(digits);
    length += digits;
    int rest = number;
    for (int i = length - 1; digits > 0; i--, digits--) {
      bytes[i] = (byte) ('0' + rest % 10);
      rest /= 10;
    }
    return this;
  }

  /** Appends {@link Addresses#text}. */
  public Utf8Buffer address(InetAddress address) {
    if (address instanceof Inet4Address) { // Fast path without garbage for the common case of IPv4.
      byte[] parts = address.getAddress();
      number(parts[0] & 0xff).ascii('.').number(parts[1] & 0xff).ascii('.');
      return number(parts[2] & 0xff).ascii('.').number(parts[3] & 0xff);
    }
    return ascii(Addresses.text(address));
  }

  /** Appends an address with its port, if any: {@code 10.0.0.1:80}, {@code [::1]:80}. */
  public Utf8Buffer endpoint(InetAddress address, int port) {
    if (port == 0) {
      return address(address);
    }
    return address instanceof Inet4Address
        ? address(address).ascii(':').number(port)
        : ascii('[').address(address).ascii("]:").number(port);
  }

  /** Appends text as a JSON string, escaping every character that {@link SafeText} rejects. */
  public Utf8Buffer quoted(String text) {
    return quoted(text, false);
  }

  /**
   * Appends text as a double-quoted YAML string, whose escapes for characters above U+FFFF differ
   * from those of JSON.
   */
  public Utf8Buffer quotedForYaml(String text) {
    return quoted(text, true);
  }

  private Utf8Buffer quoted(String text, boolean yaml) {
    ascii('"');
    int plain = 0;
    while (plain < text.length() && isPlain(text.charAt(plain))) {
      plain++;
    }
    if (plain == text.length()) {
      return ascii(text).ascii('"');
    }
    int next;
    for (int i = 0; i < text.length(); i = next) {
      int c = text.codePointAt(i);
      next = i + Character.charCount(c);
      if (c == '"' || c == '\\') {
        ascii('\\').ascii((char) c);
      } else if (SafeText.isSafe(c)) {
        text(text.substring(i, next));
      } else if (yaml && c > 0xffff) {
        ascii("\\U").ascii(HexFormat.of().toHexDigits(c));
      } else {
        ascii(SafeText.escape(text.substring(i, next)));
      }
    }
    return ascii('"');
  }

  private static boolean isPlain(char c) {
    return c >= ' ' && c < 0x7f && c != '"' && c != '\\';
  }

  private void reserve(int more) {
    if (more > bytes.length - length) {
      grow(more);
    }
  }

  private void grow(int more) {
    // Fails at 2 GiB instead of overflowing.
    int needed = Math.addExact(length, more);
    if (needed <= maxBytes) {
      bytes = Arrays.copyOf(bytes, Math.max(needed, bytes.length + (bytes.length >> 1)));
      return;
    }
    compressed = compressed == null ? new Content.Builder() : compressed;
    compressed.add(bytes, length);
    length = 0;
    maxBytes = Content.BLOCK;
    int size = Math.max(more, Content.BLOCK);
    bytes = size == bytes.length ? bytes : new byte[size];
  }
}
