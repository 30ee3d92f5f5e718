package io.github.serfhandler.config.publish;

/**
 * An update is too long for gossip, and this node has no peer port from which others could fetch
 * it. Nothing was sent; a retry does not help. The message is one line with the sizes and the fix.
 */
public final class TooLongException extends RuntimeException {
  public TooLongException(String message) {
    super(message);
  }
}
