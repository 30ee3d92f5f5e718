package io.github.serfhandler.cluster;

import io.github.serfhandler.catalog.NaturalOrder;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.problem.legacy.ResponseToken;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BiConsumer;

/**
 * Sends a Serf query to cluster nodes and collects their responses. All requests for information
 * from other nodes go through this class. Thread-safe.
 *
 * <p><b>A missing response proves nothing.</b> Gossip can lose a query, and a busy machine is slow.
 * A query therefore lasts for the Serf agent's own timeout: 3.2 s for up to 9 members, 6.4 s for up
 * to 99, and longer with the {@code wan} profile. Partway through, the query is repeated for the
 * nodes that have not responded. It ends as soon as all expected nodes have responded. It does not
 * wait for nodes that are known to run only Serf; see {@link #notWaitingFor}.
 *
 * <p>The result puts each expected node in exactly one group: responded, busy (it must finish
 * something first) or silent. Base risky decisions only on actual responses:
 *
 * <pre>{@code
 * Answers answers = new ClusterQuery(client, members).all(QueryRequest.builder("load"), expected);
 * if (answers.busy().isEmpty() && answers.silent().isEmpty()) {
 *   // Every expected node has responded.
 * }
 * }</pre>
 */
public final class ClusterQuery {
  /** Serf's default size limit for a query response, including the node name. */
  public static final int MAX_ANSWER_BYTES = 1024;

  private final SerfReader client;
  private final Set<String> serfOnly;
  private final Set<String> members;
  private final BiConsumer<String, Payload> listener;

  /**
   * The result of a query. Immutable.
   *
   * @param answers the responses by node name, including those of nodes that were not expected
   * @param busy the expected nodes that cannot respond yet, with the reason
   * @param silent the expected nodes that sent nothing
   */
  public record Answers(
      SortedMap<String, Payload> answers,
      SortedMap<String, String> busy,
      SortedSet<String> silent) {
    public Answers {
      answers = Collections.unmodifiableSortedMap(answers);
      busy = Collections.unmodifiableSortedMap(busy);
      silent = Collections.unmodifiableSortedSet(silent);
    }

    /** Returns the valid responses by node. */
    public <R> SortedMap<String, R> decode(QueryType<?, R> type) {
      SortedMap<String, R> valid = new TreeMap<>(NaturalOrder.INSTANCE);
      answers.forEach((node, raw) -> type.response(node, raw).ifPresent(it -> valid.put(node, it)));
      return valid;
    }
  }

  /**
   * Creates a query helper for the given members.
   *
   * @param members the node names whose responses are accepted; any member can send a response
   *     under any name
   */
  public ClusterQuery(SerfClient client, Collection<String> members) {
    this(SerfReader.of(client), members);
  }

  /** Creates a query helper for a command, which may reach the Serf agent through the daemon. */
  public ClusterQuery(SerfReader client, Collection<String> members) {
    this(client, members, (node, answer) -> {}, Set.of());
  }

  /** Creates a query helper that also passes each response to {@code listener} as it arrives. */
  public ClusterQuery(
      SerfReader client, Collection<String> members, BiConsumer<String, Payload> listener) {
    this(client, members, listener, Set.of());
  }

  private ClusterQuery(
      SerfReader client,
      Collection<String> members,
      BiConsumer<String, Payload> listener,
      Set<String> serfOnly) {
    this.client = client;
    this.serfOnly = Set.copyOf(serfOnly);
    this.members = Set.copyOf(members);
    this.listener = listener;
  }

  /**
   * Returns a copy that does not wait for the given nodes. They are still queried with the others,
   * and a response that arrives in time is accepted, because serf-handler may just have been
   * installed there.
   *
   * @param nodes see {@link SerfOnlyNodes}
   */
  public ClusterQuery notWaitingFor(Set<String> nodes) {
    return new ClusterQuery(client, members, listener, nodes);
  }

  /**
   * Queries all nodes and waits for the expected ones.
   *
   * @param request the query name and payload; set a timeout only to override Serf's default
   * @param expected the nodes to wait for; other nodes may respond in the meantime
   * @throws io.github.serfhandler.client.SerfException if the Serf agent does not respond
   */
  public Answers all(QueryRequest.Builder request, Collection<String> expected) {
    return ask(request, expected, members);
  }

  /** Queries only the given nodes and waits for them. */
  public Answers only(QueryRequest.Builder request, Collection<String> nodes) {
    // If the node filter does not fit, the query goes to all nodes.
    if (QueryRequest.hasRoom(request.build().payload(), nodes)) {
      request.filterNodes(nodes);
    }
    return ask(request, nodes, Set.copyOf(nodes));
  }

  /** Returns whether a response says that its node cannot respond yet. */
  public static boolean isBusy(Payload response) {
    return ResponseToken.BUSY.read(response.text()).isPresent();
  }

  private Answers ask(
      QueryRequest.Builder request, Collection<String> expected, Set<String> accepted) {
    SortedMap<String, Payload> answers = new TreeMap<>(NaturalOrder.INSTANCE);
    SortedMap<String, String> busy = new TreeMap<>(NaturalOrder.INSTANCE);
    SortedSet<String> silent = new TreeSet<>(NaturalOrder.INSTANCE);
    silent.addAll(expected);
    if (serfOnly.containsAll(accepted)) {
      return new Answers(answers, busy, silent);
    }
    Duration limit = request.build().timeout();
    // The time until silent nodes are asked again grows with the size of the cluster.
    Duration retryDelay = Duration.ofSeconds(String.valueOf(members.size()).length());
    if (!limit.isZero() && limit.dividedBy(2).compareTo(retryDelay) < 0) {
      retryDelay = limit.dividedBy(2);
    }
    List<String> awaited = expected.stream().filter(node -> !serfOnly.contains(node)).toList();
    Map<String, Payload> all =
        client.query(
            request.expect(awaited).repeatAfter(retryDelay).build(),
            (node, answer) -> {
              if (!accepted.contains(node) || answer.size() > MAX_ANSWER_BYTES) {
                return false;
              }
              Optional<String> delay = ResponseToken.BUSY.read(answer.text());
              if (delay.isPresent()) {
                busy.put(node, delay.get());
                return false; // A busy node is queried again.
              }
              listener.accept(node, answer);
              return true;
            });
    answers.putAll(all);
    busy.keySet().removeAll(all.keySet());
    busy.keySet().retainAll(silent);
    silent.removeAll(all.keySet());
    silent.removeAll(busy.keySet());
    return new Answers(answers, busy, silent);
  }
}
