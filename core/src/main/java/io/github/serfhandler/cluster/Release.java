package io.github.serfhandler.cluster;

import java.util.Locale;
import java.util.stream.Stream;

/**
 * What a member has shown about the release of serf-handler that it runs. Silence changes nothing.
 */
public enum Release {
  /** The member has not shown anything yet. */
  UNKNOWN,
  /**
   * The member has sent the query with which earlier releases start, so it may have been
   * downgraded.
   */
  UNCONFIRMED,
  /** The member responds to queries, but does not support service records. */
  WITHOUT_RECORDS,
  /**
   * The member supports service records, and learns about other daemons only from status queries.
   */
  EARLIER,
  /** The member also takes part in the {@link MemberSurvey}. */
  CURRENT;

  /** Returns whether the member runs a daemon that reads service records. */
  boolean hasRecords() {
    return this == EARLIER || this == CURRENT;
  }

  /** Returns whether the release has been determined. */
  boolean isKnown() {
    return this != UNKNOWN && this != UNCONFIRMED;
  }

  /** Returns the name in files and messages. */
  String word() {
    return name().toLowerCase(Locale.ROOT);
  }

  /** Parses a {@link #word}. Any other text means {@link #UNKNOWN}. */
  static Release of(String word) {
    return Stream.of(values()).filter(one -> one.word().equals(word)).findFirst().orElse(UNKNOWN);
  }
}
