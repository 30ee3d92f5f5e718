package io.github.serfhandler.haproxy;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.util.HashMap;
import java.util.Map;

/**
 * A cursor over the CSV rows in the responses to {@code show stat}. Confined to one thread.
 *
 * <p>A row has up to 200 columns, so it is scanned only as far as the requested ones.
 */
final class StatisticsReader {
  private final String text;

  /** The same text. Scanning an array is much faster with the compiler that the daemon uses. */
  private final byte[] bytes;

  private final Map<String, Integer> columns = new HashMap<>();

  /** Where the fields of the current row begin, up to the index {@link #scanned}. */
  private int[] starts = new int[1];

  private int scanned;
  private int end = -1;

  StatisticsReader(String text) {
    this.text = text;
    this.bytes = text.getBytes(ISO_8859_1);
  }

  /** Moves to the next row, and returns whether there is one. Skips all other lines. */
  boolean next() {
    while (end < text.length()) {
      int begin = end + 1;
      end = endOfLine(begin);
      starts[0] = begin;
      scanned = 0;
      if (!text.startsWith("# ", begin)) {
        if (has("svname")) {
          return true;
        }
      } else if (columns.isEmpty()) {
        String[] names = text.substring(begin + 2, end).split(",", -1);
        for (int i = 0; i < names.length; i++) {
          columns.put(names[i].intern(), i); // Lookups by a constant then compare no characters.
        }
        starts = new int[names.length + 1];
      }
    }
    return false;
  }

  private int endOfLine(int begin) {
    int at = begin;
    while (at < bytes.length && bytes[at] != '\n') {
      at++;
    }
    return at;
  }

  /** Returns whether the current row has a column. */
  boolean has(String name) {
    return find(name) >= 0;
  }

  /** Returns a field of the current row without quotes; empty if it is missing. */
  String field(String name) {
    int column = find(name);
    String field = column < 0 ? "" : text.substring(starts[column], starts[column + 1] - 1);
    return field.indexOf('"') < 0 ? field : field.replace("\"", "");
  }

  /** Returns a counter of the current row; 0 if it is missing or is not a number. */
  long number(String name) {
    int column = find(name);
    if (column < 0 || starts[column] == starts[column + 1] - 1) {
      return 0;
    }
    try {
      return Long.parseLong(text, starts[column], starts[column + 1] - 1, 10);
    } catch (NumberFormatException e) {
      return 0; // Like a counter that this version of HAProxy does not have.
    }
  }

  private int find(String name) {
    int column = columns.getOrDefault(name, -1);
    if (scanned <= column) {
      scanTo(column);
    }
    return column < scanned ? column : -1;
  }

  private void scanTo(int column) {
    boolean isQuoted = false;
    int count = scanned;
    for (int at = starts[count]; count <= column && at <= end; at++) {
      if (at == end || (bytes[at] == ',' && !isQuoted)) {
        starts[++count] = at + 1;
      } else if (bytes[at] == '"') {
        isQuoted = !isQuoted;
      }
    }
    scanned = count;
  }
}
