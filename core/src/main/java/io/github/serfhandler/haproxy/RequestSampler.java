package io.github.serfhandler.haproxy;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.files.LiveUpdate.LiveUpdateException;
import io.github.serfhandler.files.LiveUpdate.NoSocketException;
import io.github.serfhandler.files.LiveUpdate.NotRunningException;
import io.github.serfhandler.haproxy.HaproxySettings.Mode;
import io.github.serfhandler.haproxy.ServerStatistics.Counter;
import io.github.serfhandler.haproxy.traffic.Affinity;
import io.github.serfhandler.haproxy.traffic.Sample;
import io.github.serfhandler.haproxy.traffic.ServiceTraffic;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.render.ServiceName;
import io.github.serfhandler.util.Names;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Reads HAProxy's request counters, and passes their changes to a {@link ServiceTraffic} for each
 * backend. Thread-safe, but only one thread may call {@link #poll}.
 *
 * <p>A poll first reads one line per backend, and then the servers of the backends that are in use.
 * If those are too many for one poll, backends with errors or a growing number of open requests are
 * read every time, and the others in round-robin order. Hundreds of healthy backends therefore do
 * not delay an ejection.
 *
 * <p>The counters also verify each ejection. If an ejected server still gets requests, its backend
 * has sticky clients, so {@link UpdatePlan} marks the server down. If the requests continue, that
 * is reported until the instance is no longer an outlier, or has had none for 15 s.
 */
final class RequestSampler {
  private static final Duration INTERVAL = Duration.ofSeconds(1);
  private static final Duration IDLE_INTERVAL = Duration.ofSeconds(3);
  private static final Duration TRIAL_INTERVAL = Duration.ofMillis(200);
  private static final long IDLE_NANOS = Duration.ofMinutes(1).toNanos();
  private static final long LEAK_NANOS = Duration.ofSeconds(15).toNanos();

  /** Bounds CPU time and memory: beyond this rate, polls become less frequent. */
  private static final int MAX_LINES_PER_SECOND = 2000;

  /** The lines of each poll that are reserved for backends without signs of a failure. */
  private static final int MIN_ROUTINE_LINES = MAX_LINES_PER_SECOND / 2;

  /** How long a backend is read in every poll after an error. */
  private static final long URGENT_NANOS = Duration.ofSeconds(10).toNanos();

  /** Keeps a line of commands within HAProxy's buffer. */
  private static final int BACKENDS_PER_COMMAND = 100;

  /**
   * The result of a poll. Immutable.
   *
   * @param needsUpdate whether HAProxy's weights may differ from the ejections
   * @param suspects the instances whose errors or silence justify an early health check
   */
  record Result(boolean needsUpdate, List<Instance> suspects, Duration again) {}

  /**
   * The last request to an ejected instance.
   *
   * @param isConfirmed whether it arrived after the attempt to move sticky clients
   */
  private record Leak(long time, boolean isConfirmed) {}

  private static final class Watched {
    final ServiceName service;
    final SlowStart slowStart = new SlowStart();
    volatile ServiceTraffic traffic;
    volatile boolean hasCookie;
    volatile ProtocolMismatch mismatch = new ProtocolMismatch();

    /** When the servers were last read; null before the first time. */
    volatile @Nullable Long sampledAt;

    /** The outliers that have received requests during their ejection. */
    final Map<Instance, Leak> leaks = new ConcurrentHashMap<>();

    volatile List<Backend.Server> desired = List.of();

    // Confined to the thread that polls.
    @Nullable ServerStatistics backend;
    Map<String, RequestCounter> servers = Map.of();
    UnservedCounter unserved = new UnservedCounter();

    /** Whether the requests of a server without a counter are known to be recent. */
    boolean startsAtZero;

    /** Whether the backend's counters have changed since its servers were read. */
    boolean hasNewCounts;

    /** See {@link Sample#skipped}. */
    int skipped;

    /**
     * Whether one of the {@link #servers} {@linkplain RequestCounter#needsReading needs a reading}.
     */
    boolean hasPendingOutcomes;

    boolean hasMoreOpen;
    @Nullable Long errorAt;

    Watched(ServiceName service, Affinity affinity) {
      this.service = service;
      this.traffic = new ServiceTraffic(service.toString(), affinity);
    }

    /** Records the backend's own line, which is null if HAProxy does not have the backend. */
    void observe(@Nullable ServerStatistics total, long now) {
      boolean isUnused = total != null && total.count(Counter.ATTEMPTS) == 0;
      startsAtZero |= isUnused;
      hasNewCounts =
          total != null
              && (hasNewCounts || ((!isUnused || total.open() > 0) && !total.equals(backend)));
      hasMoreOpen = total != null && backend != null && total.open() > backend.open();
      if (total != null && backend != null && total.errorEvents() > backend.errorEvents()) {
        errorAt = now;
      }
      backend = total;
    }

    /** Returns whether a verdict or the outcome of a request depends on the next reading. */
    boolean needsReading() {
      return sampledAt != null && (traffic.hasVerdict() || !leaks.isEmpty() || hasPendingOutcomes);
    }

    /** Returns whether requests have begun, have ended, or wait for a response. */
    boolean isInUse() {
      long open = backend == null ? 0 : backend.open();
      return hasNewCounts
          || (open > 0
              && open != servers.values().stream().mapToLong(RequestCounter::established).sum());
    }

    boolean mayBeFailing(long now) {
      return hasMoreOpen || (errorAt != null && now - errorAt < URGENT_NANOS);
    }

    long age(long now) {
      Long time = sampledAt;
      return time == null ? Long.MAX_VALUE : now - time;
    }

    /** Returns the instances that would get requests without any ejection, by endpoint. */
    Map<String, Instance> wanted() {
      return desired.stream()
          .filter(one -> one.weight() > 0)
          .collect(Collectors.toMap(Backend.Server::endpoint, Backend.Server::instance));
    }
  }

  private final HaproxySettings settings;
  private final RuntimeSocket socket;
  private final LongSupplier nanoTime;
  private volatile Map<String, Watched> backends = Map.of();
  private long activeAt;

  /** The HAProxy process of the last poll; empty before the first. */
  private String process = "";

  RequestSampler(HaproxySettings settings, RuntimeSocket socket, LongSupplier nanoTime) {
    this.settings = settings;
    this.socket = socket;
    this.nanoTime = nanoTime;
    this.activeAt = nanoTime.getAsLong();
  }

  List<ServiceTraffic> traffic() {
    return backends.values().stream().map(watched -> watched.traffic).toList();
  }

  /** Omits the services that have never had a request, and so have no verdict. */
  List<ServiceTraffic> sampledTraffic() {
    return sampled().map(watched -> watched.traffic).toList();
  }

  private Stream<Watched> sampled() {
    return backends.values().stream().filter(watched -> watched.sampledAt != null);
  }

  /** Returns the outliers, the failing services and the ejections that have no effect. */
  List<Problem> problems() {
    List<Problem> problems = new ArrayList<>();
    for (Watched watched : sampled().toList()) {
      problems.addAll(failedRequests(watched));
      if (watched.leaks.isEmpty()) {
        continue;
      }
      List<String> nodes =
          watched.leaks.entrySet().stream()
              .filter(leak -> leak.getValue().isConfirmed())
              .map(leak -> leak.getKey().node())
              .distinct()
              .sorted()
              .toList();
      if (!nodes.isEmpty()) {
        problems.add(
            Problem.warning(
                    ProblemCode.EJECTION_INEFFECTIVE,
                    "%s on %s still gets requests although it is ejected"
                        .formatted(watched.service, Names.of(nodes)))
                .because("HAProxy keeps sticky clients there")
                .fix(
                    "remove option persist, on-marked-down, agent-check and track from HAProxy's"
                        + " defaults, and name their file in head or check")
                .naming(watched.service.toString()));
      }
    }
    return problems;
  }

  /** The application's log does not help if HAProxy uses the wrong protocol. */
  private List<Problem> failedRequests(Watched watched) {
    List<Problem> problems = new ArrayList<>(watched.traffic.problems());
    Optional<Problem> mismatch = watched.mismatch.problem(watched.service, nanoTime.getAsLong());
    boolean isOver = watched.traffic.hasRecovered() && problems.stream().allMatch(Problem::isNote);
    if (mismatch.isPresent() && !isOver) {
      problems.replaceAll(one -> one.fix(mismatch.get().remedy()));
      problems.add(0, mismatch.get());
    }
    return problems;
  }

  /** Returns whether a backend has clients that the weight 0 does not move. */
  boolean hasStickyClients(String backend) {
    Watched watched = backends.get(backend);
    return watched != null && (watched.hasCookie || !watched.leaks.isEmpty());
  }

  /**
   * Sets the backends to watch, and returns them with the weight 0 for each ejected server, and
   * with a lower weight for each cold one.
   *
   * @param isMassLoss whether the mass-loss guard is active, which restores running instances
   */
  List<Backend> withWeights(List<Backend> desired, boolean isMassLoss) {
    long now = nanoTime.getAsLong();
    Map<String, Watched> next = new LinkedHashMap<>();
    List<Backend> result = new ArrayList<>(desired.size());
    for (Backend backend : desired) {
      Watched watched = backends.get(backend.name());
      if (watched == null) {
        watched =
            new Watched(
                backend.service(),
                settings.balance(backend.service()).affinity(/* hasCookie= */ false));
      }
      watched.desired = backend.servers();
      // This runs on the path of a failover. Without a verdict, the next poll is early enough.
      if (watched.traffic.hasVerdict()) {
        watched.traffic.retain(new HashSet<>(watched.wanted().values()));
      }
      next.put(backend.name(), watched);
      watched.slowStart.observe(backend.servers(), backends.isEmpty() || isMassLoss, now);
      result.add(watched.slowStart.apply(backend.withoutWeight(watched.traffic.ejected())));
      watched.traffic.setWarming(watched.slowStart.throttled());
    }
    backends = next;
    return result;
  }

  /** Calls {@link SlowStart#advance} for each backend, and returns whether any needs an update. */
  boolean advanceSlowStarts(boolean isWanted) {
    long now = nanoTime.getAsLong();
    boolean needsUpdate = false;
    for (Watched watched : backends.values()) {
      needsUpdate |= watched.slowStart.advance(isWanted, now);
    }
    return needsUpdate;
  }

  /** Takes over the counts and verdicts of a sampler that has stopped. */
  void resume(RequestSampler earlier) {
    backends = earlier.backends;
    process = earlier.process;
  }

  Result poll(boolean isEjecting) throws LiveUpdateException, InterruptedException {
    long begin = nanoTime.getAsLong();
    List<ServerStatistics> totals = totals();
    Map<String, Watched> active = active(totals);
    Map<String, List<ServerStatistics>> servers =
        servers(totals.stream().filter(total -> active.containsKey(total.backend())).toList());
    long now = nanoTime.getAsLong();
    activeAt = active.isEmpty() ? activeAt : now;
    Duration again = now - activeAt > IDLE_NANOS ? IDLE_INTERVAL : INTERVAL;
    List<Instance> suspects = new ArrayList<>();
    boolean needsUpdate = false;
    long lines = totals.size();
    for (Map.Entry<String, Watched> entry : active.entrySet()) {
      Watched watched = entry.getValue();
      watched.sampledAt = now;
      watched.hasNewCounts = false;
      List<ServerStatistics> rows = servers.getOrDefault(entry.getKey(), List.of());
      long unserved = 0;
      if (watched.backend != null) {
        watched.mismatch.observe(watched.backend, socket, now);
        unserved = watched.unserved.next(watched.backend, rows, watched.startsAtZero);
      }
      Map<String, Instance> wanted = watched.wanted();
      Set<Instance> before = watched.traffic.ejected();
      needsUpdate |= !before.isEmpty() && findLeaks(watched, wanted, rows, now);
      suspects.addAll(
          watched.traffic.record(samples(watched, wanted, rows), unserved, isEjecting, now));
      Set<Instance> ejected = watched.traffic.ejected();
      needsUpdate |= !ejected.equals(before) || hasWrongWeight(ejected, wanted, rows);
      forgetLeaks(watched, now);
      again = watched.traffic.isTrialStarting(now) ? TRIAL_INTERVAL : again;
      lines += rows.size();
    }
    Duration affordable = Duration.ofSeconds(lines).dividedBy(MAX_LINES_PER_SECOND);
    long period = Math.max(again.toNanos(), affordable.toNanos());
    // The shortest window needs a sample in each second, so the period includes the poll itself.
    long elapsed = Math.min(period / 2, nanoTime.getAsLong() - begin);
    return new Result(needsUpdate, suspects, Duration.ofNanos(period - elapsed));
  }

  private List<ServerStatistics> totals() throws LiveUpdateException, InterruptedException {
    try {
      return read("show stat -1 2 -1");
    } catch (NotRunningException | NoSocketException e) {
      return List.of(); // Without backends, the verdicts expire.
    }
  }

  /** Reads statistics, and notices a reload, after which counters may exceed their old values. */
  private List<ServerStatistics> read(String commands)
      throws LiveUpdateException, InterruptedException {
    String response = socket.send("show info;" + commands);
    String current = RuntimeResponses.process(response);
    if (!current.isEmpty() && !current.equals(process)) {
      for (Watched watched : backends.values()) {
        watched.backend = null;
        watched.mismatch = new ProtocolMismatch();
        watched.servers = Map.of();
        watched.hasPendingOutcomes = false;
        watched.unserved = new UnservedCounter();
        watched.startsAtZero = !process.isEmpty();
      }
      process = current;
    }
    return ServerStatistics.parse(response);
  }

  /** Returns the backends whose servers this poll reads. */
  private Map<String, Watched> active(List<ServerStatistics> totals) {
    Map<String, ServerStatistics> byName = new HashMap<>();
    totals.forEach(total -> byName.put(total.backend(), total));
    Map<String, Watched> active = new HashMap<>();
    List<Watched> routine = new ArrayList<>();
    long now = nanoTime.getAsLong();
    backends.forEach((name, watched) -> {
      ServerStatistics total = byName.get(name);
      watched.hasCookie = total == null ? watched.hasCookie : total.hasCookie();
      Affinity affinity = settings.balance(watched.service).affinity(watched.hasCookie);
      if (watched.traffic.affinity() != affinity) {
        watched.traffic = new ServiceTraffic(watched.service.toString(), affinity);
      }
      watched.observe(total, now);
      boolean isInUse = watched.isInUse();
      if (watched.needsReading() || (isInUse && watched.mayBeFailing(now))) {
        active.put(name, watched);
      } else if (isInUse) {
        routine.add(watched);
      }
    });
    int used = totals.size() + active.values().stream().mapToInt(this::lines).sum();
    int left = Math.max(MIN_ROUTINE_LINES, MAX_LINES_PER_SECOND - used);
    routine.sort(Comparator.comparingLong(watched -> -watched.age(now)));
    for (Watched watched : routine) {
      if (left > 0) {
        active.put(watched.service.joined(), watched);
        left -= lines(watched);
      } else {
        watched.skipped++;
      }
    }
    return active;
  }

  private int lines(Watched watched) {
    return watched.servers.isEmpty()
        ? watched.desired.size() + settings.slots()
        : watched.servers.size();
  }

  private Map<String, List<ServerStatistics>> servers(List<ServerStatistics> wanted)
      throws LiveUpdateException, InterruptedException {
    List<ServerStatistics> rows = new ArrayList<>();
    for (int i = 0; i < wanted.size(); i += BACKENDS_PER_COMMAND) {
      String commands =
          wanted.subList(i, Math.min(wanted.size(), i + BACKENDS_PER_COMMAND)).stream()
              // The ID is used because a frontend may have the same name.
              .map(backend -> "show stat " + backend.backendId() + " 4 -1")
              .collect(Collectors.joining(";"));
      rows.addAll(read(commands));
    }
    return rows.stream().collect(Collectors.groupingBy(ServerStatistics::backend));
  }

  private Map<Instance, Sample> samples(
      Watched watched, Map<String, Instance> wanted, List<ServerStatistics> rows) {
    Map<Instance, Sample> samples = new LinkedHashMap<>();
    Map<String, RequestCounter> next = new HashMap<>();
    watched.hasPendingOutcomes = false;
    for (ServerStatistics row : rows) {
      RequestCounter counter = watched.servers.get(row.name());
      ServerStatistics last = counter == null ? null : counter.last();
      Instance instance = row.isUsable() ? wanted.get(row.endpoint()) : null;
      boolean isKnown =
          last == null ? watched.startsAtZero : instance == null || row.continues(last);
      if (counter == null || counter.isResetIn(row)) {
        counter = newCounter(watched);
      } else if (!isKnown) {
        // The requests may belong to the previous instance in this slot.
        watched.traffic.addDeparted(counter.next(row).ended());
        counter = newCounter(watched);
      }
      next.put(row.name(), counter);
      Sample sample = isKnown ? counter.next(row) : counter.skip(row);
      watched.hasPendingOutcomes |= counter.needsReading();
      if (instance == null) {
        watched.traffic.addDeparted(sample.ended());
      } else {
        samples.put(instance, sample.withSkipped(watched.skipped));
      }
    }
    watched.servers = next;
    watched.skipped = 0;
    watched.startsAtZero = false;
    return samples;
  }

  private RequestCounter newCounter(Watched watched) {
    Mode mode = settings.mode(watched.service, Backend.isH2c(watched.desired));
    return new RequestCounter(mode == Mode.GRPC);
  }

  /**
   * Records the servers that got requests although they were ejected at this reading and the
   * previous one. Returns whether one of them is not marked down.
   */
  private static boolean findLeaks(
      Watched watched, Map<String, Instance> wanted, List<ServerStatistics> rows, long now) {
    Set<Instance> ejected = watched.traffic.ejected();
    boolean needsUpdate = false;
    for (ServerStatistics row : rows) {
      Instance instance = wanted.get(row.endpoint());
      RequestCounter counter = watched.servers.get(row.name());
      if (instance == null || counter == null || !ejected.contains(instance)) {
        continue;
      }
      ServerStatistics last = counter.last();
      if (last != null
          && last.weight() == 0
          && row.weight() == 0
          && last.isMarkedDown() == row.isMarkedDown()
          && counter.started(row) > 0) {
        watched.leaks.put(instance, new Leak(now, watched.leaks.containsKey(instance)));
        needsUpdate |= !row.isMarkedDown();
      }
    }
    return needsUpdate;
  }

  /** An unconfirmed leak does not expire, because its server must stay marked down. */
  private static void forgetLeaks(Watched watched, long now) {
    if (!watched.leaks.isEmpty()) {
      watched.leaks.keySet().retainAll(watched.traffic.impaired(now));
      watched.leaks.replaceAll((instance, leak) ->
          new Leak(leak.time(), leak.isConfirmed() && now - leak.time() < LEAK_NANOS));
    }
  }

  /** A reload restores the weights in the file, and an update may have failed. */
  private static boolean hasWrongWeight(
      Set<Instance> ejected, Map<String, Instance> wanted, List<ServerStatistics> rows) {
    for (ServerStatistics row : rows) {
      Instance instance = wanted.get(row.endpoint());
      if (instance != null && row.isUsable() && ejected.contains(instance) != (row.weight() == 0)) {
        return true;
      }
    }
    return false;
  }
}
