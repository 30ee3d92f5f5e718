package io.github.serfhandler.client;

/**
 * The Serf agent rejected the command. The connection stays open. Programs should branch on {@link
 * #reason()}; the Serf agent's error text is meant for people.
 */
public class SerfCommandException extends SerfException {
  private static final long serialVersionUID = 1L;

  /** Why the agent rejected the command. */
  public enum Reason {
    /** Name, payload or tags exceed a size limit of the agent; nothing was done. */
    TOO_LARGE,
    /** The agent does not have the command or has disabled it; nothing was done. */
    UNSUPPORTED,
    /** The query has ended, or this node has already responded to it. */
    TOO_LATE,
    /** Any other reason; see {@link #agentText()}. */
    OTHER,
    /** Never returned; {@link #OTHER} is used instead. */
    @Deprecated(since = "0.1", forRemoval = false)
    INVALID,
    /** Never returned; {@link #TOO_LATE} is used instead. */
    @Deprecated(since = "0.1", forRemoval = false)
    ALREADY_ANSWERED,
    /** Never returned; {@link #OTHER} is used instead. */
    @Deprecated(since = "0.1", forRemoval = false)
    NOT_BROADCAST,
    /** Never returned; {@link #OTHER} is used instead. */
    @Deprecated(since = "0.1", forRemoval = false)
    LEAVING,
    /** Never returned; a {@link SerfKeyException} with {@link #OTHER} is thrown instead. */
    @Deprecated(since = "0.1", forRemoval = false)
    NODES_FAILED
  }

  private final Reason reason;
  private final String agentText;

  public SerfCommandException(String message, Reason reason, String agentText, boolean retrySafe) {
    super(message, retrySafe, null);
    this.reason = reason;
    this.agentText = agentText;
  }

  /**
   * Returns the reason, or {@link Reason#OTHER} if the Serf agent's error text is not recognized.
   */
  public Reason reason() {
    return reason;
  }

  /** Returns the agent's error text in one line with control characters escaped. */
  public String agentText() {
    return agentText;
  }
}
