package io.github.serfhandler.config;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.config.ConfigStatus.KeyStatus;
import io.github.serfhandler.config.ConfigStatus.ProductStatus;
import io.github.serfhandler.config.ConfigStore.Drift;
import io.github.serfhandler.config.ConfigStore.KeyState;
import io.github.serfhandler.config.legacy.LegacyStatusFormat;
import io.github.serfhandler.config.metadata.NodeMetadata;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.util.Sha256;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * This node's copy of the configuration as the cluster sees it: checks updates, stores them,
 * notifies listeners and reports the status. Thread-safe. A validator may run a program, so
 * applying an update can take as long as that.
 */
public final class Replica {
  private static final int DIGEST_DIGITS = 16;
  private static final int MAX_REJECTED = 1000;
  private static final String CANNOT_FETCH =
      "too long for gossip, and this process cannot fetch it from peers; run serf-handler agent"
          + " with peer.secret_file and config.sync on";
  private static final Optional<Drift> UNREADABLE = Optional.of(Drift.UNREADABLE);

  /**
   * Receives the events of a replica, on the thread that caused them and on several at once. It
   * must not throw, nor block in a resident process.
   */
  public interface Listener {
    /** A trusted update of the key was on the network, whether it was applied or not. */
    default void received(Key key, Version version) {}

    /**
     * The file of the key has this version now, or is removed. Also called when the change was
     * found in the files, so it can come twice.
     */
    default void changed(Key key, Version version) {}

    /**
     * As above, for a listener that has to know the order of the members.
     *
     * @param order as {@link Update#order} returns it
     */
    default void changed(Key key, Version version, String order) {
      changed(key, version);
    }

    /** A newer version has the content that the file had before; otherwise as {@link #changed}. */
    default void renewed(Key key, Version version) {
      changed(key, version);
    }

    /** Somebody has edited the file. When that is undone, {@link #changed} tells it. */
    default void edited(Key key) {}

    /** This node does not have the key any more, for example because it has left the product. */
    default void removed(Key key) {}

    /** The validator rejected a newer version, for a reason without configuration. */
    default void rejected(Key key, Version version, String reason) {}

    /**
     * A trusted, newer version exists whose content is too long for gossip.
     *
     * @return whether this listener fetches it
     */
    default boolean announced(Announcement announcement) {
      return false;
    }

    /**
     * A node offers a trusted version before it is published, and its content is too long for a
     * message.
     *
     * @param holder the node
     * @param problem receives why it cannot be fetched
     * @return whether this listener fetches it into {@link ConfigStore#offer}
     */
    default boolean offered(Key key, Version version, String holder, Consumer<String> problem) {
      return false;
    }

    /** {@link Replica#keep} has added a product. */
    default void productAdded() {}

    /** Another node sent what it has. */
    default void digestReceived(byte[] payload) {}
  }

  /** What this node does after a change: files show it, programs reload them, commands run. */
  @FunctionalInterface
  public interface Effects {
    /**
     * Waits until all effects of the last change of a key are done.
     *
     * @param timeout the longest time to wait
     * @return what is not done and why, in one line without configuration; empty if all is done
     */
    String await(Key key, Duration timeout) throws InterruptedException;

    /**
     * Returns whether an effect needs more than time, because it has failed. Otherwise a program
     * restarts, or this node waits for its turn.
     */
    default boolean isStuck(Key key) {
      return true;
    }

    /** Returns what follows a change of a key, in one line without configuration. */
    default String describe(Key key) {
      return "not known: no serf-handler agent runs there";
    }
  }

  /** Answers the messages about versions that are lent to some nodes before they are published. */
  @FunctionalInterface
  public interface Turns {
    /**
     * Takes a message, and does what it says.
     *
     * @param self the name of this node
     * @return the answer; empty for none
     * @throws RejectedException if the message is not valid
     */
    byte[] answer(byte[] payload, String self) throws InterruptedException;

    /** Returns which versions are on their way to the nodes. Does not wait. */
    default List<RolloutProgress> progress() {
      return List.of();
    }
  }

  private final ConfigStore store;
  private final Trust trust;
  private final UpdateValidator validator;
  private final List<Listener> listeners = new CopyOnWriteArrayList<>();
  private final Set<String> kept = ConcurrentHashMap.newKeySet();
  private volatile Set<String> shared = Set.of();
  private volatile @Nullable ConfigIndex index;
  private volatile Effects effects = (key, timeout) -> "";
  private volatile Turns turns = (payload, self) -> new byte[0];

