package io.github.serfhandler.config.publish;

import io.github.serfhandler.config.ChangeSet;
import io.github.serfhandler.config.EarlierSignatures;
import io.github.serfhandler.config.Entry;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.NextVersion;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateResult;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonObject;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;

/**
 * Publishes new versions of keys from this node: validates and stores a version locally, and then
 * sends it to the other nodes. Thread-safe, but writes should come from one thread, such as that of
 * the HTTP API: of two concurrent writes of a key, one is repeated or fails.
 *
 * <p>It does not query other nodes, so callers first wait for {@link #caughtUp} and {@link
 * #awaitBacklogs}. If another node changes the key concurrently, all nodes choose the same winner;
 * see {@link Version}.
 */
public final class LocalPublisher {
  /** How long to wait for a command that publishes the same key. All other writes wait too. */
  private static final Duration CLAIM_TIMEOUT = Duration.ofSeconds(3);

  private final LocalReplica replica;
  private final Broadcaster broadcaster;
  private final UnaryOperator<Update> signer;
  private final List<Backlog> backlogs;

  /** Keys whose last write failed, so that their files may show a version that is not durable. */
  private final Set<Key> uncertain = ConcurrentHashMap.newKeySet();

  /**
   * Creates a publisher.
   *
   * @param signer signs an update if this node has a key for that; throws a {@link
   *     RejectedException} if the nodes would not accept it
   */
  public LocalPublisher(
      LocalReplica replica,
      Broadcaster broadcaster,
      UnaryOperator<Update> signer,
      Backlog... backlogs) {
    this.replica = replica;
    this.broadcaster = broadcaster;
    this.signer = signer;
    this.backlogs = List.of(backlogs);
  }

  /**
   * Publishes a content or a deletion. Can take as long as the validation rules for the key.
   *
   * @param content the new content; empty to delete the key
   * @param condition decides whether to publish, given the newest version, which is empty if the
   *     key has never existed
   * @param origin how the update arrived, for the history
   * @return false if the condition is not met
   * @throws RejectedException if the nodes would not accept the update
   * @throws TooLongException if the update fits into no message
   * @throws io.github.serfhandler.files.StoreException if a file cannot be written
   */
  public boolean publish(
      Key key, Optional<JsonObject> content, Predicate<Optional<Version>> condition, String origin)
      throws InterruptedException {
    requireStored(key.product());
    Optional<Entry> known = replica.store().entry(key);
    Optional<Version> newest = known.map(Entry::version);
    if (!condition.test(newest)) {
      return false;
    }
    NextVersion next = NextVersion.of(replica, key);
    Update update = Update.of(key, next.number(), content);
    boolean isSame =
        content.isEmpty()
            ? newest.map(Version::deleted).orElse(true)
            : known.isPresent() && known.get().hasContentOf(update) && replica.isAccepted(key);
    // Writing the current value again is how a client undoes a staged one.
    boolean isLasting = !uncertain.contains(key) && !next.isBeyond(newest);
    if (isSame
        && isLasting
        && (content.isEmpty()
            || !EarlierSignatures.isNewSigner(known.orElseThrow(), update, signer))) {
      return true; // Nothing to change.
    }
    Update signed = signed(update, isSame);
    long base = newest.map(Version::number).orElse(-1L);
    boolean isStored;
    try (VersionClaim claim = new VersionClaim(replica.store())) {
      isStored =
          claim.acquire(signed, CLAIM_TIMEOUT).isEmpty()
              && replica.applyAfter(base, signed, origin);
    } catch (StoreException e) {
      if (replica.store().hasRecord(key)) {
        uncertain.add(key);
      }
      throw e;
    }
    if (!isStored) { // Another version has arrived since the condition was tested.
      return !newest.equals(replica.store().newest(key))
          && publish(key, content, condition, origin);
    }
    uncertain.remove(key);
    broadcaster.send(key);
    return true;
  }

  /** Signs an update, and checks that it may be published to all nodes at once. */
  private Update signed(Update update, boolean isSame) {
    Key key = update.key();
    if (replica.requiresRollout(key)
        && (!isSame || replica.progress().stream().anyMatch(one -> one.key().equals(key)))) {
      throw new RejectedException(
          "changes to %s require a rolling update (config.rolling); run: serf-handler config %s"
              .formatted(
                  key,
                  update.isDeletion()
                      ? "delete %s %s --all-at-once".formatted(key.product(), key.name())
                      : "publish %s %s FILE --rolling".formatted(key.product(), key.name())));
    }
    Update signed = signer.apply(update);
    broadcaster.requireSendable(signed);
    return signed;
  }

  /**
   * Deletes keys, in one change set for each product. Throws the same exceptions as {@link
   * #publish}; if the nodes would not accept one deletion, no key is deleted.
   */
  public void delete(List<Key> keys, String origin) throws InterruptedException {
    Map<String, List<Update>> products = new TreeMap<>();
    for (Key key : keys) {
      requireStored(key.product());
      Update deletion = Update.ofDeletion(key, NextVersion.of(replica, key).number());
      products
          .computeIfAbsent(key.product(), any -> new ArrayList<>())
          .add(signed(deletion, false));
    }
    for (List<Update> deletions : products.values()) {
      try (ChangeSet set = new ChangeSet(replica.store())) {
        deletions.forEach(set::add);
        ChangeSet.Result result = replica.publish(set, origin);
        broadcaster.send(result);
        for (UpdateResult one : result.keys().values()) {
          if (one.isError()) {
            throw new StoreException(
                "cannot delete all keys in",
                replica.store().folder(),
                new IOException(one.notice().orElse("")));
          }
        }
      }
    }
  }

  /** Throws a {@link RejectedException} unless this node stores a product. */
  public void requireStored(String product) {
    if (!replica.keeps(product)) {
      throw new RejectedException(
          "this node does not store the configuration of %s, so it does not know the newest version; send the request to a node of %1$s, or run: serf-handler config publish"
              .formatted(product));
    }
  }

  /** See {@link Broadcaster#caughtUp}. */
  public CompletableFuture<Boolean> caughtUp(Predicate<String> products) {
    return broadcaster.caughtUp(products);
  }

  /** See {@link Backlog#await}. */
  public boolean awaitBacklogs(long deadline) throws InterruptedException {
    for (Backlog backlog : backlogs) {
      if (!backlog.await(deadline)) {
        return false;
      }
    }
    return true;
  }

  /** Returns whether this node has yet to learn if it stores a product. */
  public boolean isStartingFor(String product) {
    return !replica.knowsProducts() && !replica.keeps(product);
  }
}
