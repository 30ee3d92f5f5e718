package io.github.serfhandler.files.managed;

import io.github.serfhandler.exec.Program;
import java.time.Duration;
import java.util.Map;
import java.util.Set;

/**
 * The {@code run} command of rules, which is triggered by configuration changes whether or not they
 * affect a file. {@link ManagedFiles} runs it. Thread-safe.
 */
public interface FollowUp {
  /**
   * The configuration changes that one run has to handle. Immutable.
   *
   * @param keys the changed keys, as {@code PRODUCT/KEY}
   * @param variables environment variables for the command
   * @param input the command's standard input
   */
  @SuppressWarnings("ArrayRecordComponent") // Never compared.
  record Changes(Set<String> keys, Map<String, String> variables, byte[] input) {
    public static final Changes NONE = new Changes(Set.of(), Map.of(), new byte[0]);

    public boolean isEmpty() {
      return keys.isEmpty();
    }
  }

  /** Returns the command. */
  Program program();

  /**
   * Returns the quiet period: the command runs once nothing has changed for this long, or at the
   * latest after ten times as long.
   */
  Duration quiet();

  /** Returns the period over which the nodes stagger their runs; zero to run immediately. */
  Duration spread();

  /** Returns whether the command's output may be logged when it fails. */
  boolean logsOutput();

  /** Registers a callback that is invoked after each later change. The callback must not block. */
  void onChange(Runnable signal);

  /** Returns whether there is a change that no successful run has handled. */
  boolean isPending();

  /** Returns whether a key, given as {@code PRODUCT/KEY}, has such a change. */
  boolean isPending(String key);

  /**
   * Returns the changes that the next run has to handle, and persists them in case this process
   * exits.
   */
  Changes pending();

  /**
   * Returns the given changes without those of the given keys, which have the form {@code
   * PRODUCT/KEY}.
   */
  Changes without(Set<String> keys, Changes all);

  /**
   * Records the end of a run.
   *
   * @param handled the result of {@link #pending} that the run processed
   * @param failure why the run failed; empty if it succeeded
   */
  void ended(Changes handled, String failure);

  /** Returns the watched keys for use in messages, for example {@code shop/*}. */
  @Override
  String toString();
}
