package io.github.serfhandler.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.cluster.KnownNodes.Known;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonValue;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Finds the alive nodes that have only Serf, so that nobody waits for them. Stateless.
 *
 * <p>One silence does not show it, and neither does a missing tag: older versions, and nodes
 * without services, have no tag {@link Node#RECORD}. A node has only Serf if nothing has ever
 * answered there, and {@link SerfOnlyDetector} has lately seen it ignore the questions that Serf
 * delivered. Every other node may run serf-handler, and gets the whole time of a question.
 *
 * <p>A command reads that from the file of its node, see {@link KnownNodes}; without the file it
 * asks one resident agent.
 */
public final class SerfOnlyNodes {
  /**
   * The name of the query, which has no payload. Its answer is a JSON list of the nodes without the
   * tag where serf-handler may run.
   */
  public static final String QUERY = "node_handlers";

  /** For up to so many members, Serf waits only 3 s: another question would save little. */
  private static final int SMALL_CLUSTER = 9;

  private static final int MAX_BYTES = 880;

  /** Enough for an answer, unless something is lost or slow. */
  private static final Duration BRIEF = Duration.ofSeconds(1);

  private SerfOnlyNodes() {}

  /**
   * Returns their names.
   *
   * @param self the name of this node
   * @param saved what its resident agent has saved; {@link KnownNodes#NONE} if nothing
   * @throws io.github.serfhandler.client.SerfException if the Serf agent does not answer
   */
  public static Set<String> find(
      SerfClient client, String self, Catalog members, KnownNodes saved) {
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
            .only(Queries.HANDLER_NODES.request("").timeout(BRIEF), informant)
            .decode(Queries.HANDLER_NODES)
            .get(informant.get(0));
    if (handlers == null) {
      return Set.of();
    }
    handlers.forEach(names::remove);
    return names;
  }

  static List<String> parse(byte[] response) {
    return JsonValue.parseMessage(response).asArray().elements().stream()
        .map(JsonValue::asText)
        .toList();
  }

  /** Returns whom to ask: this node answers at once, but only the tag shows that one can. */
  private static String informant(String self, Catalog members) {
    List<String> tagged = new ArrayList<>();
    for (Node node : members.nodes()) {
      if (node.status() == MemberStatus.ALIVE && hasTag(node)) {
        tagged.add(node.name());
      }
    }
    return tagged.isEmpty() || tagged.contains(self)
        ? self
        : tagged.get(ThreadLocalRandom.current().nextInt(tagged.size()));
  }

  /** Returns the answer to {@link #QUERY}; empty if it has no room. */
  public static byte[] answer(Catalog members, KnownNodes known, long now) {
    Set<String> names = withoutTag(members);
    names.removeAll(of(members, known, now));
    byte[] answer = JsonArray.ofTexts(List.copyOf(names)).compact().getBytes(UTF_8);
    return answer.length <= MAX_BYTES ? answer : new byte[0];
  }

  /**
   * Returns their names, as far as a resident agent knows them.
   *
   * @param now in milliseconds since 1970
   */
  public static Set<String> of(Catalog members, KnownNodes known, long now) {
    Set<String> names = new HashSet<>();
    candidates(members, known)
        .forEach(
            (name, silentUntil) -> {
              if (now < silentUntil) {
                names.add(name);
              }
            });
    return names;
  }

  /**
   * Returns the nodes without any sign of serf-handler, each with its {@link Known#silentUntil}.
   */
  public static Map<String, Long> candidates(Catalog members, KnownNodes known) {
    Map<String, Long> found = new HashMap<>();
    for (Node node : members.nodes()) {
      Known one = isWithoutTag(node) ? known.nodes().get(node.name()) : null;
      if (one != null && one.isSilent() && one.address().equals(KnownNodes.addressOf(node))) {
        found.put(node.name(), one.silentUntil());
      }
    }
    return found;
  }

  private static Set<String> withoutTag(Catalog members) {
    Set<String> names = new HashSet<>();
    for (Node node : members.nodes()) {
      if (isWithoutTag(node)) {
        names.add(node.name());
      }
    }
    return names;
  }

  private static boolean isWithoutTag(Node node) {
    return node.status() == MemberStatus.ALIVE && !hasTag(node);
  }

  private static boolean hasTag(Node node) {
    return node.tags().containsKey(Node.RECORD) && !KnownNodes.isRemoved(node);
  }
}
