package io.github.serfhandler.source.etcd;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.source.KeyLayout;
import io.github.serfhandler.source.SourceEntry;
import io.github.serfhandler.source.SourceException;
import io.github.serfhandler.source.SourceFeed;
import io.github.serfhandler.source.SourceListing;
import io.github.serfhandler.source.ValueFormat;
import java.net.URI;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;

/** Watches an etcd on another thread until closed, and records the reported changes. */
final class EtcdWatchFixture implements AutoCloseable {
  final List<String> failures = new CopyOnWriteArrayList<>();
  final List<SourceListing> listings = new CopyOnWriteArrayList<>();
  final List<List<SourceEntry>> changes = new CopyOnWriteArrayList<>();
  final Map<String, String> skipped = new ConcurrentSkipListMap<>();
  final List<String> hints = new CopyOnWriteArrayList<>();
  final Map<String, String> unusable = new ConcurrentSkipListMap<>();
  final EtcdSource source;
  private final Map<String, SourceEntry> known = new TreeMap<>();
  private final CountDownLatch ended = new CountDownLatch(1);
  private final Thread thread;
  private volatile @Nullable Throwable bug;

  EtcdWatchFixture(EtcdSettings settings) {
    this.source = source(settings);
    this.thread = new Thread(this::run, "follow");
    thread.setDaemon(true);
    thread.start();
  }

  static EtcdSource source(EtcdSettings settings) {
    return new EtcdSource(settings, Duration.ofMillis(300));
  }

  static EtcdSettings settings(URI endpoint) {
    return settings(endpoint, "");
  }

  /**
   * Creates settings for the given prefixes. If several prefixes have the same key, the first takes
   * precedence.
   */
  static EtcdSettings settings(URI endpoint, String... prefixes) {
    return new EtcdSettings(
        List.of(endpoint),
        Stream.of(prefixes).map(prefix -> KeyLayout.parse(prefix + "/PRODUCT/KEY")).toList(),
        ValueFormat.JSON,
        Optional.empty(),
        EtcdSettings.Tls.DEFAULT);
  }

  static void await(Callable<Boolean> condition) {
    Awaitility.await()
        .atMost(Duration.ofMinutes(2))
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(5))
        .until(condition);
  }

  EtcdWatchFixture awaitListings(int count) {
    await(() -> listings.size() >= count);
    return this;
  }

  void awaitValue(String value) {
    await(() -> values().containsValue(value));
  }

  /** Returns the values by name. */
  Map<String, String> values() {
    Map<String, String> values = new TreeMap<>();
    synchronized (known) {
      known.forEach((name, entry) -> values.put(name, entry.value().orElseThrow().text()));
    }
    return values;
  }

  List<SourceEntry> allChanges() {
    List<SourceEntry> all = new ArrayList<>();
    changes.forEach(all::addAll);
    return all;
  }

  /** Records a listing or the changes after it. */
  private final class Feed implements SourceFeed {
    final Map<String, SourceEntry> found = new TreeMap<>();

    @Override
    public void found(List<SourceEntry> entries) {
      for (SourceEntry entry : entries) {
        if (found.put(entry.key().toString(), entry) != null) {
          throw new IllegalStateException(entry.key().toString() + " was found twice");
        }
      }
    }

    @Override
    public void unusable(Key key, String reason) {
      unusable.put(key.toString(), reason);
    }

    @Override
    public void skipped(String name, String reason) {
      skipped.put(name, reason);
    }

    @Override
    public void hint(String text) {
      hints.add(text);
    }
  }

  private void change(List<SourceEntry> entries) {
    synchronized (known) {
      for (SourceEntry entry : entries) {
        if (entry.isDeletion()) {
          known.remove(entry.key().toString());
        } else {
          known.put(entry.key().toString(), entry);
        }
      }
      changes.add(List.copyOf(entries));
    }
  }

  private void run() {
    try {
      do {
        try {
          Feed feed = new Feed();
          SourceListing listing = source.list(feed);
          synchronized (known) {
            known.clear();
            known.putAll(feed.found);
            listings.add(listing);
          }
          source.watch(
              listing,
              new SourceFeed() {
                @Override
                public void found(List<SourceEntry> entries) {
                  change(entries);
                }

                @Override
                public void skipped(String name, String reason) {
                  feed.skipped(name, reason);
                }
              });
        } catch (SourceException e) {
          failures.add(String.valueOf(e.getMessage()));
        }
      } while (!ended.await(50, TimeUnit.MILLISECONDS));
    } catch (InterruptedException e) {
      failures.add("interrupted");
    } catch (RuntimeException | Error e) {
      bug = e;
    }
  }

  /**
   * Stops the watch as serf-handler does: it closes the source first, then interrupts the thread.
   */
  @Override
  public void close() {
    ended.countDown();
    source.close();
    try {
      thread.join(2_000);
      thread.interrupt();
      thread.join(120_000);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    if (thread.isAlive()) {
      throw new AssertionError("the source does not end after close");
    }
    if (bug != null) {
      throw new AssertionError("the source threw", bug);
    }
  }
}
