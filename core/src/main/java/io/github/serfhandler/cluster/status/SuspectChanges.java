package io.github.serfhandler.cluster.status;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.config.ChangeSetId;
import io.github.serfhandler.config.Entry;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.KeyChange;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.metadata.SharedMetadata;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.schedule.DiskAccess;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.Trigger;
import io.github.serfhandler.util.Names;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Names the configuration change that preceded the failure of a service on this node. Thread-safe.
 *
 * <p>A change is a suspect if this node began to use it at most 15 minutes before the failure
 * began, and it has not been undone. For example, {@code shop/db} changes at 12:00, and {@code
 * shop/web} fails at 12:10. The node reports that change until the service recovers, the key has
 * its earlier content again, or a day has passed. Of several suspects, the newest one in the
 * service's own product comes first. The report is a note, because a sequence proves no cause.
 *
 * <p>The node notices failing checks and vanished instances itself ({@link InstanceLoss}). Only a
 * load balancer sees failing requests, and it may not have the configuration, so the node that
 * collects the status passes them on in a {@link SuspectQuery}.
 */
public final class SuspectChanges implements KeyChange.Listener, SnapshotListener {
  /** The name of the state file. */
  public static final String FILE = "recent-changes.json";

  private static final long WINDOW_MILLIS = Duration.ofMinutes(15).toMillis();
  private static final long RETENTION_MILLIS = Duration.ofDays(1).toMillis();

  /** How long a node needs to catch up on versions that it missed. Versions carry no time. */
  private static final long CATCH_UP_MILLIS = 10_000;

  /** How long a node needs to receive the keys of a product for the first time. */
  private static final long INITIAL_SYNC_MILLIS = 60_000;

  /** A version that was stored longer ago than this has only been written to its file again. */
  private static final long NOTIFICATION_MILLIS = 10_000;

  private static final int MAX_CHANGES = 200;

  /** Leaves room for the command in a response, even with the longest names. */
  private static final int MAX_REASON = 180;

  private record Notification(Key key, Version version, long time, boolean isRenewal) {}

  private final InstantSource clock;

  /** Fires for a new version of a key, and when the local instances or the subscription change. */
  private final Trigger inputs = new Trigger();

  private final Trigger recorded = new Trigger();

  @GuardedBy("this")
  private List<?> observed = List.of();

  @GuardedBy("this")
  private final Deque<Notification> pending = new ArrayDeque<>();

  /** The changes, newest first. */
  @GuardedBy("this")
  private final List<RecentChange> changes = new ArrayList<>();

  @GuardedBy("this")
  private final Map<String, InstanceLoss> services = new TreeMap<>();

  /** When this daemon began to receive each product. */
  @GuardedBy("this")
  private final Map<String, Long> subscribed = new HashMap<>();

  @GuardedBy("this")
  private Catalog catalog = Catalog.EMPTY;

  private volatile Predicate<Key> isUsed = key -> false;

  SuspectChanges(InstantSource clock) {
    this.clock = clock;
    DiskAccess.forbidUnder(this);
  }

  /**
   * Applies new settings, which may retire services.
   *
   * @param usedKeys tests whether a file, a rule or a program on this node reacts to a key
   */
  public synchronized void configure(Predicate<Key> usedKeys) {
    isUsed = usedKeys;
    services.values().forEach(InstanceLoss::trustRemovals);
  }

  /** Notes that an instance of a service such as {@code shop/web} is removed for a failure. */
  public synchronized void failed(String service) {
    services.computeIfAbsent(service, any -> new InstanceLoss()).distrustRemovals(clock.millis());
  }

  /** Follows the subscription and the local instances. Does not block. */
  @Override
  public void read(Snapshot snapshot) {
    if (observe(snapshot)) {
      inputs.fire();
    }
  }

