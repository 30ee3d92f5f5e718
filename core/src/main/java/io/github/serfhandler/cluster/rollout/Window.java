package io.github.serfhandler.cluster.rollout;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.util.Sha256;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import org.jspecify.annotations.Nullable;

/**
 * Which nodes may take a lent version, and which keep it. Immutable.
 *
 * <p>Each node has a position in the order of a key, {@link #position}. So a message of any length
 * of the fleet needs only these three:
 *
 * @param after nodes behind this position are asked
 * @param until and up to this one
 * @param keep nodes up to here may have the version, all others give it back; null for a question
 *     that changes nothing
 */
public record Window(String after, String until, @Nullable String keep) {
  /** Before all positions. */
  static final String FIRST = "0";

  /** Behind all positions. */
  static final String LAST = "2";

  /** Asks all nodes whether they accept the version. */
  public static final Window QUESTION = new Window(FIRST, LAST, null);

  /** Changes nothing, but whoever leads the rollout loses it to the sender. */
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
      throw new RejectedException("t is not a turn");
    }
  }

  /**
   * Returns the position of a node, the same for each version of the key, so that two rollouts meet
   * at the first node.
   *
   * @param usesKey whether a file or a rule of the node uses the key, and its services work: those
   *     nodes come first, because the others prove nothing
   */
  public static String position(String node, Key key, boolean usesKey) {
    byte[] hash = Sha256.of((node + "\n" + key).getBytes(StandardCharsets.UTF_8));
    String text = Base64.getUrlEncoder().withoutPadding().encodeToString(hash);
    return (usesKey ? "0" : "1") + text.substring(0, HASH);
  }

  /** Returns whether the node at this position has to answer. */
  boolean asks(String position) {
    return position.compareTo(after) > 0 && position.compareTo(until) <= 0;
  }

  /** Returns whether it is the turn of the node at this position. */
  boolean lendsTo(String position) {
    return keep != null && asks(position) && position.compareTo(keep) <= 0;
  }

  /** Returns whether the node at this position gives the version back if it has it. */
  boolean takesBack(String position) {
    return keep != null && position.compareTo(keep) > 0;
  }

  /** Returns whether a node has to read the version for it: to check it, or to use it. */
  public boolean needsContent() {
    return keep == null || lends();
  }

  /** Returns whether a node can get the version. */
  boolean lends() {
    return keep != null && keep.compareTo(after) > 0;
  }

  /** Returns whether nodes give the version back, and none can get it. */
  boolean isReturn() {
    return keep != null && !lends();
  }

  /** Parses what {@link #toString} returns. */
  static Window parse(String text) {
    String[] parts = text.split(" ", -1);
    if (parts.length != 2 && parts.length != 3) {
      throw new RejectedException("t is not a turn");
    }
    return new Window(parts[0], parts[1], parts.length == 3 ? parts[2] : null);
  }

  /** Returns the positions with blanks between them. */
  @Override
  public String toString() {
    return after + " " + until + (keep == null ? "" : " " + keep);
  }
}
