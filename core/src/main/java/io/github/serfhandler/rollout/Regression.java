package io.github.serfhandler.rollout;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.haproxy.traffic.Aliases;
import io.github.serfhandler.haproxy.traffic.FailureRate;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonValue;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * A load balancer's observation that a service has become worse during a rolling update. Immutable.
 *
 * @param node the {@linkplain Aliases#of alias} of the updated node that is affected most; empty if
 *     the observation concerns the service as a whole
 * @param isCertain whether the effect is both significant and lasting, so that waiting is pointless
 * @param own the {@linkplain Effect#rate rate} of the affected instances
 * @param isCompared whether other instances did better at the same time, which rules out a shared
 *     cause
 */
public record Regression(
    String service,
    String node,
    Effect effect,
    boolean isCertain,
    FailureRate own,
    FailureRate past,
    FailureRate others,
    boolean isCompared) {
  static final Comparator<Regression> WORST_FIRST =
      Comparator.comparing(Regression::isCompared)
          .thenComparing(one -> !one.isServiceWide())
          .thenComparing(Regression::isCertain)
          .thenComparingDouble(Regression::evidence)
          .reversed();

  static final int FIELDS = 10;

  /** Reports that an outage from before the update continues. Earlier releases see no evidence. */
  static Regression ofOutage(String service, FailureRate rate) {
    return new Regression(service, "", Effect.ERRORS, false, rate, rate, FailureRate.NONE, false);
  }

  public boolean isOutage() {
    return own.equals(past);
  }

  public boolean isServiceWide() {
    return node.isEmpty();
  }

  /** See {@link Effect#evidence}. */
  public double evidence() {
    return effect.evidence(own, past, others);
  }

  /** See {@link Effect#describe}. */
  public String describe() {
    return effect.describe(service, own, past, others);
  }

  JsonValue json() {
    List<JsonValue> values =
        new ArrayList<>(JsonArray.ofTexts(List.of(service, node, effect.word())).elements());
    values.add(JsonValue.of(isCertain));
    for (FailureRate rate : List.of(own, past, others)) {
      values.add(JsonValue.of(rate.failed()));
      values.add(JsonValue.of(rate.total()));
    }
    if (!isCompared && !isServiceWide()) {
      values.add(JsonValue.of(false)); // Earlier releases neither send nor read this field.
    }
    return JsonArray.of(values);
  }

  /** Parses a row; returns empty for an effect that this release does not know. */
  static Optional<Regression> parse(List<JsonValue> row) {
    return Effect.of(row.get(2).asText())
        .map(
            effect ->
                new Regression(
                    SafeText.replace(row.get(0).asText(), ' '),
                    row.get(1).asText(),
                    effect,
                    row.get(3).asBoolean(),
                    RequestReport.rate(row, 4),
                    RequestReport.rate(row, 6),
                    RequestReport.rate(row, 8),
                    row.size() > FIELDS
                        ? row.get(FIELDS).asBoolean()
                        : !row.get(1).asText().isEmpty()));
  }
}
