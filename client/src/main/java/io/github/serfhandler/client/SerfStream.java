package io.github.serfhandler.client;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.client.StreamGap.Reason;
import io.github.serfhandler.client.internal.AgentErrors;
import io.github.serfhandler.client.internal.ClientErrors;
import io.github.serfhandler.client.internal.Deadline;
import io.github.serfhandler.client.internal.RpcCommand;
import io.github.serfhandler.client.internal.StreamListener;
import io.github.serfhandler.client.internal.Texts;
import io.github.serfhandler.client.internal.Wire;
import io.github.serfhandler.client.internal.Wire.Reply;
import io.github.serfhandler.client.internal.msgpack.MsgpackReader;
import io.github.serfhandler.client.internal.msgpack.MsgpackWriter;
import java.io.EOFException;
import java.io.IOException;
import java.net.SocketTimeoutException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * An ordered stream of the records that a Serf agent sends until the stream is closed. Thread-safe;
 * several threads may take records, and each record goes to exactly one of them.
 *
 * <p>One daemon thread reads from the network into a queue that holds at most 4 MiB and, by
 * default, 4096 records. If the consumer is too slow, the newest records are dropped, a {@link
 * StreamGap} replaces them, and {@link #dropped} counts them. After a lost connection the stream
 * reconnects with a backoff from 20 ms to 200 ms, and a {@link StreamGap} indicates that an unknown
 * number of records is missing.
 *
 * @param <T> a record or a {@link StreamGap}
 */
public abstract sealed class SerfStream<T> implements AutoCloseable, Iterable<T>
    permits EventStream, LogStream {
  /**
   * Maximum total wire size of the queued records. An empty queue accepts a single larger record.
   */
  private static final long MAX_QUEUE_BYTES = 4 << 20;

  private static final long FIRST_RETRY_NANOS = Duration.ofMillis(20).toNanos();
  private static final long MAX_RETRY_NANOS = Duration.ofMillis(200).toNanos();
  private static final long CLOSE_MILLIS = 200;

  /** Reads one record; connections are numbered from 1. */
  @FunctionalInterface
  interface RecordReader<T> {
    T read(MsgpackReader in, int connection) throws IOException;
  }

  /** A queued record with its wire size, which is 0 for a gap. */
  private record Queued<T>(T item, long bytes) {}

  private final SerfClientOptions options;
  private final RpcCommand command;
  private final Consumer<MsgpackWriter> body;
  private final RecordReader<T> records;
  private final Runnable onClose;
  private final String target;
  private final Thread thread;

  /** Set before the stream is started. */
  private @Nullable StreamListener<T> listener;

  @GuardedBy("this")
  private final ArrayDeque<Queued<T>> queue = new ArrayDeque<>();

  @GuardedBy("this")
  private long queuedBytes;

  @GuardedBy("this")
  private long dropped;

  @GuardedBy("this")
  private @Nullable Connection current;

  private volatile boolean connected;

  /** Why the stream has ended; null while it is open. */
  @GuardedBy("this")
  private @Nullable SerfException end;

  /**
   * Creates a stream that is not started.
   *
   * @param onClose called at the end of {@link #close}
   */
  SerfStream(
      SerfClientOptions options,
      RpcCommand command,
      Consumer<MsgpackWriter> body,
      RecordReader<T> records,
      Runnable onClose) {
    this.options = options;
    this.command = command;
    this.body = body;
    this.records = records;
    this.onClose = onClose;
    this.target = Texts.address(options.address());
    this.thread = new Thread(this::run, "serf-" + command.word() + "-" + target);
    thread.setDaemon(true);
  }

  /** Sets the listener. Must be called before {@link #start}. */
  void listen(StreamListener<T> next) {
    listener = next;
  }

  private void reportReadable() {
    if (listener != null) {
      listener.readable();
    }
  }

  /**
   * Subscribes on the calling thread, then starts the reader thread. Closes the stream if that
   * fails.
   */
  void start() {
    boolean started = false;
    try {
      Connection unused = connect();
      thread.start();
      started = true;
    } finally {
      if (!started) {
        close();
      }
    }
  }

  /**
   * Waits for the next record.
   *
   * @throws SerfException if the stream has ended: {@link SerfClosedException} after {@link
   *     #close}, {@link SerfAuthException} if the agent has a new key
   * @throws SerfInterruptedException if the thread is interrupted; the stream stays open
   */
  public T take() {
    while (true) {
      Optional<T> record = poll(Duration.ofDays(1));
      if (record.isPresent()) {
        return record.get();
      }
    }
  }

  /**
   * Waits for the next record like {@link #take}, but returns empty after a timeout. A timeout of
   * zero does not wait.
   */
  public synchronized Optional<T> poll(Duration wait) {
    long nanos = Deadline.nanos(wait);
    long begin = System.nanoTime();
    try {
      while (queue.isEmpty() || end instanceof SerfClosedException) {
        long left = nanos - (System.nanoTime() - begin);
        if (end != null) {
          throw end;
        } else if (left <= 0) {
          return Optional.empty();
        }
        TimeUnit.NANOSECONDS.timedWait(this, left);
      }
      Queued<T> next = queue.remove();
      queuedBytes -= next.bytes();
      return Optional.of(next.item());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new SerfInterruptedException("interrupted while waiting for a stream", true, e);
    }
  }

  /**
   * Iterates over the records until the stream is closed. Other failures are thrown as in {@link
   * #take}.
   */
  @Override
  public Iterator<T> iterator() {
    return new Iterator<>() {
      private @Nullable T next;

      @Override
      public boolean hasNext() {
        if (next == null) {
          try {
            next = take();
          } catch (SerfClosedException e) {
            return false;
          }
        }
        return true;
      }

      @Override
      public T next() {
        if (!hasNext() || next == null) {
          throw new NoSuchElementException("the stream is closed");
        }
        T record = next;
        next = null;
        return record;
      }
    };
  }

  /** Returns whether the stream is connected to the Serf agent, as far as is known. */
  public boolean connected() {
    return connected;
  }

  /** Returns the number of records dropped because the consumer was too slow. */
  public synchronized long dropped() {
    return dropped;
  }

  /**
   * Closes the stream. Waiting threads get a {@link SerfClosedException}, and unconsumed records
   * are lost. Idempotent; takes up to about 200 ms if the Serf agent hangs.
   */
  @Override
  public void close() {
    Connection open;
    synchronized (this) {
      if (end instanceof SerfClosedException) {
        return;
      }
      end = ClientErrors.closed("the stream");
      notifyAll();
      open = current;
    }
    LockSupport.unpark(thread);
    if (open != null) {
      open.wire.endRequests(); // The Serf agent reacts by closing the connection.
      join();
      open.wire.close();
    }
    join();
    onClose.run();
  }

  /** Returns whether {@link #close} has not been called and records may still come. */
  synchronized boolean isOpen() {
    return end == null;
  }

  /** Returns whether to deliver a record to consumers. Called by the reader thread. */
  boolean isForConsumers(T item) {
    return true;
  }

  private synchronized void add(T item, long bytes) {
    if (queue.isEmpty()
        || (queue.size() < options.queueCapacity() && queuedBytes + bytes <= MAX_QUEUE_BYTES)) {
      queue.add(new Queued<>(item, bytes));
      queuedBytes += bytes;
    } else {
      dropped++;
      addGap(new StreamGap(Reason.OVERFLOW, 1));
    }
    notifyAll();
  }

  /** Adds a gap, or extends the one at the end of the queue. */
  @GuardedBy("this")
  @SuppressWarnings("unchecked") // T is a supertype of StreamGap.
  private void addGap(StreamGap gap) {
    StreamGap all = gap;
    Queued<T> newest = queue.peekLast();
    if (newest != null && newest.item() instanceof StreamGap last) {
      queue.removeLast();
      boolean counted = gap.reason() == Reason.OVERFLOW && last.reason() == Reason.OVERFLOW;
      all =
          counted
              ? new StreamGap(Reason.OVERFLOW, last.lost() + gap.lost())
              : StreamGap.RECONNECTED;
    }
    queue.add(new Queued<>((T) all, 0));
  }

  private synchronized void end(SerfException why) {
    end = end == null ? why : end;
    notifyAll();
  }

  /** Responds to a query, and waits until the Serf agent accepts the response. */
  void respond(QueryEvent query, Payload answer) {
    Connection on;
    synchronized (this) {
      if (end instanceof SerfClosedException) {
        throw end;
      }
      on = current;
    }
    if (on == null || on.number != query.connection()) {
      throw AgentErrors.lateAnswer(target);
    }
    on.respond(
        w -> w.map(2).string("ID").unsigned(query.id()).string("Payload").binary(answer.bytes()));
  }

  private Connection connect() {
    Connection next;
    synchronized (this) {
      if (end != null) {
        throw end;
      }
      next = new Connection(current == null ? 1 : current.number + 1);
      current = next; // Publish the connection before opening it, so that close() can abort it.
    }
    next.open();
    return next;
  }

  private void run() {
    // Consumers get this exception if an Error kills this thread.
    SerfException why =
        new SerfConnectionException(
            "the thread that read a stream of " + target + " has died", true, null);
    try {
      why = readWithReconnect();
    } finally {
      end(why);
      reportReadable();
    }
  }

  private SerfException readWithReconnect() {
    Connection open;
    synchronized (this) {
      open = current;
    }
    long delay = FIRST_RETRY_NANOS;
    while (true) {
      long begin = System.nanoTime();
      try {
        if (open == null) {
          open = connect();
        }
        open.read();
      } catch (SerfAuthException | SerfCommandException | SerfClosedException e) {
        return e; // A retry would fail in the same way.
      } catch (SerfException e) {
        if (!options.reconnects()) {
          return e;
        }
        open = null;
      }
      // A short-lived subscription does not reset the backoff, because the Serf agent may accept it
      // and then send invalid data.
      delay = System.nanoTime() - begin > MAX_RETRY_NANOS ? FIRST_RETRY_NANOS : delay;
      LockSupport.parkNanos(delay - ThreadLocalRandom.current().nextLong(delay / 2));
      delay = Math.min(2 * delay, MAX_RETRY_NANOS);
    }
  }

  /**
   * Waits for the reader thread to end, because a thread blocked in a socket read delays the JVM's
   * exit by about 300 ms.
   */
  private void join() {
    try {
      thread.join(CLOSE_MILLIS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /**
   * The subscription on one connection. One thread reads. Any thread may respond to a query, and
   * the reader thread hands it the Serf agent's reply.
   */
  private final class Connection {
    final int number;
    final Wire wire = new Wire(options);
    private long subscription;

    @GuardedBy("this")
    private final Map<Long, CompletableFuture<Reply>> waiting = new HashMap<>();

    Connection(int number) {
      this.number = number;
    }

    /**
     * Subscribes, and waits until the Serf agent has registered the stream. The Serf agent replies
     * to {@code stream} and {@code monitor} before it registers them ({@code handleStream}, {@code
     * handleMonitor} in {@code ipc.go}, Serf 0.9.4), so events could be missed. It reads the next
     * command only after registering, so this method sends a no-op as a barrier: {@code stop} for
     * request 0, which does not exist.
     */
    void open() {
      Deadline deadline = Deadline.in(options.commandTimeout());
      boolean opened = false;
      try {
        wire.open(deadline);
        subscription = wire.send(command, body);
        wire.receive(command, deadline);
        if (number > 1) {
          synchronized (SerfStream.this) {
            addGap(StreamGap.RECONNECTED);
            SerfStream.this.notifyAll();
          }
          reportReadable();
        }
        long stop = wire.send(RpcCommand.STOP, w -> w.map(1).string("Stop").unsigned(0));
        long answered = 0;
        while (answered != stop) {
          answered = readOne(deadline);
        }
        opened = true;
        connected = true;
      } catch (IOException e) {
        throw wire.failure(command, deadline.timeout(), true, e);
      } finally {
        if (!opened) {
          wire.close();
        }
      }
    }

    /** Reads records until the connection fails. */
    void read() {
      try {
        while (true) {
          long unused = readOne(null);
        }
      } catch (IOException e) {
        throw wire.failure(command, Duration.ZERO, true, e);
      } finally {
        connected = false;
        wire.close();
        List<CompletableFuture<Reply>> callers;
        synchronized (this) {
          callers = List.copyOf(waiting.values());
        }
        for (CompletableFuture<Reply> caller : callers) {
          caller.completeExceptionally(new EOFException());
        }
      }
    }

    /**
     * Reads a stream record or the reply to a command, and returns its sequence number. Only a
     * header with the subscription's sequence number is followed by a body.
     */
    private long readOne(@Nullable Deadline deadline) throws IOException {
      Reply reply = wire.next(deadline);
      if (reply.seq() == subscription) {
        T item = records.read(wire.reader(), number);
        if (isForConsumers(item) && (listener == null || !listener.intercept(item))) {
          add(item, wire.reader().frameBytes());
          reportReadable();
        }
      } else {
        CompletableFuture<Reply> caller;
        synchronized (this) {
          caller = waiting.remove(reply.seq());
        }
        if (caller != null) {
          caller.complete(reply);
        }
      }
      return reply.seq();
    }

    void respond(Consumer<MsgpackWriter> answer) {
      Duration timeout = options.commandTimeout();
      CompletableFuture<Reply> accepted = new CompletableFuture<>();
      try {
        synchronized (this) {
          waiting.put(wire.send(RpcCommand.RESPOND, answer), accepted);
        }
        Reply reply = accepted.get(timeout.toNanos(), TimeUnit.NANOSECONDS);
        if (!reply.error().isEmpty()) {
          throw AgentErrors.of(RpcCommand.RESPOND, target, reply.error());
        }
      } catch (IOException | ExecutionException e) {
        throw AgentErrors.lateAnswer(target);
      } catch (TimeoutException e) {
        throw ClientErrors.during(
            RpcCommand.RESPOND, target, timeout, false, new SocketTimeoutException());
      } catch (InterruptedException e) {
        throw ClientErrors.interrupted(RpcCommand.RESPOND, target, false);
      }
    }
  }
}
