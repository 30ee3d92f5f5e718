package io.github.serfhandler.files.managed;

import io.github.serfhandler.exec.Program;
import java.time.Duration;
import java.util.Map;
import java.util.Set;

/**
 * A command that follows changes of the configuration, whether they change a file or not: the
 * {@code run} of rules. {@link ManagedFiles} runs it. Thread-safe.
 */
public interface FollowUp {
  /**
   * What a run has to handle. Immutable.
   *
   * @param keys the changed keys, as {@code PRODUCT/KEY}
   * @param variables the environment of the command
   * @param input what it reads from standard input
   */
  @SuppressWarnings("ArrayRecordComponent") // Never compared.
  record Changes(Set<String> keys, Map<String, String> variables, byte[] input) {
    /** Nothing has changed. */
    public static final Changes NONE = new Changes(Set.of(), Map.of(), new byte[0]);

    /** Returns whether nothing has changed. */
    public boolean isEmpty() {
      return keys.isEmpty();
    }
  }

  /** Returns the command. */
  Program program();

  /** Returns how long nothing must change before it runs; it waits at most ten times as long. */
  Duration quiet();

  /** Returns the time over which the nodes distribute their runs; zero to run at once. */
  Duration spread();

  /** Returns whether the log may show what it prints when it fails. */
  boolean logsOutput();

  /** Calls this after each change from now on; it does not wait. */
  void onChange(Runnable signal);

  /** Returns the keys that no successful run has handled, as {@code PRODUCT/KEY}. */
  Set<String> pendingKeys();

  /** Returns what the next run has to handle, and saves it in case this process ends. */
  Changes pending();

  /** Returns these changes without those of some keys, {@code PRODUCT/KEY}. */
  Changes without(Set<String> keys, Changes all);

  /**
   * Receives the end of a run.
   *
   * @param handled the result of {@link #pending} that it was for
   * @param failure why it failed; empty if it succeeded
   */
  void ended(Changes handled, String failure);

  /** Returns what it follows, for messages: {@code shop/*}. */
  @Override
  String toString();
}
