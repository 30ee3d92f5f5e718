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
 * How far a version is that goes from node to node before it is published, as its publisher says.
 * Immutable.
 *
 * @param having how many nodes have it
 * @param nodes how many nodes take part
 * @param from the node where it is published
 * @param isReturn whether the nodes give it back
 * @param place what the node that has heard this adds about itself
 */
public record RolloutProgress(
    Key key, long version, long having, long nodes, String from, boolean isReturn, Place place) {
  /**
   * The part of one node in a rollout. Immutable.
   *
   * @param position the nodes take their turns in the order of this text; empty if the node does
   *     not say, as one of an older version
   * @param turn the turn in which it got the version, from 1; otherwise {@link #WAITS} or {@link
   *     #RETURNED}
   */
  public record Place(String position, long turn) {
    /** The turn of a node that has not had the version. */
    public static final long WAITS = 0;

    /** The turn of a node that has given the version back. */
    public static final long RETURNED = -1;

    /** Of a node that does not say. */
    public static final Place UNKNOWN = new Place("", WAITS);
  }

  private static final Comparator<RolloutProgress> OLDEST_FIRST =
      Comparator.comparing(RolloutProgress::version)
          .thenComparing(RolloutProgress::isReturn)
          .thenComparing(one -> one.isReturn ? -one.having : one.having);

  /** Creates one without the place of a node. */
  public RolloutProgress(
      Key key, long version, long having, long nodes, String from, boolean isReturn) {
    this(key, version, having, nodes, from, isReturn, Place.UNKNOWN);
  }

  /** Returns the same as a node at this place tells it. */
  public RolloutProgress at(Place own) {
    return new RolloutProgress(key, version, having, nodes, from, isReturn, own);
  }

  /** Returns the latest of each key, as some nodes hear of it later than others. */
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
        JsonValue.of(place.position),
        JsonValue.of(place.turn));
  }

  /**
   * Reads an array.
   *
   * @throws JsonException if it has other types
   * @throws RejectedException if it has too few values, or no legal key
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
            ? Place.UNKNOWN
            : new Place(values.get(6).asText(), values.get(7).asLong()));
  }

  /** Returns a sentence without a full stop. */
  @Override
  public String toString() {
    return isReturn
        ? "%s version %d is taken back from the nodes that have it".formatted(key, version)
        : "%s version %d is on its way: %d of %d nodes, from %s"
            .formatted(key, version, having, nodes, from);
  }
}
