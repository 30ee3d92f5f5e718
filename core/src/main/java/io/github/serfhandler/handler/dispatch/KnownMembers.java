package io.github.serfhandler.handler.dispatch;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The members last delivered to one handler and the latest members, whose difference the handler
 * receives. Immutable.
 *
 * <p>Maps are compared by identity. Callers pass the same object for unchanged members, and a
 * different object counts as a change even if it is equal.
 *
 * @param known the members as of the handler's last member event, possibly in an earlier process
 * @param newest the latest members; null while the node does not have the handler's role
 * @param hasFailed whether the handler's last member event failed
 */
@SuppressWarnings("ReferenceEquality")
record KnownMembers(
    Map<String, Member> known, @Nullable Map<String, Member> newest, boolean hasFailed) {
  /** A membership change that has to be delivered to the handler. */
  record Change(Map<String, Member> before, Map<String, Member> after) {}

  /**
   * Returns the state in which the node has the handler's role and sees the given members.
   *
   * @param outlastsProcess whether the handler's state survives a restart, as the files of a script
   *     do; otherwise the handler receives all live members as joined
   */
  KnownMembers withNewest(Map<String, Member> members, boolean outlastsProcess) {
    if (newest != null || outlastsProcess) {
      return new KnownMembers(known, members, hasFailed);
    }
    Map<String, Member> others = new HashMap<>(known);
    members.values().stream()
        .filter(member -> member.status() == MemberStatus.ALIVE)
        .forEach(member -> others.remove(member.name()));
    return new KnownMembers(others, members, hasFailed);
  }

  /**
   * Returns the state in which the node has lost the handler's role. If it regains the role, all
   * members are delivered as joined.
   */
  KnownMembers withoutRole() {
    // Use a new map, so that afterDelivery() can tell that a running call is obsolete.
    return newest == null ? this : new KnownMembers(new HashMap<>(), null, hasFailed);
  }

  /** Returns whether the node has the handler's role. */
  boolean isActive() {
    return newest != null;
  }

  /** Returns the change that has not been delivered yet; null if there is none. */
  @Nullable Change change() {
    return newest == null || newest == known ? null : new Change(known, newest);
  }

  /** Returns the state after a change. The known members stay if the role was lost meanwhile. */
  KnownMembers afterDelivery(Change change, boolean failed) {
    return new KnownMembers(known == change.before ? change.after : known, newest, failed);
  }

  /** Returns the state in which the last change is pending again if it failed. */
  KnownMembers withRetry() {
    return hasFailed ? new KnownMembers(new HashMap<>(known), newest, false) : this;
  }

  /** Returns whether the handler has successfully processed the change to the given members. */
  boolean hasProcessed(Map<String, Member> members) {
    return known == members && !hasFailed;
  }
}
