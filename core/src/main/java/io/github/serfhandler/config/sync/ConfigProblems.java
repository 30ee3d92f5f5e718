package io.github.serfhandler.config.sync;

import static io.github.serfhandler.problem.Problem.Severity.CRITICAL;
import static io.github.serfhandler.problem.Problem.Severity.WARNING;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.config.ConfigIndex;
import io.github.serfhandler.config.ConfigStore.Drift;
import io.github.serfhandler.config.ConfigStore.KeyState;
import io.github.serfhandler.config.Entry;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Replica;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Tracked;
import io.github.serfhandler.schedule.Trigger;
import io.github.serfhandler.util.Names;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Collects the problems of this node's configuration: versions that it lacks, and files that differ
 * from the published values. {@link ConfigSync} reports its findings on its own thread, and any
 * thread may call {@link #all}. A fault that several keys of a product share is reported as one
 * problem.
 */
final class ConfigProblems {
  /** Maximum number of damaged files that are read to report the cause. */
  private static final int MAX_REASONS = 20;

  private static final long VERIFY_NANOS = TimeUnit.MILLISECONDS.toNanos(250);
  private static final int MAX_UNSENT = 1000;
  private static final long UNTRUSTED_NANOS = TimeUnit.MINUTES.toNanos(10);

  /** What is wrong with keys, with the texts for a single key and for several keys. */
  private enum Symptom {
    EDITED(ProblemCode.KEY_FILE_EDITED, WARNING, "was edited by hand", "were edited by hand"),
    DAMAGED(ProblemCode.KEY_FILE_DAMAGED, CRITICAL, "is damaged", "are damaged"),
    UNREADABLE(ProblemCode.KEY_FILE_UNREADABLE, CRITICAL, "is unreadable", "are unreadable"),
    UNWRITTEN(ProblemCode.KEY_OUTDATED, CRITICAL, "is out of date", "are out of date"),
    OUTDATED(ProblemCode.KEY_OUTDATED, WARNING, "is out of date", "are out of date"),
    MISSING(ProblemCode.KEY_MISSING, CRITICAL, "is missing", "are missing"),
    UNSENT(
        ProblemCode.KEY_NOT_REPLICATED,
        WARNING,
        "cannot be replicated to all nodes",
        "cannot be replicated to all nodes");

    final ProblemCode code;
    final Problem.Severity severity;
    final String one;
    final String many;

    Symptom(ProblemCode code, Problem.Severity severity, String one, String many) {
      this.code = code;
      this.severity = severity;
      this.one = one;
      this.many = many;
    }
  }

  /**
   * A fault of one or more keys of a product. Immutable.
   *
   * @param remedy the suggested action; empty if there is none or the reason includes it
   */
  private record Fault(Symptom symptom, String product, String reason, String remedy) {
    /** Returns the problem for the given keys. {@code before} is prefixed to the reason. */
    Problem of(List<Key> keys, String before) {
      Key first = keys.get(0);
      boolean isOne = keys.size() == 1;
      String text =
          isOne
              ? first + " " + symptom.one
              : keys.size() + " keys of " + product + " " + symptom.many;
      String names = isOne ? "" : Names.of(keys.stream().map(Key::name).toList());
      String command = remedy.isEmpty() ? "" : remedy + product + " " + first.name();
      return Problem.of(symptom.severity, symptom.code, text)
          .because(names + (names.isEmpty() || reason.isEmpty() ? "" : ": ") + before + reason)
          .fix(command)
          .naming(isOne ? first.toString() : product);
    }
  }

  private final LocalReplica replica;
  private final ConfigIndex index;
  private final Supplier<String> peerPort;

  /** The files that differ from the newest version. */
  private final Map<Key, Fault> files = new ConcurrentHashMap<>();

  /** Why the comparison with another node failed, by product. */
  private final Map<String, String> comparisonFailures = new ConcurrentHashMap<>();

  /** Why a version cannot be sent to the nodes that lack it, by key. */
  private final Map<Key, String> unsent = new ConcurrentHashMap<>();

  /** The stored versions whose signature {@link #verifySignatures} has yet to verify. */
  private final Map<Key, Entry> unverified = new LinkedHashMap<>();

  /** The keys whose stored signature this node no longer accepts. */
  private final Set<Key> retired = ConcurrentHashMap.newKeySet();

  private final LongSupplier nanoTime;
  private final Trigger changes = new Trigger();

  @GuardedBy("this")
  private Optional<Map.Entry<Key, Replica.Rejection>> distrusted = Optional.empty();

  /** When the untrusted version was last received. */
  @GuardedBy("this")
  private long distrustedAt;

  private final Tracked<Optional<String>> limit = new Tracked<>(Optional.empty());

  /**
   * Creates a collector for a replica.
   *
   * @param peerPort supplies the reason why other nodes cannot fetch from this node; empty if they
   *     can
   * @param nanoTime a time source like {@link System#nanoTime}
   */
  ConfigProblems(
      LocalReplica replica, ConfigIndex index, Supplier<String> peerPort, LongSupplier nanoTime) {
    this.replica = replica;
    this.index = index;
    this.peerPort = peerPort;
    this.nanoTime = nanoTime;
  }

  /** Records that the state of a key has changed. May read the key's file. */
  void changed(Key key, Optional<KeyState> now) {
    Drift drift = now.flatMap(KeyState::drift).orElse(Drift.UNMANAGED);
    // UNMANAGED also stands for a file that matches the published version.
    if (drift == Drift.UNMANAGED || drift == Drift.TRYING) {
      files.remove(key);
    } else {
      files.put(key, fault(key, drift));
    }
    changes.fire();
  }

  /** Records that the index has other products, or other problems with them. */
  void indexChanged() {
    changes.fire();
  }

  /** Returns whether {@link #verifySignatures} or {@link #forget} may have work. */
  boolean hasPendingWork() {
    return !unverified.isEmpty() || !comparisonFailures.isEmpty() || !unsent.isEmpty();
  }

  /**
   * Schedules the verification of a stored signature.
   *
   * @param isInitial whether the version was stored earlier, possibly with other trusted keys; all
   *     other versions were verified when they arrived
   */
  void stored(Key key, Optional<Entry> newest, boolean isInitial) {
    if (newest.flatMap(Entry::signature).isEmpty() || !replica.requiresSignature()) {
      unverified.remove(key);
      retired.remove(key);
    } else if (isInitial || retired.contains(key) || unverified.containsKey(key)) {
      unverified.put(key, newest.orElseThrow());
    }
  }

  /** Verifies some scheduled signatures. Thousands at once would delay anti-entropy. */
  void verifySignatures() {
    long start = nanoTime.getAsLong();
    while (!unverified.isEmpty() && nanoTime.getAsLong() - start < VERIFY_NANOS) {
      Key key = unverified.keySet().iterator().next();
      Entry entry = Objects.requireNonNull(unverified.remove(key));
      if (replica.trust().hasSigned(key, entry.version(), entry.signature())) {
        retired.remove(key);
      } else {
        retired.add(key);
        changes.fire();
      }
    }
  }

  private Fault fault(Key key, Drift drift) {
    String product = key.product();
    String undo = "revert the file: serf-handler config restore ";
    return switch (drift) {
      case EDITED -> new Fault(Symptom.EDITED, product, "", undo);
      case BROKEN -> new Fault(Symptom.DAMAGED, product, damage(key), undo);
      case UNREADABLE ->
          new Fault(
              Symptom.UNREADABLE,
              product,
              "serf-handler has no permission to read the file; correct its owner and mode",
              "");
      case BEHIND, UNMANAGED, TRYING ->
          new Fault(Symptom.UNWRITTEN, product, "the file cannot be written", "");
    };
  }

  private String damage(Key key) {
    try {
      return files.size() < MAX_REASONS ? replica.store().file(key).problem() : "";
    } catch (RejectedException | StoreException e) {
      return String.valueOf(e.getMessage());
    }
  }

  /** Sets why a product cannot be compared with another node; empty if it can. */
  void compared(String product, String problem) {
    set(comparisonFailures, product, problem);
  }

  /**
   * Sets why the newest version of a key cannot be sent to the nodes that lack it; empty if it can.
   */
  void sent(Key key, String problem) {
    if (unsent.size() < MAX_UNSENT || unsent.containsKey(key)) {
      set(unsent, key, problem);
    }
  }

  private <K> void set(Map<K, String> problems, K key, String problem) {
    if (problem.isEmpty()) {
      problems.remove(key);
    } else {
      problems.put(key, problem);
      changes.fire();
    }
  }

  /** Sets the warning that the key limit is near; empty if there is none. */
  void limit(Optional<String> warning) {
    limit.set(warning);
  }

  /** Clears a product's sync problems, because it matches another node or this node has left it. */
  void forget(String product) {
    comparisonFailures.remove(product);
    unsent.keySet().removeIf(key -> key.product().equals(product));
  }

  /** Returns all problems. */
  List<Problem> all() {
    Map<Key, Replica.Rejection> rejections = new TreeMap<>(replica.rejections());
    Map<Fault, List<Key>> missing = new LinkedHashMap<>();
    rejections.forEach((key, one) -> addMissing(key, one, missing));
    List<Problem> found = new ArrayList<>();
    missing.forEach((fault, keys) -> found.add(fault.of(keys, rejected(keys, rejections))));
    Map<Fault, List<Key>> faults = new LinkedHashMap<>();
    new TreeMap<>(files).forEach((key, fault) -> add(key, fault, faults));
    new TreeMap<>(unsent)
        .forEach((key, reason) ->
            add(key, new Fault(Symptom.UNSENT, key.product(), reason, ""), faults));
    faults.forEach((fault, keys) -> found.add(fault.of(keys, "")));
    for (String product : new TreeSet<>(index.products())) {
      String reason = index.problem(product);
      if (!reason.isEmpty()) {
        found.add(of(ProblemCode.CONFIG_UNREADABLE, product, "is unreadable", reason));
      }
    }
    comparisonFailures.forEach((product, reason) ->
        found.add(
            index.keys(product).isEmpty()
                ? of(ProblemCode.CONFIG_MISSING, product, "is missing", reason)
                : Problem.warning(
                        ProblemCode.CONFIG_INCOMPLETE,
                        "the configuration of " + product + " may be incomplete")
                    .because(reason)
                    .naming(product)));
    Set<Key> untrusted = new TreeSet<>(retired);
    if (!untrusted.isEmpty()) {
      found.add(
          Problem.warning(
                  ProblemCode.SIGNATURE_UNTRUSTED,
                  "no trusted key has signed " + Names.of(untrusted))
              .because("the signing key is no longer trusted, so new nodes reject these versions")
              .fix("serf-handler config resign --signing-key=FILE --trusted=OLD --trusted=NEW"));
    }
    distrusted().ifPresent(found::add);
    String port = peerPort.get();
    if (!port.isEmpty()) {
      found.add(
          Problem.warning(
                  ProblemCode.PEER_PORT_UNAVAILABLE,
                  "other nodes cannot fetch configuration from this node")
              .because(port));
    }
    limit
        .get()
        .ifPresent(text ->
            found.add(
                Problem.warning(
                        ProblemCode.KEY_LIMIT_NEAR,
                        "the number of configuration keys is close to the limit")
                    .because(text)));
    return found;
  }

  Input changes() {
    return Input.anyOf(changes, limit, replica.rejectionChanges());
  }

  /**
   * Returns the prefix which says that the missing versions were rejected; empty if fetching is
   * retried, in which case the reason suffices.
   */
  private static String rejected(List<Key> keys, Map<Key, Replica.Rejection> rejections) {
    Replica.@Nullable Rejection one = rejections.get(keys.get(0));
    return one == null || !one.isFinal()
        ? ""
        : keys.size() > 1
            ? "the node rejects them: "
            : "the node rejects version " + one.number() + ": ";
  }

  /**
   * Returns a problem for the last untrusted version that other nodes sent. Anti-entropy resends
   * what this node lacks, so the problem expires if the version is not received for a while.
   */
  @SuppressWarnings("ReferenceEquality") // See LocalReplica.distrusted().
  private synchronized Optional<Problem> distrusted() {
    Optional<Map.Entry<Key, Replica.Rejection>> last = replica.distrusted();
    long now = nanoTime.getAsLong();
    if (last.orElse(null) != distrusted.orElse(null)) {
      distrusted = last;
      distrustedAt = now;
    }
    return distrusted
        .filter(one -> now - distrustedAt < UNTRUSTED_NANOS)
        .map(one ->
            Problem.warning(
                    ProblemCode.KEY_UNTRUSTED, "a version of " + one.getKey() + " is not trusted")
                .because(one.getValue().reason())
                .fix(
                    "compare config.trusted on the nodes, and list the signers: serf-handler config resign --dry-run")
                .naming(one.getKey().toString()));
  }

  private static Problem of(ProblemCode code, String product, String what, String reason) {
    return Problem.critical(code, "the configuration of " + product + " " + what)
        .because(reason)
        .naming(product);
  }

  /**
   * Adds a fault for a version that other nodes have, unless another process has stored it here in
   * the meantime.
   */
  private void addMissing(Key key, Replica.Rejection missing, Map<Fault, List<Key>> faults) {
    KeyState state = index.keys(key.product()).get(key.name());
    Optional<Version> stored = state == null ? Optional.empty() : state.version();
    if (!index.products().contains(key.product()) || !missing.isNewerThan(stored)) {
      return;
    }
    add(
        key,
        new Fault(
            stored.isPresent() ? Symptom.OUTDATED : Symptom.MISSING,
            key.product(),
            missing.reason(),
            missing.isFinal()
                ? "publish a value that the node accepts, or correct the node's settings; to see all nodes, run: serf-handler config status "
                : ""),
        faults);
  }

  private static void add(Key key, Fault fault, Map<Fault, List<Key>> faults) {
    faults.computeIfAbsent(fault, unused -> new ArrayList<>()).add(key);
  }
}
