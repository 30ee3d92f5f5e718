package io.github.serfhandler.history;

import io.github.serfhandler.catalog.Rotation;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.config.ChangeSetId;
import io.github.serfhandler.config.ConfigStore.KeyState;
import io.github.serfhandler.config.Entry;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.KeyChange;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.metadata.SharedMetadata;
import io.github.serfhandler.discovery.ZoneProblems;
import io.github.serfhandler.exec.FailureCause;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.files.managed.GroupStatus;
import io.github.serfhandler.handler.dispatch.HandlerStatus;
import io.github.serfhandler.history.Change.Kind;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.util.Names;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/**
 * Compares what the daemon sees with what it saw before, and adds the differences to the {@link
 * History}. It outlasts a reload. Only {@link #stored} is thread-safe, but each of the other
 * methods may have its own thread. None of them blocks.
 */
public final class ChangeRecorder {
  /** The {@link Change#instance} of a failed reload. It is stored, so it must not change. */
  public static final String RELOAD_FAILED = "could not be reloaded";

  /** While the disk hangs, further snapshots are skipped, and the next one shows their result. */
  private static final int MAX_SNAPSHOTS = 32;

  private static final Duration RETRY = Duration.ofSeconds(1);
  private static final int MAX_AT_START = 50;

  /** How long after the first snapshot the members and their service records may be incomplete. */
  private static final long SETTLE_MILLIS = 60_000;

  /** The problems whose reasons can quote a configuration value. */
  private static final Set<Problem.Kind> QUOTING =
      EnumSet.of(Problem.Kind.FILE, Problem.Kind.CONFIG, Problem.Kind.HANDLER);

  private static final Set<ProblemCode> RECORDED_ELSEWHERE =
      EnumSet.of(ProblemCode.ROLLOUT_ROLLED_BACK, ProblemCode.NODE_ISOLATED);

  /** The problems whose text changes with the affected instances, which does not resolve them. */
  private static final Set<ProblemCode> CHANGING_TEXT =
      EnumSet.of(
          ProblemCode.INSTANCE_UNREACHABLE,
          ProblemCode.INSTANCE_OUTLIER,
          ProblemCode.EJECTION_INEFFECTIVE,
          ProblemCode.MULTIPLE_ACTIVE);

  private final History history;
  private final String started;
  private final AtomicInteger waiting = new AtomicInteger();
  private final Map<String, Long> counts = new HashMap<>();
  private final Map<String, String> lastResults = new HashMap<>();
  private Snapshot last = Snapshot.of(View.EMPTY);
  private long settledAt = Long.MAX_VALUE;
  private boolean wasSettled;

  /** When the first of the snapshots since {@link #last} was skipped; 0 if none was. */
  private long skippedAt;

  private Map<String, Problem> problems = Map.of();

  // Confined to the history's thread.
  private final Map<Key, Version> versions = new HashMap<>();
  private final Set<String> failovers = new HashSet<>();

  public ChangeRecorder(History history) {
    this.history = history;
    this.started = Instant.ofEpochSecond(history.now() / 1000).toString();
  }

  /** Records the changes of nodes and instances, and zone failovers. */
  @SuppressWarnings("ReferenceEquality") // An unchanged snapshot is the same object.
  public void snapshot(Snapshot next) {
    Snapshot before = last;
    long now = history.now();
    settledAt = Math.min(settledAt, now + SETTLE_MILLIS);
    boolean isSettled = Reactions.isDue(TimeUnit.MILLISECONDS.toNanos(settledAt - now));
    if (next == before && isSettled == wasSettled) {
      return;
    }
    if (waiting.get() >= MAX_SNAPSHOTS) {
      skippedAt = skippedAt == 0 ? now : skippedAt;
    } else if (history.find(to -> compare(before, next, now, isSettled, to))) {
      if (skippedAt != 0) {
        Change gap =
            Change.of(now, Kind.AGENT, "dropped", "")
                .during(
                    skippedAt,
                    "the disk was too slow, so the history shows only the result of the changes");
        history.find(to -> to.accept(gap));
        skippedAt = 0;
      }
      waiting.incrementAndGet();
      last = next;
      wasSettled = isSettled;
      return;
    }
    Reactions.pollIn(RETRY);
  }

  private void compare(
      Snapshot before, Snapshot next, long now, boolean isSettled, Consumer<Change> to) {
    waiting.decrementAndGet();
    List<Change> changes = new ArrayList<>();
    new ClusterChanges(before, next, now, changes::add).describe();
    changes.forEach(one -> history.unconfirmed.remove(one.key()));
    new ClusterChanges(before, next, now, to).describeMissed(history.unconfirmed, isSettled);
    int max = before.self().isEmpty() ? MAX_AT_START : changes.size();
    changes.stream().limit(max).forEach(to);
    if (changes.size() > max) {
      to.accept(
          Change.of(
              now, Kind.AGENT, "", (changes.size() - max) + " more nodes and instances are down"));
    }
    compareZones(next, now, to);
  }

