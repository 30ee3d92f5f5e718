package io.github.serfhandler.exec;

import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Detects child commands that restart or stop serf-handler itself and wait for it to exit, such as
 * {@code systemctl restart serf-handler} after a settings change. Waiting for such a command would
 * deadlock, and running it again after the restart would loop forever. Stateless.
 */
public final class SelfRestart {
  private static final Set<String> ACTIONS =
      Set.of("restart", "try-restart", "reload-or-restart", "stop");

  private static final String SERVICE = "serf-handler";

  private SelfRestart() {}

  /**
   * Returns whether this process has child processes and all of them are waiting for it to exit.
   * The {@link HeartbeatSender} is ignored.
   */
  public static boolean hasOnlyRestartChildren() {
    List<ProcessHandle> programs =
        ProcessHandle.current().children().filter(child -> !HeartbeatSender.owns(child)).toList();
    return !programs.isEmpty() && programs.stream().allMatch(SelfRestart::isRestarting);
  }

  /**
   * Returns whether a descendant of this process may be waiting for systemd's reload of this
   * process, which must then not wait for that descendant.
   *
   * @param includesOtherUnits whether any {@code systemctl} counts. The job of a unit that is
   *     ordered after serf-handler waits for the reload
   */
  public static boolean mayAwaitReload(boolean includesOtherUnits) {
    return ProcessHandle.current()
        .descendants()
        .map(process -> process.info().commandLine().orElse(""))
        .filter(line -> line.matches("(\\S*/)?systemctl .*"))
        .anyMatch(line -> includesOtherUnits || line.contains(" " + SERVICE));
  }

  /** Returns whether a process or one of its descendants is restarting or stopping serf-handler. */
  static boolean isRestarting(ProcessHandle program) {
    return Stream.concat(Stream.of(program), program.descendants()).anyMatch(SelfRestart::restarts);
  }

  /**
   * Starts a helper process that drains a program's output. Otherwise the pipe would close when
   * this process exits, and the program would die on its next write, for example {@code
   * supervisorctl} between the stop and the start.
   */
  static void drainOutput(Process program) {
    String script =
        "exec 3</proc/%d/fd/1 && echo && exec cat <&3 >/dev/null".formatted(program.pid());
    try {
      Process reader =
          new ProcessBuilder("/bin/sh", "-c", script)
              .redirectError(ProcessBuilder.Redirect.DISCARD)
              .start();
      int unused = reader.getInputStream().read(); // Blocks until the helper has opened the pipe.
    } catch (IOException e) {
      return; // The program has to run without the helper.
    }
  }

  private static boolean restarts(ProcessHandle process) {
    List<String> words = List.of(process.info().arguments().orElse(new String[0]));
    return words.stream().anyMatch(ACTIONS::contains)
        && words.stream().anyMatch(word -> word.startsWith(SERVICE));
  }
}
