package io.github.serfhandler.client;

import io.github.serfhandler.client.internal.Replies;
import io.github.serfhandler.client.internal.RpcCommand;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * A stream of the events that a Serf agent receives after {@link SerfClient#stream} has returned.
 * Thread-safe.
 *
 * <p><b>Open one stream and keep it.</b> The Serf agent can crash ({@code panic: send on closed
 * channel}) if a stream's client disconnects while events are being delivered: {@code
 * eventStream.Stop} closes a channel to which {@code Agent.eventLoop} may still be sending ({@code
 * ipc_event_stream.go}, {@code agent.go}, Serf 0.9.4, unchanged in 0.10). This happens within a
 * second under load, and nearly always while a slow script handler is running. Never open
 * short-lived streams, and read the members with {@link SerfClient#members()} instead of a stream.
 *
 * <p><b>Close it before exiting.</b> {@link #close} waits until the Serf agent is not handling an
 * event. A process that exits without closing the stream can crash its Serf agent.
 */
public final class EventStream extends SerfStream<SerfEvent> {
  /**
   * The name of the query that {@link #close} sends to the local node if the Serf agent has script
   * handlers. Streams do not deliver it, and no response is expected. Scripts that handle all
   * queries do receive it.
   */
  public static final String END_QUERY = "stream_end";

  private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(10);

  private final IdleMoment idle;
  private final AtomicBoolean closing = new AtomicBoolean();

  EventStream(SerfClientOptions options, EventFilter filter, IdleMoment idle, Runnable onClose) {
    super(
        options,
        RpcCommand.STREAM,
        w -> w.map(1).string("Type").string(filter.withQuery(END_QUERY).toString()),
        Replies::event,
        onClose);
    this.idle = idle;
  }

  /**
   * Responds to a query from this stream and waits until the Serf agent accepts the response. The
   * Serf agent sends only the first response from any program, and only before the query's
   * deadline. With Serf's defaults, the limit is about 975 bytes minus the length of the node's
   * name.
   *
   * @throws SerfCommandException if the response is too late, a duplicate, or too large ({@link
   *     SerfCommandException#reason()})
   * @throws SerfConnectionException if the Serf agent does not reply within the command timeout;
   *     the stream stays open
   */
  @Override
  public void respond(QueryEvent query, Payload answer) {
    super.respond(query, answer);
  }

  @Override
  public SerfEvent take() {
    return super.take();
  }

  /**
   * Closes the stream. Waiting threads get a {@link SerfClosedException}, and unconsumed records
   * are lost. Idempotent.
   *
   * <p>While one of the Serf agent's script handlers is running, the stream stays open for up to 10
   * s, because closing it could crash the Serf agent. An interrupt, or a second call from another
   * thread, closes it immediately. If the Serf agent hangs, this takes up to about 2 s.
   */
  @Override
  public void close() {
    if (!closing.compareAndSet(false, true)) {
      idle.cancel();
    } else if (isOpen()) {
      idle.run(CLOSE_TIMEOUT, super::close);
    }
    super.close();
  }

  @Override
  boolean isForConsumers(SerfEvent event) {
    if (event instanceof QueryEvent query && query.name().equals(END_QUERY)) {
      idle.delivered(query.payload());
      return false; // Hide the query even if another program on this node sent it.
    }
    return true;
  }
}
