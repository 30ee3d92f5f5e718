package io.github.serfhandler.source.watch;

import io.github.serfhandler.config.Entry;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Replica;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.publish.Broadcaster;
import io.github.serfhandler.config.publish.TooLongException;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.source.ConfigSource;
import io.github.serfhandler.source.DeletePolicy;
import io.github.serfhandler.source.LegacyYaml;
import io.github.serfhandler.source.SourceEntry;
import io.github.serfhandler.source.SourceException;
import io.github.serfhandler.source.ValueFormat;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Compares what a store has with this node's copy of the configuration, and says what follows.
 * Changes neither of them. Thread-safe.
 *
 * <p>A change has the store's revision as its version. If the copy has the same version or a newer
 * one with another value (the store was rebuilt, somebody published by hand, the store has no
 * revisions), the value is read from the store again and gets one more than the copy's version. So
 * the store wins, and a late report never replaces a newer value. Several nodes that follow the
 * same store choose the same versions.
 *
 * <p>Nodes may follow stores with different values of one key. A value gives way to that of another
 * store until it changes: so the value counts that has changed last, and they do not go on for
 * ever.
 */
final class SourceComparison {
  private static final String OTHER_STORE =
      "another node follows a store with another value, which counts until this one changes; remove"
          + " the key from one of the stores";

  /** How long the nodes may take to say that they have a higher version. */
  private static final Duration ANSWER = Duration.ofMinutes(2);

  /** The same for the second version, which can also be the next one of another node. */
  private static final Duration ANSWER_WITH_SECOND = Duration.ofSeconds(15);

  private final ConfigSource source;
  private final SourceSnapshot snapshot;
  private final Replica replica;
  private final Broadcaster broadcaster;
  private final Sources.PublishSettings settings;

  /** A value that was to replace one of another store, and the number of its version. */
  private record Replacement(SourceValue value, long number) {}

  /** The last one of each key. */
  private final Map<Key, Replacement> insisted = new ConcurrentHashMap<>();

  SourceComparison(
      ConfigSource source,
      SourceSnapshot snapshot,
      Replica replica,
      Broadcaster broadcaster,
      Sources.PublishSettings settings) {
    this.source = source;
    this.snapshot = snapshot;
    this.replica = replica;
    this.broadcaster = broadcaster;
    this.settings = settings;
  }

  /** What is to do with an entry. */
  enum Outcome {
    /** Nothing now: the store reports the key again. */
    NOTHING,
    /** The nodes have the value, or the key neither. */
    UNCHANGED,
    /** Another store has the deleted key, too, and its value counts now. */
    TAKEN_OVER,
    /** The nodes keep a deleted key. */
    KEPT,
    /** The nodes get the {@link Decision#update}. */
    CHANGED,
    /** The same, and it replaces a version that is not from the store. */
    REPLACED,
    /** The nodes get the update one after the other. */
    IN_TURNS,
    /** The value is empty, and the nodes do not have the key: a folder, or a note for later. */
    PLACEHOLDER,
    /** The value cannot be published until it changes. */
    LEFT_OUT,
    /** The same, but something else can change, too. */
    LEFT_OUT_FOR_NOW,
    /** The store could not be read. */
    UNREADABLE,
    /** Something else went wrong. */
    FAILED
  }

  /**
   * What follows from an entry. Immutable.
   *
   * @param value what the snapshot records of the store; empty if that stays
   * @param update what the nodes get; empty for nothing
   * @param reason for the outcomes that have one
   * @param hints what may surprise somebody
   */
  record Decision(
      Outcome outcome,
      Optional<SourceValue> value,
      Optional<Update> update,
      String reason,
      List<String> hints) {
    static final Decision NOTHING = of(Outcome.NOTHING, "");

    /** Returns one that changes nothing. */
    static Decision of(Outcome outcome, String reason) {
      return new Decision(outcome, Optional.empty(), Optional.empty(), reason, List.of());
    }

    /** Returns one for a value that the nodes do not get, or a key that they still have. */
    static Decision notPublished(Outcome outcome, boolean isDeletion, String reason) {
      return of(outcome, reason).withValue(isDeletion ? SourceValue.DELETED : SourceValue.UNKNOWN);
    }

    /** Returns one for an update that cannot be stored on this node. */
    static Decision notStored(Key key, boolean isDeletion, String reason) {
      return notPublished(
          Outcome.FAILED, isDeletion, "cannot store " + key + ", trying again: " + reason);
    }

    /** Returns one for a key that could not be compared. */
    static Decision notCompared(Key key, Exception failure) {
      return failure instanceof SourceException
          ? of(Outcome.UNREADABLE, key + " is compared later: " + failure.getMessage())
          : of(Outcome.FAILED, "cannot compare " + key + ", trying again: " + failure);
    }

    Decision withValue(SourceValue recorded) {
      return new Decision(outcome, Optional.of(recorded), update, reason, hints);
    }

    /** Returns whether another store decides which value the nodes get. */
    boolean isUpToOthers() {
      return outcome == Outcome.NOTHING || outcome == Outcome.TAKEN_OVER;
    }

    /** Returns whether the key is not compared again by itself. */
    boolean isFinal() {
      return outcome.compareTo(Outcome.LEFT_OUT) < 0;
    }
  }