  /**
   * The newest version of each key that the validator rejected or this process cannot fetch; the
   * oldest are forgotten.
   */
  @GuardedBy("rejected")
  private final Map<Key, Rejection> rejected = new LinkedHashMap<>();

  /**
   * The last version without a valid signature. Any member can send one, so it neither replaces
   * another rejection, nor counts for the state of a product.
   */
  private volatile Map.@Nullable Entry<Key, Rejection> distrusted;

  /**
   * A version that this node does not have.
   *
   * @param isFinal whether it rejects it; otherwise it tries again to fetch it
   */
  public record Rejection(long number, String reason, boolean isFinal) {
    /** Returns whether the stored version, if there is one, is an older one. */
    public boolean isNewerThan(Optional<Version> version) {
      return version.isEmpty() || number > version.get().number();
    }
  }

  /** Creates a replica without listeners. */
  public Replica(ConfigStore store, Trust trust, UpdateValidator validator) {
    this.store = store;
    this.trust = trust;
    this.validator = validator;
  }

  /** Sets who knows the effects of a change. */
  public void effects(Effects known) {
    effects = known;
  }

  /**
   * Sets who answers the messages about lent versions; without it, this node does not take part.
   */
  public void turns(Turns member) {
    turns = member;
  }

  /** Answers a message about a lent version, as {@link Turns#answer}. */
  public byte[] turn(byte[] payload, String self) throws InterruptedException {
    return turns.answer(payload, self);
  }

  /** Returns which versions are on their way to the nodes, as {@link Turns#progress}. */
  public List<RolloutProgress> progress() {
    return turns.progress();
  }

  /** Returns which effects of the last change of a key are not done, as {@link Effects#await}. */
  public String pending(Key key, Duration timeout) throws InterruptedException {
    return effects.await(key, timeout);
  }

