package io.github.serfhandler.catalog;

import java.util.Locale;
import java.util.Set;

/**
 * Says whether an instance gets traffic from this node, and why. Immutable. Outputs read it from
 * {@link Snapshot#verdict}, or read the snapshot's views, which list the instances by verdict.
 *
 * @param rule the first rule that applies
 * @param status the state that JSON and the metrics show; zones and ejection do not affect it
 */
public record Verdict(Rule rule, Status status) {
  /** The rules in their order, as in the table of {@code docs/concepts.md}. */
  public enum Rule {
    NODE_GONE(""),
    EXCLUDED(""),
    DOWN(""),
    UNREACHABLE("this node cannot connect to it during a mass loss"),
    NOT_PREFERRED("this node prefers other instances (prefer_zone)"),
    EJECTED("HAProxy on this node has ejected it, because its requests failed"),
    RETAINED("the mass-loss guard retains it"),
    FAIL_OPEN("it stays in rotation because no instance is healthy (fail-open)"),
    HEALTHY("");

    private final String text;

    Rule(String text) {
      this.text = text;
    }
  }

  /** {@code HELD} means retained, and {@code FAILED} includes a node that has left. */
  public enum Status {
    ALIVE,
    DOWN,
    HELD,
    FAILED;

    public String word() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  /** What this node knows about an instance, apart from the state that its owner announces. */
  enum Fact {
    NODE_GONE,
    RETAINED,
    FAILS_OPEN,
    UNREACHABLE,
    NOT_PREFERRED,
    EJECTED
  }

  /** The only function that decides about traffic. {@link Rotation} establishes the facts. */
  static Verdict of(ServiceRegistration owner, Set<Fact> facts) {
    boolean isRetained = facts.contains(Fact.RETAINED);
    Status status = isRetained ? Status.HELD : owner.down() ? Status.DOWN : Status.ALIVE;
    if (!isRetained && facts.contains(Fact.NODE_GONE)) {
      return new Verdict(Rule.NODE_GONE, Status.FAILED);
    } else if (!isRetained && (owner.starting() || owner.isInMaintenance())) {
      return new Verdict(Rule.EXCLUDED, Status.DOWN);
    } else if (status == Status.DOWN && !facts.contains(Fact.FAILS_OPEN)) {
      return new Verdict(Rule.DOWN, status);
    } else if (facts.contains(Fact.UNREACHABLE)) {
      return new Verdict(Rule.UNREACHABLE, isRetained ? Status.FAILED : Status.DOWN);
    } else if (facts.contains(Fact.NOT_PREFERRED)) {
      return new Verdict(Rule.NOT_PREFERRED, status);
    } else if (facts.contains(Fact.EJECTED)) {
      return new Verdict(Rule.EJECTED, status);
    }
    return new Verdict(
        isRetained ? Rule.RETAINED : owner.down() ? Rule.FAIL_OPEN : Rule.HEALTHY, status);
  }

  /** Returns whether the instance passes in Consul's catalog, which ignores zones. */
  public boolean isPassing() {
    return rule.compareTo(Rule.NOT_PREFERRED) >= 0;
  }

  /** Returns whether files, DNS and the API offer the instance. They ignore an ejection. */
  public boolean isInRotation() {
    return rule.compareTo(Rule.EJECTED) >= 0;
  }

  /** Returns whether an alive node announces the instance. */
  public boolean isAnnounced() {
    return status == Status.ALIVE || status == Status.DOWN;
  }

  /** Returns the name of the rule for programs, such as {@code fail_open}. */
  public String word() {
    return rule.name().toLowerCase(Locale.ROOT);
  }

  /** Returns the reason; empty if the announced state of the instance or its node explains it. */
  public String reason() {
    return rule.text;
  }
}