  /**
   * Decides about an entry.
   *
   * @param isRead whether it was just read from the store itself
   */
  Decision decide(SourceEntry entry, boolean isRead) throws InterruptedException {
    Key key = entry.key();
    boolean isDeletion = entry.isDeletion();
    try {
      return inTurns(compare(entry, isRead));
    } catch (RejectedException | TooLongException e) {
      return Decision.notPublished(Outcome.LEFT_OUT, isDeletion, String.valueOf(e.getMessage()));
    } catch (OutOfMemoryError | StackOverflowError e) {
      return Decision.notPublished(
          Outcome.LEFT_OUT, isDeletion, "reading it takes too much memory; make it smaller");
    } catch (StoreException e) {
      return Decision.notStored(key, isDeletion, String.valueOf(e.getMessage()));
    } catch (SourceException | RuntimeException e) {
      Decision decision = Decision.notCompared(key, e);
      return isDeletion ? decision.withValue(SourceValue.DELETED) : decision;
    }
  }

  /** Lets the value of a key replace one of another store again. */
  void forget(Key key) {
    insisted.remove(key);
  }

  /**
   * Has a new content go from node to node, if the settings say so. Deletions, and a new signature
   * of the same content, go to all nodes at once.
   */
  private Decision inTurns(Decision decision) throws InterruptedException {
    Update update = decision.update().orElse(null);
    if (update == null
        || update.isDeletion()
        || replica
            .store()
            .entry(update.key())
            .filter(newest -> newest.hasContentOf(update))
            .isPresent()) {
      return decision;
    }
    if (settings.rollouts().isEmpty()) {
      if (replica.requiresTurns(update.key())) {
        throw new RejectedException(
            "its changes must go from node to node (config.rolling); set watch.rolling to on here");
      }
      return decision;
    }
    return settings
        .rollouts()
        .get()
        .failure(update)
        .map(reason -> Decision.of(Outcome.LEFT_OUT, notWorking(update.key(), reason)))
        .orElse(
            new Decision(
                Outcome.IN_TURNS, decision.value(), decision.update(), "", decision.hints()))
        .withValue(decision.value().orElseThrow().with(SourceValue.State.IN_TURNS));
  }

  /** Returns what to do about a value that did not work on the nodes. */
  static String notWorking(Key key, String reason) {
    return "%s; correct it in the store, or try the same value again: serf-handler config publish %s %s FILE --rolling"
        .formatted(reason, key.product(), key.name());
  }

  private Decision compare(SourceEntry entry, boolean isRead)
      throws SourceException, InterruptedException {
    Key key = entry.key();
    Optional<Entry> stored = replica.store().entry(key);
    Optional<Version> newest = stored.map(Entry::version);
    if (entry.isDeletion() && newest.isEmpty()) {
      return Decision.of(Outcome.UNCHANGED, "");
    }
    if (entry.isDeletion()
        && settings.deletes() == DeletePolicy.OFF
        && !newest.orElseThrow().deleted()) {
      return Decision.of(
          Outcome.KEPT, key + " was deleted there; the nodes keep it (watch.deletes is off)");
    }
    if (entry.isEmpty() && newest.map(Version::deleted).orElse(true)) {
      return Decision.of(Outcome.PLACEHOLDER, "it is empty");
    }
    List<String> notes = new ArrayList<>(0);
    List<String> hints = new ArrayList<>(0);
    Optional<JsonObject> content =
        entry.value().isPresent()
            ? Optional.of(parse(entry, newest, notes::add, hints::add))
            : Optional.empty();
    SourceValue value =
        content.isPresent()
            ? SourceValue.of(content.get(), settings.key().isPresent(), stored, snapshot.value(key))
            : SourceValue.DELETED;
    boolean isEqual = stored.filter(value::isIn).isPresent();
    // Without a signature that the nodes accept now, it is published again for those that join.
    if (isEqual && (settings.key().isEmpty() || replica.isAccepted(key))) {
      return new Decision(Outcome.UNCHANGED, Optional.of(value), Optional.empty(), "", hints);
    }
    notes.forEach(note -> hints.add(key + ": " + note));
    if (newest.isEmpty() || entry.revision() > newest.get().number()) {
      Update update = update(key, Math.max(1, entry.revision()), content);
      return new Decision(Outcome.CHANGED, Optional.of(value), Optional.of(update), "", hints);
    }
    if (!isRead) {
      SourceEntry now =
          source.read(key).orElseGet(() -> SourceEntry.deleted(key, entry.revision()));
      return now.isDeletion() == entry.isDeletion()
          ? compare(now, true)
          : Decision.NOTHING; // Changed meanwhile, which the source reports too.
    }
    if (newest.get().number() >= Version.MAX_NUMBER) {
      throw new RejectedException(
          "the nodes have " + newest.get() + ", the highest possible one; no other can follow");
    }
    boolean isOfStore =
        !isEqual
            && !entry.isDeletion()
            && replica.store().history(key).stream().limit(1).anyMatch(Entry::isFromStore);
    Replacement mine = insisted.get(key);
    boolean hasInsisted =
        mine != null && mine.value().equals(value) && mine.number() < newest.get().number();
    SourceValue last = Objects.requireNonNullElse(snapshot.value(key), SourceValue.UNKNOWN);
    boolean hasChanged = last.isKnown() && !last.equals(value);
    if (isOfStore && (hasInsisted || (!hasChanged && isBehind(key, value)))) {
      return new Decision(
          Outcome.LEFT_OUT_FOR_NOW, Optional.of(value), Optional.empty(), OTHER_STORE, hints);
    }
    Update update = update(key, newest.get().number() + 1, content);
    boolean isUnchanged = !entry.isDeletion() && value.equals(last);
    // A store that was restored from a backup counts its revisions from there.
    boolean hadLast = last.isKnown() ? stored.filter(last::isIn).isPresent() : isOfStore;
    boolean isReplaced = !isEqual && !hadLast && (entry.revision() > 0 || isUnchanged);
    if (isOfStore) {
      insisted.put(key, new Replacement(value, update.version().number()));
    }
    return new Decision(
        isReplaced ? Outcome.REPLACED : Outcome.CHANGED,
        Optional.of(value),
        Optional.of(update),
        "%s replaces %s, which is not from the store: it was published by hand or from another store, or the store was rebuilt"
            .formatted(update, newest.get()),
        hints);
  }

