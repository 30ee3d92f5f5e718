package io.github.serfhandler.client;

/**
 * A key command did not succeed on every node, so their keyrings may differ. Fix the nodes named in
 * {@link #response()} and repeat the command, which is safe.
 */
public final class SerfKeyException extends SerfCommandException {
  private static final long serialVersionUID = 1L;

  private final transient KeyResponse response;

  public SerfKeyException(String message, Reason reason, String agentText, KeyResponse response) {
    super(message, reason, agentText, true);
    this.response = response;
  }

  /** Returns the responses of the nodes. */
  public KeyResponse response() {
    return response;
  }
}
