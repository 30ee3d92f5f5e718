package io.github.serfhandler.client;

import java.util.Map;
import java.util.Objects;
import java.util.Set;

/** The complete result of a query. */
@SuppressWarnings("deprecation") // The deprecated supertype exists for backward compatibility.
public final class QueryOutcome extends QueryStream {
  private final Set<String> acks;
  private final Map<String, Payload> answers;
  private final QueryResult.Done done;

  /**
   * Creates a result.
   *
   * @param acks nodes that acknowledged the query, if requested
   * @param answers responses by node
   * @param missing expected nodes that did not respond before the timeout
   */
  public QueryOutcome(Set<String> acks, Map<String, Payload> answers, Set<String> missing) {
    this(
        acks,
        answers,
        new QueryResult.Done(
            missing.isEmpty()
                ? QueryResult.Done.Reason.ALL_ANSWERED
                : QueryResult.Done.Reason.TIMEOUT,
            missing));
  }

  /**
   * Creates a result.
   *
   * @deprecated Use {@link #QueryOutcome(Set, Map, Set)}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public QueryOutcome(Set<String> acks, Map<String, Payload> answers, QueryResult.Done done) {
    this.acks = Set.copyOf(acks);
    this.answers = Map.copyOf(answers);
    this.done = done;
  }

  /** Returns the nodes that acknowledged the query, if requested. */
  public Set<String> acks() {
    return acks;
  }

  /** Returns the responses by node. */
  public Map<String, Payload> answers() {
    return answers;
  }

  /** Returns the expected nodes that did not respond before the timeout. */
  public Set<String> missing() {
    return done.missing();
  }

  /**
   * Returns why the query has ended.
   *
   * @deprecated Use {@link #missing}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public QueryResult.Done done() {
    return done;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof QueryOutcome that
        && acks.equals(that.acks)
        && answers.equals(that.answers)
        && missing().equals(that.missing());
  }

  @Override
  public int hashCode() {
    return Objects.hash(acks, answers, missing());
  }

  @Override
  public String toString() {
    return "QueryOutcome[acks=" + acks + ", answers=" + answers + ", missing=" + missing() + "]";
  }
}
