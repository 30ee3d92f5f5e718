package io.github.serfhandler.config.publish;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Update;

/** Sends versions of this node's copy of the configuration to the other nodes. Thread-safe. */
public interface Broadcaster {
  /**
   * Checks the size of an update.
   *
   * @throws TooLongException if it fits into no message
   */
  void requireSendable(Update update);

  /** Sends the newest version of a key soon, unless another node does so first. */
  void send(Key key);
}