  /**
   * Returns whether the nodes had this value before they got a newer one from another store:
   * perhaps both are clones of a repository, and this one is pulled later.
   */
  private boolean isBehind(Key key, SourceValue value) throws InterruptedException {
    String own = Entry.STORE + source.name();
    @Nullable Entry next = null;
    for (Entry entry : replica.store().history(key)) {
      if (value.isIn(entry)) {
        return next == null || !entry.origin().equals(own) || !isCorrection(entry, next);
      } else if (!entry.isFromStore() || entry.origin().equals(own)) {
        return false;
      }
      next = entry;
    }
    return false;
  }

  /**
   * Returns whether the nodes had a version before this node has published its first one, and
   * answered with it: somebody has set up the follower of a store again.
   */
  private static boolean isCorrection(Entry first, Entry next) {
    try {
      Instant answered = Instant.parse(next.time());
      Duration longest = next.version().number() == 2 ? ANSWER_WITH_SECOND : ANSWER;
      return first.version().number() == 1
          && Instant.parse(first.time()).plus(longest).isAfter(answered);
    } catch (DateTimeParseException e) {
      return false;
    }
  }

  /**
   * Returns the value, without the version that a copied file of a node has. If the nodes have it
   * as an earlier version of this program reads it, it stays so until it changes: applications may
   * expect the number 755 for {@code 0755}, and a node with that version may follow the same store.
   *
   * @param notes receives what is unclear in the value
   * @param hints receives a sentence if it stays as an earlier version reads it
   */
  private static JsonObject parse(
      SourceEntry entry, Optional<Version> newest, Consumer<String> notes, Consumer<String> hints) {
    byte[] bytes = entry.value().orElseThrow().bytes();
    JsonObject value = entry.format().parse(bytes, notes);
    if (value.member(Update.VERSION_MEMBER).isPresent()) {
      // A node has written a number; anything else is somebody's own member.
      long unused = Update.number(Update.VERSION_MEMBER, value);
      value = value.without(Update.VERSION_MEMBER);
    }
    String known = newest.map(Version::sha256).orElse("");
    if (entry.format() != ValueFormat.YAML || known.isEmpty() || value.sha256().equals(known)) {
      return value;
    }
    for (JsonObject reading : LegacyYaml.readings(new String(bytes, StandardCharsets.UTF_8))) {
      if (reading.sha256().equals(known)) {
        hints.accept(
            entry.key()
                + " stays as an earlier version read it until it changes; then words such as 0755,"
                + " 1e6 or True can get another type. Put quotes around texts, and write numbers,"
                + " true and false as JSON does");
        return reading;
      }
    }
    return value;
  }

  private Update update(Key key, long version, Optional<JsonObject> content) {
    if (settings.key().isEmpty() && replica.requiresSignature()) {
      throw new RejectedException(
          "rejected on this node: it accepts only configuration signed by a trusted key; set"
              + " config.signing_key_file on this node");
    }
    Update update = Update.of(key, version, content);
    Update signed = settings.key().map(signer -> signer.sign(update)).orElse(update);
    broadcaster.requireSendable(signed);
    return signed;
  }
}
