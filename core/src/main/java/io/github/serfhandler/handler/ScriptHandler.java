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
 * <p>The script receives the same arguments, environment and standard input as under Serf ({@code
 * invoke.go}, 0.9.4); {@code docs/reference/handlers.md} lists them. If it exits with status 0, its
 * output is the response to a query. Any other status causes a {@link HandlerException}.
 *
 * <p>An interrupt terminates the script within {@link ProgramRunner#MAX_TERMINATION_TIME}.
 */
public final class ScriptHandler implements Handler {
  /** The caller enforces the real timeout by interrupting the thread. */
  private static final Duration UNLIMITED = Duration.ofDays(365);

  /** Equal to {@code maxBufSize} in Serf's {@code invoke.go}. */
  private static final int OUTPUT_BYTES = 8 * 1024;

  /** Larger than any permitted response, so that a truncated response exceeds every limit. */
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

  /** Returns false, because Serf also sends no response when a script fails. */
  @Override
  public boolean tellsAskers() {
    return false;
  }

  /**
   * Returns whether the event matches the script's filter. Internal configuration messages match
   * only a filter that names them, except for updates and deletions of keys other than per-instance
   * metadata.
   */
  @Override
  public boolean wants(SerfEvent event) {
    return !(event instanceof UnknownEvent)
        && spec.on().delivers(event)
        && !Messages.isPurge(event)
        && (!Messages.isInternal(event)
            || spec.on().names(event)
            || (Messages.isPublication(event) && !Messages.isInstanceMetadata(event)));
  }

  /**
   * Runs the script. If the members of an event do not fit into one environment variable, they are
   * split over several runs.
   */
  @Override
  public @Nullable Payload handle(SerfEvent event, LocalNode node) throws InterruptedException {
    Payload answer = null;
    HandlerException failure = null;
    for (ScriptInput input : ScriptInput.of(event, node.self(), node.confDir())) {
      try {
        answer = run(event, input, node);
      } catch (HandlerException e) {
        failure = e; // Continue, because the next run covers other members.
      }
    }
    if (failure != null) {
      throw failure;
    }
    return answer;
  }

  private @Nullable Payload run(SerfEvent event, ScriptInput input, LocalNode node)
      throws InterruptedException {
    // Do not log the output of a query, which is meant only for its sender, or of a configuration
    // event, which may contain passwords.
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
        // The output goes only to the log, because the exception message has a wider audience.
      } else if (!secret) {
        node.log(Level.WARNING, name() + " printed: " + String.join(" | ", result.output()));
        end = "; see the log of serf-handler for its last lines of output";
      }
      // These exit statuses have a fixed meaning in shells.
      String meaning =
          switch (result.status()) {
            case 126 -> " (permission denied, or not executable)";
            case 127 -> " (command not found)";
            default -> "";
          };
      throw new HandlerException("exited with status " + result.status() + meaning + end);
    }
    if (!secret) {
      for (String line : output.lines(DEBUG_LINES)) {
        node.log(Level.DEBUG, name() + ": " + line);
      }
    }
    // serf-handler itself responds to its internal queries.
    return secret && !Messages.isInternal(event) ? Payload.of(output.bytes()) : null;
  }
}
