package io.github.serfhandler.config;

import io.github.serfhandler.config.ConfigStatus.KeyStatus;
import io.github.serfhandler.config.ConfigStatus.ProductStatus;
import io.github.serfhandler.config.legacy.LegacyStatusFormat;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonObject;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * This node's replica of the cluster's configuration. It verifies and stores updates, notifies
 * listeners and reports its status. Thread-safe. A validator may run an external program, so
 * applying an update can take as long as that program.
 */
public final class Replica {
  private static final String CANNOT_FETCH =
      "the value is too large for gossip, and this process cannot fetch it from peers; run serf-handler agent with peer.secret_file and config.sync on";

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

  private final ConfigStore store;
  private final Trust trust;
  private final Purges purges;
  private final Rejections rejected = new Rejections();
  private final UpdateValidator validator;
  private final List<Listener> listeners = new CopyOnWriteArrayList<>();
  private final Set<String> kept = ConcurrentHashMap.newKeySet();
  private volatile Set<String> shared = Set.of();
  private volatile boolean knowsProducts;
  private volatile @Nullable ConfigIndex index;
  private volatile Collection<Announcement> fetches = List.of();
  private volatile Effects effects = (key, timeout) -> "";
  private volatile Rollouts rollouts = (payload, self) -> new byte[0];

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

  /** Creates a replica without listeners. */
  public Replica(ConfigStore store, Trust trust, UpdateValidator validator) {
    this.store = store;
    this.trust = trust;
    this.validator = validator;
    this.purges = new Purges(this, store);
  }

  /** Returns the component that erases earlier values. */
  public Purges purges() {
    return purges;
  }

  /** Sets the component that tracks the effects of changes. */
  public void effects(Effects known) {
    effects = known;
  }

  /**
   * Sets the handler for rolling update messages. Without one, this node does not take part in
   * rolling updates.
   */
  public void rollouts(Rollouts member) {
    rollouts = member;
  }

  /** Returns the response to a rolling update message; see {@link Rollouts#answer}. */
  public byte[] answerBatch(byte[] payload, String self) throws InterruptedException {
    return rollouts.answer(payload, self);
  }

  /** Returns the rolling updates in progress; see {@link Rollouts#progress}. */
  public List<RolloutProgress> progress() {
    return rollouts.progress();
  }

  /**
   * Returns which effects of the last change of a key are incomplete; see {@link Effects#await}.
   */
  public String pending(Key key, Duration timeout) throws InterruptedException {
    return effects.await(key, timeout);
  }

  List<Path> generatedFiles() {
    return effects.files();
  }

  /** Returns the underlying store. */
  public ConfigStore store() {
    return store;
  }

  /** Returns the policy that decides whose updates this node accepts. */
  public Trust trust() {
    return trust;
  }

  /** Returns whether this node rejects updates without a signature. */
  public boolean requiresSignature() {
    return trust.requiresSignature();
  }

  /** Adds a listener. */
  public void addListener(Listener listener) {
    listeners.add(listener);
  }

  /**
   * Reports the status of products from an index that is refreshed regularly, instead of from the
   * files. The status of a key always comes from its files, because publishers derive the next
   * version from it.
   */
  public void useIndex(ConfigIndex refreshed) {
    index = refreshed;
  }

  /** Reports the versions in a live, thread-safe collection as being fetched. */
  public void useFetches(Collection<Announcement> inProgress) {
    fetches = inProgress;
  }

  /** Makes this node store a product even if it does not subscribe to it. */
  public void keep(String product) {
    if (kept.add(product)) {
      for (Listener listener : listeners) {
        listener.productAdded();
      }
    }
  }

  /** Sets the products that this node compares with other nodes and accepts updates for. */
  public void share(Set<String> products) {
    shared = Set.copyOf(products);
    knowsProducts = true;
  }

  /** Returns whether {@link #share} has been called, which follows each start and reload. */
  public boolean knowsProducts() {
    return knowsProducts;
  }

  /** Returns the products of {@link #share}, which are also those that peers may fetch. */
  public Set<String> shared() {
    return shared;
  }

  /**
   * Returns whether this node accepts updates for a product even if it does not subscribe to it.
   */
  public boolean keeps(String product) {
    return kept.contains(product) || shared.contains(product);
  }

  /** Returns the given products plus those added with {@link #keep}. */
  public Set<String> withKept(Set<String> products) {
    if (kept.isEmpty()) {
      return products;
    }
    Set<String> all = new HashSet<>(products);
    all.addAll(kept);
    return Set.copyOf(all);
  }

  /**
   * Applies an update if it is newer than the stored version.
   *
   * @param origin how the update arrived, for the history, such as {@code event}
   * @throws RejectedException if the update is not trusted, or the validator or the store rejects
   *     it
   * @throws StoreException if a file cannot be written
   */
  public UpdateResult apply(Update update, String origin) throws InterruptedException {
    return apply(update, check(update, origin, false), Version.MAX_NUMBER);
  }