  /** Returns whether the local instances or the subscription have changed. */
  private synchronized boolean observe(Snapshot snapshot) {
    long now = clock.millis();
    boolean hasJoined = catalog.nodes().size() <= 1 && snapshot.catalog().nodes().size() > 1;
    catalog = snapshot.catalog();
    subscribed.keySet().retainAll(hasJoined ? Set.of() : snapshot.subscription().products());
    snapshot.subscription().products().forEach(product -> subscribed.putIfAbsent(product, now));
    Node self = snapshot.node(snapshot.self()).orElse(null);
    if (self == null || self.status() != MemberStatus.ALIVE) {
      return false;
    }
    Map<String, List<InstanceState>> states = new HashMap<>();
    for (ServiceRegistration one : self.services()) {
      String name = one.path();
      services.computeIfAbsent(name, any -> new InstanceLoss());
      states.computeIfAbsent(name, any -> new ArrayList<>()).addAll(states(self, one));
    }
    services.forEach((name, loss) -> loss.observe(states.getOrDefault(name, List.of()), now));
    List<?> next = List.of(states, snapshot.subscription().products());
    boolean hasChanged = !next.equals(observed);
    observed = next;
    return hasChanged;
  }

  @GuardedBy("this")
  private List<InstanceState> states(Node self, ServiceRegistration service) {
    Reason reason = service.decodedReason();
    InstanceState state = InstanceState.of(self.status(), service, reason);
    boolean mayBeRestarting =
        state == InstanceState.STANDBY
            ? catalog.isAllDown(service.product(), service.service())
            : state == InstanceState.UNHEALTHY && reason.code() == Reason.Code.PORT_CLOSED;
    // Instances without a port share one registration.
    List<NamedInstance> ids =
        service.port() == 0 ? NamedInstance.of(self.name(), service) : List.of();
    return ids.size() > 1
        ? ids.stream().map(id -> id.state(state)).toList()
        : List.of(mayBeRestarting ? InstanceState.STARTING : state);
  }

  @Override
  public void changed(Key key, Version version) {
    add(key, version, /* isRenewal= */ false);
    if (isUsed.test(key)) {
      distrustRemovals();
    }
  }

  /** Skips the keys for which there is no room, unless they may undo a recorded change. */
  @Override
  public void changedTogether(List<KeyChange> set) {
    Set<Key> known = recordedKeys();
    for (int i = 0; i < set.size(); i++) {
      if (i < MAX_CHANGES || known.contains(set.get(i).key())) {
        set.get(i).sendTo(this);
      }
    }
    if (set.stream().anyMatch(one -> !one.isRenewal() && isUsed.test(one.key()))) {
      distrustRemovals();
    }
  }

  private synchronized Set<Key> recordedKeys() {
    return changes.stream().map(RecentChange::key).collect(Collectors.toSet());
  }

  private synchronized void distrustRemovals() {
    services.values().forEach(loss -> loss.distrustRemovals(clock.millis()));
  }

  @Override
  public void renewed(Key key, Version version) {
    add(key, version, /* isRenewal= */ true);
  }

  private void add(Key key, Version version, boolean isRenewal) {
    if (!key.name().startsWith(SharedMetadata.KEY_PREFIX) && queue(key, version, isRenewal)) {
      inputs.fire();
    }
  }

  /** Returns whether this node receives the key's product. */
  private synchronized boolean queue(Key key, Version version, boolean isRenewal) {
    if (!subscribed.containsKey(key.product())) {
      return false;
    }
    if (changes.stream()
        .noneMatch(one -> one.key().equals(key) && one.version() == version.number())) {
      services.values().stream().filter(loss -> loss.since() == 0).forEach(InstanceLoss::reset);
    }
    // A key with recorded changes is never skipped, because this version may undo them.
    if (pending.size() >= MAX_CHANGES) {
      pending.removeIf(one -> one.key.equals(key));
    }
    if (pending.size() < MAX_CHANGES || changes.stream().anyMatch(one -> one.key().equals(key))) {
      pending.add(new Notification(key, version, clock.millis(), isRenewal));
    }
    return true;
  }

  /** Reads the history of the keys that have changed since the last call. For one thread only. */
  public void update(LocalStore store) {
    inputs.track();
    for (Notification one : takePending()) {
      try {
        List<Entry> history = store.history(one.key);
        boolean isStaged =
            history.stream().noneMatch(entry -> entry.version().equals(one.version))
                && store.state(one.key).staged().equals(Optional.of(one.version));
        record(one, isStaged, history);
        recorded.fire();
      } catch (StoreException | RejectedException e) {
        forget(one.key); // The store reports its own faults.
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        return;
      }
    }
    expire();
  }

