package io.github.serfhandler.exec;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.client.SafeText;
import java.io.ByteArrayOutputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Pattern;

/** Keeps the last bytes that a program printed. Thread-safe. */
public final class OutputTail extends OutputStream {
  private static final int MAX_LINE = 500;

  /**
   * Matches a terminal escape sequence, such as one that sets a colour, the title or the cursor
   * position.
   */
  private static final Pattern ESCAPE =
      Pattern.compile(
          "\\x1b(?:\\[[0-?]*[ -/]*[@-~]|][^\\x07\\x1b]*(?:\\x07|\\x1b\\\\)|[ -/]+[0-~]|[0-Z^_])");

  private static final Pattern WORD = Pattern.compile("\\p{L}{3}");
  private static final Pattern HEADER_OF_CURL =
      Pattern.compile("^ *(?:% Total +% Received|Dload +Upload) ");

  private final int capacity;

  @GuardedBy("this")
  private final ByteArrayOutputStream last = new ByteArrayOutputStream();

  /** Keeps at most {@code capacity} bytes, which is at least 1. */
  public OutputTail(int capacity) {
    this.capacity = capacity;
  }

  @Override
  public void write(int b) {
    write(new byte[] {(byte) b}, 0, 1);
  }

  @Override
  public synchronized void write(byte[] bytes, int from, int count) {
    last.write(bytes, from, count);
    if (last.size() > 2 * capacity) {
      byte[] kept = bytes();
      last.reset();
      last.writeBytes(kept);
    }
  }

  public synchronized byte[] bytes() {
    return Arrays.copyOfRange(last.toByteArray(), Math.max(0, last.size() - capacity), last.size());
  }

  /**
   * Returns at most {@code max} non-blank lines as a terminal would show them, sanitized for
   * logging and without progress indicators. If there are more lines, error lines and the latest
   * lines are preferred, and the final line is always kept.
   */
  public List<String> lines(int max) {
    List<String> lines = new ArrayList<>();
    String text = new String(bytes(), StandardCharsets.UTF_8);
    for (String line : ESCAPE.matcher(text).replaceAll("").split("\n", -1)) {
      String shown = shown(line.replace('\t', ' ').stripTrailing());
      if (!shown.isBlank()) {
        lines.add(SafeText.replace(FailureCause.shorten(shown, MAX_LINE), '?'));
      }
      if (lines.size() > max) {
        int dropped = 0;
        while (dropped < max && FailureCause.isError(lines.get(dropped))) {
          dropped++;
        }
        lines.remove(dropped < max ? dropped : Math.min(1, max - 1));
      }
    }
    return lines;
  }

  /**
   * Returns the text after the last carriage return in a line; empty if the line is a progress
   * indicator.
   */
  private static String shown(String line) {
    int start = line.lastIndexOf('\r') + 1;
    String last = line.substring(start);
    boolean isProgress = start > 0 && !WORD.matcher(last).find();
    return isProgress || HEADER_OF_CURL.matcher(last).find() ? "" : last;
  }
}
