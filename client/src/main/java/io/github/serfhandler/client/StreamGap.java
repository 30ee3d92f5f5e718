package io.github.serfhandler.client;

import io.github.serfhandler.client.LogStream.LogEvent;

/**
 * Marks the position of missing records in a stream. Immutable. A consumer that keeps state must
 * reload it, for example with {@link SerfClient#members()}.
 *
 * @param reason why records are missing
 * @param lost number of missing records; -1 if unknown
 */
public record StreamGap(Reason reason, long lost) implements SerfEvent, LogEvent {
  /** An unknown number of records is missing after a reconnection. */
  public static final StreamGap RECONNECTED = new StreamGap(Reason.RECONNECTED, -1);

  /** Why records are missing. */
  public enum Reason {
    /** The stream's queue was full and the newest records were dropped. */
    OVERFLOW,
    /** The connection was lost and restored. */
    RECONNECTED
  }
}
