package io.github.serfhandler.config.sync;

import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.internal.Json;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/**
 * Removes the configuration of products that this node has left, provided that another node
 * subscribes to them, so that the last copy is never removed. Confined to one thread.
 *
 * <p>Only products to which the node was subscribed, possibly before a restart, are removed.
 * Another program may keep the configuration of other products in the same directory.
 */
final class UnsubscribedProducts {
  /**
   * How long a product must be missing from the subscription, while the Serf agent is available,
   * before it is removed.
   */
  static final Duration REMOVAL_DELAY = Duration.ofMinutes(1);

  private static final String NAME = "subscribed.json";

  private final LocalStore store;
  private final StateFile file;
  private final Logger log;
  private final Map<String, Long> missingSince = new HashMap<>();

  /** The products that are subscribed, or were left but have not been removed yet. */
  private final Set<String> held = new TreeSet<>();

  UnsubscribedProducts(LocalStore store, FileStore files, Path confDir, Logger log) {
    this.store = store;
    this.file = new StateFile(files, confDir, NAME, log);
    this.log = log;
    held.addAll(file.read(List.of(), json -> Json.texts(json)));
  }

  /**
   * Removes the products that were left long enough ago. While the Serf agent is available, it must
   * be called when an argument changes, and regularly while {@link #hasPendingWork}.
   *
   * @param snapshot provides this node's subscription. Nothing is removed if the subscription is
   *     empty, since the tag may have been lost by mistake, or if it is open
   * @param used the subscribed products and any others that this process keeps
   */
  void check(Snapshot snapshot, Set<String> used, long nanoTime) throws InterruptedException {
    ProductSubscription subscribed = snapshot.subscription();
    if (subscribed.products().isEmpty()) {
      missingSince.clear();
      return;
    }
    held.addAll(subscribed.products());
    for (String product : List.copyOf(held)) {
      if (subscribed.open() || used.contains(product) || !hasOtherNode(product, snapshot)) {
        missingSince.remove(product);
        continue;
      }
      long since = missingSince.computeIfAbsent(product, p -> nanoTime);
      if (nanoTime - since >= REMOVAL_DELAY.toNanos()) {
        missingSince.put(product, nanoTime);
        remove(product);
      }
    }
    file.write(JsonArray.ofTexts(List.copyOf(held)).compact() + "\n");
  }

  /** Returns whether a removal or a write is pending. */
  boolean hasPendingWork() {
    return !missingSince.isEmpty() || !file.isWritten();
  }

  /** Returns this node's products, and those that it has left but whose files it still has. */
  Set<String> held() {
    return held;
  }

  /** Restarts the waiting period because the Serf agent is unavailable. */
  void restartDelay() {
    missingSince.clear();
  }

  private static boolean hasOtherNode(String product, Snapshot snapshot) {
    return snapshot.catalog().nodes().stream()
        .anyMatch(node ->
            node.status() == MemberStatus.ALIVE
                && node.products().contains(product)
                && !node.name().equals(snapshot.self()));
  }

  private void remove(String product) throws InterruptedException {
    try {
      for (String line : store.forget(product)) {
        log.log(Level.INFO, line);
      }
      held.remove(product);
      missingSince.remove(product);
    } catch (RejectedException | StoreException e) {
      log.log(
          Level.WARNING,
          "cannot remove the configuration of product "
              + product
              + ", which this node has left: "
              + e.getMessage()
              + "; retrying in a minute");
    }
  }
}
