package io.github.serfhandler.source.etcd;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.net.http.HttpResponse.BodySubscriber;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Reads the body of an HTTP response line by line, with a maximum line length and a timeout.
 * Thread-safe. It applies backpressure by requesting more data only while little is buffered.
 */
final class LineStream implements BodySubscriber<LineStream>, AutoCloseable {
  /** Thrown when a line exceeds the maximum length. */
  static final class LineTooLongException extends IOException {}

  /** Number of buffered bytes at which no more data is requested. */
  static final int MAX_WAITING = 256 * 1024;

  private final int maxLine;

  @GuardedBy("this")
  private final Queue<byte[]> lines = new ArrayDeque<>();

  /** Total bytes in {@link #lines}. */
  @GuardedBy("this")
  private int waiting;

  @GuardedBy("this")
  private ByteArrayOutputStream line = new ByteArrayOutputStream();

  @GuardedBy("this")
  private Flow.@Nullable Subscription subscription;

  @GuardedBy("this")
  private boolean requested;

  @GuardedBy("this")
  private @Nullable IOException end;

  LineStream(int maxLine) {
    this.maxLine = maxLine;
  }

  @Override
  public CompletionStage<LineStream> getBody() {
    return CompletableFuture.completedFuture(this);
  }

  @Override
  public synchronized void onSubscribe(Flow.Subscription given) {
    subscription = given;
    if (end != null) {
      given.cancel();
    }
    request();
  }

  @Override
  public synchronized void onNext(List<ByteBuffer> buffers) {
    requested = false;
    for (ByteBuffer buffer : buffers) {
      while (buffer.hasRemaining() && end == null) {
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
    notifyAll();
    request();
  }

  /** Requests more data, if there is room for it. */
  @GuardedBy("this")
  private void request() {
    if (subscription != null && !requested && end == null && waiting < MAX_WAITING) {
      requested = true;
      subscription.request(1); // May call onNext before it returns.
    }
  }

  @GuardedBy("this")
  private void endLine() {
    if (line.size() > 0) {
      lines.add(line.toByteArray());
      waiting += line.size();
      line = new ByteArrayOutputStream();
    }
  }

  @Override
  public void onError(Throwable problem) {
    finish(problem instanceof IOException e ? e : new IOException(problem));
  }

  @Override
  public synchronized void onComplete() {
    endLine();
    finish(new EOFException());
  }

  @Override
  public void close() {
    finish(new EOFException());
  }

  private synchronized void finish(IOException reason) {
    if (end == null) {
      end = reason;
      if (subscription != null) {
        subscription.cancel();
      }
    }
    notifyAll();
  }

  /**
   * Waits for the next line that is not empty.
   *
   * @return empty after the timeout
   * @throws EOFException at the end
   * @throws IOException if the connection failed or the line is too long
   */
  synchronized Optional<byte[]> next(Duration timeout) throws IOException, InterruptedException {
    long deadline = System.nanoTime() + timeout.toNanos();
    while (lines.isEmpty()) {
      if (end != null) {
        throw end;
      }
      long left = deadline - System.nanoTime();
      if (left <= 0) {
        return Optional.empty();
      }
      TimeUnit.NANOSECONDS.timedWait(this, left);
    }
    byte[] next = lines.remove();
    waiting -= next.length;
    request();
    return Optional.of(next);
  }

  /** Returns whether a line is available without waiting. */
  synchronized boolean isReady() {
    return !lines.isEmpty();
  }
}
