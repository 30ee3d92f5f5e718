package io.github.serfhandler.rollout;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.haproxy.traffic.Aliases;
import io.github.serfhandler.haproxy.traffic.FailureRate;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.util.Names;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * An observation that a service does badly during a rolling update. {@link GateRule} decides what
 * follows from it. Immutable.
 *
 * @param node the {@linkplain Aliases#of alias} of the updated node that is affected most; empty if
 *     the observation concerns the service as a whole
 * @param own the {@linkplain Effect#rate rate} of the affected instances
 * @param isCompared whether other instances did better at the same time, which rules out a shared
 *     cause
 */
public record Finding(
    Kind kind,
    String service,
    Effect effect,
    Optional<String> node,
    FailureRate own,
    FailureRate past,
    FailureRate others,
    boolean isCompared) {
  /**
   * What was observed. Load balancers send the first four kinds, and the coordinator derives the
   * others from their {@linkplain RequestReport counts}.
   */
  public enum Kind {
    /** A regression that is both significant and lasting, so that waiting is pointless. */
    CERTAIN,
    /** A regression that may be chance, or may end soon. */
    UNCERTAIN,
    /** Nearly all requests failed before the update, and still do. */
    OUTAGE,
    /** A finding that an exemption has downgraded. */
    EXCUSED,
    /** Many requests failed before the update, and still do. */
    EARLIER_ERRORS,
    /** A rise in errors in the sum of all load balancers. */
    SUMMED,
    /** See {@link RequestReport.State#OUTLIER}. */
    OUTLIER,
    /** See {@link RequestReport.State#SUSPECT}. */
    SUSPECT,
    /** An instance has failed requests or is ejected, and has not served any since. */
    UNDECIDED
  }

  static final Comparator<Finding> WORST_FIRST =
      Comparator.comparing(Finding::isCompared)
          .thenComparing(one -> !one.isServiceWide())
          .thenComparing(one -> one.kind == Kind.CERTAIN)
          .thenComparingDouble(Finding::evidence)
          .reversed();

  static final int FIELDS = 10;

  Finding as(Kind other) {
    return new Finding(other, service, effect, node, own, past, others, isCompared);
  }

  boolean isExcused() {
    return kind == Kind.EXCUSED;
  }

  boolean isServiceWide() {
    return node.isEmpty();
  }

  /** See {@link Effect#evidence}. */
  double evidence() {
    return effect.evidence(own, past, others);
  }

  String describe() {
    return switch (kind) {
      case OUTAGE -> "requests to " + service + " still fail, which would hide a fault";
      case OUTLIER, SUSPECT -> "%s to %s fail since the update".formatted(own, service);
      default -> effect.describe(service, own, past, others);
    };
  }

  /** Returns the reason for a rollback, given the load balancers that have made the finding. */
  String symptom(List<String> observers) {
    String witness = kind == Kind.OUTAGE ? "" : "HAProxy on " + Names.of(observers) + " saw ";
    return witness + describe() + AcceptedEffects.advice(service, effect);
  }

  /** A row has no field for {@link Kind#OUTAGE}, and encodes it by repeating the current rate. */
  JsonValue json() {
    List<JsonValue> values =
        new ArrayList<>(
            JsonArray.ofTexts(List.of(service, node.orElse(""), effect.word())).elements());
    values.add(JsonValue.of(kind == Kind.CERTAIN));
    for (FailureRate rate : List.of(own, kind == Kind.OUTAGE ? own : past, others)) {
      values.add(JsonValue.of(rate.failed()));
      values.add(JsonValue.of(rate.total()));
    }
    if (!isCompared && !isServiceWide()) {
      values.add(JsonValue.of(false)); // Earlier releases neither send nor read this field.
    }
    return JsonArray.of(values);
  }

  /** Parses a row; returns empty for an effect that this release does not know. */
  static Optional<Finding> parse(List<JsonValue> row) {
    String service = SafeText.replace(row.get(0).asText(), ' ');
    Optional<String> node = Optional.of(row.get(1).asText()).filter(alias -> !alias.isEmpty());
    FailureRate own = RequestReport.rate(row, 4);
    FailureRate past = RequestReport.rate(row, 6);
    FailureRate others = RequestReport.rate(row, 8);
    boolean isOutage = node.isEmpty() && own.equals(past);
    Kind kind = row.get(3).asBoolean() ? Kind.CERTAIN : isOutage ? Kind.OUTAGE : Kind.UNCERTAIN;
    boolean isCompared = row.size() > FIELDS ? row.get(FIELDS).asBoolean() : node.isPresent();
    return Effect.of(row.get(2).asText())
        .map(effect -> new Finding(kind, service, effect, node, own, past, others, isCompared));
  }
}
