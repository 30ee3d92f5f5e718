package io.github.serfhandler.catalog;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/**
 * The state that {@link MassLossGuard} carries from one discovery pass to the next, possibly across
 * processes. Immutable. Times have millisecond precision.
 *
 * @param alive the services of the last pass, without retained instances but including instances
 *     that were out of rotation
 * @param losses the instances that disappeared and may still be retained, in order
 * @param joins the instances that joined a service within the last window
 * @param wave the most recent series of node losses in the cluster
 */
public record GuardState(View alive, List<Loss> losses, List<Join> joins, Wave wave) {

  /** The initial state, before any discovery pass. */
  public static final GuardState EMPTY =
      new GuardState(View.EMPTY, List.of(), List.of(), Wave.NONE);

  /** The reason why an instance disappeared. */
  public enum Cause {
    /** The instance's node has failed. */
    FAILED("failed", "its node failed together with others"),
    /** The local Serf agent was restarted and does not know the instance's node. */
    FORGOTTEN(
        "forgotten", "the local Serf agent restarted and has not rediscovered the instance's node"),
    /** The instance's node has left gracefully, perhaps to restart. */
    LEFT("left", "its node left the cluster, possibly because Serf is restarting"),
    /** The instance's node is alive, but its tags have stopped describing the instance. */
    UNTAGGED("untagged", "the tags of its node disappeared, possibly only briefly"),
    /** The instance was retained until another machine was found at the address of its node. */
    REASSIGNED("reassigned", "the address of its node now belongs to another node or cluster");

    private final String word;
    private final String reason;

    Cause(String word, String reason) {
      this.word = word;
      this.reason = reason;
    }

    /** Returns the name of this cause in the guard's state file. */
    public String word() {
      return word;
    }

    /**
     * Parses a name from the guard's state file; returns {@link #FAILED} if the name is unknown.
     */
    public static Cause of(String word) {
      for (Cause cause : values()) {
        if (cause.word.equals(word)) {
          return cause;
        }
      }
      return FAILED;
    }

    /**
     * Returns whether the local node lost contact with the instance's node, which did not leave
     * gracefully.
     */
    public boolean isOutOfSight() {
      return this == FAILED || this == FORGOTTEN || this == REASSIGNED;
    }

    /** Returns a description of this cause for users. */
    public String reason() {
      return reason;
    }
  }

  /**
   * An instance that was alive and then disappeared. Immutable.
   *
   * @param at when a discovery pass first found the instance missing
   * @param before the number of instances that the service had before the loss
   * @param retained whether the instance is kept in the generated files
   * @param down whether the instance was out of rotation; such an instance counts as lost but is
   *     never retained
   */
  public record Loss(
      String product,
      String service,
      Instance instance,
      Cause cause,
      Instant at,
      int before,
      boolean retained,
      boolean down) {

    Loss with(Cause nowCause, Instant time) {
      return new Loss(product, service, instance, nowCause, time, before, retained, down);
    }

    Loss with(Instance other) {
      return new Loss(product, service, other, cause, at, before, retained, down);
    }

    /** The result is also {@code down}, so that earlier releases do not retain it again either. */
    Loss asReassigned() {
      return new Loss(product, service, instance, Cause.REASSIGNED, at, before, false, true);
    }

    /** Returns whether the instance is retained, or was until its address was reassigned. */
    boolean wasRetained() {
      return retained || cause == Cause.REASSIGNED;
    }

    Loss asRetained() {
      return new Loss(product, service, instance, cause, at, before, true, down);
    }
  }

  /** An instance that joined a service which already had other instances. Immutable. */
  public record Join(String product, String service, Instance instance, Instant at) {}

