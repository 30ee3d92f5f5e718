package io.github.serfhandler.benchmarks.report;

import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/** The results of a run of the benchmarks. Prints each result at once. Confined to one thread. */
public final class Report {
  private final Consumer<String> printer;
  private final boolean quick;
  private final List<Row> rows = new ArrayList<>();

  /**
   * Creates an empty report.
   *
   * @param quick whether this is a quick run with approximate results
   * @param printer receives each line
   */
  public Report(boolean quick, Consumer<String> printer) {
    this.quick = quick;
    this.printer = printer;
  }

  /**
   * Returns the number of repetitions: {@code inQuick} in a quick run, {@code inFull} in a full
   * run.
   */
  public int rounds(int inQuick, int inFull) {
    return quick ? inQuick : inFull;
  }

  public boolean isQuick() {
    return quick;
  }

  /** Adds a result without a goal. */
  public void add(String what, String unit, Figures values) {
    add(what, unit, values, Double.NaN);
  }

  /** Adds a result with a goal, which is a maximum for the median. */
  public void add(String what, String unit, Figures values, double limit) {
    add(Row.of(what, unit, values, limit));
  }

  /** Adds a result. */
  public void add(Row row) {
    rows.add(row);
    printer.accept(row.line());
  }

  /** Adds a result of a script: a JSON object with a name, a unit, values and an optional goal. */
  public void addChild(String line) {
    JsonObject json = JsonValue.parse(line).asObject();
    List<Double> values = new ArrayList<>();
    for (JsonValue value : json.required("values").asArray()) {
      values.add(number(value));
    }
    add(
        json.required("what").asText(),
        json.required("unit").asText(),
        Figures.of(values),
        json.member("limit").map(Report::number).orElse(Double.NaN));
  }

  private static double number(JsonValue value) {
    return Double.parseDouble(value.compact());
  }

  /** Returns the whole report as JSON. */
  public JsonObject json(JsonObject machine) {
    return JsonObject.builder()
        .put("machine", machine)
        .put("figures", JsonArray.of(rows.stream().<JsonValue>map(Row::json).toList()))
        .build();
  }
}
