package io.github.serfhandler.rollout;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.cluster.MessageSize;
import io.github.serfhandler.haproxy.traffic.Aliases;
import io.github.serfhandler.haproxy.traffic.FailureRate;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.rollout.Finding.Kind;
import java.util.List;
import java.util.stream.Stream;

/**
 * A load balancer's response to a {@link TrafficQuery}. Nodes appear by their aliases. Immutable.
 *
 * <p>The load balancer judges all services itself, and the worst results come first. What does not
 * fit into the response is therefore never worse than what does.
 *
 * @param known the number of updated nodes that the load balancer has received
 * @param canaries before the first batch, some nodes of each service that get requests
 * @param seen the requests to all services of the batch since it applied the version
 * @param services the counts of the batch, which can be added to those of other load balancers
 * @param idle the aliases of the services that have requests, but none at the batch since it became
 *     healthy; earlier releases send none
 * @param isWarming whether an updated instance still gets less than its share of the requests;
 *     earlier releases never say so
 * @param isComplete whether all services have fitted, and all findings that are not excused
 */
public record TrafficReport(
    int known,
    List<String> canaries,
    FailureRate seen,
    List<Finding> findings,
    List<RequestReport> services,
    List<String> idle,
    boolean isWarming,
    boolean isComplete) {
  public static final TrafficReport NONE = of(List.of());

  /** The number of canaries that fit into a response. */
  static final int MAX_CANARIES = 100;

  private static final int MAX_IDLE = 20;
  private static final String EXCUSED = "excused";

  /** The room for rows, besides the other fields, the node's name and Serf's header. */
  private static final int MAX_BYTES = 700;

  public TrafficReport {
    canaries = List.copyOf(canaries);
    idle = idle.stream().distinct().limit(MAX_IDLE).toList();
    findings = findings.stream().sorted(Finding.WORST_FIRST).toList();
    services = services.stream().sorted(RequestReport.WORST_FIRST).toList();
  }

  /** Converts the response of an earlier release to a {@link RequestQuery}. */
  public static TrafficReport of(List<RequestReport> services) {
    return new TrafficReport(
        0, List.of(), seen(services), List.of(), services, List.of(), false, true);
  }

  static FailureRate seen(List<RequestReport> services) {
    return services.stream().map(RequestReport::seen).reduce(FailureRate.NONE, FailureRate::plus);
  }

  /**
   * Returns the payload that {@link #parse} reads. Excused findings have a field of their own,
   * because a coordinator of an earlier release would fail the update for them.
   */
  public byte[] payload() {
    JsonObject.Builder json = JsonObject.builder();
    if (isWarming) {
      json.put("warming", true);
    }
    if (!idle.isEmpty()) {
      json.put("idle", String.join("", idle));
    }
    int room = MAX_BYTES - MessageSize.of(json.build());
    int reserved = services.isEmpty() ? 0 : MessageSize.of(services.get(0).json());
    List<Finding> binding = findings.stream().filter(one -> !one.isExcused()).toList();
    List<Finding> worse = MessageSize.fitting(binding, Finding::json, room - reserved);
    room -= worse.stream().map(Finding::json).mapToInt(MessageSize::of).sum();
    List<RequestReport> rows = MessageSize.fitting(services, RequestReport::json, room);
    room -= rows.stream().map(RequestReport::json).mapToInt(MessageSize::of).sum();
    room -= MessageSize.of(JsonValue.of(EXCUSED));
    List<Finding> excused =
        MessageSize.fitting(
            findings.stream().filter(Finding::isExcused).toList(), Finding::json, room);
    if (!excused.isEmpty()) {
      json.put(EXCUSED, Json.toArray(excused, Finding::json));
    }
    return json.put("known", known)
        .put("canaries", String.join("", canaries))
        .put("failed", seen.failed())
        .put("total", seen.total())
        .put("worse", Json.toArray(worse, Finding::json))
        .put("counts", Json.toArray(rows, RequestReport::json))
        .put("all", isComplete && worse.equals(binding) && rows.equals(services))
        .build()
        .compact()
        .getBytes(UTF_8);
  }

  /**
   * Parses a response, which any member may have sent.
   *
   * @throws io.github.serfhandler.json.JsonException if it is invalid
   */
  public static TrafficReport parse(byte[] payload) {
    JsonObject json = JsonValue.parseMessage(payload).asObject();
    Stream<Finding> excused = json.member(EXCUSED).stream().flatMap(TrafficReport::findings);
    return new TrafficReport(
        TrafficQuery.number(json.required("known")),
        Aliases.split(json.required("canaries")),
        RequestReport.rate(List.of(json.required("failed"), json.required("total")), 0),
        Stream.concat(findings(json.required("worse")), excused.map(one -> one.as(Kind.EXCUSED)))
            .toList(),
        rows(json.required("counts"), RequestReport.FIELDS).map(RequestReport::parseRow).toList(),
        json.member("idle").map(Aliases::split).orElse(List.of()),
        Json.isTrue(json, "warming"),
        json.required("all").asBoolean());
  }

  private static Stream<Finding> findings(JsonValue json) {
    return rows(json, Finding.FIELDS).flatMap(row -> Finding.parse(row).stream());
  }

  static Stream<List<JsonValue>> rows(JsonValue json, int fields) {
    return json.asArray().elements().stream()
        .map(row -> row.asArray().elements())
        .filter(row -> row.size() >= fields);
  }
}
