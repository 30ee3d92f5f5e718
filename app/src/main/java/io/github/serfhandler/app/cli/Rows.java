package io.github.serfhandler.app.cli;

import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.ValueTypes;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Rows of a result, printed as a table or as JSON. Not thread-safe. */
public final class Rows {
  /** The {@code --format} option of every command that prints rows. The value true means JSON. */
  public static final Setting<Boolean> FORMAT =
      Setting.option(
          "--format",
          ValueTypes.oneOf(List.of("table", "json"), List.of(false, true)),
          "table",
          "output format; --json is short for --format=json");

  /** The {@code --format} option of a command whose only output format is JSON. */
  public static final Setting<Boolean> JSON_ONLY =
      Setting.option(
          "--format",
          ValueTypes.oneOf(List.of("json"), List.of(true)),
          null,
          "has no effect, like --json, because the output is always JSON");

  private static final int GAP = 3;

  private final String[] names;
  private final List<@Nullable Object[]> rows = new ArrayList<>();
  private List<String> optional = List.of();

  /**
   * Creates an empty result. The names become JSON field names or, in upper case, column headers.
   */
  public Rows(String... names) {
    this.names = names.clone();
  }

  /** Makes the table omit these columns if no row has a value for them. */
  public Rows optional(String... columns) {
    optional = List.of(columns);
    return this;
  }

  /** Adds a row. A cell is a string, an integer, a JSON value, or null for a missing value. */
  public void add(@Nullable Object... cells) {
    if (cells.length != names.length) {
      throw new IllegalArgumentException(names.length + " cells, not " + cells.length);
    }
    rows.add(cells);
  }

  public boolean isEmpty() {
    return rows.isEmpty();
  }

  /** Prints the rows in the format of {@link #FORMAT}. */
  public void print(Invocation invocation) {
    if (invocation.value(FORMAT)) {
      invocation.out().println(json().indented());
    } else {
      printTable(invocation.out());
    }
  }

  /** Returns the rows as objects; a missing value is left out. */
  public JsonArray json() {
    List<JsonObject> objects = new ArrayList<>();
    for (@Nullable Object[] row : rows) {
      JsonObject.Builder object = JsonObject.builder();
      for (int i = 0; i < row.length; i++) {
        if (row[i] instanceof JsonValue value) {
          object.put(names[i], value);
        } else if (row[i] instanceof Number number) {
          object.put(names[i], number.longValue());
        } else if (row[i] != null) {
          object.put(names[i], row[i].toString());
        }
      }
      objects.add(object.build());
    }
    return JsonArray.of(objects);
  }

  /** Prints aligned columns, as kubectl does. Unsafe characters are escaped. */
  public void printTable(PrintStream out) {
    int[] shown =
        IntStream.range(0, names.length)
            .filter(
                i -> !optional.contains(names[i]) || rows.stream().anyMatch(row -> row[i] != null))
            .toArray();
    List<String[]> lines = new ArrayList<>();
    String[] heads = new String[shown.length];
    for (int i = 0; i < heads.length; i++) {
      heads[i] = names[shown[i]].toUpperCase(Locale.ROOT);
    }
    lines.add(heads);
    for (@Nullable Object[] row : rows) {
      String[] cells = new String[shown.length];
      for (int i = 0; i < cells.length; i++) {
        String text = Objects.toString(row[shown[i]], "");
        cells[i] = text.isEmpty() ? "-" : SafeText.escape(text);
      }
      lines.add(cells);
    }
    int[] widths = new int[shown.length];
    for (String[] cells : lines) {
      for (int i = 0; i < widths.length; i++) {
        widths[i] = Math.max(widths[i], width(cells[i]));
      }
    }
    for (String[] cells : lines) {
      StringBuilder line = new StringBuilder();
      for (int i = 0; i < widths.length; i++) {
        line.append(i == 0 ? "" : " ".repeat(GAP + widths[i - 1] - width(cells[i - 1])));
        line.append(cells[i]);
      }
      out.println(line.toString());
    }
  }

  private static int width(String text) {
    return text.codePointCount(0, text.length());
  }
}
