package io.github.serfhandler.cluster;

import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEnd;
import io.github.serfhandler.client.QueryOutcome;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.cluster.reachability.DependencyQuery;
import io.github.serfhandler.config.legacy.LegacyStatusFormat;
import io.github.serfhandler.service.DrainAckQuery;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/**
 * The result of asking members by gossip which release they run. Immutable.
 *
 * <p>The probe uses queries that the released versions know, so that none reaches a user's handler:
 *
 * <ol>
 *   <li>{@code service_use} for a service that cannot exist. A current daemon responds with {@link
 *       #RESPONSE}, so it is never mistaken for another release, however slow it is.
 *   <li>{@code service_uses}, to members that gave any other response. Only releases with service
 *       records respond to it.
 *   <li>{@code config_status}, to members that gave none. The first release knows only this query,
 *       and its response identifies it.
 * </ol>
 *
 * @param releases the releases of the members that responded
 * @param silent the members whose Serf agents acknowledged the queries, but that did not respond
 */
public record ReleaseProbe(Map<String, Release> releases, Set<String> silent) {
  /** The response of a current daemon to the first query. */
  public static final String RESPONSE = "ok\nformat 6";

  /** The usual number of queries. */
  static final int QUERIES = 2;

  private static final List<String> SERVICES = List.of("?/release");

  /**
   * Returns whether a query is the first one of a probe. Its node is the current daemon that sent
   * it.
   */
  public static boolean isProbe(DrainAckQuery query) {
    return query.services().equals(SERVICES);
  }

  /** Returns as many of the names, from the start, as one probe can ask. */
  static List<String> fitting(String self, List<String> names) {
    Payload payload = Payload.of(first(self).payload());
    int count = 1;
    while (count < names.size() && QueryRequest.hasRoom(payload, names.subList(0, count + 1))) {
      count++;
    }
    return names.subList(0, count);
  }

  static DrainAckQuery first(String self) {
    return new DrainAckQuery(self, SERVICES, /* inUse= */ true);
  }

  /**
   * Asks members, which takes Serf's query timeout up to three times.
   *
   * @param self the name of this node; empty if it does not respond to queries itself
   * @throws io.github.serfhandler.client.SerfException if the Serf agent does not respond
   */
  static ReleaseProbe run(SerfClient client, String self, List<String> names) {
    Map<String, Release> releases = new HashMap<>();
    Set<String> silent = new HashSet<>();
    List<String> earlier = new ArrayList<>();
    List<String> unanswered = new ArrayList<>();
    ask(
        client,
        Queries.DRAIN_ACK.request(first(self)),
        names,
        unanswered::add,
        (node, response) -> {
          if (response.equals(RESPONSE)) {
            releases.put(node, Release.CURRENT);
          } else {
            earlier.add(node);
          }
        });
    ask(
        client,
        Queries.DEPENDENCIES
            .request(DependencyQuery.about(Set.of()))
            .repeatAfter(Duration.ofSeconds(2)),
        earlier,
        node -> releases.put(node, Release.WITHOUT_RECORDS),
        (node, response) -> releases.put(node, Release.EARLIER));
    ask(
        client,
        Queries.Config.STATUS.request(""),
        unanswered,
        silent::add,
        (node, response) ->
            releases.put(
                node,
                LegacyStatusFormat.isRequested(response)
                    ? Release.WITHOUT_RECORDS
                    : Release.UNCONFIRMED));
    return new ReleaseProbe(Map.copyOf(releases), Set.copyOf(silent));
  }

  private static void ask(
      SerfClient client,
      QueryRequest.Builder request,
      List<String> nodes,
      Consumer<String> onlyAcknowledged,
      BiConsumer<String, String> responded) {
    if (nodes.isEmpty()) {
      return;
    }
    QueryOutcome outcome =
        client.query(
            request
                .filterNodes(nodes)
                .expect(nodes)
                .requestAck(true)
                .end(QueryEnd.TIMEOUT)
                .build());
    for (String node : nodes) {
      Payload response = outcome.answers().get(node);
      if (response != null) {
        responded.accept(node, response.text());
      } else if (outcome.acks().contains(node)) {
        onlyAcknowledged.accept(node);
      }
    }
  }
}
