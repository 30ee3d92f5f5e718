package io.github.serfhandler.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.StateTag;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.cluster.KnownNodes.Known;
import io.github.serfhandler.config.publish.Publisher;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Finds the alive nodes that run Serf without serf-handler, so that queries need not wait for them.
 * Stateless.
 *
 * <p>One missing response is not sufficient evidence, and neither is a missing tag: older releases
 * and nodes without services have no {@link Node#RECORD} tag. A node is Serf-only if it has never
 * responded and {@link MemberSurvey} has recently seen it ignore queries that Serf acknowledged.
 * Any other node may run serf-handler and gets the full query timeout.
 *
 * <p>A command reads this information from the local state file; see {@link KnownNodes}. Without
 * that file, it queries one daemon. Either source lags behind a daemon that has just started, so a
 * command calls {@link #running} before it reports success without a node.
 */
public final class SerfOnlyNodes {
  /**
   * The name of the query, which has no payload. The response is a JSON array of the nodes that
   * lack the record tag but may run serf-handler.
   */
  public static final String QUERY = "node_handlers";

  /**
   * Up to this many members, Serf's query timeout is only 3 s, so an extra query would save little
   * time.
   */
  private static final int SMALL_CLUSTER = 9;

  private static final int MAX_BYTES = 880;

  /**
   * The timeout for {@link #QUERY}, which is sufficient unless a packet is lost or a node is slow.
   */
  private static final Duration QUERY_TIMEOUT = Duration.ofSeconds(1);

  private SerfOnlyNodes() {}

  /**
   * Returns the names of the Serf-only nodes.
   *
   * @param self the name of this node
   * @param saved the state that the local daemon has saved; {@link KnownNodes#NONE} if there is
   *     none
   * @throws io.github.serfhandler.client.SerfException if the Serf agent does not respond
   */
  public static Set<String> find(
      SerfClient client, String self, Catalog members, KnownNodes saved) {
    return find(SerfReader.of(client), self, members, saved);
  }

  /** Returns the names of the Serf-only nodes, using a reader. */
  public static Set<String> find(
      SerfReader client, String self, Catalog members, KnownNodes saved) {
    if (saved.self().equals(self)) {
      return of(members, saved, System.currentTimeMillis());
    }
    Set<String> names = withoutTag(members);
    if (members.nodes().size() <= SMALL_CLUSTER || Set.of(self).containsAll(names)) {
      return Set.of();
    }
    List<String> informant = List.of(informant(self, members));
    List<String> handlers =
        new ClusterQuery(client, informant)
            .only(Queries.HANDLER_NODES.request("").timeout(QUERY_TIMEOUT), informant)
            .decode(Queries.HANDLER_NODES)
            .get(informant.get(0));
    if (handlers == null) {
      return Set.of();
    }
    handlers.forEach(names::remove);
    names.removeAll(tagged(members));
    return names;
  }

  /**
   * Returns those of the given nodes that run serf-handler after all: their current tags show it,
   * or they respond within a second to a query that needs no handler.
   *
   * @param nodes nodes that are assumed to run only Serf
   * @throws io.github.serfhandler.client.SerfException if the Serf agent does not respond
   */
  public static Set<String> running(SerfClient client, Collection<String> nodes) {
    if (nodes.isEmpty()) {
      return Set.of();
    }
    QueryRequest.Builder probe =
        Queries.DRAIN_ACK.request(ReleaseProbe.first("")).timeout(QUERY_TIMEOUT);
    Set<String> running = new HashSet<>(nodes);
    Set<String> silent = new HashSet<>(new ClusterQuery(client, nodes).only(probe, nodes).silent());
    silent.removeAll(tagged(Catalog.of(client.members())));
    running.removeAll(silent);
    return running;
  }

  /** Returns the nodes with a tag that only serf-handler sets. */
  public static Set<String> tagged(Catalog members) {
    return names(members, node -> KnownNodes.hasRecordTag(node) || hasPeerTag(node));
  }

  private static Set<String> names(Catalog members, Predicate<Node> filter) {
    return members.nodes().stream()
        .filter(filter)
        .map(Node::name)
        .collect(Collectors.toCollection(HashSet::new));
  }

  private static boolean hasPeerTag(Node node) {
    return node.tags().containsKey(Publisher.PEER_TAG) && !StateTag.isRemoved(node);
  }

  static List<String> parse(byte[] response) {
    return Json.texts(JsonValue.parseMessage(response));
  }

  /**
   * Chooses the node to query. The local node responds fastest, but a node with the record tag is
   * preferred because the tag shows that it can respond.
   */
  private static String informant(String self, Catalog members) {
    List<String> tagged = KnownNodes.alive(members, KnownNodes::hasRecordTag);
    return tagged.isEmpty() || tagged.contains(self)
        ? self
        : tagged.get(ThreadLocalRandom.current().nextInt(tagged.size()));
  }

  /** Returns the response to {@link #QUERY}; empty if it would exceed the size limit. */
  public static byte[] answer(Catalog members, KnownNodes known, long now) {
    Set<String> names = withoutTag(members);
    names.removeAll(of(members, known, now));
    byte[] answer = JsonArray.ofTexts(List.copyOf(names)).compact().getBytes(UTF_8);
    return answer.length <= MAX_BYTES ? answer : new byte[0];
  }

  /**
   * Returns the names of the Serf-only nodes according to a daemon's known nodes.
   *
   * @param now the current time in epoch milliseconds
   */
  public static Set<String> of(Catalog members, KnownNodes known, long now) {
    Map<String, Long> found = candidates(members, known);
    found.values().removeIf(silentUntil -> now >= silentUntil);
    return new HashSet<>(found.keySet());
  }

  /**
   * Returns the nodes without any sign of serf-handler, each with its {@link Known#silentUntil}.
   */
  public static Map<String, Long> candidates(Catalog members, KnownNodes known) {
    Map<String, Long> found = new HashMap<>();
    for (Node node : members.nodes()) {
      Known one = isWithoutTag(node) && !hasPeerTag(node) ? known.nodes().get(node.name()) : null;
      if (one != null && one.isSilent() && one.address().equals(KnownNodes.addressOf(node))) {
        found.put(node.name(), one.silentUntil());
      }
    }
    return found;
  }

  private static Set<String> withoutTag(Catalog members) {
    return names(members, SerfOnlyNodes::isWithoutTag);
  }

  private static boolean isWithoutTag(Node node) {
    return node.status() == MemberStatus.ALIVE && !KnownNodes.hasRecordTag(node);
  }
}