  /** Applies an update unless its version number is taken, and returns whether it did. */
  public boolean applyFirst(Update update, String origin) throws InterruptedException {
    return applyAfter(update.version().number() - 1, update, origin);
  }

  /** Applies an update unless a number above {@code base} is stored, and returns whether it did. */
  public boolean applyAfter(long base, Update update, String origin) throws InterruptedException {
    return apply(update, check(update, origin, false), base).changed();
  }

  /**
   * Applies an update that arrived over the network, like {@link #apply}, and tells the listeners
   * that it was received.
   */
  public UpdateResult received(Update update, String origin) throws InterruptedException {
    return apply(update, check(update, origin, true), Version.MAX_NUMBER);
  }

  private UpdateResult apply(Update update, String origin, long base) throws InterruptedException {
    UpdateResult result;
    try {
      result = store.store(List.of(update), origin, base).singleResult();
    } catch (StoreException e) {
      missed(update.key(), update.version(), String.valueOf(e.getMessage()));
      throw e;
    }
    applied(update, result);
    purges.stored(update.key());
    return result;
  }

  /**
   * Applies several updates. A failed update does not stop the others.
   *
   * @return the results; for an error, the notice is the reason
   */
  public Map<Update, UpdateResult> applyAll(List<Update> updates, String origin)
      throws InterruptedException {
    Map<Update, UpdateResult> results = new LinkedHashMap<>();
    Map<String, List<Update>> byOrigin = new LinkedHashMap<>();
    for (Update update : updates) {
      try {
        byOrigin.computeIfAbsent(check(update, origin, false), o -> new ArrayList<>()).add(update);
      } catch (RejectedException | StoreException e) {
        results.put(update, UpdateResult.error(update, e));
      }
    }
    for (Map.Entry<String, List<Update>> group : byOrigin.entrySet()) {
      List<Update> checked = group.getValue();
      try {
        List<UpdateResult> stored = store.applyAll(checked, group.getKey());
        for (int i = 0; i < stored.size(); i++) {
          results.put(checked.get(i), stored.get(i));
          applied(checked.get(i), stored.get(i));
          if (!stored.get(i).isError()) {
            purges.stored(checked.get(i).key());
          }
        }
      } catch (StoreException e) { // The lock could not be acquired.
        checked.forEach(update -> results.put(update, UpdateResult.error(update, e)));
      }
    }
    return results;
  }

  /**
   * Returns the last version that was rejected because of its signature. Any member can send such a
   * version. Each occurrence yields a new object, so identity shows whether it was received again.
   */
  public Optional<Map.Entry<Key, Rejection>> distrusted() {
    rejected.track();
    return Optional.ofNullable(rejected.distrusted());
  }

  /** Verifies a version's signature and returns the signer; see {@link Trust#check}. */
  Optional<String> signer(Key key, Version version, Optional<String> signature) {
    try {
      return trust.check(key, version, signature);
    } catch (RejectedException e) {
      rejected.distrust(key, new Rejection(version.number(), e.reason(), false));
      throw e;
    }
  }

  /** Verifies and validates an update, and returns its origin with the signer's name appended. */
  private String check(Update update, String origin, boolean wasOnNetwork)
      throws InterruptedException {
    Key key = update.key();
    Optional<String> signer = signer(key, update.version(), update.signature());
    if (wasOnNetwork) {
      received(key, update.version());
    }
    // An older version changes nothing, so no program needs to check it.
    List<Entry> history = store.history(key);
    if (history.isEmpty() || update.replaces(history.get(0))) {
      Optional<String> reason = validator.rejection(update);
      if (reason.isPresent()) {
        rejected.remember(key, new Rejection(update.version().number(), reason.get(), true));
        for (Listener listener : listeners) {
          listener.rejected(key, update.version(), reason.get());
        }
        throw new RejectedException(reason.get());
      }
    }
    return signer.isPresent() ? origin + ", signed by " + signer.get() : origin;
  }

  private void received(Key key, Version version) {
    for (Listener listener : listeners) {
      listener.received(key, version);
    }
  }

  /**
   * Returns the newest versions that this node has rejected or cannot obtain. Another process may
   * have stored them, or newer versions, in the meantime.
   */
  public Map<Key, Rejection> rejections() {
    rejected.track();
    return Map.copyOf(rejected.all());
  }

  /** Returns the highest number of a key that this node has seen but not stored; -1 for none. */
  long missingNumber(Key key) {
    long fetched =
        fetches.stream()
            .filter(one -> one.key().equals(key))
            .mapToLong(one -> one.version().number())
            .max()
            .orElse(-1);
    Rejection rejection = rejected.of(key);
    return rejection == null ? fetched : Math.max(fetched, rejection.number);
  }

