package io.github.serfhandler.cluster.status;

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
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Loop;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Tracked;
import io.github.serfhandler.schedule.WorkerThread;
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
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Names the configuration change that preceded the failure of a service on this node. Thread-safe:
 * a {@link Loop} owns the state, reads the history of the keys, and publishes a {@link Known}
 * value.
 *
 * <p>A change is a suspect if this node began to use it at most 15 minutes before the failure
 * began, and it has not been undone. For example, {@code shop/db} changes at 12:00, and {@code
 * shop/web} fails at 12:10. The node reports that change until the service recovers, the key has
 * its earlier content again, or a day has passed. Of several suspects, those in the service's own
 * product come first, then those that a file, rule or program uses, and then the newest. The report
 * is a note, because a sequence proves no cause.
 *
 * <p>The node notices failing checks and vanished instances itself ({@link InstanceLoss}). Only a
 * load balancer sees failing requests, and it may not have the configuration, so the node that
 * collects the status passes them on in a {@link SuspectQuery}.
 */
public final class SuspectChanges implements KeyChange.Listener, SnapshotListener, AutoCloseable {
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
  private static final int MAX_REASON = 150;

  private static final String UNUSED = ", but no file or rule on the service's node uses it";

  /** The minimum time between two reads of the history, which combines a burst of changes. */
  private static final long READ_SPACING_NANOS = Duration.ofSeconds(1).toNanos();

  private record Notification(Key key, Version version, long time, boolean isRenewal) {}

  /** See {@link InstanceLoss}. */
  private record Loss(String service, long since, long confirmedAt) {}

  /**
   * The state that other threads read.
   *
   * @param changes the changes, newest first
   * @param products the products that this node receives
   * @param used the changed keys to which a file, a rule or a program on this node reacts
   */
  private record Known(
      List<RecentChange> changes, List<Loss> losses, Set<String> products, Set<Key> used) {}

  private final Scheduler scheduler;
  private final InstantSource clock;
  private final Loop loop;
  private final Tracked<Known> known =
      new Tracked<>(new Known(List.of(), List.of(), Set.of(), Set.of()));
  private final Tracked<JsonObject> json = new Tracked<>(JsonObject.EMPTY);
  private volatile Catalog catalog = Catalog.EMPTY;
  private volatile Predicate<Key> isUsed = key -> false;

  // Confined to the thread that builds the snapshots.
  private Set<String> observedProducts = Set.of();
  private @Nullable Map<String, List<InstanceState>> observedStates;

  // Confined to the loop.
  private final Deque<Notification> pending = new ArrayDeque<>();
  private final List<RecentChange> changes = new ArrayList<>();
  private final Map<String, InstanceLoss> services = new TreeMap<>();

  /** When this daemon began to receive each product. */
  private final Map<String, Long> subscribed = new HashMap<>();

  private @Nullable LocalStore store;
  private long nextRead;

  SuspectChanges(Scheduler scheduler, System.Logger log) {
    this.scheduler = scheduler;
    this.clock = scheduler.clock();
    this.loop = scheduler.loop(Activity.SUSPECTS, log);
    this.nextRead = scheduler.nanoTime();
  }

  /**
   * Applies new settings, which may retire services. The first call starts the loop.
   *
   * @param usedKeys tests whether a file, a rule or a program on this node reacts to a key
   */
  public void configure(LocalStore next, Predicate<Key> usedKeys) {
    isUsed = usedKeys;
    loop.post(() -> {
      store = next;
      services.values().forEach(InstanceLoss::trustRemovals);
    });
    loop.start(this::step);
  }

  /** Notes that an instance of a service such as {@code shop/web} is removed for a failure. */
  public void failed(String service) {
    long now = clock.millis();
    loop.post(
        () -> services.computeIfAbsent(service, any -> new InstanceLoss()).distrustRemovals(now));
  }

  /** Follows the subscription and the local instances. Does not block. */
  @Override
  public void read(Snapshot snapshot) {
    long now = clock.millis();
    boolean hasJoined = catalog.nodes().size() <= 1 && snapshot.catalog().nodes().size() > 1;
    catalog = snapshot.catalog();
    Set<String> products = Set.copyOf(snapshot.subscription().products());
    if (hasJoined || !products.equals(observedProducts)) {
      observedProducts = products;
      loop.post(() -> {
        subscribed.keySet().retainAll(hasJoined ? Set.of() : products);
        products.forEach(product -> subscribed.putIfAbsent(product, now));
      });
    }
    Node self = snapshot.node(snapshot.self()).orElse(null);
    if (self == null || self.status() != MemberStatus.ALIVE) {
      return;
    }
    Map<String, List<InstanceState>> states = new HashMap<>();
    for (ServiceRegistration one : self.services()) {
      states.computeIfAbsent(one.path(), any -> new ArrayList<>()).addAll(states(self, one));
    }
    if (!states.equals(observedStates)) {
      observedStates = states;
      loop.post(() -> observe(states, now));
    }
  }

