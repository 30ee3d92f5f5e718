package io.github.serfhandler.haproxy;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.files.LiveUpdate.DeniedException;
import io.github.serfhandler.files.LiveUpdate.LiveUpdateException;
import io.github.serfhandler.files.LiveUpdate.NoSocketException;
import io.github.serfhandler.files.LiveUpdate.NotRunningException;
import io.github.serfhandler.util.ProcessArguments;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Finds HAProxy's {@link OldProcess}es, which no longer listen at the runtime socket. Thread-safe.
 *
 * <p>HAProxy's master socket ({@code -S}) reaches all of them. If there is none that this user may
 * open, the daemon instead keeps a {@link RuntimeSession} with each process from before its reload
 * until its last client has gone. Those sessions do not survive a restart of the daemon, after
 * which the old processes are {@link #unreachable}.
 *
 * <p>Since HAProxy 3.1, only the command line reveals the master socket. Earlier versions also name
 * it in a variable, which is available even if HAProxy's processes are not visible.
 */
final class OldProcesses {
  private static final Pattern MASTER = Pattern.compile("unix@(/[^;\\s]+)");
  private static final Pattern WORKER = Pattern.compile("(?m)^(\\d+) +worker ");

  /** Shorter than a Serf query, whose response may wait for it. */
  private static final Duration TIMEOUT = Duration.ofSeconds(1);

  private final Path path;
  private final RuntimeSocket socket;

  @GuardedBy("this")
  private final Map<String, OldProcess> byPid = new HashMap<>();

  /** The processes with which the daemon has or had a session. It ends one only without clients. */
  @GuardedBy("this")
  private final Set<String> contacted = new HashSet<>();

  private final List<OldProcess> held = new CopyOnWriteArrayList<>();

  /** The session with the current process; null if the master socket makes it needless. */
  private volatile @Nullable RuntimeSession current;

  @GuardedBy("this")
  private List<String> unreachable = List.of();

  private volatile boolean isInvisible;

  OldProcesses(Path path, RuntimeSocket socket) {
    this.path = path;
    this.socket = socket;
  }

  /** Returns whether {@link #find} must be called regularly, for sessions or old processes. */
  synchronized boolean needsPolling() {
    return current != null || !held.isEmpty() || !byPid.isEmpty();
  }

  /** Returns whether a restart of the daemon would lose an old process, or may have lost one. */
  boolean dependsOnSessions() {
    return !held.isEmpty() || (current != null && isInvisible);
  }

  /** Returns why connections can neither be counted nor ended, as of the last {@link #find}. */
  synchronized Optional<String> unreachable() {
    return unreachable.stream()
        .map("the old HAProxy process %s cannot be reached without a master socket"::formatted)
        .findFirst();
  }

  /**
   * Returns the old processes.
   *
   * @param mayHold whether the caller keeps running, and will call {@link #close}
   */
  synchronized List<OldProcess> find(boolean mayHold)
      throws LiveUpdateException, InterruptedException {
    checkSessions();
    unreachable = List.of();
    String info = socket.send("show info;show env HAPROXY_MASTER_CLI");
    HaproxyArguments arguments = argumentsOf(pid(info));
    List<Path> masters = new ArrayList<>(arguments.masterSockets());
    MASTER.matcher(info).results().forEach(one -> masters.add(Path.of(one.group(1))));
    for (Path master : masters) {
      if (findAt(new RuntimeSocket(master, TIMEOUT), pid(info))) {
        close();
        return List.copyOf(byPid.values());
      }
    }
    byPid.clear();
    isInvisible = arguments.words().isEmpty();
    contacted.removeIf(pid -> !isRunning(pid));
    List<String> others = new ArrayList<>(arguments.predecessors());
    others.removeAll(contacted);
    unreachable = others.stream().filter(OldProcesses::isRunning).toList();
    if (current == null && mayHold) {
      current = new RuntimeSession(path, TIMEOUT);
    }
    return List.copyOf(held);
  }

  private static String pid(String info) {
    return RuntimeResponses.process(info).replaceAll("\\D", "");
  }

  private static boolean isRunning(String pid) {
    return !argumentsOf(pid).words().isEmpty();
  }

  /** If HAProxy runs in a container, its process ID may belong to another program here. */
  private static HaproxyArguments argumentsOf(String pid) {
    List<String> words = ProcessArguments.of(pid);
    boolean isHaproxy = !words.isEmpty() && words.get(0).contains("haproxy");
    return new HaproxyArguments(isHaproxy ? words : List.of());
  }

  /** Notices a reload, and lets the processes without clients exit. */
  @GuardedBy("this")
  private void checkSessions() throws InterruptedException {
    RuntimeSession session = current;
    if (session != null && showsOrHasEnded(session, "Stopping: 1")) {
      held.add(new OldProcess(session));
      current = null;
    }
    for (OldProcess process : List.copyOf(held)) {
      if (showsOrHasEnded(process.channel, "CurrConns: 0")) {
        process.channel.close();
        held.remove(process);
      }
    }
  }

  @GuardedBy("this")
  private boolean showsOrHasEnded(OldProcess.Channel session, String line)
      throws InterruptedException {
    try {
      String info = session.send("show info");
      contacted.add(pid(info));
      return info.lines().anyMatch(line::equals);
    } catch (LiveUpdateException e) {
      return e instanceof NotRunningException; // A timeout is reported when the process is needed.
    }
  }

  /** Returns whether a master socket can be used, and belongs to the current process. */
  @GuardedBy("this")
  private boolean findAt(RuntimeSocket master, String currentPid)
      throws LiveUpdateException, InterruptedException {
    Set<String> pids = new HashSet<>();
    try {
      WORKER
          .matcher(master.send("show proc;quit"))
          .results()
          .forEach(one -> pids.add(one.group(1)));
    } catch (DeniedException | NoSocketException | NotRunningException e) {
      return false;
    }
    // If HAProxy runs in a container, the same path may belong to another HAProxy here.
    if (!pids.remove(currentPid)) {
      return false;
    }
    byPid.keySet().retainAll(pids);
    for (String pid : pids) {
      String to = "@!" + pid + " ";
      byPid.putIfAbsent(
          pid, new OldProcess(line -> master.send(to + line.replace(";", ";" + to) + ";quit")));
    }
    return true;
  }

  /** Closes the sessions. */
  synchronized void close() {
    Optional.ofNullable(current).ifPresent(RuntimeSession::close);
    current = null;
    held.forEach(process -> process.channel.close());
    held.clear();
  }
}