  private void applied(Update update, UpdateResult result) {
    if (result.isError()) {
      if (result.result() != UpdateResult.Result.REJECTED) {
        missed(update.key(), update.version(), result.notice().orElse(""));
      }
      return;
    }
    rejected.stored(update.key(), update.version().number());
    if (result.result() == UpdateResult.Result.RENEWED) {
      renewed(update.key(), update.version());
    } else if (result.changed()) {
      changed(update.key(), update.version(), update.order());
    }
  }

  /** Notifies the listeners that a newer version has the same content as the previous one. */
  public void renewed(Key key, Version version) {
    for (Listener listener : listeners) {
      listener.renewed(key, version);
    }
  }

  /**
   * Notifies the listeners of a change, also of one that another process made.
   *
   * @param order as {@link Update#order} returns it
   */
  public void changed(Key key, Version version, String order) {
    for (Listener listener : listeners) {
      listener.changed(key, version, order);
    }
  }

  /**
   * @deprecated Use {@link #changed(Key, Version, String)}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public void changed(Key key, Version version) {
    changed(key, version, store.file(key).order());
  }

  /** Notifies the listeners that a key's file has been edited. */
  public void edited(Key key) {
    for (Listener listener : listeners) {
      listener.edited(key);
    }
  }

  /** Notifies the listeners that a key was removed without a tombstone. */
  public void removed(Key key) {
    for (Listener listener : listeners) {
      listener.removed(key);
    }
  }

  /** Verifies the signature of a rolling update message; see {@link Trust#checkBatch}. */
  public void checkBatch(Key key, Version version, String batchScope, Optional<String> signature) {
    trust.checkBatch(key, version, batchScope, signature);
  }

  /** Returns whether changes of a key should use a rolling update; see {@link UpdateValidator}. */
  public boolean requiresRollout(Key key) {
    return validator.requiresRollout(key);
  }

  /**
   * Returns why this node rejects an update, without quoting its content; empty if it accepts the
   * update.
   */
  public Optional<String> rejection(Update update) throws InterruptedException {
    return validator.rejection(update);
  }

  /**
   * Returns what an update would do. Runs the rules' validation commands but changes nothing.
   *
   * @param signature the signature over {@link Preview#SIGNED_TEXT}
   * @param update the update; empty if there is no content to validate
   */
  public Preview preview(
      Key key, Version version, Optional<String> signature, Optional<Update> update)
      throws InterruptedException {
    try {
      checkBatch(key, version, Preview.SIGNED_TEXT, signature);
    } catch (RejectedException e) {
      return new Preview(e.reason(), "");
    }
    Optional<String> reason = update.isPresent() ? rejection(update.get()) : Optional.empty();
    return reason.isPresent()
        ? new Preview(reason.get(), "")
        : new Preview("", effects.describe(key));
  }

  /**
   * Stages a version before it is published and notifies the listeners; see {@link
   * ConfigStore#stage}.
   */
  public void stage(Update received, StagedVersion staged) throws InterruptedException {
    Key key = received.key();
    // The signature does not cover the field order.
    Update update = trust.requiresSignature() ? received.sorted() : received;
    Optional<Version> before = store.state(key).shown();
    String order = store.file(key).order();
    store.stage(update, staged);
    if (before.isPresent()
        && before.get().hasContentOf(update.version())
        && order.equals(update.order())) {
      renewed(key, update.version());
    } else {
      changed(key, update.version(), update.order());
    }
  }

  /**
   * Rolls back from the staged version to the published version. If this fails, call it again.
   *
   * @param fault see {@link StagedVersion}
   */
  public void giveBack(Key key, String fault) throws InterruptedException {
    String order = store.file(key).order();
    // The result is ignored: it is also false if an earlier call completed only part of the
    // rollback.
    boolean unused = store.giveBack(key, fault);
    Optional<StagedVersion> returned = store.staged(key);
    // If it is absent, a newer version has been published in the meantime.
    if (returned.isPresent()) {
      Version staged = returned.get().version();
      Version now = store.state(key).version().orElse(Version.ofDeletion(staged.number()));
      String orderNow = store.file(key).order();
      if (now.hasContentOf(staged) && order.equals(orderNow)) {
        renewed(key, now);
      } else {
        changed(key, now, orderNow);
      }
    }
  }

  /** Returns whether a version is newer than the newest one in the history file. */
  public boolean isNewer(Key key, Version version) throws InterruptedException {
    List<Entry> history = store.history(key);
    return history.isEmpty() || version.isNewerThan(history.get(0).version());
  }

