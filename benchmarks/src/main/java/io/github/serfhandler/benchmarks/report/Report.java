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
  private final List<JsonValue> notes = new ArrayList<>();
  private String group = "";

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

  /** Assigns the next results to this benchmark. */
  public void begin(String name) {
    group = name;
    printer.accept(name);
  }

  /** Adds a result without a goal. */
  public void add(String what, String unit, Figures values) {
    add(what, unit, values, Double.NaN);
  }

  /** Adds a result with a goal: a maximum, or a minimum if the unit is {@code /s}. */
  public void add(String what, String unit, Figures values, double limit) {
    add(Row.of(group, what, unit, values, limit));
  }

  /**
   * Adds the ratio of two medians of this run. It must stay below the limit, unless that is NaN.
   */
  public void ratio(String what, Figures ours, Figures theirs, double limit) {
    double ratio = ours.median() / theirs.median();
    add(new Row(group, what, "x", ratio, Double.NaN, Double.NaN, ours.count(), limit));
  }

  /** Adds a result. */
  public void add(Row row) {
    rows.add(row);
    printer.accept(row.line());
  }

  /** Adds a result of a child process, as written by {@link Row#json}. */
  public void addChild(String json) {
    Row row = Row.of(JsonValue.parse(json).asObject());
    add(
        new Row(
            group,
            row.what(),
            row.unit(),
            row.median(),
            row.p95(),
            row.max(),
            row.n(),
            row.limit()));
  }

  /** Adds a note, for example why something was not measured. */
  public void note(String text) {
    notes.add(JsonValue.of(group + ": " + text));
    printer.accept("  " + text);
  }

  /** Returns the whole report as JSON. */
  public JsonObject json(JsonObject machine) {
    return JsonObject.builder()
        .put("machine", machine)
        .put("form", quick ? "quick" : "full")
        .put("figures", JsonArray.of(rows.stream().<JsonValue>map(Row::json).toList()))
        .put("notes", JsonArray.of(notes))
        .build();
  }

  /** Returns the number of results that missed their goal. */
  public long missed() {
    return rows.stream().filter(row -> row.verdict().equals("MISSED")).count();
  }
}
