package io.github.serfhandler.handler.dispatch;

import io.github.serfhandler.client.MemberEvent;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.client.SerfEvent;
import io.github.serfhandler.handler.Handler;
import io.github.serfhandler.handler.HandlerCall;
import io.github.serfhandler.handler.HandlerCall.Outcome;
import io.github.serfhandler.handler.HandlerException;
import io.github.serfhandler.handler.LocalNode;
import io.github.serfhandler.handler.Messages;
import io.github.serfhandler.handler.SerfHandlerProxy;
import io.github.serfhandler.problem.legacy.ResponseToken;
import java.lang.System.Logger.Level;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Runs the handlers of a node sequentially for one event, and collects the results.
 *
 * <p>Each handler runs on a daemon thread, which is interrupted at the timeout. If it ignores the
 * interrupt, it is abandoned, and the next handler runs concurrently with it. For a query, all
 * handlers run, as in Serf, and the first non-empty response is sent.
 */
public final class OneShotRun {
  /**
   * How long a handler has to return after an interrupt. A script needs up to 3 s to terminate its
   * processes.
   */
  public static final Duration INTERRUPT_TIMEOUT = Duration.ofSeconds(4);

  /** Serf keeps only the last bytes that a process prints ({@code maxBufSize}, Serf 0.9.4). */
  private static final int MAX_OUTPUT = 8 * 1024;

  private OneShotRun() {}

  /**
   * The results of handling one event. Immutable.
   *
   * @param event the event
   * @param roles the roles of this node
   * @param calls the calls in order; empty if no handler is registered for the roles
   * @param answer the response to a query; empty if there is none
   * @param warnings further problems, one per line
   */
  public record Report(
      SerfEvent event,
      List<String> roles,
      List<HandlerCall> calls,
      Payload answer,
      List<String> warnings) {

    public Report {
      roles = List.copyOf(roles);
      calls = List.copyOf(calls);
      warnings = List.copyOf(warnings);
    }

    /** Returns whether a handler failed or timed out. */
    public boolean failed() {
      for (HandlerCall call : calls) {
        if (call.failed()) {
          return true;
        }
      }
      return false;
    }

    /** Returns whether a handler handled the event. */
    public boolean handled() {
      for (HandlerCall call : calls) {
        if (call.outcome() == Outcome.HANDLED) {
          return true;
        }
      }
      return false;
    }

    /**
     * Returns whether the process should exit with a failure status. It must not do so if there is
     * a response, because Serf ignores the output of a failed process ({@code invokeEventScript} in
     * {@code invoke.go}).
     */
    public boolean shouldExitWithFailure() {
      return failed() && answer.isEmpty();
    }

    /** Returns the level at which to log the {@link #summary}. */
    public Level level() {
      if (failed()) {
        return Level.WARNING;
      }
      boolean unimportant = event instanceof MemberEvent && !handled();
      return unimportant || Messages.isRoutine(event) ? Level.DEBUG : Level.INFO;
    }

    /** Returns one line: {@code query load: WebHandler handled in 12 ms; answered 4 bytes}. */
    public String summary() {
      StringBuilder text = new StringBuilder(Messages.of(event)).append(": ");
      if (calls.isEmpty()) {
        return text.append(Messages.noHandler(roles)).toString();
      }
      if (!handled() && !failed()) {
        String before = Messages.NOT_HANDLED + " by ";
        for (HandlerCall call : calls) {
          text.append(before).append(call.handler());
          before = ", ";
        }
        return text.toString();
      }
      String before = "";
      for (HandlerCall call : calls) {
        if (call.outcome() != Outcome.NOT_HANDLED) {
          text.append(before).append(Messages.of(call));
          before = "; ";
        }
      }
      if (!answer.isEmpty()) {
        text.append("; responded with ").append(answer.size()).append(" bytes");
      }
      return text.toString();
    }
  }

