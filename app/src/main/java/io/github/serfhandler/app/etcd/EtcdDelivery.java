package io.github.serfhandler.app.etcd;

import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.publish.ProductNodes;
import io.github.serfhandler.app.publish.ProductNodes.Answers;
import io.github.serfhandler.app.publish.StorageCheck;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.cluster.Queries;
import io.github.serfhandler.config.ConfigStatus;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.publish.ConfigMessage;
import io.github.serfhandler.config.publish.Publisher;
import io.github.serfhandler.problem.legacy.ResponseToken;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * Delivers an etcd change with at most two messages to each node, because each message may start
 * {@code event} there. Not thread-safe.
 *
 * <p>With three nodes, two report their version, all receive the event, and the third confirms it.
 * The confirming query contains the update, since Serf may deliver it before the event. A single
 * node receives the event first, so that its version confirms it. If the update is too long for an
 * event, one query both delivers and confirms it. Further queries follow only if nodes stay silent
 * or reject the update.
 */
final class EtcdDelivery {
  private static final int MAX_QUERIED_NODES = 3;

  /** Two rounds of gossip, after which a query cannot share a packet with an unsent event. */
  private static final long HEAD_START_MILLIS = 500;

  private final Invocation invocation;
  private final ProductNodes cluster;
  private final PacedQueries queries;
  private final Publisher.Limits limits;

  /** The version of {@link #sendAhead}, if it was sent. */
  private Optional<Version> sentAhead = Optional.empty();

  EtcdDelivery(Invocation invocation, ProductNodes cluster, PacedQueries queries) {
    this.invocation = invocation;
    this.cluster = cluster;
    this.queries = queries;
    this.limits = Factories.limits(invocation.settings());
  }

  /** Returns whether one node without the daemon would have to both report and confirm. */
  boolean hasOnlyOneEventNode(Key key) {
    List<String> nodes = candidates(key, Set.of());
    return nodes.size() == 1 && !cluster.withDaemon().containsAll(nodes);
  }

  /** Sends an update before {@link #ask}. A node ignores it if its number is taken. */
  void sendAhead(Update update) throws InterruptedException {
    if (sendEvent(Publisher.nameOf(update), Payload.of(ConfigMessage.tentative(update)))) {
      sentAhead = Optional.of(update.version());
      if (!cluster.of(update.key().product()).contains(cluster.self())) {
        Thread.sleep(HEAD_START_MILLIS);
      }
    }
  }

  /** Returns false if the payload is too long for an event. */
  private boolean sendEvent(String name, Payload payload) {
    boolean fits = payload.size() <= limits.roomInEvent(name);
    if (fits) {
      queries.client().event(name, payload);
    }
    return fits;
  }

  /** Asks some nodes of the product for their version of a key. */
  Answers ask(Key key) {
    List<String> nodes = candidates(key, Set.of());
    List<String> sample = first(Math.max(1, nodes.size() - 1), nodes);
    Map<String, Payload> responses =
        queries.send(Queries.Config.STATUS.request(key.toString()).filterNodes(sample), sample);
    SortedMap<String, ConfigStatus> statuses = new TreeMap<>();
    responses.forEach((node, response) ->
        Queries.Config.STATUS.response(node, response).ifPresent(it -> statuses.put(node, it)));
    SortedSet<String> silent = new TreeSet<>(sample);
    silent.removeAll(responses.keySet());
    Answers answers = new Answers(statuses, new TreeMap<>(), new TreeMap<>(), silent);
    if (statuses.isEmpty() || statuses.size() < responses.size()) {
      // This query is repeated for silent nodes, and translated for earlier releases.
      answers = cluster.ask(key, cluster.of(key.product()), Duration.ZERO);
      answers.statuses().keySet().forEach(queries::responded);
    }
    return cluster.withUntagged(key, answers);
  }

  /**
   * Sends an update, and waits until a node has stored it. Warns if that remains unknown.
   *
   * @param before the result of {@link #ask}
   * @throws RejectedException if the nodes reject the update
   */
  void send(Update update, Answers before) throws InterruptedException {
    Key key = update.key();
    String name = Publisher.nameOf(update);
    Payload payload =
        Payload.of(ConfigMessage.of(update, /* wantsAnswer= */ true, /* fromStore= */ true));
    Set<String> asked = before.statuses().keySet();
    StorageCheck storage =
        new StorageCheck(invocation, cluster, key, before, /* knowsVersion= */ true);
    boolean wasSent = sentAhead.equals(Optional.of(update.version()));
    if (wasSent && sentAhead.equals(before.newest(key, Factories.trust(invocation.settings())))) {
      storage.warnIfOnlyEphemeral(update);
      return;
    }
    boolean isEvent = wasSent || sendEvent(name, payload);
    if (asked.isEmpty() || payload.size() > limits.roomInQuery(name, cluster.self())) {
      boolean isStoredHere =
          !isEvent && cluster.send(update).way() == Publisher.Transport.ANNOUNCED;
      if (isStoredHere || storage.confirm(update)) {
        storage.warnIfOnlyEphemeral(update);
      }
      return;
    }

    QueryRequest.Builder query = QueryRequest.builder(name).payload(payload);

    SortedMap<String, Payload> responses = new TreeMap<>();
    List<String> others = candidates(key, asked);
    if (isEvent) {
      responses.putAll(confirm(query, first(MAX_QUERIED_NODES, others)));
      if (!isConfirmed(responses)) {
        responses.putAll(confirm(query, asked));
      }
    } else {
      responses.putAll(
          queries.send(query, Stream.concat(asked.stream(), others.stream()).toList()));
    }

    if (isConfirmed(responses)) {
      storage.warnIfOnlyEphemeral(update);
    } else if (responses.keySet().containsAll(asked)) {
      Map.Entry<String, Payload> refusal = responses.entrySet().iterator().next();
      String reason = refusal.getKey() + ": " + refusal.getValue().text();
      throw new RejectedException("no node has stored it; " + SafeText.replace(reason, ' '));
    } else {

      invocation.warn(update + " was sent, but whether a node has stored it is unknown");
    }
  }

  private static boolean isConfirmed(Map<String, Payload> responses) {
    return responses.containsValue(Payload.ofText(ResponseToken.OK));
  }

  private Map<String, Payload> confirm(QueryRequest.Builder query, Collection<String> nodes) {
    boolean hasRoom = QueryRequest.hasRoom(query.build().payload(), nodes);
    return queries.send(query.filterNodes(hasRoom ? nodes : List.of()), nodes);
  }

  /** Returns the nodes to query in random order, but the permanent ones first. */
  private List<String> candidates(Key key, Set<String> excluded) {
    List<String> nodes = new ArrayList<>(cluster.of(key.product()));
    nodes.removeIf(node -> excluded.contains(node) || !queries.mayRespond(node));
    Collections.shuffle(nodes);
    nodes.sort(Comparator.comparing(cluster::isEphemeral));
    return nodes;
  }

  private static List<String> first(int count, List<String> nodes) {
    return nodes.stream().limit(Math.min(count, MAX_QUERIED_NODES)).toList();
  }
}
