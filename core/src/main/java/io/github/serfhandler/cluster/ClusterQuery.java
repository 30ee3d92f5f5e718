package io.github.serfhandler.cluster;

import io.github.serfhandler.catalog.NaturalOrder;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.config.publish.ConfigMessage;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BiConsumer;

/**
 * Asks the nodes of the cluster. Everybody who wants to know something of other nodes asks here.
 * Thread-safe.
 *
 * <p><b>No answer is no answer.</b> Gossip can lose a question, and a busy machine is slow. So a
 * question lasts as long as the Serf agent itself waits: 3.2 s for up to 9 members, 6.4 s for up to
 * 99, more with the profile {@code wan}. After a part of it, those are asked again who are silent.
 * It ends at once when all expected nodes have answered. Nobody waits for nodes that are known to
 * have only Serf, see {@link #notWaitingFor}.
 *
 * <p>The result names each expected node once: it has answered, it cannot answer yet because it has
 * to finish something, or it is silent. What is dangerous is decided on answers alone:
 *
 * <pre>{@code
 * Answers answers = new ClusterQuery(client, members).all(QueryRequest.builder("load"), expected);
 * if (answers.busy().isEmpty() && answers.silent().isEmpty()) {
 *   // Nobody else can say anything.
 * }
 * }</pre>
 */
public final class ClusterQuery {
  /** What Serf allows for an answer by default, with the name of the node. */
  private static final int MAX_ANSWER_BYTES = 1024;

  private final SerfClient client;
  private final Set<String> serfOnly;
  private final Set<String> members;
  private final BiConsumer<String, Payload> listener;

  /**
   * The result of a question. Immutable.
   *
   * @param answers by the name of the node, also of nodes that were not expected
   * @param busy the expected nodes that cannot answer yet, and why
   * @param silent the expected nodes that have not said anything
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
   * Creates it for some members.
   *
   * @param members the names whose answers count: any member can send answers in any name
   */
  public ClusterQuery(SerfClient client, Collection<String> members) {
    this(client, members, (node, answer) -> {});
  }

  /** The same with somebody who gets each answer when it arrives. */
  public ClusterQuery(
      SerfClient client, Collection<String> members, BiConsumer<String, Payload> listener) {
    this(client, members, listener, Set.of());
  }

  private ClusterQuery(
      SerfClient client,
      Collection<String> members,
      BiConsumer<String, Payload> listener,
      Set<String> serfOnly) {
    this.client = client;
    this.serfOnly = Set.copyOf(serfOnly);
    this.members = Set.copyOf(members);
    this.listener = listener;
  }

  /**
   * Returns one that does not wait for some nodes. They are asked with the others, and an answer
   * that comes in time counts: serf-handler may just have been installed there.
   *
   * @param nodes see {@link SerfOnlyNodes}
   */
  public ClusterQuery notWaitingFor(Set<String> nodes) {
    return new ClusterQuery(client, members, listener, nodes);
  }

  /**
   * Asks all nodes, and waits for some.
   *
   * @param question a name and a payload; a timeout only if somebody wants another than Serf's
   * @param expected the nodes to wait for; the others can answer meanwhile
   * @throws io.github.serfhandler.client.SerfException if the Serf agent does not answer
   */
  public Answers all(QueryRequest.Builder question, Collection<String> expected) {
    return ask(question, expected, members);
  }

  /** Asks only these nodes, and waits for them. */
  public Answers only(QueryRequest.Builder question, Collection<String> nodes) {
    // Without room for the names it goes to all.
    if (QueryRequest.hasRoom(question.build().payload(), nodes)) {
      question.filterNodes(nodes);
    }
    return ask(question, nodes, Set.copyOf(nodes));
  }

  private Answers ask(
      QueryRequest.Builder question, Collection<String> expected, Set<String> counted) {
    SortedMap<String, Payload> answers = new TreeMap<>(NaturalOrder.INSTANCE);
    SortedMap<String, String> busy = new TreeMap<>(NaturalOrder.INSTANCE);
    SortedSet<String> silent = new TreeSet<>(NaturalOrder.INSTANCE);
    silent.addAll(expected);
    if (serfOnly.containsAll(counted)) {
      return new Answers(answers, busy, silent);
    }
    Duration limit = question.build().timeout();
    // The time until silent nodes are asked again grows with the size of the cluster.
    Duration patience = Duration.ofSeconds(String.valueOf(members.size()).length());
    if (!limit.isZero() && limit.dividedBy(2).compareTo(patience) < 0) {
      patience = limit.dividedBy(2);
    }
    List<String> awaited = expected.stream().filter(node -> !serfOnly.contains(node)).toList();
    Map<String, Payload> all =
        client
            .query(
                question.expect(awaited).repeatAfter(patience).build(),
                (node, answer) -> {
                  if (!counted.contains(node) || answer.size() > MAX_ANSWER_BYTES) {
                    return false;
                  }
                  String text = answer.text();
                  if (text.startsWith(ConfigMessage.BUSY)) {
                    busy.put(
                        node, text.substring(ConfigMessage.BUSY.length()).replaceFirst("^: ", ""));
                    return false; // It is asked again.
                  }
                  listener.accept(node, answer);
                  return true;
                })
            .answers();
    answers.putAll(all);
    busy.keySet().removeAll(all.keySet());
    busy.keySet().retainAll(silent);
    silent.removeAll(all.keySet());
    silent.removeAll(busy.keySet());
    return new Answers(answers, busy, silent);
  }
}
