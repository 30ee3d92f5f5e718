package io.github.serfhandler.app.publish;

import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.Rows;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.config.Entry;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.publish.ConfigMessage;
import io.github.serfhandler.config.publish.Publisher;
import io.github.serfhandler.files.StoreException;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * Publishes an update to all nodes at once, without a rolling update, verifies that it was not
 * lost, and prints the result. With {@code --wait}, {@link NodeResults} waits for the nodes. Used
 * once, by one thread.
 */
final class InstantPublication {
  private final Invocation invocation;
  private final ProductNodes cluster;
  private final LocalStore store;
  private final Update update;
  private final NodeResults results;
  private final StorageCheck storage;

  /** Whether some node is known to have stored the update. */
  private boolean isStored;

  /** The name of the key in the output. */
  private final String name;

  InstantPublication(
      Invocation invocation,
      ProductNodes cluster,
      Update update,
      String name,
      StorageCheck storage) {
    this.storage = storage;
    this.name = name;
    this.invocation = invocation;
    this.cluster = cluster;
    this.store = invocation.configStore();
    this.update = update;
    this.results = new NodeResults(invocation, cluster, update);
  }

  /** Reports an update that the nodes already have, without sending it. Returns the exit status. */
  int confirm() throws InterruptedException {
    isStored = true;
    results.await(results.start(Set.of()));
    return report(/* isUnchanged= */ true, "none", 0, 0);
  }

  /**
   * Sends the update and returns the exit status.
   *
   * @param base the version that the content was derived from, which must still be the newest;
   *     empty to skip this check
   * @param answering the nodes that responded to the preceding version query
   */
  int send(Optional<Version> base, Set<String> answering) throws InterruptedException {
    // This node may have received a newer version since the others were queried.
    if (base.isPresent()) {
      KnownVersions.of(store, update.key()).checkBase(base.get());
    }
    boolean waits = invocation.value(NodeResults.WAIT);
    Payload payload = Payload.of(ConfigMessage.withEffects(update));
    int room =
        Factories.limits(invocation.settings())
            .roomInQuery(Publisher.nameOf(update), cluster.self());
    if (waits && payload.size() <= room) {
      long start = results.start(answering);
      results.query(payload, start);
      results.await(start);
      checkNoConflict(base, start);
      return report(false, "query", payload.size(), room);
    }
    Publisher.Message message = cluster.send(update);
    long sent = results.start(answering);
    // This node stores an update before it announces it.
    isStored = message.way() == Publisher.Transport.ANNOUNCED;
    if (waits) {
      results.await(sent);
    } else if (!isStored) {
      isStored = storage.confirm(update);
    }
    checkNoConflict(base, sent);
    String way = message.way().name().toLowerCase(Locale.ROOT);
    return message.way() == Publisher.Transport.ANNOUNCED
        ? report(false, way, update.content().orElseThrow().canonical().length, 0)
        : report(false, way, message.payload().size(), message.room());
  }

  /**
   * Fails if a concurrent publisher used the same version number for different content and that
   * content won. Without a coordinator, such a conflict can be detected only afterwards.
   */
  private void checkNoConflict(Optional<Version> base, long sent) throws InterruptedException {
    if (base.isEmpty() || cluster.alive().size() < 2) {
      return;
    }
    long rest = sent + StorageCheck.GOSSIP_TIME.toNanos() - System.nanoTime();
    TimeUnit.NANOSECONDS.sleep(Math.max(0, rest));
    for (Version kept : storedVersions()) {
      if (kept.number() == update.version().number()) {
        if (!kept.equals(update.version())) {
          throw new OutdatedException(NodeResults.conflict(update), kept);
        }
        return;
      }
    }
  }

  /** Returns this node's versions of the key, or only the newest if the user cannot read them. */
  private List<Version> storedVersions() throws InterruptedException {
    try {
      return store.history(update.key()).stream().map(Entry::version).toList();
    } catch (StoreException e) {
      return cluster
          .ask(update.key(), Set.of(cluster.self()), Duration.ZERO)
          .knowing(Optional.of(update.version()))
          .keys()
          .flatMap(key -> key.version().stream())
          .toList();
    }
  }

  /** Describes how the update was sent. An announced value has no size limit of its own. */
  private static String describeTransport(int size, int room) {
    return room > 0
        ? size + " bytes sent"
        : "%d bytes, too large for gossip: nodes fetch it from the peer port".formatted(size);
  }

  private int report(boolean isUnchanged, String way, int size, int room) {
    results.explainSilence();
    isStored |= results.isStored();
    if (isStored) {
      storage.warnIfOnlyEphemeral(update);
    }
    String state = isUnchanged ? "unchanged" : update.isDeletion() ? "deleted" : "published";
    if (invocation.value(Rows.FORMAT)) {
      invocation.printData(
          ResultTable.json(update, state)
              .put("way", way)
              .put("bytes", size)
              .put("room", room)
              .put("nodes", results.json())
              .put("stored", isStored)
              .build()
              .indented());
    } else {
      invocation.print(
          isUnchanged
              ? ResultTable.unchanged(name, update)
              : "%s %s version %d (%s)"
                  .formatted(
                      isStored ? state : "sent",
                      name,
                      update.version().number(),
                      describeTransport(size, room)));
      results.print(/* isSent= */ !isUnchanged);
    }
    results.check(isStored);
    return ExitStatus.DONE;
  }
}
