package io.github.serfhandler.handler.dispatch;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the members last delivered to one handler and the latest members, so that the handler
 * receives the difference. Not thread-safe.
 *
 * <p>Maps are compared by identity. Callers pass the same object for unchanged members, and a
 * different object counts as a change even if it is equal.
 */
@SuppressWarnings("ReferenceEquality")
final class KnownMembers {
  /** A membership change that has to be delivered to the handler. */
  record Change(Map<String, Member> before, Map<String, Member> after) {}

  private final boolean outlastsProcess;

  /** The members as of the handler's last member event. */
  private Map<String, Member> known;

  /** The latest members; null while the node does not have the handler's role. */
  private @Nullable Map<String, Member> newest;

  /** Whether the handler's last member event failed. */
  private boolean hasFailed;

  /**
   * Creates a tracker in the state in which the node does not have the handler's role.
   *
   * @param known the members that an earlier process delivered to the handler
   * @param outlastsProcess whether the handler's state survives a restart, as the files of a script
   *     do; otherwise the handler receives all live members as joined
   */
  KnownMembers(Map<String, Member> known, boolean outlastsProcess) {
    this.known = known;
    this.outlastsProcess = outlastsProcess;
  }

  /**
   * Records that the node has the handler's role and sees the given members. Returns whether they
   * differ from the previous call.
   */
  boolean update(Map<String, Member> members) {
    if (newest == null && !outlastsProcess) {
      known = new HashMap<>(known);
      members.values().stream()
          .filter(member -> member.status() == MemberStatus.ALIVE)
          .forEach(member -> known.remove(member.name()));
    }
    boolean isNew = members != newest;
    newest = members;
    return isNew;
  }

  /**
   * Records that the node has lost the handler's role. If it regains the role, all members are
   * delivered as joined.
   */
  void forget() {
    if (newest != null) {
      newest = null;
      // Use a new map, so that delivered() can tell that a running call is obsolete.
      known = new HashMap<>();
    }
  }

  /** Returns whether the node has the handler's role. */
  boolean isActive() {
    return newest != null;
  }

  /** Returns the change that has not been delivered yet; null if there is none. */
  @Nullable Change change() {
    return newest == null || newest == known ? null : new Change(known, newest);
  }

  /**
   * Records that a change was delivered. The known members are not updated if the role was lost in
   * the meantime.
   */
  void delivered(Change change, boolean failed) {
    hasFailed = failed;
    if (known == change.before) {
      known = change.after;
    }
  }

  /** Marks the last change as pending again if it failed, and returns whether it did. */
  boolean retryFailed() {
    if (!hasFailed) {
      return false;
    }
    hasFailed = false;
    known = new HashMap<>(known);
    return true;
  }

  /** Returns whether the handler has successfully processed the change to the given members. */
  boolean hasProcessed(Map<String, Member> members) {
    return known == members && !hasFailed;
  }

  /**
   * Returns the members as of the handler's last member event; empty if the node does not have the
   * role.
   */
  Map<String, Member> known() {
    return newest == null ? Map.of() : known;
  }
}