  private synchronized List<Notification> takePending() {
    List<Notification> taken = List.copyOf(pending);
    pending.clear();
    return taken;
  }

  private synchronized void forget(Key key) {
    changes.removeIf(one -> one.key().equals(key));
  }

  private synchronized void record(Notification event, boolean isStaged, List<Entry> history) {
    Key key = event.key;
    long number = event.version.number();
    Optional<RecentChange> known =
        changes.stream().filter(one -> one.key().equals(key) && one.version() == number).findAny();
    changes.removeIf(one -> one.key().equals(key) && one.type() == RecentChange.Type.STAGED);
    List<Long> kept = history.stream().map(one -> one.version().number()).toList();
    changes.replaceAll(one ->
        one.key().equals(key) && !kept.contains(one.previous()) ? one.withoutPrevious() : one);
    Optional<Entry> entry =
        history.stream().filter(one -> one.version().equals(event.version)).findAny();
    List<Entry> older = history.stream().filter(one -> one.version().number() < number).toList();
    List<Long> same = withContent(older, event.version);
    long previous = older.isEmpty() ? RecentChange.NONE : older.get(0).version().number();
    boolean isRecorded = known.filter(one -> one.type() != RecentChange.Type.STAGED).isPresent();
    if ((entry.isEmpty() && !isStaged) || isRecorded || same.contains(previous)) {
      return;
    }
    // Content counts as older if it appeared first, so a bad value that is retried is no rollback.
    boolean isRollback =
        !same.isEmpty()
            && Collections.min(same) < Collections.min(withContent(older, older.get(0).version()));
    if (!isStaged && !same.isEmpty()) {
      forget(key); // Undoing any earlier change of the key could restore a bad value.
    } else if (!isStaged && event.version.deleted()) {
      isRollback =
          changes.removeIf(one -> one.key().equals(key) && one.previous() == RecentChange.NONE);
    }
    if (known.isPresent()
        || (!event.isRenewal && (entry.isEmpty() || isNew(event, entry.get(), older)))) {
      boolean isFromSource = entry.filter(Entry::isFromStore).isPresent();
      RecentChange.Type ordinary =
          isStaged
              ? RecentChange.Type.STAGED
              : isFromSource ? RecentChange.Type.FROM_SOURCE : RecentChange.Type.PUBLISHED;
      if (isStaged && isRollback) {
        return; // Aborting it would restore the bad value.
      }
      changes.add(
          0,
          new RecentChange(
              key,
              number,
              known.map(RecentChange::time).orElse(event.time),
              previous,
              isRollback ? RecentChange.Type.ROLLBACK : ordinary,
              entry.map(one -> ChangeSetId.author(one.authorship())).orElse("")));
    }
  }

  private static List<Long> withContent(List<Entry> entries, Version content) {
    return entries.stream()
        .map(Entry::version)
        .filter(content::hasContentOf)
        .map(Version::number)
        .toList();
  }

  /** Returns whether a version has just been published, as far as this node can tell. */
  @GuardedBy("this")
  private boolean isNew(Notification event, Entry entry, List<Entry> older) {
    long start = subscribed.getOrDefault(event.key.product(), event.time);
    if (!isStoredSince(entry, event.time - NOTIFICATION_MILLIS)) {
      return false;
    } else if (older.isEmpty()) {
      return !event.version.deleted() && event.time - start > INITIAL_SYNC_MILLIS;
    }
    boolean hasCaughtUp = isStoredSince(older.get(0), start) && !older.get(0).isFromFile();
    return hasCaughtUp || event.time - start > CATCH_UP_MILLIS;
  }

  private static boolean isStoredSince(Entry entry, long time) {
    return entry.time().compareTo(Instant.ofEpochSecond(time / 1000).toString()) >= 0;
  }

