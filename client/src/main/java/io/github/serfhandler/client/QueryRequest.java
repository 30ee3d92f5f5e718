package io.github.serfhandler.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** A query to the cluster. Immutable. {@link Builder} describes the values. */
public record QueryRequest(
    String name,
    Payload payload,
    List<String> filterNodes,
    Map<String, String> filterTags,
    Duration timeout,
    int relayFactor,
    boolean requestAck,
    QueryEnd end,
    Optional<Set<String>> expected,
    Duration repeatAfter) {
  /** Bytes available for the payload and the node filter under Serf's default query size limit. */
  private static final int MAX_PAYLOAD_AND_FILTER_BYTES = 700;

  /**
   * Minimum relay factor of a repeated query: the number of other nodes that relay each response.
   */
  private static final int RETRY_RELAY_FACTOR = 2;

  /** Relays turn each response into five packets, which would add to an overload of many nodes. */
  private static final int MAX_RELAYED_RESPONSES = 16;

  public QueryRequest {
    filterNodes = List.copyOf(filterNodes);
    filterTags = Map.copyOf(filterTags);
    expected = expected.map(Set::copyOf);
  }

  /** Creates a query that is never repeated. */
  public QueryRequest(
      String name,
      Payload payload,
      List<String> filterNodes,
      Map<String, String> filterTags,
      Duration timeout,
      int relayFactor,
      boolean requestAck,
      QueryEnd end,
      Optional<Set<String>> expected) {
    this(
        name,
        payload,
        filterNodes,
        filterTags,
        timeout,
        relayFactor,
        requestAck,
        end,
        expected,
        Duration.ZERO);
  }

  /**
   * Returns whether this payload and a filter with these node names fit into one query under Serf's
   * default limits.
   */
  public static boolean hasRoom(Payload payload, Collection<String> names) {
    int size = payload.size();
    for (String name : names) {
      size += name.getBytes(UTF_8).length + 3;
    }
    return size <= MAX_PAYLOAD_AND_FILTER_BYTES;
  }

  /**
   * Returns the retry of this query for the nodes that have not responded, with responses relayed
   * by other nodes if only a few respond.
   */
  QueryRequest retryFor(Set<String> silent, Duration rest) {
    boolean isFiltered = !filterNodes.isEmpty() || hasRoom(payload, silent);
    int responses = (isFiltered ? silent : expected.orElse(silent)).size();
    return new QueryRequest(
        name,
        payload,
        isFiltered ? List.copyOf(silent) : List.of(),
        filterTags,
        rest,
        responses > MAX_RELAYED_RESPONSES ? relayFactor : Math.max(relayFactor, RETRY_RELAY_FACTOR),
        requestAck,
        end,
        expected,
        repeatAfter);
  }

  /** Creates a query to all nodes without a payload. */
  public static QueryRequest of(String name) {
    return builder(name).build();
  }

  /** Returns a builder for a query with this name, which must not be empty. */
  public static Builder builder(String name) {
    return new Builder(name);
  }

  /** Builds a {@link QueryRequest}. Not thread-safe. */
  public static final class Builder {
    private final String name;
    private Payload payload = Payload.EMPTY;
    private List<String> filterNodes = List.of();
    private final Map<String, String> filterTags = new HashMap<>();
    private Duration timeout = Duration.ZERO;
    private int relayFactor;
    private boolean requestAck;
    private QueryEnd end = QueryEnd.ANSWERS;
    private Optional<Set<String>> expected = Optional.empty();
    private Duration repeatAfter = Duration.ZERO;

    private Builder(String name) {
      if (name.isEmpty()) {
        throw new IllegalArgumentException("a query's name must not be empty");
      }
      this.name = name;
    }

    /**
     * Sets the payload; empty by default. With Serf's defaults, the limit is about 900 bytes minus
     * the length of the names.
     */
    @CanIgnoreReturnValue
    public Builder payload(Payload payload) {
      this.payload = payload;
      return this;
    }

    /** Sends the query only to these nodes instead of all. Each name adds to the query's size. */
    @CanIgnoreReturnValue
    public Builder filterNodes(Collection<String> names) {
      this.filterNodes = List.copyOf(names);
      return this;
    }

    /**
     * Sends the query only to nodes whose tag matches; all filters must match. Unlike in a {@link
     * MemberFilter} the expression is not anchored: {@code web} matches {@code webapp}.
     */
    @CanIgnoreReturnValue
    public Builder filterTag(String tag, String regex) {
      MemberFilter.check("tag " + tag, regex);
      filterTags.put(tag, regex);
      return this;
    }

    /**
     * Sets the timeout. The default of zero selects the Serf agent's timeout: 3.2 s for up to 9
     * nodes, 6.4 s for up to 99, and 9.6 s for up to 999.
     */
    @CanIgnoreReturnValue
    public Builder timeout(Duration timeout) {
      if (timeout.isNegative() || timeout.compareTo(Duration.ofDays(1)) > 0) {
        throw new IllegalArgumentException(
            "timeout must be between zero and one day but is " + timeout);
      }
      this.timeout = timeout;
      return this;
    }

    /** Sets the number of other nodes that relay a copy of each response, 0 to 255; default 0. */
    @CanIgnoreReturnValue
    public Builder relayFactor(int nodes) {
      if (nodes < 0 || nodes > 255) {
        throw new IllegalArgumentException("relayFactor must be 0 to 255 but is " + nodes);
      }
      this.relayFactor = nodes;
      return this;
    }

    /**
     * Sets whether each matching node acknowledges receipt of the query, even if it has no handler
     * for it; default false.
     */
    @CanIgnoreReturnValue
    public Builder requestAck(boolean requestAck) {
      this.requestAck = requestAck;
      return this;
    }

    /** Sets when the query stops waiting; default {@link QueryEnd#ANSWERS}. */
    @CanIgnoreReturnValue
    public Builder end(QueryEnd end) {
      this.end = end;
      return this;
    }

    /** Waits for these nodes instead of all that are alive and match the filters. */
    @CanIgnoreReturnValue
    public Builder expect(Collection<String> nodes) {
      this.expected = Optional.of(Set.copyOf(nodes));
      return this;
    }

    /**
     * Repeats the query once for the expected nodes that are still silent after this time, because
     * gossip can lose a query or a response. Responses to either attempt are accepted. Use this
     * only for queries that a node may safely receive twice. The default of zero disables the
     * retry.
     */
    @CanIgnoreReturnValue
    public Builder repeatAfter(Duration time) {
      if (time.isNegative()) {
        throw new IllegalArgumentException("repeatAfter must not be negative but is " + time);
      }
      this.repeatAfter = time;
      return this;
    }

    public QueryRequest build() {
      return new QueryRequest(
          name,
          payload,
          filterNodes,
          filterTags,
          timeout,
          relayFactor,
          requestAck || end == QueryEnd.ACKS,
          end,
          expected,
          repeatAfter);
    }
  }
}
