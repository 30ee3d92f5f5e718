package io.github.serfhandler.client;

import io.github.serfhandler.client.internal.Replies;
import io.github.serfhandler.client.internal.RpcCommand;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * The events that an agent receives after {@link SerfClient#stream} returned. Thread-safe.
 *
 * <p><b>Open one stream and keep it.</b> An agent can crash ({@code panic: send on closed channel})
 * when a stream's client goes away while events flow: {@code eventStream.Stop} closes a channel to
 * which {@code Agent.eventLoop} may still be sending ({@code ipc_event_stream.go}, {@code
 * agent.go}, Serf 0.9.4, the same in 0.10). This happens within a second under load, and nearly
 * always while a slow script handler runs. So never open short-lived streams, and read the members
 * with {@link SerfClient#members()} instead of a stream.
 *
 * <p><b>Close it at the end.</b> {@link #close} waits for a moment when the agent handles no event.
 * A process that ends without it can take its agent along.
 */
public final class EventStream extends SerfStream<SerfEvent> {
  /**
   * The name of the query that {@link #close} sends to its own node, if the agent has script
   * handlers. No stream delivers it, and nobody waits for an answer. Scripts for all queries get
   * it.
   */
  public static final String END_QUERY = "stream_end";

  private static final Duration END_LIMIT = Duration.ofSeconds(10);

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
   * Answers a query of this stream and waits until the agent accepts it. An agent sends only the
   * first answer, whichever program gives it, and only before the query's deadline. With Serf's
   * defaults about 975 bytes fit, minus the node's name.
   *
   * @throws SerfCommandException if the answer came too late, a second time, or is too large
   *     ({@link SerfCommandException#reason()})
   * @throws SerfConnectionException if the agent does not reply within the command timeout; the
   *     stream stays open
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
   * Closes the stream; waiting threads get {@link SerfClosedException}, and records that were not
   * taken are lost. Idempotent.
   *
   * <p>While a script handler of the agent runs, the stream goes on for up to 10 s, since its end
   * could crash the agent. An interrupt, or a call of another thread, closes it at once. If the
   * agent hangs, this takes up to about 2 s.
   */
  @Override
  public void close() {
    if (!closing.compareAndSet(false, true)) {
      idle.cancel();
    } else if (isOpen()) {
      idle.run(END_LIMIT, super::close);
    }
    super.close();
  }

  @Override
  boolean isForConsumers(SerfEvent event) {
    if (event instanceof QueryEvent query && query.name().equals(END_QUERY)) {
      idle.delivered(query.payload());
      return false; // Also if another program on this node has sent it.
    }
    return true;
  }
}
