package io.github.serfhandler.config;

import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Trigger;
import io.github.serfhandler.util.Names;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Erases the values that this node must no longer keep: those that a {@link PurgeMarker} covers,
 * and those beyond the length of the history. Thread-safe.
 *
 * <p>A marker is stored before anything is erased, and stays. {@link #sweep} therefore finds the
 * work that a crash or an earlier release has left. A failure is a problem until {@link #retry}
 * succeeds.
 */
public final class Purges {
  /** The response of a node that has erased the values. Earlier releases respond {@code ok}. */
  public static final String ERASED = "erased";

  private final LocalReplica replica;
  private final LocalStore store;

  /** Temporary files that are older belong to an earlier process. */
  private final Instant started = Instant.now();

  /** The reason of each failure, by key. */
  private final Map<Key, String> failures = new ConcurrentHashMap<>();

  final Trigger newFailures = new Trigger();
  private volatile Runnable onFailure = () -> {};

  Purges(LocalReplica replica, LocalStore store) {
    this.replica = replica;
    this.store = store;
  }

  /**
   * Applies the update with a marker, and verifies that the values are gone.
   *
   * @param isSubscribed whether the node receives the product; if not, it erases what it still has
   * @param timeout how long to wait for generated files and programs
   * @return what may still contain a value, in one line; empty if nothing does
   * @throws RejectedException if the marker is invalid or not trusted
   * @throws StoreException if a file cannot be written or removed
   */
  public String apply(Update update, String origin, boolean isSubscribed, Duration timeout)
      throws InterruptedException {
    PurgeMarker marker =
        PurgeMarker.of(update).orElseThrow(() -> new RejectedException("invalid purge marker"));
    Key key = marker.key();
    if (isSubscribed || store.hasRecord(key)) {
      UpdateResult result = replica.received(update, origin);
      if (!result.changed()) { // The event command checks its generated files only after a change.
        replica.renewed(update.key(), result.stored());
      }
    } else if (store.files().hasStored(key.product())) {
      Optional<String> unused = replica.signer(update.key(), update.version(), update.signature());
    } else {
      return "";
    }
    erase(marker, /* isRecheck= */ true);
    Version newest = store.newest(key).orElse(null);
    if (newest != null && !newest.deleted() && newest.number() <= marker.number()) {
      return newest + " is still the current value; delete the key again, without --version";
    }
    return replica.pending(key, timeout);
  }

  /** Erases what has become due by storing a version of a key or of its marker. */
  void stored(Key key) throws InterruptedException {
    Key subject = key;
    try {
      Optional<PurgeMarker> marker =
          PurgeMarker.read(store.files(), PurgeMarker.isKey(key) ? key : PurgeMarker.keyFor(key));
      if (marker.isPresent()) {
        subject = marker.get().key();
        erase(marker.get(), /* isRecheck= */ failures.containsKey(subject));
      }
      if (store.keptVersions(subject) == 0 || failures.containsKey(subject)) {
        store.trim(subject);
      }
      failures.remove(key);
      failures.remove(subject);
    } catch (RejectedException | StoreException e) {
      failed(subject, e);
    }
  }

  private void erase(PurgeMarker marker, boolean isRecheck) throws InterruptedException {
    Key key = marker.key();
    try {
      Optional<Version> before = store.file(key).update().map(Update::version);
      try {
        store.erase(
            marker,
            isRecheck,
            () -> store.files().removeTemporary(replica.generatedFiles(), started));
      } finally {
        VisibleFile file = store.file(key);
        Optional<Version> now = file.update().map(Update::version);
        if (before.isPresent() && !now.equals(before)) {
          replica.changed(key, now.orElse(Version.ofDeletion(before.get().number())), file.order());
        }
      }
    } catch (RejectedException | StoreException e) {
      failed(key, e);
      throw e;
    }
  }

  private void failed(Key key, RuntimeException e) {
    if (failures.put(key, String.valueOf(e.getMessage())) == null) {
      store.notice("cannot erase the earlier values of " + key + ": " + e.getMessage());
      newFailures.fire();
      onFailure.run();
    }
  }

  /**
   * Applies all stored markers and the length of the history, also to products that the node has
   * left.
   *
   * @param trims whether to apply the length of the history, which reads every history file
   */
  public void sweep(boolean trims) throws InterruptedException {
    for (String product : store.files().storedProducts()) {
      try {
        for (String name : store.files().namesOfRecords(product)) {
          Key key = new Key(product, name);
          if (trims || PurgeMarker.isKey(key)) {
            sweep(key);
          }
        }
      } catch (StoreException e) {
        store.notice("cannot search " + product + " for values to erase: " + e.getMessage());
      }
    }
  }

  private void sweep(Key key) throws InterruptedException {
    if (PurgeMarker.isKey(key)) {
      stored(key);
    }
    try {
      store.trim(key);
    } catch (RejectedException | StoreException e) {
      failed(key, e);
    }
  }

  /** Sets a listener for each new failure, which needs a {@link #retry}. It must not block. */
  public void onFailure(Runnable listener) {
    onFailure = listener;
  }

  /** Repeats the erasures that have failed. */
  public void retry() throws InterruptedException {
    for (Key key : List.copyOf(failures.keySet())) {
      stored(key);
    }
  }

  /** Returns a problem while values cannot be erased. Does not block. */
  public List<Problem> problems() {
    Map<Key, String> all = new TreeMap<>(failures);
    if (all.isEmpty()) {
      return List.of();
    }
    String keys = Names.of(all.keySet().stream().map(Key::toString).toList());
    return List.of(
        Problem.warning(
                ProblemCode.VALUES_NOT_ERASED, "earlier values of " + keys + " cannot be erased")
            .because(all.values().iterator().next())
            .fix("correct the error on that node; serf-handler keeps retrying"));
  }
}
