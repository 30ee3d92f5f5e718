package io.github.serfhandler.util.http;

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
 * The requests that wait for a change, of all routes of a server. Thread-safe.
 *
 * <p>They get a limited number of places, so that connections are left for other requests. If all
 * places are taken, one more ends the wait of the sender who has the most: the oldest of it gets
 * its answer early, and its client asks again. So nobody keeps others from waiting. A sender is a
 * user at the Unix socket, all who send the token, or all others.
 */
@SuppressWarnings("CollectionUndefinedEquality") // A future equals only itself.
public final class WaitingRequests {
  private final int places;

  @GuardedBy("this")
  private final Map<String, Set<CompletableFuture<Boolean>>> bySender = new HashMap<>();

  /** Creates it with a number of places, at least one. */
  public WaitingRequests(int places) {
    this.places = Math.max(1, places);
  }

  /**
   * Starts to wait.
   *
   * @return completed with false when the time is over or the place is taken by another one; the
   *     caller completes it with true when there is a change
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

  /** Returns the wait that has to end for this one; null for none. */
  private synchronized @Nullable CompletableFuture<Boolean> add(
      String sender, CompletableFuture<Boolean> wait) {
    CompletableFuture<Boolean> replaced = null;
    if (size() >= places) {
      Set<CompletableFuture<Boolean>> most =
          bySender.values().stream().max(Comparator.comparing(Set::size)).orElseThrow();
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

  /** Returns how many wait. */
  public synchronized int size() {
    return bySender.values().stream().mapToInt(Set::size).sum();
  }
}