  /** Returns the files. */
  public ConfigStore store() {
    return store;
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

  /** Keeps a product here, whether this node is subscribed to it or not. */
  public void keep(String product) {
    if (kept.add(product)) {
      for (Listener listener : listeners) {
        listener.productAdded();
      }
    }
  }

  /** Sets the products that this node compares with others, and takes updates of. */
  public void share(Set<String> products) {
    shared = Set.copyOf(products);
  }

  /** Returns the products of {@link #share}, which are also those that peers may fetch. */
  public Set<String> shared() {
    return shared;
  }

  /** Returns whether this node takes updates of a product although it may not belong to it. */
  public boolean keeps(String product) {
    return kept.contains(product) || shared.contains(product);
  }

  /** Returns these products and those that are kept. */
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
   * @param origin how it came here, for the history, as {@code event}
   * @throws RejectedException if it is not trusted, or the validator or the store rejects it
   * @throws StoreException if a file cannot be written
   */
  public UpdateResult apply(Update update, String origin) throws InterruptedException {
    return apply(update, origin, false);
  }

  /** As {@link #apply} for an update that was on the network. */
  public UpdateResult received(Update update, String origin) throws InterruptedException {
    return apply(update, origin, true);
  }

  private UpdateResult apply(Update update, String origin, boolean wasOnNetwork)
      throws InterruptedException {
    String checked = check(update, origin, wasOnNetwork);
    UpdateResult result;
    try {
      result = store.apply(update, checked);
    } catch (StoreException e) {
      missed(update.key(), update.version(), String.valueOf(e.getMessage()));
      throw e;
    }
    applied(update, result);
    return result;
  }

  /**
   * Applies many updates. One that fails does not stop the others.
   *
   * @return the results; the notice of an error is its reason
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
        }
      } catch (StoreException e) { // The lock.
        checked.forEach(update -> results.put(update, UpdateResult.error(update, e)));
      }
    }
    return results;
  }

  /**
   * Returns the last version that was not accepted because of its signature. Any member can send
   * one; another object means that it has come again.
   */
  public Optional<Map.Entry<Key, Rejection>> distrusted() {
    return Optional.ofNullable(distrusted);
  }

  /** Returns who signed a version, as {@link Trust#check}. */
  private Optional<String> signer(Key key, Version version, Optional<String> signature) {
    try {
      return trust.check(key, version, signature);
    } catch (RejectedException e) {
      distrusted = Map.entry(key, new Rejection(version.number(), e.reason(), false));
      throw e;
    }
  }

  /** Checks an update and returns its origin with the name of who signed it. */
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
        remember(key, new Rejection(update.version().number(), reason.get(), true));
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
   * Returns the newest versions that this node has rejected or cannot get. Another process may have
   * stored them, or newer ones, meanwhile.
   */
  public Map<Key, Rejection> rejections() {
    synchronized (rejected) {
      return Map.copyOf(rejected);
    }
  }

  private void remember(Key key, Rejection rejection) {
    synchronized (rejected) {
      Rejection before = rejected.remove(key);
      boolean isOlder = before != null && before.number > rejection.number;
      rejected.put(key, isOlder ? before : rejection);
      if (rejected.size() > MAX_REJECTED) {
        rejected.remove(rejected.keySet().iterator().next());
      }
    }
  }

  private void applied(Update update, UpdateResult result) {
    if (result.isError()) {
      if (result.result() != UpdateResult.Result.REJECTED) {
        missed(update.key(), update.version(), result.notice().orElse(""));
      }
      return;
    }
    synchronized (rejected) {
      Rejection rejection = rejected.get(update.key());
      if (rejection != null && rejection.number <= update.version().number()) {
        rejected.remove(update.key());
      }
    }
    Map.Entry<Key, Rejection> untrusted = distrusted;
    if (untrusted != null
        && untrusted.getKey().equals(update.key())
        && untrusted.getValue().number <= update.version().number()) {
      distrusted = null;
    }
    if (result.result() == UpdateResult.Result.RENEWED) {
      renewed(update.key(), update.version());
    } else if (result.changed()) {
      changed(update.key(), update.version(), update.order());
    }
  }

  /** Notifies the listeners that a newer version has the content of the one before. */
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

  /** Notifies the listeners that somebody has edited the file of a key. */
  public void edited(Key key) {
    for (Listener listener : listeners) {
      listener.edited(key);
    }
  }

  /** Notifies the listeners that the key is gone, without a version that deletes it. */
  public void removed(Key key) {
    for (Listener listener : listeners) {
      listener.removed(key);
    }
  }

  /** Checks the signature of a version that is lent, see {@link Trust#checkTurn}. */
  public void checkTurn(Key key, Version version, String turn, Optional<String> signature) {
    trust.checkTurn(key, version, turn, signature);
  }

  /** Returns whether changes of a key should be published in turns, see {@link UpdateValidator}. */
  public boolean requiresTurns(Key key) {
    return validator.requiresTurns(key);
  }

  /** Returns why this node does not accept an update, without its content; empty if it does. */
  public Optional<String> rejection(Update update) throws InterruptedException {
    return validator.rejection(update);
  }

  /**
   * Returns what an update would do. Runs the checks of the rules, and changes nothing.
   *
   * @param signature over {@link Preview#SIGNED_TEXT}
   * @param update empty if there is no content to check
   */
  public Preview preview(
      Key key, Version version, Optional<String> signature, Optional<Update> update)
      throws InterruptedException {
    try {
      checkTurn(key, version, Preview.SIGNED_TEXT, signature);
    } catch (RejectedException e) {
      return new Preview(e.reason(), "");
    }
    Optional<String> reason = update.isPresent() ? rejection(update.get()) : Optional.empty();
    return reason.isPresent()
        ? new Preview(reason.get(), "")
        : new Preview("", effects.describe(key));
  }

  /** Uses a version before it is published, as {@link ConfigStore#lend}. */
  public void lend(Update received, LentVersion lent) throws InterruptedException {
    Key key = received.key();
    // No signature covers the order.
    Update update = trust.requiresSignature() ? received.sorted() : received;
    Optional<Version> before = store.state(key).shown();
    String order = store.file(key).order();
    store.lend(update, lent);
    if (before.isPresent()
        && before.get().hasContentOf(update.version())
        && order.equals(update.order())) {
      renewed(key, update.version());
    } else {
      changed(key, update.version(), update.order());
    }
  }

  /**
   * Uses the published version again. If that fails, call this again.
   *
   * @param fault see {@link LentVersion}
   */
  public void giveBack(Key key, String fault) throws InterruptedException {
    String order = store.file(key).order();
    boolean unused = store.giveBack(key, fault); // False, too, if the last call has done a part.
    Optional<LentVersion> returned = store.lent(key);
    if (returned.isPresent()) { // Otherwise a newer version is published by now.
      Version lent = returned.get().version();
      Version now = store.state(key).version().orElse(Version.ofDeletion(lent.number()));
      String orderNow = store.file(key).order();
      if (now.hasContentOf(lent) && order.equals(orderNow)) {
        renewed(key, now);
      } else {
        changed(key, now, orderNow);
      }
    }
  }

  /** Returns whether a version is newer than the one in the record. */
  public boolean isNewer(Key key, Version version) throws InterruptedException {
    List<Entry> history = store.history(key);
    return history.isEmpty() || version.isNewerThan(history.get(0).version());
  }

  /** Returns whether this node would accept the version in the record now; true without one. */
  public boolean isAccepted(Key key) throws InterruptedException {
    List<Entry> history = store.history(key);
    if (history.isEmpty()) {
      return true;
    }
    try {
      Entry newest = history.get(0);
      Optional<String> unused = trust.check(key, newest.version(), newest.signature());
      return true;
    } catch (RejectedException e) {
      return false;
    }
  }

  /** Returns the newest version of a key to send it to others; empty without a record. */
  public Optional<Update> newest(Key key) throws InterruptedException {
    List<Entry> history = store.history(key);
    if (history.isEmpty()) {
      return Optional.empty();
    }
    Version version = history.get(0).version();
    Optional<JsonObject> content = store.content(key, version);
    return content.isEmpty() && !version.deleted()
        ? Optional.empty() // Replaced or set aside meanwhile.
        : Optional.of(
            Update.of(key, version.number(), content)
                .withSignature(history.get(0).signature())
                .with(history.get(0).authorship()));
  }

  /** Passes on what another node has; the listeners check the payload. */
  public void digestReceived(byte[] payload) {
    for (Listener listener : listeners) {
      listener.digestReceived(payload);
    }
  }

  /**
   * Has a version fetched that is too long for gossip, or applies it if this node has got its
   * content before it was published.
   *
   * @return the result if it is applied
   * @throws RejectedException if it is not trusted, or this process cannot fetch it
   */
  public Optional<UpdateResult> announced(Announcement announcement) throws InterruptedException {
    Key key = announcement.key();
    Version version = announcement.version();
    Optional<String> unused = signer(key, version, announcement.signature());
    boolean isNewer = isNewer(key, version);
    Optional<JsonObject> known = isNewer ? store.content(key, version) : Optional.empty();
    if (known.isPresent()) { // This node got it before it was published.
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
      remember(key, new Rejection(version.number(), CANNOT_FETCH, true));
      throw new RejectedException(CANNOT_FETCH);
    }
    return Optional.empty();
  }

  /**
   * Has a version fetched that a node offers, see {@link Listener#offered}. Does not wait; does no
   * harm while the same is being fetched.
   *
   * @throws RejectedException if this process cannot fetch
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
   * Remembers for the status why this node does not have a newer version of a key yet. It will get
   * it later.
   *
   * @param reason one line without configuration
   */
  public void missed(Key key, Version version, String reason) {
    remember(key, new Rejection(version.number(), reason, false));
  }

  /** Answers a query for the status in the form in which it is asked, as {@link #status}. */
  public Optional<byte[]> answerStatus(String question, Set<String> products)
      throws InterruptedException {
    if (!LegacyStatusFormat.isQuestion(question)) {
      return status(question, products).map(ConfigStatus::payload);
    }
    return status(LegacyStatusFormat.subject(question), products).map(ConfigStatus::firstPayload);
  }

  /**
   * Returns the status.
   *
   * @param subject the payload of the query, see {@link ConfigStatus}
   * @param products the products of this node
   * @return empty if the query is about another product
   * @throws RejectedException if the files of a product cannot be read
   */
  public Optional<ConfigStatus> status(String subject, Set<String> products)
      throws InterruptedException {
    List<ProductStatus> rows = new ArrayList<>();
    Optional<KeyStatus> status = Optional.empty();
    boolean isRolling = false;
    if (subject.isEmpty()) {
      for (String product : new TreeSet<>(products)) {
        rows.add(status(product));
      }
    } else if (products.contains(subject)) {
      rows.add(status(subject));
    } else if (subject.contains("/") && products.contains(Key.parse(subject).product())) {
      Key key = Key.parse(subject);
      status = status(key);
      isRolling = requiresTurns(key);
    } else {
      return Optional.empty();
    }
    return Optional.of(new ConfigStatus(rows, false, status, trust.fleet(), isRolling));
  }

  private Optional<KeyStatus> status(Key key) throws InterruptedException {
    Rejection rejection;
    synchronized (rejected) {
      rejection = rejected.get(key);
    }
    Map.Entry<Key, Rejection> unsigned = distrusted;
    if (rejection == null && unsigned != null && unsigned.getKey().equals(key)) {
      rejection = unsigned.getValue();
    }
    KeyState state = store.state(key);
    // The version of a file without a record counts for the next update, too.
    boolean isKnown = state.newest().isPresent() || state.drift().equals(UNREADABLE);
    Optional<Version> version = isKnown ? state.version() : store.newest(key);
    if (!isKnown && version.isEmpty() && rejection == null) {
      return Optional.empty();
    }
    if (rejection != null && !rejection.isNewerThan(version)) {
      rejection = null;
    }
    boolean isMissing = version.isEmpty() && rejection != null && !rejection.isFinal;
    String pending = rejection == null ? pending(key, Duration.ZERO) : "";
    return Optional.of(
        new KeyStatus(
            version,
            isMissing
                ? ConfigStatus.MISSING
                : ConfigStatus.word(state.drift())
                    + state.lent().map(lent -> " " + lent.number()).orElse(""),
            rejection == null || !rejection.isFinal
                ? Optional.empty()
                : Optional.of(rejection.number),
            state.newest().isPresent() ? state.newest().get().signature() : Optional.empty(),
            state.newest().isPresent() && state.newest().get().isFromStore(),
            state.newest().isPresent() ? store.storedMillis(key) : 0,
            rejection == null ? pending : rejection.reason,
            state.newest().map(Entry::order),
            store.takenBack(key).map(LentVersion::version).map(Version::number),
            store.previous(key).map(Version::number),
            !pending.isEmpty() && !effects.isStuck(key)));
  }

  private ProductStatus status(String product) throws InterruptedException {
    int keys = 0;
    int drifted = 0;
    int unreadable = 0;
    long versions = 0;
    MessageDigest digest = Sha256.digest();
    SortedMap<String, KeyState> states = states(product);
    for (Map.Entry<String, KeyState> entry : states.entrySet()) {
      KeyState state = entry.getValue();
      boolean isUnreadable = state.drift().equals(UNREADABLE);
      if (state.newest().isEmpty() && !isUnreadable) {
        continue; // A file that was never published.
      }
      drifted += state.drift().isPresent() ? 1 : 0;
      unreadable += isUnreadable ? 1 : 0;
      if (state.newest().isPresent()) {
        Version version = state.newest().get().version();
        keys += version.deleted() || NodeMetadata.isKey(entry.getKey()) ? 0 : 1;
        versions = Math.min(Version.MAX_NUMBER, versions + version.number());
        String line = entry.getKey() + "\n" + version.number() + "\n" + version.sha256() + "\n";
        digest.update(line.getBytes(StandardCharsets.US_ASCII));
      }
    }
    String hash = HexFormat.of().formatHex(digest.digest()).substring(0, DIGEST_DIGITS);
    return new ProductStatus(
        product, keys, hash, drifted, unreadable, versions, reason(product, states));
  }

  /** Returns the first key whose newest version this node does not use, and why; empty for none. */
  private String reason(String product, Map<String, KeyState> states) throws InterruptedException {
    Map<Key, Rejection> missing;
    synchronized (rejected) {
      missing = new LinkedHashMap<>(rejected);
    }
    for (Map.Entry<Key, Rejection> one : missing.entrySet()) {
      KeyState state = states.get(one.getKey().name());
      if (one.getKey().product().equals(product)
          && one.getValue()
              .isNewerThan(state == null ? Optional.empty() : state.newest().map(Entry::version))) {
        return "%s version %d: %s"
            .formatted(one.getKey().name(), one.getValue().number, one.getValue().reason);
      }
    }
    for (String name : states.keySet()) {
      String pending = pending(new Key(product, name), Duration.ZERO);
      if (!pending.isEmpty()) {
        return name + ": " + pending;
      }
    }
    return "";
  }

  private SortedMap<String, KeyState> states(String product) throws InterruptedException {
    ConfigIndex known = index;
    if (known == null) {
      return store.states(product);
    }
    String problem = known.problem(product);
    if (!problem.isEmpty()) {
      throw new RejectedException(problem);
    }
    return known.keys(product);
  }
}
