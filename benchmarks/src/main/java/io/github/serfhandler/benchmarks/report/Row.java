package io.github.serfhandler.benchmarks.report;

import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.math.BigDecimal;
import java.math.MathContext;
import java.util.Locale;

/**
 * One result of a run. Immutable.
 *
 * @param what the name of the result
 * @param unit for example {@code ms} or {@code MiB}; empty for a count
 * @param median the median
 * @param p95 the 95th percentile
 * @param max the maximum
 * @param n the number of values
 * @param limit the goal, which is a maximum for the median; NaN if there is none
 */
public record Row(
    String what, String unit, double median, double p95, double max, int n, double limit) {

  /** Creates a result from values; {@link Double#NaN} means no limit. */
  public static Row of(String what, String unit, Figures values, double limit) {
    return new Row(
        what,
        unit,
        values.median(),
        values.percentile(0.95),
        values.percentile(1),
        values.count(),
        limit);
  }

  /** Returns a line of a table. */
  String line() {
    String asked =
        Double.isNaN(limit)
            ? ""
            : "  under " + number(limit) + (median < limit ? " ok" : " MISSED");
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

  /** Returns the result as JSON. */
  public JsonObject json() {
    return JsonObject.builder()
        .put("what", what)
        .put("unit", unit)
        .put("median", decimal(median))
        .put("p95", decimal(p95))
        .put("max", decimal(max))
        .put("n", n)
        .build();
  }

  private static JsonValue decimal(double value) {
    return JsonValue.parse(Double.toString(Math.round(value * 1000) / 1000.0));
  }
}
