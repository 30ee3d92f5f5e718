package io.github.serfhandler.http;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.ArrayList;
import java.util.IdentityHashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Limits the memory held by requests that are still being received, or by responses that are still
 * being read. Thread-safe.
 *
 * <p>When the limit is exceeded, the oldest client is dropped, because it has had the most time.
 * The only remaining client is never dropped. A response that several clients read is counted once.
 */
final class SlowClients {
  /** The memory that one client holds, and the action that drops the client. */
  private record Allocation(Object memory, int bytes, Runnable drop) {}

  private final long maxBytes;

  @GuardedBy("this")
  private final Map<Object, Allocation> clients = new LinkedHashMap<>();

  /** The number of clients that share each buffer. */
  @GuardedBy("this")
  private final IdentityHashMap<Object, Integer> referenceCounts = new IdentityHashMap<>();

  @GuardedBy("this")
  private long bytes;

  SlowClients(long maxBytes) {
    this.maxBytes = maxBytes;
  }

  /**
   * Adds a client, and drops older ones if the limit is exceeded.
   *
   * @param client identifies the client
   * @param memory the buffer that the client holds
   * @param drop aborts the client's request; runs at most once, on the thread of another client
   */
  void add(Object client, Object memory, int size, Runnable drop) {
    List<Allocation> dropped = new ArrayList<>();
    synchronized (this) {
      clients.put(client, new Allocation(memory, size, drop));
      bytes += referenceCounts.merge(memory, 1, Integer::sum) == 1 ? size : 0;
      Iterator<Allocation> oldest = clients.values().iterator();
      while (bytes > maxBytes && clients.size() > 1) {
        Allocation first = oldest.next();
        oldest.remove();
        release(first);
        dropped.add(first);
      }
    }
    dropped.forEach(one -> one.drop.run());
  }

  /** Removes a client that has finished, or was dropped. */
  synchronized void remove(Object client) {
    Allocation kept = clients.remove(client);
    if (kept != null) {
      release(kept);
    }
  }

  @GuardedBy("this")
  private void release(Allocation kept) {
    if (referenceCounts.merge(kept.memory, -1, Integer::sum) == 0) {
      referenceCounts.remove(kept.memory);
      bytes -= kept.bytes;
    }
  }

  /** Returns the memory that all clients hold, in bytes. */
  synchronized long bytes() {
    return bytes;
  }
}
