package io.github.serfhandler.source.etcd;

import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.net.http.HttpResponse.BodySubscriber;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Reads the body of an HTTP response line by line, with a maximum line length and a timeout.
 * Thread-safe. It applies backpressure by requesting more data only while little is buffered.
 */
final class LineStream implements BodySubscriber<LineStream>, AutoCloseable {
  /** Thrown when a line exceeds the maximum length. */
  static final class LineTooLongException extends IOException {}

  /** Number of buffered bytes at which no more data is requested. */
  static final int MAX_WAITING = 256 * 1024;

  /** Follows the last line. No line is empty. */
  private static final byte[] END = {};

  private final int maxLine;
  private final BlockingQueue<byte[]> lines = new LinkedBlockingQueue<>();

  /** Total bytes in {@link #lines}. */
  private final AtomicInteger waiting = new AtomicInteger();

  private final CompletableFuture<Flow.Subscription> subscription = new CompletableFuture<>();
  private final CompletableFuture<IOException> end = new CompletableFuture<>();

  /** Whether the subscription has delivered all data that was requested. */
  private final AtomicBoolean isIdle = new AtomicBoolean();

  /** Confined to the methods of the subscriber, which the HTTP client calls one at a time. */
  private ByteArrayOutputStream line = new ByteArrayOutputStream();

  LineStream(int maxLine) {
    this.maxLine = maxLine;
  }

  @Override
  public CompletionStage<LineStream> getBody() {
    return CompletableFuture.completedFuture(this);
  }

  @Override
  public void onSubscribe(Flow.Subscription given) {
    subscription.complete(given);
    var unused = end.thenRun(given::cancel);
    isIdle.set(true);
    request();
  }

  @Override
  public void onNext(List<ByteBuffer> buffers) {
    for (ByteBuffer buffer : buffers) {
      while (buffer.hasRemaining() && !end.isDone()) {
        byte next = buffer.get();
        if (next == '\n') {
          endLine();
        } else if (line.size() == maxLine) {
          finish(new LineTooLongException());
        } else {
          line.write(next);
        }
      }
    }
    isIdle.set(true);
    request();
  }

  /** Requests more data, if there is room for it. */
  private void request() {
    if (!end.isDone() && waiting.get() < MAX_WAITING && isIdle.getAndSet(false)) {
      subscription.join().request(1); // May call onNext before it returns.
    }
  }

  private void endLine() {
    if (line.size() > 0) {
      waiting.addAndGet(line.size());
      lines.add(line.toByteArray());
      line = new ByteArrayOutputStream();
    }
  }

  @Override
  public void onError(Throwable problem) {
    finish(problem instanceof IOException e ? e : new IOException(problem));
  }

  @Override
  public void onComplete() {
    endLine();
    finish(new EOFException());
  }

  @Override
  public void close() {
    finish(new EOFException());
  }

  private void finish(IOException reason) {
    if (end.complete(reason)) {
      lines.add(END);
    }
  }

  /**
   * Waits for the next line that is not empty.
   *
   * @return empty after the timeout
   * @throws EOFException at the end
   * @throws IOException if the connection failed or the line is too long
   */
  Optional<byte[]> next(Duration timeout) throws IOException, InterruptedException {
    byte[] next = lines.poll(timeout.toNanos(), TimeUnit.NANOSECONDS);
    if (next == null) {
      return Optional.empty();
    } else if (next.length == 0) {
      lines.add(END); // Further calls fail too.
      throw end.join();
    }
    waiting.addAndGet(-next.length);
    request();
    return Optional.of(next);
  }

  /** Returns whether a line is available without waiting. */
  boolean isReady() {
    byte[] next = lines.peek();
    return next != null && next.length > 0;
  }
}
