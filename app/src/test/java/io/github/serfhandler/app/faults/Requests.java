package io.github.serfhandler.app.faults;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Waiting;
import java.io.BufferedInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Clients that send requests sequentially through HAProxy until they are closed. Half of them use a
 * new connection for each request, and the others keep theirs open as long as HAProxy allows. No
 * request is retried. Thread-safe.
 */
final class Requests implements AutoCloseable {
  private static final int CLIENTS = 4;
  private static final long PAUSE_NANOS = 40_000_000;
  private static final int MAX_LINE = 8192;

  /** Longer than all timeouts of HAProxy. */
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  private static final byte[] REQUEST = "GET / HTTP/1.1\r\nHost: shop\r\n".getBytes(US_ASCII);
  private static final byte[] CLOSE = "Connection: close\r\n\r\n".getBytes(US_ASCII);
  private static final byte[] KEEP = "\r\n".getBytes(US_ASCII);

  private final Path socket;
  private final long begin = System.nanoTime();
  private final List<Thread> threads = new ArrayList<>();
  private final ScheduledExecutorService timeouts = new ScheduledThreadPoolExecutor(1);
  private final Map<String, AtomicLong> answers = new ConcurrentHashMap<>();
  private final ConcurrentLinkedQueue<Failure> failures = new ConcurrentLinkedQueue<>();
  private final AtomicLong slowest = new AtomicLong();
  private volatile boolean closing;

  /**
   * A request that did not get a successful response.
   *
   * @param sent when it was sent, relative to the first request
   * @param lasted how long the client took to detect the failure
   * @param reason the status, or what happened to the connection
   */
  record Failure(Duration sent, Duration lasted, String reason) {
    @Override
    public String toString() {
      return String.format(
          Locale.ROOT, "%.2f s: %s after %d ms", sent.toMillis() / 1e3, reason, lasted.toMillis());
    }
  }

  private Requests(Path socket) {
    this.socket = socket;
  }

  /** Starts clients of the socket on which HAProxy listens. */
  static Requests start(Path socket) {
    Requests requests = new Requests(socket);
    for (int i = 0; i < CLIENTS; i++) {
      boolean keeps = i % 2 == 0;
      Thread thread = new Thread(() -> requests.send(keeps), "client " + i);
      thread.setDaemon(true);
      requests.threads.add(thread);
      thread.start();
    }
    return requests;
  }

  private void send(boolean keeps) {
    Connection connection = null;
    while (!closing) {
      long sent = System.nanoTime();
      try {
        if (connection == null) {
          connection = new Connection(keeps);
        }
        String server = connection.get();
        answers.computeIfAbsent(server, key -> new AtomicLong()).incrementAndGet();
        if (connection.ended) {
          connection = closed(connection);
        }
      } catch (IOException e) {
        Duration lasted = Duration.ofNanos(System.nanoTime() - sent);
        String reason = e.getMessage() + (keeps ? " (kept connection)" : "");
        failures.add(new Failure(Duration.ofNanos(sent - begin), lasted, reason));
        connection = closed(connection);
      }
      long millis = (System.nanoTime() - sent) / 1_000_000;
      long unused = slowest.accumulateAndGet(millis, Math::max);
      LockSupport.parkNanos(PAUSE_NANOS);
    }
    if (connection != null) {
      connection.close();
    }
  }

  private static @Nullable Connection closed(@Nullable Connection connection) {
    if (connection != null) {
      connection.close();
    }
    return null;
  }

  /** Returns the time since the first request. */
  Duration now() {
    return Duration.ofNanos(System.nanoTime() - begin);
  }

  /** Returns the number of requests. */
  long count() {
    return failures.size() + answers.values().stream().mapToLong(AtomicLong::get).sum();
  }

  /** Returns the longest time of a request in milliseconds. */
  long slowest() {
    return slowest.get();
  }

