package io.github.serfhandler.http;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the long-polling requests of all routes of a server. Thread-safe.
 *
 * <p>The number of slots is limited, so that connections remain available for other requests. When
 * all slots are taken, a new request evicts the oldest request of the sender that has the most. The
 * evicted request gets its response early, and its client polls again, so no sender can lock out
 * the others. Each user on the Unix socket is one sender, all token holders together are another,
 * and all remaining clients are a third.
 */
@SuppressWarnings("CollectionUndefinedEquality") // A future equals only itself.
public final class LongPolls {
  private final int slots;

  @GuardedBy("this")
  private final Map<String, Set<CompletableFuture<Boolean>>> bySender = new HashMap<>();

  /** Creates a tracker with the given number of slots, at least one. */
  public LongPolls(int slots) {
    this.slots = Math.max(1, slots);
  }

  /**
   * Registers a long-polling request.
   *
   * @return a future that completes with false on timeout or eviction; the caller completes it with
   *     true when there is a change
   */
  public CompletableFuture<Boolean> start(Sender sender, Duration max) {
    String name = sender.user().isEmpty() ? (sender.trusted() ? "token" : "") : "@" + sender.user();
    CompletableFuture<Boolean> wait = new CompletableFuture<>();
    CompletableFuture<Boolean> replaced = add(name, wait);
    if (replaced != null) {
      replaced.complete(false);
    }
    CompletableFuture<Boolean> unused = wait.whenComplete((changed, error) -> remove(name, wait));
    return wait.completeOnTimeout(false, max.toNanos(), TimeUnit.NANOSECONDS);
  }

  /** Adds a request, and returns the one that it evicts, or null. */
  private synchronized @Nullable CompletableFuture<Boolean> add(
      String sender, CompletableFuture<Boolean> wait) {
    CompletableFuture<Boolean> replaced = null;
    if (size() >= slots) {
      Set<CompletableFuture<Boolean>> most =
          bySender.values().stream().max(Comparator.comparingInt(Set::size)).orElseThrow();
      replaced = most.iterator().next();
      most.remove(replaced);
    }
    bySender.computeIfAbsent(sender, any -> new LinkedHashSet<>()).add(wait);
    return replaced;
  }

  private synchronized void remove(String sender, CompletableFuture<Boolean> wait) {
    Set<CompletableFuture<Boolean>> all = bySender.getOrDefault(sender, Set.of());
    if (all.remove(wait) && all.isEmpty()) {
      bySender.remove(sender);
    }
  }

  /** Returns the number of waiting requests. */
  public synchronized int size() {
    return bySender.values().stream().mapToInt(Set::size).sum();
  }
}
