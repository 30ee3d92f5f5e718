package io.github.serfhandler.config.validation;

import io.github.serfhandler.exec.Program;
import java.time.Duration;
import java.util.Optional;

/** Creates rules for tests. */
public final class TestRules {
  private TestRules() {}

  /** Creates a rule with {@link Rule#DEFAULT_QUIET} and without output in the log. */
  public static Rule of(
      KeyPattern match, Optional<Schema> schema, Optional<Program> check, Optional<Program> run) {
    return new Rule(
        match, schema, check, run, Rule.DEFAULT_QUIET, Duration.ZERO, false, Optional.empty());
  }
}
