package io.github.serfhandler.haproxy;

import java.util.HashMap;
import java.util.Map;

/**
 * A cursor over the CSV rows in the responses to {@code show stat}. Confined to one thread.
 *
 * <p>A row has up to 200 columns, so it is scanned only as far as the requested ones.
 */
final class StatisticsReader {
  private final String text;
  private final Map<String, Integer> columns = new HashMap<>();

  /** Where the fields of the current row begin, up to the index {@link #scanned}. */
  private int[] starts = new int[1];

  private int scanned;
  private int end = -1;

  StatisticsReader(String text) {
    this.text = text;
  }

  /** Moves to the next row, and returns whether there is one. Skips all other lines. */
  boolean next() {
    while (end < text.length()) {
      int begin = end + 1;
      int newline = text.indexOf('\n', begin);
      end = newline < 0 ? text.length() : newline;
      starts[0] = begin;
      scanned = 0;
      if (!text.startsWith("# ", begin)) {
        if (has("svname")) {
          return true;
        }
      } else if (columns.isEmpty()) {
        String[] names = text.substring(begin + 2, end).split(",", -1);
        for (int i = 0; i < names.length; i++) {
          columns.put(names[i], i);
        }
        starts = new int[names.length + 1];
      }
    }
    return false;
  }

  /** Returns whether the current row has a column. */
  boolean has(String name) {
    return find(name) >= 0;
  }

  /** Returns a field of the current row without quotes; empty if it is missing. */
  String field(String name) {
    int column = find(name);
    return column < 0
        ? ""
        : text.substring(starts[column], starts[column + 1] - 1).replace("\"", "");
  }

  private int find(String name) {
    int column = columns.getOrDefault(name, -1);
    boolean isQuoted = false;
    for (int at = starts[scanned]; scanned <= column && at <= end; at++) {
      char c = at == end ? '\n' : text.charAt(at);
      if (c == '"') {
        isQuoted = !isQuoted;
      } else if (c == '\n' || (c == ',' && !isQuoted)) {
        starts[++scanned] = at + 1;
      }
    }
    return column < scanned ? column : -1;
  }
}
