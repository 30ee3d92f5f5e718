package io.github.serfhandler.service;

import static io.github.serfhandler.problem.legacy.ResponseToken.NOT_YET;
import static io.github.serfhandler.problem.legacy.ResponseToken.OK;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.Verdict;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.legacy.LegacyReasons;
import io.github.serfhandler.service.tags.ServiceTags;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * A Serf query that asks all nodes whether their generated files and load balancers have taken a
 * node's services out of rotation, or have put them back. Immutable.
 *
 * @param node the name of the node that runs the services
 * @param services the services in the format of the tag {@code svc}; empty for all services of the
 *     node
 * @param inUse the state that the sender waits for: true for in rotation, false for out of rotation
 * @param countsConnections whether the sender can read {@link OpenConnections} in a confirmation
 */
public record DrainAckQuery(
    String node, List<String> services, boolean inUse, boolean countsConnections) {
  /** The name of the query. */
  public static final String NAME = "service_use";

  /** The maximum length of a response from the daemon, in characters. */
  public static final int MAX_RESPONSE = 300;

  public DrainAckQuery {
    services = List.copyOf(services);
  }

  /** Creates a query that does not ask for connections. */
  public DrainAckQuery(String node, List<String> services, boolean inUse) {
    this(node, services, inUse, /* countsConnections= */ false);
  }

  /** Returns queries that each fit Serf's size limit, and together cover all services. */
  public List<DrainAckQuery> split() {
    if (services.size() <= 1 || QueryRequest.hasRoom(Payload.of(payload()), List.of())) {
      return List.of(this);
    }
    int half = services.size() / 2;
    return Stream.of(services.subList(0, half), services.subList(half, services.size()))
        .flatMap(some -> new DrainAckQuery(node, some, inUse, countsConnections).split().stream())
        .toList();
  }

  /** Combines one node's responses to the parts of a {@link #split} query. */
  public static String merge(List<String> responses, int parts) {
    OpenConnections total = OpenConnections.NONE;
    for (String response : responses) {
      Optional<OpenConnections> confirmed = OpenConnections.read(response);
      if (confirmed.isEmpty()) {
        return response;
      }
      total = total.plus(confirmed.get());
    }
    return responses.size() == parts
        ? total.response()
        : NOT_YET.write("it has not confirmed all services");
  }

  /** Returns the payload that {@link #parse} reads. */
  public byte[] payload() {
    JsonObject.Builder query =
        JsonObject.builder()
            .put("node", node)
            .put("services", JsonArray.ofTexts(services))
            .put("use", inUse);
    if (countsConnections) {
      query.put("connections", true);
    }
    return query.build().compact().getBytes(UTF_8);
  }

  /**
   * Reads the payload of a query.
   *
   * @throws JsonException if it is not valid
   */
  public static DrainAckQuery parse(byte[] payload) {
    JsonValue query = JsonValue.parseMessage(payload);
    return new DrainAckQuery(
        query.required("node").asText(),
        Json.texts(query.required("services")),
        query.required("use").asBoolean(),
        Json.isTrue(query, "connections"));
  }

  /**
   * Returns this node's response: {@code ok}, or the reason why the requested state has not been
   * reached.
   *
   * @param snapshot this node's view of the cluster
   * @param pending supplies the reason why a local file or program may lag behind the snapshot; an
   *     empty reason if all are up to date
   */
  public String answer(Snapshot snapshot, Supplier<Reason> pending) {
    List<String> wanted = new ArrayList<>(services);
    wanted.removeIf(one -> !snapshot.subscription().sees(product(one), name(one)));
    if (wanted.isEmpty() && !services.isEmpty()) {
      return OK; // This node subscribes to none of the services.
    }
    Node found = snapshot.node(node).orElse(null);
    if (found == null) {
      return inUse ? NOT_YET.write("its Serf agent does not know " + node) : OK;
    }
    boolean seen = false;
    for (ServiceRegistration service : found.services()) {
      if ((services.isEmpty() || wanted.remove(service.toString()))
          && snapshot.subscription().sees(service.product(), service.service())) {
        seen = true;
        Verdict verdict = snapshot.verdict(found.instance(service));
        if (verdict.isPassing() != inUse) {
          return NOT_YET.write(inUse ? service + unused(service, found) : used(service, verdict));
        }
      }
    }
    if (inUse && !wanted.isEmpty()) {
      return NOT_YET.write(wanted.get(0) + " is not known yet");
    }
    String reason = seen ? LegacyReasons.write(pending.get()) : "";
    return reason.isEmpty() ? OK : NOT_YET.write(reason);
  }

  /** Returns the instances that the query covers, as far as they have a port and are visible. */
  public List<Instance> instances(Snapshot snapshot) {
    Node found = snapshot.node(node).orElse(null);
    if (found == null) {
      return List.of();
    }
    return found.services().stream()
        .filter(one -> services.isEmpty() || services.contains(one.toString()))
        .filter(
            one -> one.port() != 0 && snapshot.subscription().sees(one.product(), one.service()))
        .map(found::instance)
        .toList();
  }

  /** Reads from a response why the state has not been reached; empty if it gives no reason. */
  public static Optional<Reason> pending(String response) {
    return NOT_YET.read(response).map(LegacyReasons::readDrainAck);
  }

  /** Returns whether this query covers a service, which is given in the form {@code shop/web}. */
  public boolean isAbout(String service) {
    return services.isEmpty()
        || services.stream().anyMatch(one -> service.equals(product(one) + "/" + name(one)));
  }

  private static String product(String service) {
    return service.substring(0, Math.max(0, service.indexOf('/')));
  }

  private static String name(String service) {
    return ServiceTags.withoutPort(service.substring(service.indexOf('/') + 1));
  }

  private static String used(ServiceRegistration service, Verdict verdict) {
    return verdict.status() == Verdict.Status.HELD
        ? service
            + " stays in rotation: its node has disappeared, and the mass-loss guard retains it"
        : service.down()
            ? LegacyReasons.write(Reason.of(Reason.Code.FAIL_OPEN, service.toString(), ""))
            : service + " is still in rotation";
  }

  private static String unused(ServiceRegistration service, Node node) {
    return node.status() == MemberStatus.ALIVE
        ? " is not in rotation yet"
            + (service.down() ? ": its node does not report it as healthy yet" : "")
        : " is not in rotation: its Serf agent reports that %s has %s; check the network between them"
            .formatted(node.name(), node.status().word());
  }
}
