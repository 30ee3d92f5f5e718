package io.github.serfhandler.app.control;

import io.github.serfhandler.cluster.status.InstanceState;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.service.registry.ServiceMonitor;
import io.github.serfhandler.service.tags.ServiceTags;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * A service of this node, as the daemon reports it through {@link AgentClient}. Immutable.
 *
 * @param endpoint the service in the notation of the tag {@code svc}, such as {@code shop/web:80}
 * @param source {@code settings}, {@code api}, {@code docker} or {@code tags}
 * @param state why the service is out of rotation, or else its status; only for display
 * @param failures the failing checks of the service
 */
public record LocalInstance(String endpoint, String source, String state, List<Failure> failures) {
  /**
   * A failing check. Immutable.
   *
   * @param since when it started to fail, in whole seconds
   */
  public record Failure(Instant since, String output) {}

  /**
   * Returns the daemon's current services; none if the daemon is not running or its status is
   * unavailable.
   */
  public static List<LocalInstance> all(AgentClient agent) {
    return !agent.isRunning()
        ? List.of()
        : agent.status(
            ServiceMonitor.STATUS_FILE,
            List.of(),
            json -> Json.toList(json.required("services"), LocalInstance::of));
  }

  /** Returns the services that the daemon itself adds to the tags. */
  public static List<LocalInstance> announced(AgentClient agent) {
    return all(agent).stream().filter(one -> !one.source.equals("tags")).toList();
  }

  /**
   * Returns why the daemon does not announce a service; empty if it does not know the service.
   *
   * @param service the service in the notation of the {@code svc} tag; without a port, it matches
   *     any port
   */
  public static String reason(AgentClient agent, String service) {
    return all(agent).stream()
        .filter(one -> ServiceTags.matches(one.endpoint, service))
        .map(LocalInstance::state)
        .findFirst()
        .orElse("");
  }

  private static LocalInstance of(JsonValue json) {
    List<Failure> failures = new ArrayList<>();
    for (JsonValue check : json.required("checks").asArray()) {
      if (check.required("status").asText().equals("critical")) {
        Instant since = Instant.parse(check.required("since").asText());
        failures.add(new Failure(since, check.required("output").asText()));
      }
    }
    String endpoint = json.required("service").asText();
    String reason = json.required("reason").asText();
    InstanceState state = InstanceState.ofLocal(json);
    return new LocalInstance(
        endpoint,
        json.required("source").asText(),
        reason.isEmpty() ? endpoint + " is " + state.word() : reason,
        failures);
  }

  /**
   * Returns whether this instance matches a name in the notation of the {@code svc} tag. A name
   * without a port matches any port.
   */
  public boolean is(String named) {
    return !new ServiceTags(Map.of(ServiceTags.SVC, endpoint)).services(named).isEmpty();
  }

  /** Returns the normalised names for which {@link #is} holds: with and without the port. */
  public List<String> names() {
    return new ServiceTags(Map.of(ServiceTags.SVC, endpoint))
        .node().services().stream()
            .flatMap(one -> Stream.of(one.toString(), ServiceTags.withoutPort(one.toString())))
            .toList();
  }
}
