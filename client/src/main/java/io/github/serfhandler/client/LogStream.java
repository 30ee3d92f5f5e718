package io.github.serfhandler.client;

import io.github.serfhandler.client.internal.Replies;
import io.github.serfhandler.client.internal.RpcCommand;

/**
 * A stream of a Serf agent's log. It starts with up to 512 older lines, which are repeated after a
 * reconnection. Thread-safe. Unlike an event stream, it can be closed at any time, because the Serf
 * agent removes log streams under a lock ({@code log_writer.go}, Serf 0.9.4).
 *
 * <p>Keep reading while a log stream is open. If the Serf agent cannot send a line, it logs that it
 * dropped the line, which produces another line to send ({@code HandleLog} in {@code
 * ipc_log_stream.go}). A client at level WARN or below that is stopped or swapped out may therefore
 * make the Serf agent use a whole CPU core.
 */
@SuppressWarnings("deprecation") // The deprecated supertypes exist for backward compatibility.
public final class LogStream extends SerfStream<LogStream.LogEvent> implements EarlierCalls.Log {
  LogStream(SerfClientOptions options, LogLevel level, Runnable onClose) {
    super(
        options,
        RpcCommand.MONITOR,
        w -> w.map(1).string("LogLevel").string(level.name()),
        (in, connection) -> Replies.log(in),
        onClose);
  }

  @Override
  public LogEvent take() {
    return super.take();
  }

  /** A line of the agent's log. Immutable. */
  public static final class LogLine extends io.github.serfhandler.client.LogLine
      implements LogEvent {
    /**
     * Creates a line.
     *
     * @param text the line as the agent writes it, for example {@code 2025/11/23 16:02:11 [INFO]
     *     serf: EventMemberJoin: n1 127.0.0.1}; may contain any text from the network, also control
     *     characters
     */
    public LogLine(String text) {
      super(text);
    }

    @Override
    public String text() {
      return super.text();
    }
  }

  /** A level of the agent's log; each level includes the following ones. */
  public enum LogLevel {
    TRACE,
    DEBUG,
    INFO,
    WARN,
    ERR
  }

  /** A record of a {@link LogStream}. */
  public sealed interface LogEvent extends io.github.serfhandler.client.LogEvent
      permits LogLine, StreamGap {}
}
