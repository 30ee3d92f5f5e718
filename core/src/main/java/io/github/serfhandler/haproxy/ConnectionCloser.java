package io.github.serfhandler.haproxy;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.files.LiveUpdate.DeniedException;
import io.github.serfhandler.files.LiveUpdate.LiveUpdateException;
import io.github.serfhandler.files.LiveUpdate.NoSocketException;
import io.github.serfhandler.files.LiveUpdate.NotRunningException;
import io.github.serfhandler.haproxy.ConnectionPolicy.Target;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.service.OpenConnections;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Counts and ends the connections to the generated servers, in all of HAProxy's processes. {@link
 * ConnectionPolicy} and {@link LostServers} choose the servers. Thread-safe.
 *
 * <p>Each step reads the connections again, so it also verifies the previous step. An old process
 * that does not respond is reported, and does not keep the others from being handled.
 */
final class ConnectionCloser {
  private static final long BUSY_NANOS = Duration.ofSeconds(1).toNanos();
  private static final long IDLE_NANOS = Duration.ofSeconds(3).toNanos();

  /** The arguments of the last {@link #update}, with the names of the generated backends. */
  private record Servers(
      Snapshot snapshot,
      Set<String> backends,
      List<RunningServer> actual,
      GracefulOptions options) {}

  /**
   * The result of a step.
   *
   * @param again the nanoseconds until the next step, or {@link WorkerThread#NEVER}
   * @param done lines for the log
   * @param failures why connections may have been missed
   */
  record Step(long again, List<String> done, List<String> failures) {}

  private interface Action {
    void run() throws LiveUpdateException, InterruptedException;
  }

  /** The connections of one process to one server. */
  private record Connections(RunningServer server, int count, Action end) {}

  final OldProcesses old;
  private final RuntimeSocket socket;
  private final LongSupplier nanoTime;
  private final ConnectionPolicy policy = new ConnectionPolicy();
  private final LostServers lost = new LostServers(LostServers::connect);
  private volatile Servers servers =
      new Servers(Snapshot.of(View.EMPTY), Set.of(), List.of(), GracefulOptions.UNKNOWN);

  /** Runs the steps in the daemon; null if each update must run one itself. */
  volatile @Nullable WorkerThread worker;

  ConnectionCloser(Path path, Duration timeout, LongSupplier nanoTime) {
    this.socket = new RuntimeSocket(path, timeout);
    this.old = new OldProcesses(path, socket);
    this.nanoTime = nanoTime;
  }

  /**
   * Takes the result of an update of HAProxy's servers. Does not block.
   *
   * @param actual HAProxy's servers before the last commands of the update
   * @param options decide whether the connections to lost machines end
   */
  void update(
      Snapshot snapshot,
      List<Backend> desired,
      List<RunningServer> actual,
      GracefulOptions options) {
    policy.update(snapshot, desired, nanoTime.getAsLong());
    Set<String> backends = desired.stream().map(Backend::name).collect(Collectors.toSet());
    servers = new Servers(snapshot, backends, actual, options);
  }

  /** Makes the worker run a step, as it must after each {@link #update}. */
  void wake() {
    Optional.ofNullable(worker).ifPresent(WorkerThread::signal);
  }

  /** Ends the connections that are due. */
  synchronized Step step() throws InterruptedException {
    boolean isContested = policy.probe();
    Servers latest = servers;

    List<String> done = new ArrayList<>();
    List<String> failures = new ArrayList<>();
    long now = nanoTime.getAsLong();
    Predicate<RunningServer> mayBeLost =
        latest.options.setsKeepalive()
            ? LostServers.withoutLiveNode(latest.snapshot)
            : one -> false;
    Predicate<RunningServer> isWatched =
        one ->
            latest.backends.contains(one.backend())
                && !one.isSpare()
                && (policy.timeLeft(one, now).isPresent() || mayBeLost.test(one));
    List<RunningServer> watched = latest.actual.stream().filter(isWatched).toList();

    List<Connections> found = new ArrayList<>();
    if (!watched.isEmpty()) {
      attempt(() -> markSilentServersDown(watched), failures);
      attempt(() -> found.addAll(inCurrentProcess(isWatched)), failures);
    }
    found.addAll(inOldProcesses(isWatched, failures));
    List<RunningServer> connected = found.stream().map(Connections::server).toList();
    List<RunningServer> gone = lost.find(latest.snapshot, connected, latest.options, now);

    boolean mayGetConnections = watched.stream().anyMatch(one -> !one.isMaint());
    long again = old.needsPolling() || mayGetConnections ? IDLE_NANOS : WorkerThread.NEVER;
    for (Connections one : found) {
      long left =
          gone.contains(one.server) ? 0 : policy.timeLeft(one.server, now).orElse(BUSY_NANOS);
      // A server in rotation belongs to a later update, or to a file that HAProxy has just loaded.
      if (left == 0 && (one.server.isOutOfRotation() || one.server.stopped())) {
        attempt(one.end, failures);
        done.add("shutdown sessions server %s: %d open".formatted(one.server.path(), one.count));
      }
      again = Math.min(again, left == 0 ? BUSY_NANOS : left);
    }
    boolean isBusy = (worker != null && lost.probe()) || isContested || !failures.isEmpty();
    long elapsed = Math.min(BUSY_NANOS, nanoTime.getAsLong() - now);
    return new Step(isBusy ? BUSY_NANOS - elapsed : again, done, failures);
  }