  private void observe(Map<String, List<InstanceState>> states, long now) {
    states.keySet().forEach(name -> services.computeIfAbsent(name, any -> new InstanceLoss()));
    services.forEach((name, loss) -> loss.observe(states.getOrDefault(name, List.of()), now));
  }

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
    post(List.of(new Notification(key, version, clock.millis(), /* isRenewal= */ false)));
  }

  @Override
  public void renewed(Key key, Version version) {
    post(List.of(new Notification(key, version, clock.millis(), /* isRenewal= */ true)));
  }

  @Override
  public void changedTogether(List<KeyChange> set) {
    long now = clock.millis();
    post(
        set.stream()
            .map(one -> new Notification(one.key(), one.version(), now, one.isRenewal()))
            .toList());
  }

  private void post(List<Notification> set) {
    long now = clock.millis();
    boolean mayRestart = set.stream().anyMatch(one -> !one.isRenewal && isUsed.test(one.key));
    loop.post(() -> {
      // There is no room for further keys, unless they may undo a recorded change.
      Set<Key> recorded = changes.stream().map(RecentChange::key).collect(Collectors.toSet());
      for (int i = 0; i < set.size(); i++) {
        if (i < MAX_CHANGES || recorded.contains(set.get(i).key)) {
          queue(set.get(i));
        }
      }
      if (mayRestart) {
        services.values().forEach(loss -> loss.distrustRemovals(now));
      }
    });
  }

  private void queue(Notification event) {
    Key key = event.key;
    if (key.name().startsWith(SharedMetadata.KEY_PREFIX)
        || !subscribed.containsKey(key.product())) {
      return;
    }
    if (changes.stream()
        .noneMatch(one -> one.key().equals(key) && one.version() == event.version.number())) {
      services.values().stream().filter(loss -> loss.since() == 0).forEach(InstanceLoss::reset);
    }
    // A key with recorded changes is never skipped, because this version may undo them.
    if (pending.size() >= MAX_CHANGES) {
      pending.removeIf(one -> one.key.equals(key));
    }
    if (pending.size() < MAX_CHANGES || changes.stream().anyMatch(one -> one.key().equals(key))) {
      pending.add(event);
    }
  }

  private long step() throws InterruptedException {
    if (!pending.isEmpty() && scheduler.nanoTime() - nextRead >= 0) {
      nextRead = scheduler.nanoTime() + READ_SPACING_NANOS;
      readHistory();
    }
    expire();
    publish();
    if (!pending.isEmpty()) {
      return Math.max(0, nextRead - scheduler.nanoTime());
    }
    return changes.stream()
        .mapToLong(one -> TimeUnit.MILLISECONDS.toNanos(retention(one)))
        .min()
        .orElse(WorkerThread.NEVER);
  }

  private void readHistory() throws InterruptedException {
    LocalStore current = Objects.requireNonNull(store);
    for (Notification one = pending.poll(); one != null; one = pending.poll()) {
      Version version = one.version;
      try {
        List<Entry> history = current.history(one.key);
        boolean isStaged =
            history.stream().noneMatch(entry -> entry.version().equals(version))
                && current.state(one.key).staged().equals(Optional.of(version));
        record(one, isStaged, history);
      } catch (StoreException | RejectedException e) {
        forget(one.key); // The store reports its own faults.
      }
    }
  }

  private void forget(Key key) {
    changes.removeIf(one -> one.key().equals(key));
  }

  private void record(Notification event, boolean isStaged, List<Entry> history) {
    Key key = event.key;
    long number = event.version.number();
    Optional<RecentChange> earlier =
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
    boolean isRecorded = earlier.filter(one -> one.type() != RecentChange.Type.STAGED).isPresent();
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
    if (earlier.isPresent()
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
              earlier.map(RecentChange::time).orElse(event.time),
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

  private void expire() {
    changes.removeIf(one -> retention(one) <= 0);
    changes.subList(Math.min(changes.size(), MAX_CHANGES), changes.size()).clear();
    for (InstanceLoss loss : services.values()) {
      // A loss without a suspect becomes the baseline, so that it does not hide a later one.
      if (pending.isEmpty()
          && (changes.isEmpty() || (loss.since() > 0 && before(changes, loss.since()).isEmpty()))) {
        loss.reset();
      }
    }
    services.values().removeIf(InstanceLoss::isUnused);
  }

  /** Returns the milliseconds until a change is forgotten. */
  private long retention(RecentChange change) {
    return change.time() + RETENTION_MILLIS + 1 - clock.millis();
  }

  private void publish() {
    List<Loss> losses = new ArrayList<>();
    services.forEach((name, loss) -> {
      if (loss.since() > 0) {
        losses.add(new Loss(name, loss.since(), loss.confirmedAt()));
      }
    });
    Set<Key> used =
        changes.stream().map(RecentChange::key).filter(isUsed).collect(Collectors.toSet());
    known.set(new Known(List.copyOf(changes), losses, Set.copyOf(subscribed.keySet()), used));
    json.set(
        changes.isEmpty()
            ? JsonObject.EMPTY
            : JsonObject.builder()
                .put("changes", Json.toArray(changes, RecentChange::json))
                .put("services", Json.toObject(services, InstanceLoss::json))
                .build());
  }

  private static List<RecentChange> before(List<RecentChange> changes, long failure) {
    return changes.stream()
        .filter(one -> one.time() <= failure && failure - one.time() <= WINDOW_MILLIS)
        .toList();
  }

  boolean hasChanges() {
    return !known.get().changes.isEmpty();
  }

  /** Returns a note for each local service that has lost instances after a change. */
  public List<Problem> problems() {
    List<Problem> problems = new ArrayList<>();
    Known now = known.get();
    for (Loss loss : now.losses) {
      if (Reactions.isDue(TimeUnit.MILLISECONDS.toNanos(loss.confirmedAt - clock.millis()))) {
        explain(loss.service, loss.since, now, now.products).ifPresent(problems::add);
      }
    }
    return problems;
  }

  public Input problemChanges() {
    return known;
  }

  /** Responds to a query. Any instance may be the failing one, so all must have the product. */
  public byte[] answer(SuspectQuery query) {
    Known now = known.get();
    Set<String> common = new HashSet<>(now.products);
    for (Node node : catalog.nodes()) {
      if (node.status() == MemberStatus.ALIVE && query.concerns(node)) {
        common.removeIf(
            product -> !isOf(query.service(), product) && !node.products().contains(product));
      }
    }
    List<Problem> found =
        explain(query.service(), query.since(), now, common).stream()
            .map(one -> one.because(SafeText.shorten(one.reason(), MAX_REASON)))
            .toList();
    return NodeStatus.of("", found, Catalog.EMPTY, KnownNodes.NONE, Map.of(), "", List.of())
        .payload();
  }

  private static boolean isOf(String service, String product) {
    return service.startsWith(product + "/");
  }

  private static Optional<Problem> explain(
      String service, long since, Known now, Set<String> products) {
    List<RecentChange> suspects =
        before(now.changes, since).stream()
            .filter(one -> products.contains(one.key().product()))
            .sorted(
                Comparator.comparing((RecentChange one) -> !isOf(service, one.key().product()))
                    .thenComparing(one -> !now.used.contains(one.key())))
            .toList();
    if (suspects.isEmpty()) {
      return Optional.empty();
    }
    RecentChange first = suspects.get(0);
    boolean isUsed = now.used.contains(first.key());
    List<String> others =
        suspects.stream().skip(1).map(one -> one.key() + " version " + one.version()).toList();
    // The texts have no local times, so that the reports of several nodes are merged.
    return Optional.of(
        Problem.note(
                ProblemCode.FAILED_AFTER_CHANGE, service + " failed after a configuration change")
            .because(
                "%s was changed to version %d%s at most 15 minutes earlier%s%s"
                    .formatted(
                        first.key(),
                        first.version(),
                        first.by().isEmpty() ? "" : " by " + first.by(),
                        isUsed ? "" : UNUSED,
                        others.isEmpty() ? "" : "; other changes: " + Names.of(others)))
            .fix((isUsed ? "" : "if the application reads it, ") + first.remedy())
            .naming(service)
            .found(since));
  }

  /** Returns the content of the state file, which is constant while there are no changes. */
  public JsonObject json() {
    return json.get();
  }

  /** Waits until {@link #json} includes all changes so far. */
  public void flush() {
    try {
      loop.call(() -> {
        nextRead = scheduler.nanoTime();
        return step();
      });
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /**
   * Adopts the {@link #json} of an earlier process and returns it. After the first {@link
   * #configure}, as in a reload, it adopts nothing.
   */
  public JsonValue restore(JsonValue saved) {
    if (!loop.isStarted() && saved.member("changes").isPresent()) {
      changes.addAll(Json.toList(saved.required("changes"), RecentChange::parse));
      services.putAll(Json.toMap(saved.required("services"), InstanceLoss::parse));
      publish();
    }
    return saved;
  }

  @Override
  public void close() {
    loop.close();
  }
}
