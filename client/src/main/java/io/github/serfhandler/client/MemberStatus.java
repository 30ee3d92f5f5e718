package io.github.serfhandler.client;

/**
 * The state of a member as the Serf agent reports it ({@code MemberStatus.String()} in Serf's
 * {@code serf/serf.go}, 0.9.4).
 */
public enum MemberStatus {
  /** The member is reachable. */
  ALIVE("alive"),
  /** The member has announced that it is leaving. */
  LEAVING("leaving"),
  /** The member left gracefully. */
  LEFT("left"),
  /** The member does not respond to other members, although it may still be running. */
  FAILED("failed"),
  /** The status is unknown to the Serf agent or to this library. */
  NONE("none");

  private final String word;

  MemberStatus(String word) {
    this.word = word;
  }

  /** Returns Serf's name for this status, for example {@code alive}. */
  public String word() {
    return word;
  }

  /** Returns the status with the given Serf name, or {@link #NONE} if the name is unknown. */
  public static MemberStatus ofWord(String word) {
    for (MemberStatus status : values()) {
      if (status.word.equals(word)) {
        return status;
      }
    }
    return NONE;
  }
}
