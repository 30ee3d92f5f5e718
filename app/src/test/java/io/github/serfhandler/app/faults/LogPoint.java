package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Waiting;
import java.util.stream.Stream;

/**
 * A position in the log of a program. Searches start there, so that they do not match messages from
 * an earlier fault. Immutable.
 *
 * @param program the program
 * @param begin the length of the log at this point
 */
record LogPoint(PackagedProgram program, int begin) {
  /** Returns the current end of the log. */
  static LogPoint of(PackagedProgram program) {
    return new LogPoint(program, program.err().length());
  }

  /** Waits for a line that contains all of these texts. */
  void await(String... texts) {
    Waiting.until(
        "a new line of the log with " + String.join(" and ", texts),
        () ->
            assertThat(program.err().substring(begin).lines())
                .anyMatch(line -> Stream.of(texts).allMatch(line::contains)));
  }
}