  private void compareZones(Snapshot next, long now, Consumer<Change> to) {
    for (String service : ZoneProblems.failedOver(next)) {
      if (failovers.add(service)) {
        String reason = ZoneProblems.failoverReason(next, List.of(service));
        to.accept(
            Change.of(now, Kind.ZONE, service, service + " failed over to other zones: " + reason));
      }
    }
    for (String name : List.copyOf(failovers)) {
      Rotation.Service service = next.rotation().service(name);
      if (!service.isFailover()
          && failovers.remove(name)
          && service.scope() != Rotation.Scope.NO_PREFERENCE) {
        to.accept(Change.of(now, Kind.ZONE, name, name + " no longer uses other zones"));
      }
    }
  }

  /** Records the problems that have appeared or been resolved. */
  public void problems(List<Problem> own) {
    Map<String, Problem> next = new LinkedHashMap<>();
    own.stream()
        .filter(one -> !one.isNote() && !RECORDED_ELSEWHERE.contains(one.code()))
        .forEach(one -> next.putIfAbsent(one.text(), one));
    problems.forEach((text, one) -> {
      if (!next.containsKey(text)
          && next.values().stream().noneMatch(other -> replaces(other, one))) {
        next.values().stream()
            .filter(other -> supersedes(other, one))
            .findFirst()
            .ifPresentOrElse(
                other -> add(Kind.PROBLEM, one, " – superseded: " + other.text()),
                () -> add(Kind.SOLVED, one, " – resolved"));
      }
    });
    next.forEach((text, one) -> {
      if (!problems.containsKey(text)) {
        String reason =
            QUOTING.contains(one.kind()) ? FailureCause.withoutOutput(one.reason()) : one.reason();
        add(Kind.PROBLEM, one, reason.isEmpty() ? "" : ": " + reason);
      }
    });
    problems = next;
  }

  /** Returns whether an outlier has become part of a problem of its whole service. */
  private static boolean supersedes(Problem next, Problem old) {
    return old.code() == ProblemCode.INSTANCE_OUTLIER
        && next.about().equals(old.about())
        && (next.code() == ProblemCode.REQUESTS_FAILING
            || (next.code() == ProblemCode.SERVICE_OVERLOADED
                && next.instances().stream().anyMatch(old.instances()::contains)));
  }

  private boolean replaces(Problem next, Problem old) {
    return CHANGING_TEXT.contains(old.code())
        && next.code() == old.code()
        && next.about().equals(old.about())
        && !problems.containsKey(next.text());
  }

  private void add(Kind kind, Problem problem, String suffix) {
    long now = history.now();
    // The FlapFilter must not let one flapping problem of a service hide the others.
    boolean isOfService =
        problem.kind() == Problem.Kind.SERVICE || problem.kind() == Problem.Kind.REACH;
    String series = isOfService ? problem.code().word() : "";
    boolean needsNodes =
        problem.kind() == Problem.Kind.REACH || problem.code() == ProblemCode.MULTIPLE_ACTIVE;
    String prefix =
        needsNodes && !problem.nodes().isEmpty() ? Names.of(problem.nodes()) + ": " : "";
    Change change =
        new Change(now, now, kind, "", subject(problem), series, prefix + problem.text() + suffix);
    history.find(to -> to.accept(change));
  }

  private static String subject(Problem problem) {
    return problem.about().isEmpty() ? problem.code().word() : problem.about();
  }

  /** Records reloads and failed handlers, even if a retry has succeeded since. */
  public void work(List<GroupStatus> files, List<HandlerStatus> handlers) {
    for (GroupStatus group : files) {
      count(group.name(), RELOAD_FAILED, group.counters().reloadsFailed(), group.cause());
      count(group.name(), "was reloaded", group.counters().reloads(), "");
      count(group.name(), "was updated without a reload", group.counters().liveUpdates(), "");
    }
    handlers.stream()
        .collect(Collectors.groupingBy(HandlerStatus::name))
        .forEach((name, same) ->
            count(
                "the handler " + name,
                "failed",
                same.stream().mapToLong(one -> one.calls().failures()).sum(),
                same.get(0).calls().lastFailure()));
  }

