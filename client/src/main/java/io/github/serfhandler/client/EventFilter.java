package io.github.serfhandler.client;

import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Selects events by type and name; an event passes if any term matches it. Immutable. An event
 * whose name contains a comma cannot be selected by name.
 */
public final class EventFilter {
  private final Set<String> terms;

  private EventFilter(Set<String> terms) {
    this.terms = terms;
  }

  /**
   * Parses a filter in Serf's syntax, as in its {@code event_handlers}: {@code
   * member-join,member-leave}, {@code user:deploy}, {@code query:load}, {@code *}. An empty text
   * selects everything, and {@code user:} is {@code user} ({@code ParseEventFilter} and {@code
   * Valid} in the agent's {@code event_handler.go}, 0.9.4).
   *
   * @throws IllegalArgumentException if a term is unknown to Serf; blanks are part of a term
   */
  public static EventFilter parse(String text) {
    if (text.isEmpty()) {
      return all();
    }
    Set<String> terms = new LinkedHashSet<>();
    for (String term : text.split(",", -1)) {
      terms.add(parsedTerm(term));
    }
    return new EventFilter(terms);
  }

  /** Returns a filter that selects everything, including event types unknown to this library. */
  public static EventFilter all() {
    return new EventFilter(Set.of("*"));
  }

  /**
   * Selects all member events.
   *
   * @deprecated Use {@link #parse}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public static EventFilter memberEvents() {
    return memberEvents(MemberEvent.Type.values());
  }

  /**
   * Selects member events of the given types. Use {@code parse("member-join,member-leave")}
   * instead.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public static EventFilter memberEvents(MemberEvent.Type... types) {
    if (types.length == 0) {
      throw new IllegalArgumentException("at least one type of member event is needed");
    }
    return parse(Arrays.stream(types).map(MemberEvent.Type::word).collect(Collectors.joining(",")));
  }

  /** Selects all user events. Use {@code parse("user")} instead. */
  @Deprecated(since = "0.1", forRemoval = false)
  public static EventFilter userEvents() {
    return parse("user");
  }

  /** Selects the user events with this name. Use {@code parse("user:" + name)} instead. */
  @Deprecated(since = "0.1", forRemoval = false)
  public static EventFilter userEvents(String name) {
    return named("user:", name);
  }

  /** Selects all queries. Use {@code parse("query")} instead. */
  @Deprecated(since = "0.1", forRemoval = false)
  public static EventFilter queries() {
    return parse("query");
  }

  /** Selects the queries with this name. Use {@code parse("query:" + name)} instead. */
  @Deprecated(since = "0.1", forRemoval = false)
  public static EventFilter queries(String name) {
    return named("query:", name);
  }

  /** Returns the union of two filters. Use {@code parse(one + "," + other)} instead. */
  @Deprecated(since = "0.1", forRemoval = false)
  public EventFilter or(EventFilter other) {
    return parse(this + "," + other);
  }

  private static EventFilter named(String type, String name) {
    if (name.isEmpty() || name.contains(",")) {
      throw new IllegalArgumentException(
          "an event name in a filter must not be empty or contain a comma: '" + name + "'");
    }
    return parse(type + name);
  }

  /**
   * Returns whether an event matches this filter, by Serf's rules ({@code Invoke} in the Serf
   * agent's {@code event_handler.go}). A {@link StreamGap} is not a Serf event and never matches.
   */
  public boolean delivers(SerfEvent event) {
    if (event instanceof StreamGap) {
      return false;
    }
    if (terms.contains("*")) {
      return true;
    }
    if (event instanceof MemberEvent members) {
      return terms.contains(members.type().word());
    }
    if (event instanceof UserEvent user) {
      return terms.contains("user") || terms.contains("user:" + user.name());
    }
    if (event instanceof QueryEvent query) {
      return terms.contains("query") || terms.contains("query:" + query.name());
    }
    return false;
  }

  /** Returns a filter that also selects the queries with this name. */
  EventFilter withQuery(String name) {
    if (terms.contains("*") || terms.contains("query")) {
      return this;
    }
    Set<String> more = new LinkedHashSet<>(terms);
    more.add("query:" + name);
    return new EventFilter(more);
  }

  /**
   * Returns whether a term selects this event or query by name, as {@code user:deploy} does and
   * {@code user} does not.
   */
  public boolean names(SerfEvent event) {
    return (event instanceof UserEvent user && terms.contains("user:" + user.name()))
        || (event instanceof QueryEvent query && terms.contains("query:" + query.name()));
  }

  /** Returns the filter in Serf's syntax: {@code member-join,user:deploy}. */
  @Override
  public String toString() {
    return String.join(",", terms);
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof EventFilter that && terms.equals(that.terms);
  }

  @Override
  public int hashCode() {
    return terms.hashCode();
  }

  private static String parsedTerm(String term) {
    if (term.equals("user:") || term.equals("query:")) {
      return term.substring(0, term.length() - 1);
    }
    boolean known =
        term.equals("*")
            || term.equals("user")
            || term.equals("query")
            || term.startsWith("user:")
            || term.startsWith("query:")
            || MemberEvent.Type.ofWord(term) != null;
    if (!known) {
      throw new IllegalArgumentException(
          ("'%s' is not an event type; use %smember-join, member-leave, member-failed, "
                  + "member-update, member-reap, user, user:NAME, query, query:NAME or *, "
                  + "separated by commas")
              .formatted(
                  term,
                  term.matches("[a-z][\\w-]*")
                      ? "user:" + term + " for events of this name, "
                      : ""));
    }
    return term;
  }
}
