package io.github.serfhandler.app.doctor;

import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.discovery.ChangeLogger;
import io.github.serfhandler.problem.ProblemList;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.LongPredicate;

/**
 * Waits for a daemon that started less than 10 s ago, so that its startup is not reported as a
 * problem. Stateless.
 */
public final class StartingAgent {
  private static final Duration STARTUP_GRACE = Duration.ofSeconds(10);
  private static final long POLL_MILLIS = 100;

  private StartingAgent() {}

  /**
   * Waits until the daemon has written its first problem report. Returns immediately if no daemon
   * started recently.
   */
  public static void await(Settings settings, AgentClient agent) {
    await(settings, agent, agent::isRunning, /* isReady= */ () -> true);
  }

  /**
   * Waits until a recently started daemon has written its first problem report and meets an
   * additional condition.
   *
   * @param isDaemonAlive returns whether the daemon with the given process ID is still running
   * @param isReady the additional condition
   */
  static void await(
      Settings settings, AgentClient agent, LongPredicate isDaemonAlive, BooleanSupplier isReady) {
    Instant end = Instant.now().plus(STARTUP_GRACE);
    try {
      while (Instant.now().isBefore(end)) {
        long pid = pid(agent, ChangeLogger.STATUS_FILE);
        if (isDaemonAlive.test(pid)) {
          end =
              ProcessHandle.of(pid)
                  .flatMap(process -> process.info().startInstant())
                  .orElse(Instant.EPOCH)
                  .plus(STARTUP_GRACE);
          if (pid(agent, ProblemList.STATUS_FILE) == pid && isReady.getAsBoolean()) {
            return;
          }
        } else if (!isStarting(settings)
            && (pid < 0 || !isDaemonAlive.test(ProcessHandle.current().pid()))) {
          // No daemon uses the directory. If one does, the status is a previous daemon's, so keep
          // waiting.
          return;
        }
        Thread.sleep(POLL_MILLIS);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /**
   * Returns whether a recently started {@code agent} process has this directory or settings file on
   * its command line.
   */
  private static boolean isStarting(Settings settings) {
    List<String> paths = new ArrayList<>();
    paths.add("=" + settings.confDir());
    settings.get(SettingsTable.CONFIG).ifPresent(file -> paths.add("=" + file));
    Instant begin = Instant.now().minus(STARTUP_GRACE);
    return ProcessHandle.allProcesses()
        .map(ProcessHandle::info)
        .filter(process -> process.startInstant().filter(begin::isBefore).isPresent())
        .map(process -> List.of(process.arguments().orElse(new String[0])))
        .anyMatch(arguments ->
            arguments.contains("agent")
                && arguments.stream().anyMatch(one -> paths.stream().anyMatch(one::endsWith)));
  }

  /** Returns the ID of the process that wrote a status file; -1 if there is no such file. */
  static long pid(AgentClient agent, String name) {
    return agent.status(name, -1L, status -> status.required("pid").asLong());
  }
}
