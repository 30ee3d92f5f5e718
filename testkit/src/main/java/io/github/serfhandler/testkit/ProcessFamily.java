package io.github.serfhandler.testkit;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.awaitility.Awaitility;

/**
 * Processes that a test has started, and everything that they have started in turn. Thread-safe.
 *
 * <p>The members inherit an environment variable with a unique value. It identifies an event
 * handler or a reload command even after its parent was killed, when it could otherwise write to a
 * directory that JUnit is deleting.
 */
public final class ProcessFamily {
  private static final String VARIABLE = "TEST_PROCESS_FAMILY";

  private final String id = UUID.randomUUID().toString();
  private final Set<ProcessHandle> started = ConcurrentHashMap.newKeySet();

  /** Starts a process as a member of this family. */
  public Process start(ProcessBuilder builder) throws IOException {
    builder.environment().put(VARIABLE, id);
    Process process = builder.start();
    started.add(process.toHandle());
    return process;
  }

  /** Kills all members but the spared ones, and waits until they have closed files and sockets. */
  public void kill(ProcessHandle... spared) {
    Set<ProcessHandle> killed = new HashSet<>();
    Awaitility.await("the processes of the test to end")
        .atMost(ChildLog.TIMEOUT)
        .pollInSameThread()
        .pollDelay(Duration.ZERO)
        .pollInterval(ChildLog.POLL)
        .until(() -> {
          // A member can start another one until it has ended, so a last search follows.
          boolean hadEnded = killed.stream().allMatch(ProcessFamily::hasEnded);
          Set<ProcessHandle> found = members();
          found.removeAll(List.of(spared));
          // Parents go first, because a server such as nginx replaces a worker that has ended.
          found.stream()
              .collect(
                  Collectors.groupingBy(ProcessFamily::depth, TreeMap::new, Collectors.toList()))
              .forEach((depth, generation) -> generation.forEach(ProcessHandle::destroyForcibly));
          killed.addAll(found);
          return hadEnded && found.isEmpty();
        });
  }

  /** Includes the descendants, because a member may give them another environment. */
  private Set<ProcessHandle> members() {
    Set<ProcessHandle> members = new HashSet<>();
    ProcessHandle.allProcesses()
        .filter(process -> started.contains(process) || isMarked(process))
        .flatMap(member -> Stream.concat(Stream.of(member), member.descendants()))
        .filter(member -> !hasEnded(member))
        .forEach(members::add);
    return members;
  }

  private static int depth(ProcessHandle process) {
    return process.parent().map(parent -> depth(parent) + 1).orElse(0);
  }

  private boolean isMarked(ProcessHandle process) {
    try {
      return Files.readString(entry(process, "environ"), StandardCharsets.ISO_8859_1)
          .contains(VARIABLE + "=" + id);
    } catch (IOException e) {
      // The process has ended, or belongs to another user.
      return false;
    }
  }

  /**
   * A killed process remains a zombie until its parent reaps it. A zombie appears alive but has no
   * command. Its sockets stay open until its other threads have exited too.
   */
  private static boolean hasEnded(ProcessHandle process) {
    String[] threads = entry(process, "task").toFile().list();
    return !process.isAlive()
        || (process.info().command().isEmpty() && (threads == null || threads.length <= 1));
  }

  private static Path entry(ProcessHandle process, String name) {
    return Path.of("/proc", String.valueOf(process.pid()), name);
  }
}
