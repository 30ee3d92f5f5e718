package io.github.serfhandler.config.publish;

import io.github.serfhandler.config.ChangeSet;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Update;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;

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

  /** Sends what this node has just published. By default, it sends each key on its own. */
  default void send(ChangeSet.Result published) {
    published
        .keys()
        .forEach((key, result) -> {
          if (!result.isError()) {
            send(key);
          }
        });
  }

  /**
   * Returns a new future that completes when this node may write the selected products: it has
   * caught up with other nodes, or cannot reach any. The result is false if the node stops first.
   */
  default CompletableFuture<Boolean> caughtUp(Predicate<String> products) {
    return CompletableFuture.completedFuture(true);
  }
}
