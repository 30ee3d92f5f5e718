package io.github.serfhandler.haproxy;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.files.LiveUpdate.DeniedException;
import io.github.serfhandler.files.LiveUpdate.LiveUpdateException;
import io.github.serfhandler.files.LiveUpdate.NoSocketException;
import io.github.serfhandler.files.LiveUpdate.NotRunningException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Finds HAProxy's {@link OldProcess}es, which no longer listen at the runtime socket. Thread-safe.
 *
 * <p>HAProxy's master socket ({@code -S}) reaches all of them. If there is none that this user may
 * open, the daemon instead keeps a {@link RuntimeSession} with each process from before its reload
 * until its last client has gone. Those sessions do not survive a restart of the daemon.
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

  private final List<OldProcess> held = new CopyOnWriteArrayList<>();

  /** The session with the current process; null if the master socket makes it needless. */
  private volatile @Nullable RuntimeSession current;

  OldProcesses(Path path, RuntimeSocket socket) {
    this.path = path;
    this.socket = socket;
  }

  /** Returns whether there are sessions, for which {@link #find} must be called regularly. */
  boolean hasSessions() {
    return current != null || !held.isEmpty();
  }

  /** Returns whether a restart of the daemon would lose the access to an old process. */
  boolean dependsOnSessions() {
    return !held.isEmpty();
  }

  /**
   * Returns the old processes.
   *
   * @param mayHold whether the caller keeps running, and will call {@link #close}
   */
  synchronized List<OldProcess> find(boolean mayHold)
      throws LiveUpdateException, InterruptedException {
    checkSessions();
    if (findAtMaster()) {
      close();
      return List.copyOf(byPid.values());
    }
    if (current == null && mayHold) {
      current = new RuntimeSession(path, TIMEOUT);
    }
    return List.copyOf(held);
  }

  /** Notices a reload, and lets the processes without clients exit. */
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

  private static boolean showsOrHasEnded(OldProcess.Channel session, String line)
      throws InterruptedException {
    try {
      return session.send("show info").lines().anyMatch(line::equals);
    } catch (LiveUpdateException e) {
      return e instanceof NotRunningException; // A timeout is reported when the process is needed.
    }
  }

  /** Returns whether the master socket can be used. */
  @GuardedBy("this")
  private boolean findAtMaster() throws LiveUpdateException, InterruptedException {
    String info = socket.send("show info;show env HAPROXY_MASTER_CLI");
    Matcher address = MASTER.matcher(info);
    if (!address.find()) {
      return false;
    }
    RuntimeSocket master = new RuntimeSocket(Path.of(address.group(1)), TIMEOUT);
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
    if (!pids.remove(RuntimeResponses.process(info).replace("Pid: ", ""))) {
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