  /**
   * Runs the handlers.
   *
   * @param timeout the maximum duration of a call, unless the handler has its own
   * @param interruptTimeout how long to wait after an interrupt; see {@link #INTERRUPT_TIMEOUT}
   * @param answerLimit the Serf agent's {@code query_response_size_limit}, in bytes
   * @throws InterruptedException if the thread was interrupted; the running handler is interrupted
   *     too
   */
  public static Report run(
      SerfHandlerProxy proxy,
      SerfEvent event,
      LocalNode node,
      Duration timeout,
      Duration interruptTimeout,
      int answerLimit)
      throws InterruptedException {
    List<Handler> handlers = proxy.handlersFor(node.self().roles());
    List<HandlerCall> calls = new ArrayList<>();
    for (Handler handler : handlers) {
      calls.add(call(handler, event, node, timeout, interruptTimeout));
    }
    return report(event, node, handlers, calls, answerLimit);
  }

  /** Builds the report for the given calls and, for a query, selects the response. */
  public static Report report(
      SerfEvent event,
      LocalNode node,
      List<Handler> handlers,
      List<HandlerCall> calls,
      int answerLimit) {
    String self = node.self().name();
    Payload answer = Payload.EMPTY;
    List<String> warnings = new ArrayList<>();
    if (event instanceof QueryEvent query) {
      boolean answersFailure = false;
      for (int i = 0; i < calls.size(); i++) {
        answer = answer.isEmpty() ? calls.get(i).answer() : answer;
        answersFailure |= calls.get(i).answersFailure(handlers.get(i));
      }
      int max = Math.min(maxAnswer(answerLimit, self), MAX_OUTPUT);
      if (answer.isEmpty() && answersFailure) {
        answer = Messages.failedAnswer(query, self);
      } else if (answer.size() > max) {
        String problem = Messages.tooLong(answer) + " of " + max;
        warnings.add(
            problem
                + ", so the sender gets an error; shorten it, or raise "
                + "query_response_size_limit on all Serf agents and handlers.answer_limit on "
                + "this node");
        answer = Payload.ofText(ResponseToken.ERROR.write(problem));
      }
    }
    return new Report(event, node.self().roles(), calls, answer, warnings);
  }

  /**
   * Returns the maximum size of a response payload. Serf's limit applies to the whole message
   * ({@code checkResponseSize} in {@code event.go}, 0.9.4). The overhead is up to 49 bytes plus the
   * node name, and two more bytes if the name has 32 bytes or more.
   */
  private static int maxAnswer(int limit, String self) {
    int name = self.getBytes(StandardCharsets.UTF_8).length;
    return limit - 49 - name - (name < 32 ? 0 : 2);
  }

  private static HandlerCall call(
      Handler handler, SerfEvent event, LocalNode node, Duration timeout, Duration interruptTimeout)
      throws InterruptedException {
    long begin = System.nanoTime();
    Worker worker = new Worker(handler, event, node);
    worker.start();
    try {
      worker.join(millis(handler.timeout().orElse(timeout)));
      if (worker.isAlive()) {
        worker.interrupt();
        worker.join(millis(interruptTimeout));
      }
    } catch (InterruptedException e) {
      worker.interrupt();
      throw e;
    }
    HandlerCall call = worker.call;
    return call != null
        ? call
        : new HandlerCall(
            handler.name(),
            Outcome.TIMED_OUT,
            Payload.EMPTY,
            Optional.of(new HandlerException("it ignored its interrupt and is still running")),
            Duration.ofNanos(System.nanoTime() - begin));
  }

  /** Returns at least 1, because {@link Thread#join(long)} waits forever for 0. */
  private static long millis(Duration duration) {
    return Math.max(1, TimeUnit.MILLISECONDS.convert(duration));
  }

  private static final class Worker extends Thread {
    private final Handler handler;
    private final SerfEvent event;
    private final LocalNode node;
    private volatile @Nullable HandlerCall call;

    Worker(Handler handler, SerfEvent event, LocalNode node) {
      super("handler");
      this.handler = handler;
      this.event = event;
      this.node = node;
      setDaemon(true);
      // Libraries in a user's jar look for their classes here.
      setContextClassLoader(handler.getClass().getClassLoader());
    }

    @Override
    public void run() {
      call = HandlerCall.run(handler, event, node);
    }
  }
}
