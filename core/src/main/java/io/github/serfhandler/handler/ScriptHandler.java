package io.github.serfhandler.handler;

import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.client.SerfEvent;
import io.github.serfhandler.client.UnknownEvent;
import io.github.serfhandler.exec.OutputTail;
import io.github.serfhandler.exec.Program;
import io.github.serfhandler.exec.ProgramResult;
import io.github.serfhandler.exec.ProgramRunner;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Runs a script for the events that match its filter. Called by one thread at a time.
 *
 * <p>The script gets the arguments, environment and standard input that Serf gives it ({@code
 * invoke.go}, 0.9.4); {@code docs/reference/handlers.md} lists them. If it exits with status 0, its
 * output is the answer to a query. Another status is a {@link HandlerException}.
 *
 * <p>An interrupt ends the script within {@link ProgramRunner#END}.
 */
public final class ScriptHandler implements Handler {
  /** The timeout is that of the caller, who interrupts. */
  private static final Duration UNLIMITED = Duration.ofDays(365);

  /** As {@code maxBufSize} in Serf's {@code invoke.go}. */
  private static final int OUTPUT_BYTES = 8 * 1024;

  /** More than any answer may have, so that a truncated answer exceeds every limit. */
  private static final int ANSWER_BYTES = 64 * 1024 + 1;

  private static final int DEBUG_LINES = 100;

  private final ScriptSpec spec;
  private final ProgramRunner runner = new ProgramRunner();

  /** Creates a handler that runs a script. */
  public ScriptHandler(ScriptSpec spec) {
    this.spec = spec;
  }

  @Override
  public String name() {
    return spec.name();
  }

  @Override
  public Optional<Duration> timeout() {
    return spec.timeout();
  }

  /** Serf sends nothing if a script fails. */
  @Override
  public boolean tellsAskers() {
    return false;
  }

  /**
   * Messages by which nodes compare their configuration match only a filter with their name, and so
   * do changes of the metadata of single instances.
   */
  @Override
  public boolean wants(SerfEvent event) {
    return !(event instanceof UnknownEvent)
        && spec.on().delivers(event)
        && (!Messages.isInternal(event)
            || spec.on().names(event)
            || (Messages.isPublication(event) && !Messages.isInstanceMetadata(event)));
  }

  /** Runs the script; several times if an event has more members than one environment can hold. */
  @Override
  public @Nullable Payload handle(SerfEvent event, LocalNode node) throws InterruptedException {
    Payload answer = null;
    HandlerException failure = null;
    for (ScriptInput input : ScriptInput.of(event, node.self(), node.confDir())) {
      try {
        answer = run(event, input, node);
      } catch (HandlerException e) {
        failure = e; // The next run is for other members.
      }
    }
    if (failure != null) {
      throw failure;
    }
    return answer;
  }

  private @Nullable Payload run(SerfEvent event, ScriptInput input, LocalNode node)
      throws InterruptedException {
    // The output for a query is only sent to the asker. Configuration may contain passwords.
    boolean secret = event instanceof QueryEvent || Messages.isInternal(event);
    OutputTail output = new OutputTail(secret ? ANSWER_BYTES : OUTPUT_BYTES);
    Program program = new Program(spec.argv(), UNLIMITED, input.environment(), spec.dir());
    ProgramResult result = runner.run(program, input.stdin(), output);
    if (!result.problem().isEmpty()) {
      throw new HandlerException(result.problem());
    }
    if (!result.succeeded()) {
      String end = "";
      if (!secret && result.output().isEmpty()) {
        end = " and printed nothing";
      } else if (!secret) { // Others than the readers of the log see the reason, too.
        node.log(Level.WARNING, name() + " printed: " + String.join(" | ", result.output()));
        end = "; the log of serf-handler has the end of its output";
      }
      String meaning = switch (result.status()) { // Those of a shell.
            case 126 -> " (permission denied, or no program)";
            case 127 -> " (a program was not found)";
            default -> "";
          };
      throw new HandlerException("ended with status " + result.status() + meaning + end);
    }
    if (!secret) {
      for (String line : output.lines(DEBUG_LINES)) {
        node.log(Level.DEBUG, name() + ": " + line);
      }
    }
    // serf-handler itself answers its internal queries.
    return secret && !Messages.isInternal(event) ? Payload.of(output.bytes()) : null;
  }
}