  /** HAProxy's own check returns such a server to rotation if it responds again. */
  private void markSilentServersDown(List<RunningServer> watched)
      throws LiveUpdateException, InterruptedException {
    socket.run(
        watched.stream()
            .filter(one -> one.isChecked() && policy.isSilent(one))
            .map(one -> "set server " + one.path() + " health down")
            .toList());
  }

  /** Counts the connections to instances that their node has drained. */
  OpenConnections remaining(List<Instance> drained) throws InterruptedException {
    long now = nanoTime.getAsLong();
    Set<Target> targets = new HashSet<>(drained.stream().map(Target::of).toList());
    // Another file may share this HAProxy.
    targets.removeIf(target -> !servers.backends.contains(target.backend()));
    if (targets.isEmpty()) {
      return OpenConnections.NONE;
    }
    drained.forEach(instance -> policy.startDrain(instance, now));
    Predicate<RunningServer> isDrained = one -> targets.contains(Target.of(one));
    List<String> failures = new ArrayList<>();
    List<Connections> found = new ArrayList<>();
    attempt(() -> found.addAll(inCurrentProcess(isDrained)), failures);
    found.addAll(inOldProcesses(isDrained, failures));
    old.unreachable().ifPresent(failures::add);
    OpenConnections total = OpenConnections.unknown(failures.stream().findFirst().orElse(""));
    for (Connections one : found) {
      Optional<Duration> left = policy.drainLeft(one.server, now).map(Duration::ofNanos);
      total = total.plus(OpenConnections.of(one.count, left));
    }
    wake(); // A timeout may have started.
    return total;
  }

  private List<Connections> inCurrentProcess(Predicate<RunningServer> isWanted)
      throws LiveUpdateException, InterruptedException {
    Map<String, Integer> counts = RuntimeResponses.connections(socket.send("show stat -1 4 -1"));
    List<Connections> found = new ArrayList<>();
    for (RunningServer server : RuntimeResponses.servers(socket.send("show servers state"))) {
      int count = counts.getOrDefault(server.path(), 0);
      if (count > 0 && isWanted.test(server)) {
        List<String> shutdown = List.of("shutdown sessions server " + server.path());
        found.add(new Connections(server, count, () -> socket.run(shutdown)));
      }
    }
    return found;
  }

  private List<Connections> inOldProcesses(Predicate<RunningServer> isWanted, List<String> failures)
      throws InterruptedException {
    List<OldProcess> processes = new ArrayList<>();
    attempt(() -> processes.addAll(old.find(/* mayHold= */ worker != null)), failures);
    List<Connections> found = new ArrayList<>();
    for (OldProcess process : processes) {
      Map<RunningServer, List<String>> sessions = new HashMap<>();
      attempt(() -> sessions.putAll(process.sessions(isWanted)), failures);
      sessions.forEach(
          (server, ids) -> found.add(new Connections(server, ids.size(), () -> process.end(ids))));
    }
    return found;
  }

  private static void attempt(Action action, List<String> failures) throws InterruptedException {
    try {
      action.run();
    } catch (NotRunningException | NoSocketException | DeniedException e) {
      // The file's group reports these errors.
    } catch (LiveUpdateException e) {
      failures.add(String.valueOf(e.getMessage()));
    }
  }
}
