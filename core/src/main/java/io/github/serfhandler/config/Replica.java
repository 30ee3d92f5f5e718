package io.github.serfhandler.config;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;

/**
 * This node's replica of the cluster's configuration, for handlers. It verifies and stores updates,
 * notifies listeners and reports its status. Thread-safe.
 *
 * <p>This is a frozen facade. {@link LocalReplica} implements and documents its methods.
 */
public final class Replica {
  /**
   * Receives the events of a replica. Methods are called on the thread that caused the event,
   * possibly concurrently. They must not throw, and in the daemon they must not block.
   */
  public interface Listener {
    /**
     * Called when a trusted update of the key was seen on the network, whether or not it was
     * applied.
     */
    default void received(Key key, Version version) {}

    /**
     * Called when the key's file has been written with this version or removed. Also called when
     * the change is detected on disk, so the same change may be reported twice.
     */
    default void changed(Key key, Version version) {}

    /**
     * Like {@link #changed(Key, Version)}, for listeners that need the order of the JSON fields.
     *
     * @param order the field order, as {@link Update#order} returns it
     */
    default void changed(Key key, Version version, String order) {
      changed(key, version);
    }

    /**
     * Called instead of {@link #changed} when a newer version has the same content that the file
     * already had.
     */
    default void renewed(Key key, Version version) {
      changed(key, version);
    }

    /**
     * Called when the key's file has been edited. {@link #changed} is called when the edit is
     * reverted.
     */
    default void edited(Key key) {}

    /**
     * Called when the key has been removed from this node, for example because the node has left
     * the product.
     */
    default void removed(Key key) {}

    /**
     * Called when the validator has rejected a newer version. The reason contains no configuration
     * values.
     */
    default void rejected(Key key, Version version, String reason) {}

    /**
     * Called when a trusted newer version exists whose content is too long for gossip.
     *
     * @return whether this listener fetches the content
     */
    default boolean announced(Announcement announcement) {
      return false;
    }

    /**
     * Called when a node offers a trusted, unpublished version whose content is too long for a
     * message.
     *
     * @param holder the node that has the content
     * @param problem receives the reason if the content cannot be fetched
     * @return whether this listener fetches the content into {@link ConfigStore#offer}
     */
    default boolean offered(Key key, Version version, String holder, Consumer<String> problem) {
      return false;
    }

    /** Called when {@link Replica#keep} has added a product. */
    default void productAdded() {}

    /** Called when another node has sent a digest of its configuration. */
    default void digestReceived(byte[] payload) {}
  }

  /** The effects of a change on this node: rendered files, program reloads and commands. */
  @FunctionalInterface
  public interface Effects {
    /**
     * Waits until all effects of the last change of a key have completed.
     *
     * @param timeout the maximum time to wait
     * @return one line, without configuration values, that says what is incomplete and why; empty
     *     if all effects have completed
     */
    String await(Key key, Duration timeout) throws InterruptedException;

    /**
     * Returns whether an incomplete effect has failed, rather than merely being delayed because a
     * program is restarting or this node is waiting for its time slot.
     */
    default boolean isStuck(Key key) {
      return true;
    }

    /**
     * Describes the effects that a change of a key would have, in one line without configuration
     * values.
     */
    default String describe(Key key) {
      return "unknown: the serf-handler daemon is not running on that node";
    }

    /** Returns the generated files, beside which a crash can leave temporary files with values. */
    default List<Path> files() {
      return List.of();
    }
  }

  /**
   * Handles the messages of rolling updates, which stage a version on some nodes before it is
   * published.
   */
  @FunctionalInterface
  public interface Rollouts {
    /**
     * Processes a rolling update message.
     *
     * @param self the name of this node
     * @return the response; empty for no response
     * @throws RejectedException if the message is invalid
     */
    byte[] answer(byte[] payload, String self) throws InterruptedException;

    /** Returns the rolling updates in progress. Does not block. */
    default List<RolloutProgress> progress() {
      return List.of();
    }
  }

  /**
   * A newer version that this node has rejected or failed to obtain.
   *
   * @param isFinal whether the node rejects the version; otherwise it retries fetching it
   */
  public record Rejection(long number, String reason, boolean isFinal) {
    /** Returns whether this version is newer than the stored one, or no version is stored. */
    public boolean isNewerThan(Optional<Version> version) {
      return version.isEmpty() || number > version.get().number();
    }
  }

  final LocalReplica replica;

  /** Creates a replica without listeners. */
  public Replica(ConfigStore store, Trust trust, UpdateValidator validator) {
    this(new LocalReplica(store.store, trust, validator));
  }

  Replica(LocalReplica replica) {
    this.replica = replica;
  }

  public Purges purges() {
    return replica.purges();
  }

  public void effects(Effects known) {
    replica.effects(known);
  }

  public void rollouts(Rollouts member) {
    replica.rollouts(member);
  }

  public byte[] answerBatch(byte[] payload, String self) throws InterruptedException {
    return replica.answerBatch(payload, self);
  }

  public List<RolloutProgress> progress() {
    return replica.progress();
  }

