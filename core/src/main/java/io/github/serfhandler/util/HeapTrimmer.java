package io.github.serfhandler.util;

import java.util.function.LongSupplier;

/**
 * Triggers a full garbage collection when the heap has grown by an eighth. Not thread-safe.
 *
 * <p>The serial collector of Java 25 does not collect the old generation until the heap reaches its
 * maximum size. Work that keeps replacing many small objects, such as rendering, therefore uses all
 * the memory it is allowed. Each collection stops all threads, so collections are limited to 1 % of
 * the time, or to 20 % once the heap has grown by a quarter.
 */
public final class HeapTrimmer {
  private static final int PAUSE_FACTOR = 100;
  private static final int URGENT_PAUSE_FACTOR = 5;

  private final LongSupplier heapBytes;
  private final Runnable collect;
  private final LongSupplier nanos;

  /** The smallest size of the heap since the last collection. */
  private long smallest;

  /** When the last collection began, and how long it took. */
  private long last;

  private long pause;

  /** Creates a trimmer for the heap of this process. */
  public HeapTrimmer() {
    this(Runtime.getRuntime()::totalMemory, System::gc, System::nanoTime);
  }

  HeapTrimmer(LongSupplier heapBytes, Runnable collect, LongSupplier nanos) {
    this.heapBytes = heapBytes;
    this.collect = collect;
    this.nanos = nanos;
    this.smallest = heapBytes.getAsLong();
    this.last = nanos.getAsLong();
  }

  /** Runs a collection if one is due. The call is very cheap otherwise. */
  public void trim() {
    long size = heapBytes.getAsLong();
    smallest = Math.min(smallest, size);
    long begin = nanos.getAsLong();
    int factor = size > smallest + smallest / 4 ? URGENT_PAUSE_FACTOR : PAUSE_FACTOR;
    if (size > smallest + smallest / 8 && begin - last >= factor * pause) {
      collect.run();
      smallest = heapBytes.getAsLong();
      last = begin;
      pause = nanos.getAsLong() - begin;
    }
  }
}
