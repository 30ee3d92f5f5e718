package io.github.serfhandler.schedule;

import java.lang.management.ManagementFactory;
import java.lang.management.MonitorInfo;
import java.lang.management.ThreadInfo;
import java.util.Arrays;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Enforces that nothing is called under a lock: no log, signal, listener or program. A lock then
 * guards only fields, and no order of locks can deadlock. This needs assertions, as in tests.
 */
public final class Locks {
  /** The start of the assertion's message. */
  public static final String VIOLATION = "called under the lock of ";

  private static final String PROJECT = "io.github.serfhandler.";

  /** The classes that still break the rule. Add none. */
  private static final Set<String> EXEMPT =
      Set.of(
          "AgentConnection",
          "BackgroundWriter",
          "ChangeCommands",
          "Child",
          "ConfigIndex",
          "ContainerWatcher",
          "DirectorySource",
          "ForkedNode",
          "LocalPublisher",
          "LocalServices",
          "ManagedFiles",
          "NetworkServices",
          "NodeRecords",
          "PeerServer",
          "RegistrationApi",
          "SignatureExchange",
          "SourceSnapshot",
          "SourceWatcher",
          "SupervisedPrograms");

  /** The hashes of the stacks that have passed. The JVM stops all threads to list locks. */
  private static final Set<Long> PASSED = ConcurrentHashMap.newKeySet();

  private Locks() {}

  /** Asserts that no method of this project holds a monitor on the current thread. */
  public static void checkNoneHeld(String action) {
    assert holder() == null : VIOLATION + holder() + ": " + action;
  }

  private static @Nullable StackTraceElement holder() {
    // The test framework's frames are many, and have none of this project's locks.
    long stack =
        StackWalker.getInstance()
            .walk(frames ->
                frames
                    .takeWhile(frame -> !frame.getClassName().startsWith("org.junit."))
                    .mapToLong(Locks::hash)
                    .reduce(0, (a, b) -> a * 1_000_003 + b));
    if (PASSED.contains(stack)) {
      return null;
    }
    long[] self = {Thread.currentThread().getId()};
    ThreadInfo thread = ManagementFactory.getThreadMXBean().getThreadInfo(self, true, false)[0];
    for (MonitorInfo monitor : thread.getLockedMonitors()) {
      StackTraceElement holder = monitor.getLockedStackFrame();
      if (holder != null && isChecked(holder.getClassName()) && !isDiskAccess(thread)) {
        return holder;
      }
    }
    PASSED.add(stack);
    return null;
  }

  private static boolean isChecked(String className) {
    return className.startsWith(PROJECT)
        && !className.endsWith("Test")
        && !EXEMPT.contains(className.replaceAll(".*\\.|\\$.*", ""));
  }

  private static long hash(StackWalker.StackFrame frame) {
    return Objects.hash(frame.getClassName(), frame.getMethodName(), frame.getByteCodeIndex());
  }

  /** A lock may guard a file, and each file operation wakes the detection of a stalled disk. */
  private static boolean isDiskAccess(ThreadInfo thread) {
    return Arrays.stream(thread.getStackTrace())
        .anyMatch(frame ->
            frame.getClassName().equals(DiskAccess.class.getName())
                && frame.getMethodName().equals("begin"));
  }
}
