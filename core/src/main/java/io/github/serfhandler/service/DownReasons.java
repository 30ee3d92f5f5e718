package io.github.serfhandler.service;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Why services of other nodes are out of service: their answers to the Serf query {@link #QUERY}.
 * Immutable.
 *
 * @param byNode the reasons by the name of the node, and then by {@code PRODUCT/SERVICE:PORT}
 */
public record DownReasons(Map<String, Map<String, String>> byNode) {
  /** The name of the query, which has no payload. */
  public static final String QUERY = "services_down";

  /** No answers. */
  public static final DownReasons NONE = new DownReasons(Map.of());

  /**
   * How the reasons begin of instances that somebody has taken out of service, or that return
   * without help.
   */
  private static final List<String> PLANNED =
      List.of("drained", "returns after", "works again", "set by hand");

  private static final int MAX_REASON = 200;

  private static final int MAX_ANSWER = 800;

  public DownReasons {
    byNode = Map.copyOf(byNode);
  }

  /**
   * Returns the reason of an instance: from the answer of its node, which only has those in the
   * tags, or else from its record. Empty if its node gave none.
   */
  public Optional<String> of(String product, String service, Instance instance) {
    Map<String, String> reasons = byNode.getOrDefault(instance.node(), Map.of());
    return Optional.ofNullable(
            reasons.get(key(new ServiceRegistration(product, service, instance.port()))))
        .or(() -> Optional.of(instance.source().reason()).filter(reason -> !reason.isEmpty()));
  }

  /** Returns whether an instance is out of service because somebody wants it, or returns soon. */
  public static boolean isPlanned(String reason) {
    return PLANNED.stream().anyMatch(reason::startsWith);
  }

  /** Returns the reasons as an object for each node. */
  public JsonObject json() {
    JsonObject.Builder json = JsonObject.builder();
    byNode.forEach((node, reasons) -> json.put(node, json(reasons, MAX_REASON)));
    return json.build();
  }

  private static JsonObject json(Map<String, String> reasons, int max) {
    JsonObject.Builder json = JsonObject.builder();
    reasons.forEach((service, reason) -> json.put(service, SafeText.shorten(reason, max)));
    return json.build();
  }

  /** Returns the name of a service in an answer, which does not depend on its address. */
  public static String key(ServiceRegistration service) {
    return new ServiceRegistration(service.product(), service.service(), service.port()).toString();
  }

  /**
   * Returns the answer of a node. Long reasons are cut, so that it fits.
   *
   * @param reasons by {@link #key}
   */
  public static byte[] answer(Map<String, String> reasons) {
    byte[] answer = new byte[0];
    for (int max = MAX_REASON; max > 0; max /= 2) {
      answer = json(reasons, max).compact().getBytes(UTF_8);
      if (answer.length <= MAX_ANSWER) {
        break;
      }
    }
    return answer;
  }

  /** Reads the answers of nodes, by their names. */
  public static DownReasons parse(Map<String, Payload> answers) {
    Map<String, Map<String, String>> reasons = new HashMap<>();
    answers.forEach((node, answer) -> reasons.put(node, parse(answer)));
    return new DownReasons(reasons);
  }

  private static Map<String, String> parse(Payload answer) {
    Map<String, String> reasons = new TreeMap<>();
    try {
      JsonValue.parseMessage(answer.bytes())
          .asObject()
          .members()
          .forEach(
              (service, reason) -> {
                String text = SafeText.replace(reason.asText(), ' ');
                reasons.put(service, SafeText.shorten(text, MAX_REASON));
              });
    } catch (JsonException e) {
      return Map.of(); // Another program answers there.
    }
    return reasons;
  }
}