  /**
   * Returns whether the newest stored version passes the current signature check; true if there is
   * no history file.
   */
  public boolean isAccepted(Key key) throws InterruptedException {
    List<Entry> history = store.history(key);
    if (history.isEmpty()) {
      return true;
    }
    Entry newest = history.get(0);
    return trust.accepts(key, newest.version(), newest.signature());
  }

  /**
   * Returns the newest version of a key for sending to other nodes; empty if there is no history
   * file.
   */
  public Optional<Update> newest(Key key) throws InterruptedException {
    List<Entry> history = store.history(key);
    if (history.isEmpty()) {
      return Optional.empty();
    }
    Version version = history.get(0).version();
    Optional<JsonObject> content = store.content(key, version);
    return content.isEmpty() && !version.deleted()
        ? Optional.empty() // The history file was replaced or set aside in the meantime.
        : Optional.of(
            Update.of(key, version.number(), content)
                .withSignature(history.get(0).signature())
                .with(history.get(0).authorship()));
  }

  /** Passes another node's digest to the listeners, which validate the payload. */
  public void digestReceived(byte[] payload) {
    for (Listener listener : listeners) {
      listener.digestReceived(payload);
    }
  }

  /**
   * Handles the announcement of a version that is too long for gossip. Starts fetching the content,
   * or applies the version if this node already received the content before publication.
   *
   * @return the result if the version was applied
   * @throws RejectedException if the version is not trusted, or this process cannot fetch it
   */
  public Optional<UpdateResult> announced(Announcement announcement) throws InterruptedException {
    Key key = announcement.key();
    Version version = announcement.version();
    Optional<String> unused = signer(key, version, announcement.signature());
    boolean isNewer = isNewer(key, version);
    Optional<JsonObject> known = isNewer ? store.content(key, version) : Optional.empty();
    if (known.isPresent()) { // This node received the content before the version was published.
      Update update = Update.of(key, version.number(), known).with(announcement.authorship());
      return Optional.of(
          apply(update.withSignature(announcement.signature()), "peer " + announcement.holder()));
    }
    received(key, version);
    if (!isNewer) {
      return Optional.empty();
    }
    boolean fetched = false;
    for (Listener listener : listeners) {
      fetched |= listener.announced(announcement);
    }
    if (!fetched) {
      rejected.remember(key, new Rejection(version.number(), CANNOT_FETCH, true));
      throw new RejectedException(CANNOT_FETCH);
    }
    return Optional.empty();
  }

  /**
   * Starts fetching a version that a node offers; see {@link Listener#offered}. Does not block, and
   * may safely be called while the same version is being fetched.
   *
   * @throws RejectedException if this process cannot fetch from peers
   */
  public void fetchOffered(Key key, Version version, String holder, Consumer<String> problem) {
    boolean fetched = false;
    for (Listener listener : listeners) {
      fetched |= listener.offered(key, version, holder, problem);
    }
    if (!fetched) {
      throw new RejectedException(CANNOT_FETCH);
    }
  }

  /**
   * Records, for the status, why this node does not yet have a newer version of a key that it will
   * obtain later.
   *
   * @param reason one line without configuration values
   */
  public void missed(Key key, Version version, String reason) {
    rejected.remember(key, new Rejection(version.number(), reason, false));
  }

  /**
   * Returns the {@link #status} as a response in the format of the query, which is either the
   * current or the legacy format.
   */
  public Optional<byte[]> answerStatus(String question, Set<String> products)
      throws InterruptedException {
    if (!LegacyStatusFormat.isQuery(question)) {
      return status(question, products).map(ConfigStatus::payload);
    }
    return status(LegacyStatusFormat.subject(question), products).map(ConfigStatus::legacyPayload);
  }

  /**
   * Returns the status of all products, one product or one key.
   *
   * @param subject the payload of the query; see {@link ConfigStatus}
   * @param products the products of this node
   * @return the status; empty if the query is about another product
   * @throws RejectedException if the files of a product cannot be read
   */
  public Optional<ConfigStatus> status(String subject, Set<String> products)
      throws InterruptedException {
    StatusReader reader = new StatusReader(store, index, rejected, fetches, effects);
    List<ProductStatus> rows = new ArrayList<>();
    Optional<KeyStatus> status = Optional.empty();
    boolean isRolling = false;
    if (subject.isEmpty()) {
      for (String product : new TreeSet<>(products)) {
        rows.add(reader.ofProduct(product));
      }
    } else if (products.contains(subject)) {
      rows.add(reader.ofProduct(subject));
    } else if (subject.contains("/") && products.contains(Key.parse(subject).product())) {
      Key key = Key.parse(subject);
      status = reader.ofKey(key);
      isRolling = requiresRollout(key);
    } else {
      return Optional.empty();
    }
    return Optional.of(new ConfigStatus(rows, false, status, trust.cluster(), isRolling));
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