  /** Returns the number of successful responses for each response body. */
  Map<String, Long> answers() {
    Map<String, Long> numbers = new TreeMap<>();
    answers.forEach((server, number) -> numbers.put(server, number.get()));
    return numbers;
  }

  /** Returns the requests that failed, in order. */
  List<Failure> failures() {
    return List.copyOf(failures);
  }

  /** Returns the number of failures for each reason, for messages. */
  Map<String, Integer> reasons() {
    Map<String, Integer> reasons = new TreeMap<>();
    failures.forEach(failure -> reasons.merge(failure.reason(), 1, Integer::sum));
    return reasons;
  }

  /** Waits until new responses come from all of these servers and from no other. */
  void awaitOnly(String... servers) {
    Waiting.until(
        "answers of " + String.join(", ", servers) + " alone",
        () -> {
          Map<String, Long> before = answers();
          long goal = count() + 20L * servers.length;
          Waiting.until("answers", () -> assertThat(count()).isGreaterThan(goal));
          Map<String, Long> after = answers();
          after.entrySet().removeIf(entry -> entry.getValue().equals(before.get(entry.getKey())));
          assertThat(after).containsOnlyKeys(servers);
        });
  }

  /** Checks that no request has failed. */
  void assertNoneFailed() {
    assertThat(failures.stream().limit(20))
        .as("%d failed requests of %d: %s", failures.size(), count(), reasons())
        .isEmpty();
  }

  /** Stops the clients once their current requests have completed. */
  void finish() {
    closing = true;
    try {
      for (Thread thread : threads) {
        thread.join();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  @Override
  public void close() {
    finish();
    timeouts.shutdownNow();
  }

  /** A connection to HAProxy. */
  private final class Connection {
    final SocketChannel channel;
    final InputStream input;
    final boolean keeps;
    boolean ended;
    private volatile boolean late;

    Connection(boolean keeps) throws IOException {
      this.keeps = keeps;
      channel = SocketChannel.open(UnixDomainSocketAddress.of(socket));
      input = new BufferedInputStream(Channels.newInputStream(channel));
    }

    /** Sends a request and returns the body of the response, which must have status 200. */
    String get() throws IOException {
      ScheduledFuture<?> timeout =
          timeouts.schedule(
              () -> {
                late = true;
                close();
              },
              TIMEOUT.toSeconds(),
              TimeUnit.SECONDS);
      try {
        byte[] last = keeps ? KEEP : CLOSE;
        ByteBuffer request = ByteBuffer.allocate(REQUEST.length + last.length);
        request.put(REQUEST).put(last).flip();
        while (request.hasRemaining()) {
          int unused = channel.write(request);
        }
        String status = line();
        int length = 0;
        for (String header = line(); !header.isEmpty(); header = line()) {
          String lower = header.toLowerCase(Locale.ROOT);
          if (lower.startsWith("content-length:")) {
            length = Integer.parseInt(lower.substring(lower.indexOf(':') + 1).strip());
          }
          ended |= lower.startsWith("connection:") && lower.contains("close");
        }
        ended |= !keeps;
        String body = new String(input.readNBytes(length), US_ASCII).strip();
        if (!status.startsWith("HTTP/1.1 200 ")) {
          throw new IOException("status " + status.replaceFirst("^\\S+ (\\d+).*", "$1"));
        }
        return body;
      } catch (EOFException e) {
        throw new IOException("closed without an answer", e);
      } catch (IOException e) {
        throw late ? new IOException("no answer", e) : e;
      } finally {
        boolean unused = timeout.cancel(false);
      }
    }

    private String line() throws IOException {
      StringBuilder line = new StringBuilder();
      while (line.length() < MAX_LINE) {
        int next = input.read();
        if (next < 0) {
          throw new EOFException();
        }
        if (next == '\n') {
          return line.toString().strip();
        }
        line.append((char) next);
      }
      throw new IOException("a line without an end");
    }

    void close() {
      try {
        channel.close();
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }
}