  /**
   * A series of node losses anywhere in the cluster, in which consecutive losses are at most one
   * window apart or are found by successive discovery passes. A node is lost if it was alive and is
   * now failed or unknown. Immutable.
   *
   * <p>A Serf agent in a network partition does not lose all other members at once: it probes them
   * one by one, at a decreasing rate ({@code probe} and {@code awareness} in memberlist's {@code
   * state.go}). ADR 4 has measurements.
   *
   * @param failed the number of failed members at the last pass; -1 before the first pass
   * @param start when the first loss was seen
   * @param last when the latest loss was seen, or when a node last returned while most nodes were
   *     lost
   * @param growing whether the last pass saw a loss
   * @param alive the number of alive members at the last pass; -1 if an older release wrote the
   *     state
   * @param left the number of members that had left gracefully at the last pass
   * @param lost the number of nodes that have failed in this wave
   * @param forgotten the number of nodes that the Serf agent has forgotten in this wave
   */
  public record Wave(
      int failed,
      Instant start,
      Instant last,
      boolean growing,
      int alive,
      int left,
      int lost,
      int forgotten) {
    static final Wave NONE = new Wave(-1, Instant.EPOCH, Instant.EPOCH, false, -1, 0, 0, 0);

    /** Returns this wave updated with the current member counts. */
    Wave next(Catalog now, Instant time, GuardSettings settings) {
      // A timestamp in the future means that the clock was set back.
      Instant knownStart = start.isAfter(time) ? time : start;
      Instant knownLast = last.isAfter(time) ? time : last;
      if (failed < 0) {
        return new Wave(now.failed(), knownStart, knownLast, false, now.alive(), now.left(), 0, 0);
      }
      int failing = now.failed() - failed;
      int more = now.alive() - alive;
      // A graceful leave is not a loss, and a rejoin after one is not a recovery. Serf also forgets
      // failed and left members, after a day or on restart; those were not alive and are not losses
      // either.
      int leaving = Math.max(now.left() - left, Math.min(0, -more));
      int vanishing = Math.min(-more - leaving - failing, Math.max(0, -more));
      boolean isOver = isOver(time, settings);
      boolean isGrowing = failing > 0 || vanishing > 0;
      boolean isReturning = more > 0 && isMostLost(settings);
      int lostBefore = isOver ? 0 : lost;
      // A Serf agent that knows only itself has also forgotten the failed nodes.
      boolean isAlone = now.nodes().size() <= 1;
      return new Wave(
          now.failed(),
          isGrowing && isOver ? time : knownStart,
          isGrowing || isReturning ? time : knownLast,
          isGrowing,
          now.alive(),
          now.left(),
          isAlone ? 0 : Math.max(0, lostBefore + failing),
          Math.max(0, (isOver ? 0 : forgotten) + vanishing + (isAlone ? lostBefore : 0)));
    }

    /**
     * Returns whether most nodes are lost, which suggests that the local node is the one that is
     * partitioned.
     */
    boolean isMostLost(GuardSettings settings) {
      int all = lost + forgotten;
      return all >= settings.minimum() && all > settings.fraction() * (all + alive);
    }

    /** Returns whether this wave has ended, so that the next loss starts a new wave. */
    boolean isOver(Instant now, GuardSettings settings) {
      return !growing
          && now.isAfter(last.plus(isMostLost(settings) ? settings.hold() : settings.window()));
    }
  }

  public GuardState {
    losses = List.copyOf(losses);
    joins = List.copyOf(joins);
  }

  /**
   * Implemented explicitly because the first call of a generated record {@code equals} would add 40
   * ms to the startup of the {@code members} command.
   */
  @Override
  public boolean equals(Object other) {
    return other instanceof GuardState that
        && alive.products().equals(that.alive.products())
        && alive.down().equals(that.alive.down())
        && hasSameEvents(that);
  }

  /**
   * Returns whether both states have the same losses, joins and wave, ignoring the alive instances.
   */
  public boolean hasSameEvents(GuardState that) {
    return losses.equals(that.losses)
        && joins.equals(that.joins)
        && wave.failed == that.wave.failed
        && wave.start.equals(that.wave.start)
        && wave.last.equals(that.wave.last)
        && wave.growing == that.wave.growing
        && wave.alive == that.wave.alive
        && wave.left == that.wave.left
        && wave.lost == that.wave.lost
        && wave.forgotten == that.wave.forgotten;
  }

  @Override
  public int hashCode() {
    return alive.products().hashCode();
  }

  /** Returns the products that have an alive or a lost instance. */
  public Set<String> products() {
    Set<String> products = new TreeSet<>(alive.products().keySet());
    products.removeIf(product -> alive.services(product).isEmpty());
    for (Loss loss : losses) {
      products.add(loss.product());
    }
    return products;
  }

  /**
   * Adds to a current view the instances that the guard retained in this state, for at most the
   * hold time.
   */
  public View addRetained(View current, Duration hold, Instant now) {
    return current.retaining(
        losses.stream()
            .filter(
                one -> one.retained() && !current.has(one.product(), one.service(), one.instance()))
            .map(one ->
                new RetainedInstance(
                    one.product(), one.service(), one.instance(), one.at().plus(hold), one.cause()))
            .filter(one -> one.until().isAfter(now))
            .toList());
  }
}
