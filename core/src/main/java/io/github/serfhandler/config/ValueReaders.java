package io.github.serfhandler.config;

import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Predicate;

/**
 * Connects rolling updates with the key-value API and the handlers, which pass values to
 * applications without a generated file. It records which staged versions they have delivered, and
 * makes them wait while several keys change together. Thread-safe.
 */
public final class ValueReaders {
  private final ReentrantLock lock = new ReentrantLock();
  private final ChangeSetBarrier barrier;
  private final Set<Predicate<Key>> watchers = ConcurrentHashMap.newKeySet();

  /** The newest delivered version of each tracked key. */
  private final Map<Key, Optional<Version>> delivered = new ConcurrentHashMap<>();

  /** A read of several keys. Confined to the calling thread. */
  @FunctionalInterface
  public interface Read<T, E extends Exception> {
    T run() throws E, InterruptedException;
  }

  ValueReaders(ChangeSetBarrier barrier) {
    this.barrier = barrier;
  }

  /** Makes each {@link #read} wait until this thread calls {@link #resume}. */
  public void pause() throws InterruptedException {
    lock.lockInterruptibly();
  }

  /** Ends a {@link #pause}. */
  public void resume() {
    lock.unlock();
  }

  /**
   * Runs a read, more than once if necessary, until it has seen all keys of a change set or none.
   */
  public <T, E extends Exception> T read(Read<T, E> read) throws E, InterruptedException {
    lock.lockInterruptibly();
    try {
      return barrier.read(read);
    } finally {
      lock.unlock();
    }
  }

  /** Starts recording the deliveries of a key, unless they are recorded already. */
  public void track(Key key) {
    delivered.putIfAbsent(key, Optional.empty());
  }

  /** Ends {@link #track}. */
  public void untrack(Key key) {
    delivered.remove(key);
  }

  /** Records that an application has received a version. */
  public void delivered(Key key, Version version) {
    delivered.computeIfPresent(
        key,
        (same, last) -> Optional.of(last.filter(one -> one.isNewerThan(version)).orElse(version)));
  }

  /** Returns whether an application has received this version of a tracked key. */
  public boolean wasDelivered(Key key, Version version) {
    return Optional.of(version).equals(delivered.get(key));
  }

  /** Records that an application watches some keys until its blocking query completes. */
  public void watch(Predicate<Key> keys, CompletionStage<?> query) {
    watchers.add(keys);
    CompletionStage<?> unused = query.whenComplete((result, error) -> watchers.remove(keys));
  }

  /** Returns whether a blocking query is waiting for a change of the key. */
  public boolean isWatched(Key key) {
    return watchers.stream().anyMatch(keys -> keys.test(key));
  }
}
