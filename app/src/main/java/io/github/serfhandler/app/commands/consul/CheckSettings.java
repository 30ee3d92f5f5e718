package io.github.serfhandler.app.commands.consul;

import static io.github.serfhandler.app.commands.consul.ConsulJson.field;
import static io.github.serfhandler.app.commands.consul.ConsulJson.isSet;
import static io.github.serfhandler.app.commands.consul.ConsulJson.text;
import static io.github.serfhandler.app.commands.consul.ConsulJson.texts;

import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.service.check.CheckSpec;
import io.github.serfhandler.service.definition.GoDuration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/** The settings with which a check really runs, in a form that can be compared. Stateless. */
final class CheckSettings {
  private static final Map<String, Integer> DEFAULT_THRESHOLDS =
      Map.of(
          "FailuresBeforeCritical",
          CheckSpec.DEFAULT_FALL,
          "SuccessBeforePassing",
          CheckSpec.DEFAULT_RISE);
  private static final Set<String> PASSIVE =
      Set.of("TTL", "AliasService", "DeregisterCriticalServiceAfter");

  static final List<String> FIELDS =
      Stream.of(
              List.of("HTTP", "TCP", "UDP", "GRPC", "Args", "AliasService"),
              List.of("Method", "Header", "Body", "DisableRedirects"),
              List.of("GRPCUseTLS", "TLSServerName", "TLSSkipVerify"),
              List.of("FailuresBeforeCritical", "FailuresBeforeWarning", "SuccessBeforePassing"),
              ConsulDirectories.DURATIONS)
          .flatMap(Collection::stream)
          .toList();

  private CheckSettings() {}

  static List<String> program(JsonValue check) {
    return texts(check, "args", "script_args", "script");
  }

  /** Returns the timeout of a check, or Consul's default for its type. */
  static String timeout(JsonValue check) {
    String usual = program(check).isEmpty() ? "10s" : "30s";
    return isSet(check, "Timeout") ? text(check, "Timeout") : usual;
  }

  /** Applies Consul's defaults, and omits the fields that have no effect on this type of check. */
  static JsonObject effective(JsonValue check) {
    Map<String, JsonValue> all = new HashMap<>();
    FIELDS.forEach(name -> all.put(name, field(check, name)));
    all.put("Args", JsonArray.ofTexts(program(check)));
    all.put("Timeout", JsonValue.of(timeout(check)));
    all.put("Header", ConsulJson.select(field(check, "Header"), name -> true));
    all.put(
        "Method",
        JsonValue.of(
            isSet(check, "Method") ? text(check, "Method").toUpperCase(Locale.ROOT) : "GET"));
    for (String name : ConsulDirectories.DURATIONS) {
      if (all.get(name) instanceof JsonText time && !time.asText().isEmpty()) {
        all.put(name, JsonValue.of(GoDuration.text(GoDuration.parse(time.asText()))));
      }
    }
    if (!isSet(check, "HTTP")) {
      all.keySet().removeAll(Set.of("Method", "Header", "Body", "DisableRedirects"));
    }
    if (isSet(check, "TTL") || isSet(check, "AliasService")) {
      all.keySet().retainAll(PASSIVE);
    }
    return JsonObject.of(all);
  }

  /** Reports a check whose certificate Consul verifies by default, unlike serf-handler. */
  static void reportVerification(String id, JsonValue check, Findings findings) {
    if ((text(check, "http").startsWith("https:") || isSet(check, "grpc_use_tls"))
        && field(check, "tls_skip_verify").equals(JsonArray.EMPTY)) {
      findings.step(
          "services",
          "the check %s will accept any certificate".formatted(id),
          "To verify certificates, set tls_skip_verify to false explicitly.");
    }
  }

  /**
   * Reports as advice where serf-handler's defaults deliberately differ from Consul's, and removes
   * those fields from {@code ours}. Both maps have the effective settings of the same checks.
   */
  static void excuseDefaults(
      Map<String, JsonValue> theirs, Map<String, JsonValue> ours, Findings findings) {
    DEFAULT_THRESHOLDS.forEach((name, usual) -> {
      List<String> ids = new ArrayList<>();
      ours.replaceAll((id, own) -> {
        if (isSet(theirs.getOrDefault(id, own), name)
            || !text(own, name).equals(usual.toString())) {
          return own;
        }
        ids.add(id);
        return own.asObject().without(name);
      });
      if (!ids.isEmpty()) {
        findings.step(
            "check-settings",
            "%s defaults to 1 in Consul, but to %d in serf-handler: %s"
                .formatted(name, usual, Findings.names(ids)),
            "To act on the first result, set it explicitly in Consul's definition, and repeat --write.");
      }
    });
    ours.forEach((id, own) -> reportVerification(id, own, findings));
  }
}
