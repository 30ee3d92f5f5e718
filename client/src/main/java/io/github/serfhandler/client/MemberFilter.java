package io.github.serfhandler.client;

import java.util.EnumSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.regex.PatternSyntaxException;

/**
 * Selects members by tags, status and name; all conditions must match. Immutable. Expressions must
 * match the whole value, and be valid in Java and in Go ({@code regexp}: no look-around, no back
 * references). If the agent cannot compile an expression, it closes the connection without an
 * error; the {@link SerfConnectionException} then names this cause.
 *
 * @param tags expressions by tag name; a missing tag has the value {@code ""}
 * @param statuses the selected statuses; empty for all
 * @param name expression for the node's name, {@code ""} for all
 */
public record MemberFilter(Map<String, String> tags, Set<MemberStatus> statuses, String name) {
  private static final MemberFilter ALL = new MemberFilter(Map.of(), Set.of(), "");

  public MemberFilter {
    tags = Map.copyOf(tags);
    statuses = Set.copyOf(statuses);
    tags.forEach((tag, regex) -> check("tag " + tag, regex));
    check("the name", name);
  }

  /** Selects all members that the agent knows. */
  public static MemberFilter all() {
    return ALL;
  }

  /** Selects the members that are alive. */
  public static MemberFilter alive() {
    return ALL.status(MemberStatus.ALIVE);
  }

  /** Returns a copy that also requires the whole value of this tag to match. */
  public MemberFilter tag(String tag, String regex) {
    Map<String, String> more = new TreeMap<>(tags);
    more.put(tag, regex);
    return new MemberFilter(more, statuses, name);
  }

  /** Returns a copy that selects only these statuses. */
  public MemberFilter status(MemberStatus first, MemberStatus... more) {
    return new MemberFilter(tags, EnumSet.of(first, more), name);
  }

  /** Returns a copy that also requires the node's whole name to match. */
  public MemberFilter name(String regex) {
    return new MemberFilter(tags, statuses, regex);
  }

  /**
   * Validates a regular expression both alone and inside the group that will enclose it. For
   * example, {@code a)(b} would compile inside the group and match something else.
   *
   * @throws IllegalArgumentException if the expression is invalid
   */
  static void check(String what, String regex) {
    try {
      Pattern unused = Pattern.compile(regex);
      unused = Pattern.compile("(?:" + regex + ")");
    } catch (PatternSyntaxException e) {
      throw new IllegalArgumentException(
          "the regular expression for " + what + " is invalid: " + regex, e);
    }
  }
}
