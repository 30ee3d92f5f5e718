package io.github.serfhandler.util;

import java.util.function.LongSupplier;

/**
 * Has Java collect all garbage when its heap has grown by an eighth. Not thread-safe.
 *
 * <p>The serial collector of Java 25 lets old garbage lie until the heap has its maximum size. Work
 * that replaces many small objects again and again, as rendering does, so takes all the memory that
 * it may have. A collection stops all threads; together they take at most 1 % of the time.
 */
public final class HeapTrimmer {
  private static final int PAUSE_FACTOR = 100;

  private final LongSupplier heapBytes;
  private final Runnable collect;
  private final LongSupplier nanos;

  /** The smallest size of the heap since the last collection. */
  private long smallest;

  private long earliest;

  /** Creates one for the heap of this process. */
  public HeapTrimmer() {
    this(Runtime.getRuntime()::totalMemory, System::gc, System::nanoTime);
  }

  HeapTrimmer(LongSupplier heapBytes, Runnable collect, LongSupplier nanos) {
    this.heapBytes = heapBytes;
    this.collect = collect;
    this.nanos = nanos;
    this.smallest = heapBytes.getAsLong();
    this.earliest = nanos.getAsLong();
  }

  /** Collects if that is due; otherwise it costs next to nothing. */
  public void trim() {
    long size = heapBytes.getAsLong();
    smallest = Math.min(smallest, size);
    long begin = nanos.getAsLong();
    if (size > smallest + smallest / 8 && begin - earliest >= 0) {
      collect.run();
      smallest = heapBytes.getAsLong();
      earliest = begin + PAUSE_FACTOR * (nanos.getAsLong() - begin);
    }
  }
}
