package io.github.serfhandler.handler.dispatch;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The members that one handler knows, and the newest ones; it gets the difference. Not thread-safe.
 *
 * <p>Maps are compared by identity: unchanged members are the same object, and another object with
 * the same members is a change.
 */
@SuppressWarnings("ReferenceEquality")
final class KnownMembers {
  /** What the handler has to be told. */
  record Change(Map<String, Member> before, Map<String, Member> after) {}

  private final boolean outlastsProcess;

  /** Those after its last member event. */
  private Map<String, Member> known;

  /** Null while the node does not have the role of the handler. */
  private @Nullable Map<String, Member> newest;

  /** Whether its last member event failed. */
  private boolean hasFailed;

  /**
   * Creates them for a node without the role.
   *
   * @param known the members that an earlier process has delivered to the handler
   * @param outlastsProcess whether the handler still knows those, as a script with its files does;
   *     otherwise it gets all members that are alive as joined
   */
  KnownMembers(Map<String, Member> known, boolean outlastsProcess) {
    this.known = known;
    this.outlastsProcess = outlastsProcess;
  }

  /** The node has the role, and sees these members. Returns whether that is new. */
  boolean follow(Map<String, Member> members) {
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

  /** The node has lost the role. If it gets it again, all members are new. */
  void forget() {
    if (newest != null) {
      newest = null;
      known = new HashMap<>(); // Not the map of a call that is running: see delivered().
    }
  }

  /** Returns whether the node has the role. */
  boolean areFollowed() {
    return newest != null;
  }

  /** Returns what the handler does not know yet; null for nothing. */
  @Nullable Change change() {
    return newest == null || newest == known ? null : new Change(known, newest);
  }

  /** The handler has got a change; it counts unless the role was lost meanwhile. */
  void delivered(Change change, boolean failed) {
    hasFailed = failed;
    if (known == change.before) {
      known = change.after;
    }
  }

  /** Makes a change that failed a change again, and returns whether there was one. */
  boolean repeatFailed() {
    if (!hasFailed) {
      return false;
    }
    hasFailed = false;
    known = new HashMap<>(known);
    return true;
  }

  /** Returns whether the handler has handled the change to these members, without a failure. */
  boolean are(Map<String, Member> members) {
    return known == members && !hasFailed;
  }

  /** Returns those after its last member event; empty without the role. */
  Map<String, Member> known() {
    return newest == null ? Map.of() : known;
  }
}
