package io.github.serfhandler.client.internal;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;

/** A lock with a deadline that serializes commands. Thread-safe. */
public final class CommandLock {
  private final ReentrantLock lock = new ReentrantLock();
  private final String target;

  /** Creates a lock for commands to the agent at this address. */
  public CommandLock(String target) {
    this.target = target;
  }

  /** Acquires the lock, or fails at the deadline. */
  public void lock(RpcCommand command, Deadline deadline) {
    boolean locked;
    try {
      locked = lock.tryLock(deadline.remainingNanos(), TimeUnit.NANOSECONDS);
    } catch (InterruptedException e) {
      throw ClientErrors.interrupted(command, target, true);
    }
    if (!locked) {
      throw ClientErrors.busy(command, target, deadline.timeout());
    }
  }

  public void unlock() {
    lock.unlock();
  }
}
