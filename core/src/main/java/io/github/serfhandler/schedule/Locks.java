package io.github.serfhandler.schedule;

import java.lang.management.ManagementFactory;
import java.lang.management.MonitorInfo;
import java.lang.management.ThreadInfo;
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

  private static final int DISK_ACCESS_FRAMES = 16;

  /** The hashes of the stacks that have passed. The JVM stops all threads to list locks. */
  private static final Set<Long> PASSED = ConcurrentHashMap.newKeySet();

  private Locks() {}

  /**
   * Asserts that the current thread has neither a monitor of this project nor a {@link Deferral}.
   */
  public static void checkNoneHeld(String action) {
    assert isDiskAccess() || holder() == null : VIOLATION + holder() + ": " + action;
    assert !Deferral.isInProgress() || isDiskAccess() : VIOLATION + "some files: " + action;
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
      if (holder != null && isChecked(holder.getClassName())) {
        return holder;
      }
    }
    PASSED.add(stack);
    return null;
  }

  private static boolean isChecked(String className) {
    return className.startsWith(PROJECT) && !className.endsWith("Test");
  }

  private static long hash(StackWalker.StackFrame frame) {
    return Objects.hash(frame.getClassName(), frame.getMethodName(), frame.getByteCodeIndex());
  }

  /** Each file operation wakes the detection of a stalled disk, which cannot wait for its end. */
  private static boolean isDiskAccess() {
    return StackWalker.getInstance()
        .walk(frames ->
            frames
                .limit(DISK_ACCESS_FRAMES)
                .anyMatch(frame ->
                    frame.getClassName().equals(DiskAccess.class.getName())
                        && frame.getMethodName().equals("begin")));
  }
}
