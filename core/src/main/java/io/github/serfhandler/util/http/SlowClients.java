package io.github.serfhandler.util.http;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.ArrayList;
import java.util.IdentityHashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The memory of requests that are still being sent, or of responses that are still being read.
 * Thread-safe.
 *
 * <p>If it is more than the limit, the client that began first is dropped: it had the most time. A
 * client that is alone is never dropped. A response that many clients read counts once.
 */
final class SlowClients {
  /** What a client keeps in memory. */
  private record Kept(Object memory, int bytes, Runnable drop) {}

  private final long maxBytes;

  @GuardedBy("this")
  private final Map<Object, Kept> clients = new LinkedHashMap<>();

  /** How many clients use the same memory. */
  @GuardedBy("this")
  private final IdentityHashMap<Object, Integer> users = new IdentityHashMap<>();

  @GuardedBy("this")
  private long bytes;

  SlowClients(long maxBytes) {
    this.maxBytes = maxBytes;
  }

  /**
   * Adds a client, and drops others if there is no room.
   *
   * @param client identifies it
   * @param memory what it keeps
   * @param drop ends its request; runs at most once, on the thread of another client
   */
  void add(Object client, Object memory, int size, Runnable drop) {
    List<Kept> dropped = new ArrayList<>();
    synchronized (this) {
      clients.put(client, new Kept(memory, size, drop));
      bytes += users.merge(memory, 1, Integer::sum) == 1 ? size : 0;
      Iterator<Kept> oldest = clients.values().iterator();
      while (bytes > maxBytes && clients.size() > 1) {
        Kept first = oldest.next();
        oldest.remove();
        release(first);
        dropped.add(first);
      }
    }
    dropped.forEach(one -> one.drop.run());
  }

  /** Removes a client that has finished, or was dropped. */
  synchronized void remove(Object client) {
    Kept kept = clients.remove(client);
    if (kept != null) {
      release(kept);
    }
  }

  @GuardedBy("this")
  private void release(Kept kept) {
    if (users.merge(kept.memory, -1, Integer::sum) == 0) {
      users.remove(kept.memory);
      bytes -= kept.bytes;
    }
  }

  /** Returns how much memory all clients keep. */
  synchronized long bytes() {
    return bytes;
  }
}
