package io.github.serfhandler.cluster.status;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;

/**
 * Asks nodes of a service which configuration change preceded the failing requests that a load
 * balancer reports. The response is a {@link NodeStatus} with at most one problem. Immutable.
 *
 * @param since when the load balancer detected the failure, in epoch milliseconds
 */
public record SuspectQuery(String service, long since) {
  public static final String NAME = "service_suspect_change";

  public byte[] payload() {
    return JsonObject.builder().put("service", service).put("since", since).build().line();
  }

  public static SuspectQuery parse(byte[] payload) {
    JsonValue json = JsonValue.parseMessage(payload);
    return new SuspectQuery(json.required("service").asText(), json.required("since").asLong());
  }

  /** Returns whether a node has an instance of the service. */
  boolean concerns(Node node) {
    return node.services().stream().anyMatch(one -> service.equals(one.path()));
  }
}
