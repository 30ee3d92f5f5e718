package io.github.serfhandler.rollout;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.util.Sha256;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import org.jspecify.annotations.Nullable;

/**
 * The range of nodes that may stage a version, and the range that keeps it. Immutable.
 *
 * <p>Each node has a {@link #position} in the update order of a key, so three positions describe a
 * batch in a cluster of any size.
 *
 * @param after the exclusive lower bound of the nodes that must respond
 * @param until the inclusive upper bound of the nodes that must respond
 * @param keep nodes up to this position may have the version, and all others roll it back; null for
 *     a status request, which changes nothing
 */
public record Window(String after, String until, @Nullable String keep) {
  /** The position before all nodes. */
  static final String FIRST = "0";

  /** The position after all nodes. */
  static final String LAST = "2";

  /** The window that asks all nodes whether they accept the version. */
  public static final Window STATUS_REQUEST = new Window(FIRST, LAST, null);

  /** The window that changes no version but makes the sender the coordinator. */
  static final Window TAKEOVER = new Window(LAST, LAST, LAST);

  private static final int HASH = 6;

  /** Checks the form of the positions. */
  public Window {
    check(after);
    check(until);
    if (keep != null) {
      check(keep);
    }
  }

  private static void check(String position) {
    if (position.isEmpty() || position.length() > 1 + HASH || position.charAt(0) > '2') {
      throw new RejectedException("field t is not a valid batch");
    }
  }

  /**
   * Returns a node's position in the update order. It is the same for every version of the key, so
   * that two concurrent rolling updates collide on the first node.
   *
   * @param usesKey whether a file or a rule on the node uses the key and its services are healthy.
   *     Such nodes come first, because the others cannot verify the change
   */
  public static String position(String node, Key key, boolean usesKey) {
    byte[] hash = Sha256.of((node + "\n" + key).getBytes(StandardCharsets.UTF_8));
    String text = Base64.getUrlEncoder().withoutPadding().encodeToString(hash);
    return (usesKey ? "0" : "1") + text.substring(0, HASH);
  }

  /** Returns the later of two positions. */
  static String later(String position, @Nullable String other) {
    return other == null || position.compareTo(other) > 0 ? position : other;
  }

  /** Returns whether the node at this position must respond. */
  boolean asks(String position) {
    return position.compareTo(after) > 0 && position.compareTo(until) <= 0;
  }

  /** Returns whether the node at this position is in the batch that stages the version. */
  boolean stagesOn(String position) {
    return keep != null && asks(position) && position.compareTo(keep) <= 0;
  }

  /** Returns whether the node at this position must roll back if it has staged the version. */
  boolean rollsBack(String position) {
    return keep != null && position.compareTo(keep) > 0;
  }

  /** Returns whether nodes need the content, to validate it or to stage it. */
  public boolean needsContent() {
    return keep == null || stages();
  }

  /** Returns whether any node can stage the version with this window. */
  boolean stages() {
    return keep != null && keep.compareTo(after) > 0;
  }

  /** Returns whether this window only rolls nodes back and stages the version on none. */
  boolean isRollback() {
    return keep != null && !stages();
  }

  /** Returns whether the update is being rolled back, and not resumed by a new coordinator. */
  boolean aborts() {
    return isRollback() && (equals(TAKEOVER) || !after.equals(until));
  }

  /** Parses what {@link #toString} returns. */
  static Window parse(String text) {
    String[] parts = text.split(" ", -1);
    if (parts.length != 2 && parts.length != 3) {
      throw new RejectedException("field t is not a valid batch");
    }
    return new Window(parts[0], parts[1], parts.length == 3 ? parts[2] : null);
  }

  /** Returns the positions, separated by spaces. */
  @Override
  public String toString() {
    return after + " " + until + (keep == null ? "" : " " + keep);
  }
}