  private synchronized void expire() {
    long now = clock.millis();
    changes.removeIf(one -> isDue(one.time() + RETENTION_MILLIS + 1 - now));
    changes.subList(Math.min(changes.size(), MAX_CHANGES), changes.size()).clear();
    for (InstanceLoss loss : services.values()) {
      // A loss without a suspect becomes the baseline, so that it does not hide a later one.
      if (pending.isEmpty()
          && (changes.isEmpty() || (loss.since() > 0 && before(loss.since()).isEmpty()))) {
        loss.reset();
      }
    }
    services.values().removeIf(InstanceLoss::isUnused);
  }

  private static boolean isDue(long remainingMillis) {
    return Reactions.isDue(TimeUnit.MILLISECONDS.toNanos(remainingMillis));
  }

  @GuardedBy("this")
  private List<RecentChange> before(long failure) {
    return changes.stream()
        .filter(one -> one.time() <= failure && failure - one.time() <= WINDOW_MILLIS)
        .toList();
  }

  synchronized boolean hasChanges() {
    return !changes.isEmpty();
  }

  /** Returns a note for each local service that has lost instances after a change. */
  public synchronized List<Problem> problems() {
    List<Problem> problems = new ArrayList<>();
    for (Map.Entry<String, InstanceLoss> service : services.entrySet()) {
      long since = service.getValue().since();
      if (since > 0 && isDue(service.getValue().confirmedAt() - clock.millis())) {
        explain(service.getKey(), since, subscribed.keySet()).ifPresent(problems::add);
      }
    }
    return problems;
  }

  public Input problemChanges() {
    return Input.anyOf(inputs, recorded);
  }

  /** Responds to a query. Any instance may be the failing one, so all must have the product. */
  public synchronized byte[] answer(SuspectQuery query) {
    Set<String> common = new HashSet<>(subscribed.keySet());
    for (Node node : catalog.nodes()) {
      if (node.status() == MemberStatus.ALIVE && query.concerns(node)) {
        common.removeIf(
            product -> !isOf(query.service(), product) && !node.products().contains(product));
      }
    }
    List<Problem> found =
        explain(query.service(), query.since(), common).stream()
            .map(one -> one.because(SafeText.shorten(one.reason(), MAX_REASON)))
            .toList();
    return NodeStatus.of("", found, Catalog.EMPTY, KnownNodes.NONE, Map.of(), "", List.of())
        .payload();
  }

  private static boolean isOf(String service, String product) {
    return service.startsWith(product + "/");
  }

  @GuardedBy("this")
  private Optional<Problem> explain(String service, long since, Set<String> products) {
    List<RecentChange> suspects =
        before(since).stream()
            .filter(one -> products.contains(one.key().product()))
            .sorted(Comparator.comparing(one -> !isOf(service, one.key().product())))
            .toList();
    if (suspects.isEmpty()) {
      return Optional.empty();
    }
    RecentChange first = suspects.get(0);
    List<String> others =
        suspects.stream().skip(1).map(one -> one.key() + " version " + one.version()).toList();
    // The texts have no local times, so that the reports of several nodes are merged.
    return Optional.of(
        Problem.note(
                ProblemCode.FAILED_AFTER_CHANGE, service + " failed after a configuration change")
            .because(
                "%s was changed to version %d%s at most 15 minutes earlier%s"
                    .formatted(
                        first.key(),
                        first.version(),
                        first.by().isEmpty() ? "" : " by " + first.by(),
                        others.isEmpty() ? "" : "; other changes: " + Names.of(others)))
            .fix(first.remedy())
            .naming(service)
            .found(since));
  }

  /** Returns the content of the state file, which is constant while there are no changes. */
  public synchronized JsonObject json() {
    if (changes.isEmpty()) {
      return JsonObject.EMPTY;
    }

    return JsonObject.builder()
        .put("changes", Json.toArray(changes, RecentChange::json))
        .put("services", Json.toObject(services, InstanceLoss::json))
        .build();
  }

  /** Adopts the {@link #json} of an earlier process and returns it. A reload adopts nothing. */
  public synchronized JsonValue restore(JsonValue saved) {
    if (catalog.nodes().isEmpty() && changes.isEmpty() && saved.member("changes").isPresent()) {
      changes.addAll(Json.toList(saved.required("changes"), RecentChange::parse));
      services.putAll(Json.toMap(saved.required("services"), InstanceLoss::parse));
    }
    return saved;
  }
}