  private void count(String subject, String what, long count, String failure) {
    String text = subject + " " + what;
    if (count > Objects.requireNonNullElse(counts.put(text, count), 0L)) {
      long now = history.now();
      String reason = failure.isEmpty() ? "" : ": " + FailureCause.withoutOutput(failure);
      Change change = new Change(now, now, Kind.FILE, "", subject, what, text + reason);
      boolean isRepeated = change.text().equals(lastResults.put(subject, change.text()));
      if (!isRepeated || !what.equals(RELOAD_FAILED)) {
        history.find(to -> to.accept(change));
      }
    }
  }

  /** Records a version of a key, unless it is only staged, or has returned through a rollback. */
  public void stored(LocalStore store, Key key, Version version) {
    stored(store, key, version, List.of());
  }

  /** Records versions that have arrived together, with one entry for each change set. */
  public void stored(LocalStore store, List<KeyChange> changes) {
    Map<ChangeSetId, List<KeyChange>> sets = new LinkedHashMap<>();
    for (KeyChange change : changes) {
      ChangeSetId.of(change.authorship())
          .ifPresentOrElse(
              set -> sets.computeIfAbsent(set, any -> new ArrayList<>()).add(change),
              () -> stored(store, change.key(), change.version()));
    }
    for (List<KeyChange> set : sets.values()) {
      set.stream()
          .filter(change -> !change.key().name().startsWith(SharedMetadata.KEY_PREFIX))
          .findFirst()
          .ifPresent(first -> stored(store, first.key(), first.version(), set));
    }
  }

  /** Records the change sets that were stored too late for the previous daemon. */
  public void found(LocalStore store, String product, Map<String, KeyState> keys) {
    history.find(to -> {
      List<KeyChange> members = new ArrayList<>();
      keys.forEach((name, state) ->
          state
              .newest()
              .filter(history::mayLack)
              .map(one ->
                  new KeyChange(new Key(product, name), one.version(), "", false, one.authorship()))
              .ifPresent(members::add));
      stored(store, members);
    });
  }

  /** Records a version, or the change set to which it belongs and which has these keys. */
  private void stored(LocalStore store, Key key, Version version, List<KeyChange> keys) {
    long now = history.now();
    if (!key.name().startsWith(SharedMetadata.KEY_PREFIX)) {
      history.find(to -> describe(store, key, version, keys, now).ifPresent(to));
    }
  }

  private Optional<Change> describe(
      LocalStore store, Key key, Version version, List<KeyChange> keys, long now)
      throws InterruptedException {
    String what =
        version.deleted()
            ? " was deleted"
            : version.number() == 1 ? " was added" : " was changed to version " + version.number();
    try {
      List<Entry> entries = store.history(key);
      String restored =
          entries.stream()
              .map(Entry::version)
              .filter(old ->
                  !old.deleted() && old.number() < version.number() && old.hasContentOf(version))
              .findFirst()
              .map(old -> " (the content of version " + old.number() + ")")
              .orElse("");
      Entry entry =
          entries.stream()
              .filter(one -> one.version().equals(version))
              .filter(one -> one.time().compareTo(started) >= 0 || history.mayLack(one))
              .findFirst()
              .orElse(null);
      if (entry == null) {
        return Optional.empty();
      }
      ChangeSetId set = ChangeSetId.of(entry.authorship()).orElse(null);
      if (set == null ? version.equals(versions.put(key, version)) : !history.addSet(set)) {
        return Optional.empty();
      }
      String origin = entry.origin();
      String source =
          origin.startsWith(Entry.STORE) ? " in " + origin.substring(Entry.STORE.length()) : "";
      String author = entry.authorship().describe();
      if (set == null) {
        return Optional.of(
            Change.of(now, Kind.CONFIG, key.toString(), key + what + restored + author + source));
      }
      String text = set + " " + effect(key.product(), set, keys) + source + author;
      return Optional.of(new Change(now, now, Kind.CONFIG, "", key.product(), set.name(), text));
    } catch (StoreException | RejectedException e) {
      // The store reports its own faults.
      return Optional.of(Change.of(now, Kind.CONFIG, key.toString(), key + what));
    }
  }

  /** Says what a set has done; {@code keys} lacks those for which this node has later versions. */
  private static String effect(String product, ChangeSetId set, List<KeyChange> keys) {
    String all = "%d keys of %s".formatted(set.size(), product);
    if (keys.size() < set.size()) {
      return "changed " + all;
    }
    all += " (" + Names.of(keys.stream().map(one -> one.key().name()).toList()) + ")";
    long deleted = keys.stream().filter(one -> one.version().deleted()).count();
    return deleted == keys.size()
        ? "deleted " + all
        : "changed " + all + (deleted == 0 ? "" : ", deleting " + deleted + " of them,");
  }
}
