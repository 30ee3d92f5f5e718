package io.github.serfhandler.config.validation;

import io.github.serfhandler.exec.Program;
import java.time.Duration;
import java.util.Optional;

/**
 * A rule for configuration keys: what a content must satisfy, and what runs after a change.
 * Immutable.
 *
 * @param match the keys to which the rule applies
 * @param schema the schema of the content
 * @param check a program that must exit with status 0 before a content is accepted; see {@link
 *     Rules}
 * @param run a program to run after a change; see {@link ChangeCommands}
 * @param quiet the debounce time: {@code run} waits until nothing has changed for this long, but at
 *     most ten times as long
 * @param spread the period over which the nodes stagger their runs; zero to run immediately
 * @param logOutput whether to log the output of {@code check} and {@code run} when they fail; it
 *     may contain configuration values
 * @param rolling whether changes require a rolling update; empty if the rule does not specify it
 */
public record Rule(
    KeyPattern match,
    Optional<Schema> schema,
    Optional<Program> check,
    Optional<Program> run,
    Duration quiet,
    Duration spread,
    boolean logOutput,
    Optional<Boolean> rolling) {
  /** The default timeout of a program. */
  public static final Duration DEFAULT_TIMEOUT = Duration.ofSeconds(10);

  /**
   * The default for {@code quiet}, equal to the debounce time of files with a reload. A node that
   * was down receives several keys per second and must not restart an application for each of them.
   */
  public static final Duration DEFAULT_QUIET = Duration.ofMillis(500);

  /**
   * Checks that the rule does something.
   *
   * @throws IllegalArgumentException if not; the message explains how to fix it, in one line
   */
  public Rule {
    if (schema.isEmpty() && check.isEmpty() && run.isEmpty() && rolling.isEmpty()) {
      throw new IllegalArgumentException(
          "the rule for " + match + " is empty; add schema, check, run or rolling");
    }
  }

  /** Creates a rule that requires a rolling update for changes of all keys. */
  public static Rule ofRolling() {
    Optional<Program> none = Optional.empty();
    return new Rule(
        new KeyPattern("*", "*"),
        Optional.empty(),
        none,
        none,
        DEFAULT_QUIET,
        Duration.ZERO,
        false,
        Optional.of(true));
  }

  /** Returns the pattern, which is the name of the rule in the log. */
  @Override
  public String toString() {
    return match.toString();
  }
}
