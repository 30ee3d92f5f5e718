package io.github.serfhandler.service;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.Reason.Code;
import io.github.serfhandler.problem.legacy.LegacyReasons;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Function;

/**
 * The reasons why services on other nodes are out of service, collected from the responses to the
 * Serf query {@link #QUERY}. Immutable.
 *
 * @param byNode the reasons by node name, and then by {@code PRODUCT/SERVICE:PORT}
 */
public record DownReasons(Map<String, Map<String, Reason>> byNode) {
  /** The name of the query, which has no payload. */
  public static final String QUERY = "services_down";

  /** The result when no node has responded. */
  public static final DownReasons NONE = new DownReasons(Map.of());

  /** The entry that marks a response which omits services. No service has this key. */
  public static final Map<String, Reason> TRUNCATED = Map.of("?", Reason.other("more"));

  /** A shorter reason would not tell a drain from a failure. */
  private static final int MIN_REASON = 25;

  private static final int MAX_REASON = 200;

  private static final int MAX_ANSWER = 800;

  public DownReasons {
    byNode = Map.copyOf(byNode);
  }

  /**
   * Returns why an instance is out of service, or empty if its node gave no reason. The node's
   * response, which covers only the services in its Serf tags, takes precedence over its service
   * record, unless both report a drain, or the response a start: it may be truncated or outdated.
   */
  public Optional<Reason> of(String product, String service, Instance instance) {
    Map<String, Reason> reasons = byNode.getOrDefault(instance.node(), Map.of());
    Reason recorded = instance.source().decodedReason();
    Reason answer = reasons.get(key(new ServiceRegistration(product, service, instance.port())));
    return answer == null
            || (answer.isDrain() && recorded.isDrain())
            || (answer.code() == Code.STARTING && !recorded.isEmpty())
        ? Optional.of(recorded).filter(reason -> !reason.isEmpty())
        : Optional.of(answer);
  }

  /** Returns the reasons of all instances that are down, as {@link #of} selects them. */
  public DownReasons withRecords(Catalog catalog) {
    Map<String, Map<String, Reason>> all = new TreeMap<>();
    for (Node node : catalog.nodes()) {
      for (ServiceRegistration one : node.down()) {
        of(one.product(), one.service(), node.instance(one))
            .ifPresent(
                why -> all.computeIfAbsent(node.name(), any -> new TreeMap<>()).put(key(one), why));
      }
    }
    return new DownReasons(all);
  }

  /** Returns one attribute of the reasons, such as their text, as an object for each node. */
  public JsonObject json(Function<Reason, String> attribute) {
    return Json.toObject(byNode, reasons -> json(reasons, attribute));
  }

  private static JsonObject json(Map<String, Reason> reasons, Function<Reason, String> attribute) {
    return Json.toObject(reasons, reason -> JsonValue.of(attribute.apply(reason)));
  }

  /**
   * Returns the key that identifies a service in a response. The key omits the service's address.
   */
  public static String key(ServiceRegistration service) {
    return new ServiceRegistration(service.product(), service.service(), service.port()).toString();
  }

  /**
   * Encodes this node's response. Long reasons are truncated, and then services are omitted, so
   * that the response fits its size limit.
   *
   * @param reasons the reasons by {@link #key}
   */
  public static byte[] answer(Map<String, Reason> reasons) {
    for (int max = MAX_REASON; max >= MIN_REASON; max /= 2) {
      byte[] answer = encode(reasons, max);
      if (answer.length <= MAX_ANSWER) {
        return answer;
      }
    }
    Map<String, Reason> fitting = new TreeMap<>(TRUNCATED);
    for (Map.Entry<String, Reason> one : reasons.entrySet()) {
      fitting.put(one.getKey(), one.getValue());
      if (encode(fitting, MIN_REASON).length > MAX_ANSWER) {
        fitting.remove(one.getKey());
        break;
      }
    }
    return encode(fitting, MIN_REASON);
  }

  private static byte[] encode(Map<String, Reason> reasons, int maxChars) {
    return json(reasons, reason -> SafeText.shorten(LegacyReasons.write(reason), maxChars))
        .compact()
        .getBytes(UTF_8);
  }

  /** Returns whether the response of a node omits services. */
  public boolean isTruncated(String node) {
    return byNode.getOrDefault(node, Map.of()).keySet().containsAll(TRUNCATED.keySet());
  }

  /** Parses a node's response, and returns its reasons by {@link #key}. */
  public static Map<String, Reason> parse(byte[] answer) {
    return Json.toMap(
        JsonValue.parseMessage(answer),
        reason -> {
          String text = SafeText.replace(reason.asText(), ' ');
          return LegacyReasons.readDown(SafeText.shorten(text, MAX_REASON));
        });
  }
}
