package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.testkit.EtcdNode;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Base64;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;

/**
 * Puts values into etcd on another thread, one after the other. Repeats each until etcd confirms
 * it. Thread-safe.
 */
final class EtcdPuts implements AutoCloseable {
  private static final int KEYS = 5;
  private static final long PAUSE_NANOS = 20_000_000;
  private static final Duration TIMEOUT = Duration.ofSeconds(2);
  private static final Duration LAST_TIMEOUT = Duration.ofMinutes(2);

  /** Keeps values unique, so that a value from an earlier fault cannot satisfy an assertion. */
  private static final AtomicLong NUMBERS = new AtomicLong();

  private final URI target;
  private final HttpClient http = HttpClient.newBuilder().connectTimeout(TIMEOUT).build();
  private final Thread thread;
  private final AtomicLong puts = new AtomicLong();
  private final AtomicLong failures = new AtomicLong();
  private final Map<String, String> last = new TreeMap<>();
  private volatile boolean closing;
  private volatile boolean ended;

  private EtcdPuts(URI endpoint) {
    this.target = endpoint.resolve("/v3/kv/put");
    this.thread = new Thread(this::run, "etcd-puts");
    this.thread.setDaemon(true);
  }

  /** Starts the thread. */
  static EtcdPuts into(EtcdNode etcd) {
    EtcdPuts puts = new EtcdPuts(etcd.endpoint());
    puts.thread.start();
    return puts;
  }

  /** Returns the number of confirmed values. */
  long puts() {
    return puts.get();
  }

  /** Returns the number of attempts that got no response. */
  long failures() {
    return failures.get();
  }

  /** Stops, checks that etcd has all confirmed values, and returns the last value of each key. */
  Map<String, String> finish(EtcdNode etcd) {
    close();
    for (Map.Entry<String, String> entry : last.entrySet()) {
      assertThat(etcd.ctl("get", "--print-value-only", "/p/" + entry.getKey()).strip())
          .as("what etcd has of " + entry.getKey())
          .isEqualTo(entry.getValue());
    }
    return last;
  }

  private void run() {
    while (!closing) {
      long number = NUMBERS.incrementAndGet();
      String key = "key" + number % KEYS;
      String value = "{\"n\":" + number + "}";
      while (!put("/p/" + key, value)) {
        if (ended) {
          return;
        }
        long ignored = failures.incrementAndGet();
        LockSupport.parkNanos(PAUSE_NANOS);
      }
      last.put(key, value);
      long ignored = puts.incrementAndGet();
      LockSupport.parkNanos(PAUSE_NANOS);
    }
  }

  private boolean put(String key, String value) {
    String body = "{\"key\":\"" + base64(key) + "\",\"value\":\"" + base64(value) + "\"}";
    HttpRequest request =
        HttpRequest.newBuilder(target)
            .timeout(TIMEOUT)
            .POST(HttpRequest.BodyPublishers.ofString(body))
            .build();
    try {
      return http.send(request, HttpResponse.BodyHandlers.ofString()).statusCode() == 200;
    } catch (IOException e) {
      return false;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException("interrupted while putting " + key, e);
    }
  }

  private static String base64(String text) {
    return Base64.getEncoder().encodeToString(text.getBytes(StandardCharsets.UTF_8));
  }

  @Override
  public void close() {
    closing = true;
    try {
      // The current value is completed, unless etcd is down.
      thread.join(LAST_TIMEOUT.toMillis());
      ended = true;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
