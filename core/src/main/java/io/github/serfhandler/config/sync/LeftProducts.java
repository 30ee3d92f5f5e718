package io.github.serfhandler.config.sync;

import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.config.ConfigStore;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonValue;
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
 * Removes the configuration of products that this node has left, if another node belongs to them:
 * the last copy stays. Confined to one thread.
 *
 * <p>Only products that the node was subscribed to count, also before a restart; another program
 * may keep configuration of other products in the same directory.
 */
final class LeftProducts {
  /** How long a product must be missing in the subscription while the agent answers. */
  static final Duration WAIT = Duration.ofMinutes(1);

  private static final String NAME = "subscribed.json";

  private final ConfigStore store;
  private final StateFile file;
  private final Logger log;
  private final Map<String, Long> missingSince = new HashMap<>();

  /** Subscribed now, or left and not removed yet. */
  private final Set<String> held = new TreeSet<>();

  LeftProducts(ConfigStore store, FileStore files, Path confDir, Logger log) {
    this.store = store;
    this.file = new StateFile(files, confDir, NAME, log);
    this.log = log;
    held.addAll(
        file.read(
            List.of(), json -> json.asArray().elements().stream().map(JsonValue::asText).toList()));
  }

  /**
   * To be called regularly while the agent answers.
   *
   * @param snapshot has the products of this node; where there are none, the tag may have been lost
   *     by mistake, and nothing is removed; nor if the node may belong to others, too
   * @param used those, and others that this process keeps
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
      if (nanoTime - since >= WAIT.toNanos()) {
        missingSince.remove(product);
        remove(product);
      }
    }
    file.write(JsonArray.ofTexts(List.copyOf(held)).compact() + "\n");
  }

  /** Returns the products of this node, and those that it has left and still has the files of. */
  Set<String> held() {
    return held;
  }

  /** The agent does not answer: the waiting begins again. */
  void pause() {
    missingSince.clear();
  }

  private static boolean hasOtherNode(String product, Snapshot snapshot) {
    return snapshot.catalog().nodes().stream()
        .anyMatch(
            node ->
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