  public String pending(Key key, Duration timeout) throws InterruptedException {
    return replica.pending(key, timeout);
  }

  public ConfigStore store() {
    return replica.store().facade();
  }

  public Trust trust() {
    return replica.trust();
  }

  public boolean requiresSignature() {
    return replica.requiresSignature();
  }

  public void addListener(Listener listener) {
    replica.addListener(listener);
  }

  public void useIndex(ConfigIndex refreshed) {
    replica.useIndex(refreshed);
  }

  public void useFetches(Collection<Announcement> inProgress) {
    replica.useFetches(inProgress);
  }

  public void keep(String product) {
    replica.keep(product);
  }

  public void share(Set<String> products) {
    replica.share(products);
  }

  public boolean knowsProducts() {
    return replica.knowsProducts();
  }

  public Set<String> shared() {
    return replica.shared();
  }

  public boolean keeps(String product) {
    return replica.keeps(product);
  }

  public Set<String> withKept(Set<String> products) {
    return replica.withKept(products);
  }

  public UpdateResult apply(Update update, String origin) throws InterruptedException {
    return replica.apply(update, origin);
  }

  public boolean applyFirst(Update update, String origin) throws InterruptedException {
    return replica.applyFirst(update, origin);
  }

  public boolean applyAfter(long base, Update update, String origin) throws InterruptedException {
    return replica.applyAfter(base, update, origin);
  }

  public UpdateResult received(Update update, String origin) throws InterruptedException {
    return replica.received(update, origin);
  }

  public Map<Update, UpdateResult> applyAll(List<Update> updates, String origin)
      throws InterruptedException {
    Map<Update, UpdateResult> results = new LinkedHashMap<>();
    for (int from = 0, to = 0; from < updates.size(); from = to) {
      try (ChangeSet set = new ChangeSet(replica.store())) {
        // A set has one version of each key.
        while (to < updates.size() && !set.keys().contains(updates.get(to).key())) {
          set.add(updates.get(to++));
        }
        Map<Key, UpdateResult> applied = replica.apply(set, origin).keys();
        updates.subList(from, to).forEach(one -> results.put(one, applied.get(one.key())));
      }
    }
    return results;
  }

  public Optional<Map.Entry<Key, Rejection>> distrusted() {
    return replica.distrusted();
  }

  public Map<Key, Rejection> rejections() {
    return replica.rejections();
  }

  public void renewed(Key key, Version version) {
    replica.renewed(key, version);
  }

  public void changed(Key key, Version version, String order) {
    replica.changed(key, version, order);
  }

  /**
   * @deprecated Use {@link #changed(Key, Version, String)}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public void changed(Key key, Version version) {
    changed(key, version, replica.store().file(key).order());
  }

  public void edited(Key key) {
    replica.edited(key);
  }

  public void removed(Key key) {
    replica.removed(key);
  }

  public void checkBatch(Key key, Version version, String batchScope, Optional<String> signature) {
    replica.checkBatch(key, version, batchScope, signature);
  }

  public boolean requiresRollout(Key key) {
    return replica.requiresRollout(key);
  }

  public Optional<String> rejection(Update update) throws InterruptedException {
    return replica.rejection(update);
  }

  public Preview preview(
      Key key, Version version, Optional<String> signature, Optional<Update> update)
      throws InterruptedException {
    return replica.preview(key, version, signature, update);
  }

  public void stage(Update received, StagedVersion staged) throws InterruptedException {
    replica.stage(Map.of(received, staged));
  }

  public void giveBack(Key key, String fault) throws InterruptedException {
    replica.rollBack(List.of(key), fault);
  }

  public boolean isNewer(Key key, Version version) throws InterruptedException {
    return replica.isNewer(key, version);
  }

  public boolean isAccepted(Key key) throws InterruptedException {
    return replica.isAccepted(key);
  }

  public Optional<Update> newest(Key key) throws InterruptedException {
    return replica.newest(key);
  }

  public void digestReceived(byte[] payload) {
    replica.digestReceived(payload);
  }

  public Optional<UpdateResult> announced(Announcement announcement) throws InterruptedException {
    return replica.announced(announcement);
  }

  public void fetchOffered(Key key, Version version, String holder, Consumer<String> problem) {
    replica.fetchOffered(key, version, holder, problem);
  }

  public void missed(Key key, Version version, String reason) {
    replica.missed(key, version, reason);
  }

  public Optional<byte[]> answerStatus(String question, Set<String> products)
      throws InterruptedException {
    return replica.answerStatus(question, products);
  }

  public Optional<ConfigStatus> status(String subject, Set<String> products)
      throws InterruptedException {
    return replica.status(subject, products);
  }

  /**
   * @deprecated Use {@link #checkBatch}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public void checkTurn(Key key, Version version, String turn, Optional<String> signature) {
    checkBatch(key, version, turn, signature);
  }

  /**
   * @deprecated Use {@link #answerBatch}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public byte[] turn(byte[] payload, String self) throws InterruptedException {
    return answerBatch(payload, self);
  }

  /**
   * @deprecated Use {@link #requiresRollout}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public boolean requiresTurns(Key key) {
    return requiresRollout(key);
  }
}
