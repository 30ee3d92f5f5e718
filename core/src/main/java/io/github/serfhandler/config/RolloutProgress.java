package io.github.serfhandler.config;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonValue;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The progress of a rolling update, as reported by its publisher. Immutable.
 *
 * @param having the number of nodes that have staged the version
 * @param nodes the number of participating nodes
 * @param from the publishing node
 * @param isReturn whether the nodes are rolling back
 * @param own the position and state of the node that relays this report
 */
public record RolloutProgress(
    Key key, long version, long having, long nodes, String from, boolean isReturn, NodeState own) {
  /**
   * One node's position and state in a rolling update. Immutable.
   *
   * @param position the string by which nodes are sorted into update order; empty if the node does
   *     not report it, as with older releases
   * @param batch the batch in which the node staged the version, starting at 1; otherwise {@link
   *     #WAITS} or {@link #RETURNED}
   */
  public record NodeState(String position, long batch) {
    /** The batch value of a node that has not staged the version. */
    public static final long WAITS = 0;

    /** The batch value of a node that has rolled the version back. */
    public static final long RETURNED = -1;

    /** The value for a node that does not report its position. */
    public static final NodeState UNKNOWN = new NodeState("", WAITS);
  }

  private static final Comparator<RolloutProgress> OLDEST_FIRST =
      Comparator.comparingLong(RolloutProgress::version)
          .thenComparing(RolloutProgress::isReturn)
          .thenComparingLong(one -> one.isReturn ? -one.having : one.having);

  /** Creates a progress report without a node's position. */
  public RolloutProgress(
      Key key, long version, long having, long nodes, String from, boolean isReturn) {
    this(key, version, having, nodes, from, isReturn, NodeState.UNKNOWN);
  }

  /** Returns a copy with the reporting node's position and state. */
  public RolloutProgress at(NodeState state) {
    return new RolloutProgress(key, version, having, nodes, from, isReturn, state);
  }

  /**
   * Returns the most recent report for each key. Reports differ because some nodes receive messages
   * later than others.
   */
  public static List<RolloutProgress> latest(Collection<RolloutProgress> all) {
    SortedMap<String, RolloutProgress> latest = new TreeMap<>();
    for (RolloutProgress one : all) {
      latest.merge(one.key.toString(), one, (a, b) -> OLDEST_FIRST.compare(a, b) < 0 ? b : a);
    }
    return List.copyOf(latest.values());
  }

  /** Returns the array that {@link #parse} reads. Older nodes read its first six values. */
  public JsonArray json() {
    return JsonArray.of(
        JsonValue.of(key.toString()),
        JsonValue.of(version),
        JsonValue.of(having),
        JsonValue.of(nodes),
        JsonValue.of(from),
        JsonValue.of(isReturn),
        JsonValue.of(own.position),
        JsonValue.of(own.batch));
  }

  /**
   * Parses the array that {@link #json} returns.
   *
   * @throws JsonException if a value has the wrong type
   * @throws RejectedException if there are too few values or the key is illegal
   */
  public static RolloutProgress parse(JsonValue json) {
    List<JsonValue> values = json.asArray().elements();
    if (values.size() < 6) {
      throw new RejectedException("expected 6 values, found " + values.size());
    }
    return new RolloutProgress(
        Key.parse(values.get(0).asText()),
        values.get(1).asLong(),
        values.get(2).asLong(),
        values.get(3).asLong(),
        SafeText.replace(values.get(4).asText(), ' '),
        values.get(5).asBoolean(),
        values.size() < 8
            ? NodeState.UNKNOWN
            : new NodeState(values.get(6).asText(), values.get(7).asLong()));
  }

  /** Returns a sentence for users, without a final period. */
  @Override
  public String toString() {
    Object name =
        key.name().equals(ConfigStore.CHANGE_SET) ? "a change set of " + key.product() : key;
    return isReturn
        ? "%s version %d is being rolled back".formatted(name, version)
        : "rolling update of %s to version %d is in progress: %d of %d nodes, started on %s"
            .formatted(name, version, having, nodes, from);
  }
}
