package io.github.serfhandler.benchmarks.report;

import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.math.BigDecimal;
import java.math.MathContext;
import java.util.Locale;

/**
 * One result of a run. Immutable.
 *
 * @param group the benchmark
 * @param what the name of the result
 * @param unit {@code ms}, {@code us}, {@code MiB}, {@code %}, {@code /s}, or {@code x} for a ratio
 * @param median the median; for a ratio, that of the medians
 * @param p95 the 95th percentile
 * @param max the maximum
 * @param n the number of values
 * @param limit the goal for the median: a maximum, or a minimum if the unit is {@code /s}; NaN if
 *     there is none
 */
public record Row(
    String group,
    String what,
    String unit,
    double median,
    double p95,
    double max,
    int n,
    double limit) {

  /** Creates a result from values; {@link Double#NaN} means no limit. */
  public static Row of(String group, String what, String unit, Figures values, double limit) {
    return new Row(
        group,
        what,
        unit,
        values.median(),
        values.percentile(0.95),
        values.percentile(1),
        values.count(),
        limit);
  }

  /** Returns {@code ok}, {@code MISSED}, or an empty text if there is no goal. */
  String verdict() {
    if (Double.isNaN(limit)) {
      return "";
    }
    boolean reached = isRate() ? median > limit : median < limit;
    return reached ? "ok" : "MISSED";
  }

  private boolean isRate() {
    return unit.equals("/s");
  }

  /** Returns a line of a table. */
  String line() {
    String asked =
        Double.isNaN(limit)
            ? ""
            : (isRate() ? "  over " : "  under ") + number(limit) + " " + verdict();
    return String.format(
        Locale.ROOT,
        "  %-66s %9s %-4s p95 %9s  max %9s  n %4d%s",
        what,
        number(median),
        unit,
        number(p95),
        number(max),
        n,
        asked);
  }

  /**
   * Formats a number without an exponent: with three significant digits, or as an integer from 100
   * upwards.
   */
  static String number(double value) {
    if (Double.isNaN(value) || Double.isInfinite(value)) {
      return "-";
    }
    if (Math.abs(value) >= 100) {
      return String.format(Locale.ROOT, "%,.0f", value);
    }
    return new BigDecimal(value).round(new MathContext(3)).stripTrailingZeros().toPlainString();
  }

  /** Returns the result as JSON; {@link #of(JsonObject)} reads it. */
  public JsonObject json() {
    JsonObject.Builder json =
        JsonObject.builder()
            .put("group", group)
            .put("what", what)
            .put("unit", unit)
            .put("median", decimal(median))
            .put("p95", decimal(p95))
            .put("max", decimal(max))
            .put("n", n);
    if (!Double.isNaN(limit)) {
      json.put("limit", decimal(limit)).put("verdict", verdict());
    }
    return json.build();
  }

  private static JsonValue decimal(double value) {
    return JsonValue.parse(Double.toString(Math.round(value * 1000) / 1000.0));
  }

  /** Reads the output of {@link #json()}. */
  public static Row of(JsonObject json) {
    return new Row(
        json.required("group").asText(),
        json.required("what").asText(),
        json.required("unit").asText(),
        Double.parseDouble(json.required("median").compact()),
        Double.parseDouble(json.required("p95").compact()),
        Double.parseDouble(json.required("max").compact()),
        (int) json.required("n").asLong(),
        json.member("limit").map(value -> Double.parseDouble(value.compact())).orElse(Double.NaN));
  }
}
