package io.github.serfhandler.app.etcd;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.publish.ProductNodes;
import io.github.serfhandler.app.publish.ProductNodes.Answers;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.config.ConfigStatus;
import io.github.serfhandler.config.ConfigStatus.KeyStatus;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.NextVersion;
import io.github.serfhandler.config.PurgeMarker;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.publish.TooLongException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Chooses the version number of an etcd change, and publishes the change. Stateless.
 *
 * <p>Commands run in any order, possibly on several machines, so the version number is etcd's
 * index, and a change that is lower than the nodes' version is stale. There are two exceptions: a
 * version from before the start of {@code etcdctl}, as after a rebuild of etcd, and an operator's
 * version from before the change. Such a version becomes the key's offset: after version 900, the
 * indices 5 and 7 are published as 905 and 907.
 */
public final class EtcdPublication {
  private static final String UNRECORDED =
      "cannot record this change in %s, so later changes may be slow or ignored; check the free space and this user's write permission, or use another --conf-dir";

  private EtcdPublication() {}

  /** Publishes a change, or throws a {@link RejectedException} if that will never be possible. */
  public static void publish(Update update, EtcdWatcher watcher, Invocation invocation)
      throws IOException, InterruptedException {
    Settings settings = invocation.settings();
    Key key = update.key();
    long index = update.version().number();
    Path folder = settings.stateDir().resolve("etcd").resolve(key.product());
    Consumer<IOException> errors = e -> invocation.warnOnce(UNRECORDED.formatted(folder));
    try (LastChange last = new LastChange(folder.resolve(key.name()), errors);
        SerfClient client = Factories.client(settings)) {
      last.requireNotSuperseded(watcher.id(), index);
      ProductNodes cluster = new ProductNodes(client, invocation);
      EtcdDelivery delivery =
          new EtcdDelivery(invocation, cluster, new PacedQueries(client, folder, errors));
      long base = watcher.id().isEmpty() ? 0 : last.offset();
      last.save(watcher.id(), index, base); // An ignored change also supersedes earlier ones.
      if (delivery.hasOnlyOneEventNode(key)) {
        delivery.sendAhead(sign(update.withNumber(base + index), Answers.NONE, cluster, settings));
      }
      Answers answers = delivery.ask(key).knowing(Optional.of(update.version()));
      Optional<Version> newest = answers.newest(key, Factories.trust(settings));
      long offset = offset(update, newest, answers, watcher, base, delivery);
      Update numbered = update.withNumber(number(update.version(), offset, newest, answers));
      // After a jump over staged numbers, the next index must not appear stale.
      long used = numbered.version().number() - index;
      last.save(watcher.id(), index, used > offset + 1 ? used : offset);
      Update signed = sign(numbered, answers, cluster, settings);
      try {
        delivery.send(signed, answers);
      } catch (TooLongException | FailedException e) {
        // An exit status of 1 would stop etcdctl, and with it the changes of all other products.
        throw new RejectedException(String.valueOf(e.getMessage()));
      }
      if (used != base) {
        invocation.report(
            "%s was published as %s, because the nodes had a newer version"
                .formatted(update, numbered.version()));
      }
    }
  }

  /** Returns the key's offset, which rises if the nodes' version is higher but earlier. */
  private static long offset(
      Update update,
      Optional<Version> newest,
      Answers answers,
      EtcdWatcher watcher,
      long base,
      EtcdDelivery delivery) {
    long stored = newest.map(Version::number).orElse(-1L);
    long number = base + update.version().number();
    if (watcher.id().isEmpty() || newest.filter(update.version()::hasContentOf).isPresent()) {
      return base;
    }
    long storedAt = holders(newest, answers).mapToLong(KeyStatus::time).min().orElse(0);
    if (storedAt < watcher.watchesSince()) {
      return stored > number ? stored : base;
    }
    if (holders(newest, answers).anyMatch(KeyStatus::fromStore)) {
      return base;
    }
    boolean isEarlier = storedAt < watcher.reportedAt();
    boolean rises = isEarlier && stored > number && watcher.watchesSince() > 0;
    if (rises
        || (newest.filter(Version::deleted).isPresent() && (!isEarlier || stored == number))) {
      requireNotPurged(delivery.ask(PurgeMarker.keyFor(update.key())), number, watcher);
    }
    return rises ? stored : base;
  }

  /** Returns the version number of a change, or rejects the change as stale. */
  private static long number(
      Version change, long offset, Optional<Version> newest, Answers answers) {
    long stored = newest.map(Version::number).orElse(-1L);
    long number = offset + change.number();
    boolean isSame = newest.filter(change::hasContentOf).isPresent();
    if (number < stored) {
      throw new RejectedException(
          "the nodes have "
              + newest.orElseThrow()
              + " already"
              + (isSame ? "" : "; to replace it, restart etcdctl and set the key again"));
    }
    // etcd uses an index only once, so other content with this number is not a later etcd change.
    NextVersion next = answers.withStaged(NextVersion.FIRST.above(stored));
    return isSame && !next.isBeyond(newest) ? number : next.atLeast(number).number();
  }

  /** Rejects a change that may precede a purge, even if a slow etcdctl has reported it later. */
  private static void requireNotPurged(Answers markers, long number, EtcdWatcher watcher) {
    for (ConfigStatus status : markers.statuses().values()) {
      KeyStatus marker = status.key().orElse(KeyStatus.NONE);
      boolean covers = number <= marker.version().map(Version::number).orElse(0L);
      if (marker.time() > (covers ? watcher.watchesSince() : watcher.reportedAt())) {
        throw new RejectedException(
            "the key was purged; to publish it, restart etcdctl and set the key again");
      }
    }
  }

  private static Stream<KeyStatus> holders(Optional<Version> version, Answers answers) {
    return answers.keys().filter(status -> status.version().equals(version));
  }

  /** Signs an update. Fails if the settings would make the nodes reject every change. */
  private static Update sign(
      Update update, Answers answers, ProductNodes cluster, Settings settings) {
    try {
      Update signed = cluster.sign(update, answers);
      // If the cluster has no identity, sign without one; otherwise each run would generate a
      // different identity.
      return Factories.signingKey(settings)
          .filter(key -> cluster.identity(answers).isEmpty())
          .map(key -> key.withoutCluster().sign(update))
          .orElse(signed);
    } catch (RejectedException e) {
      throw new FailedException("cannot publish " + update + ": " + e.reason(), e);
    }
  }
}
