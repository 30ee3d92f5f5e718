package io.github.serfhandler.schedule;

import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/** The listeners of an object, which are never called under a lock. Thread-safe. */
public final class Listeners<T> implements Iterable<T> {
  private final List<T> all = new CopyOnWriteArrayList<>();

  public void add(T listener) {
    all.add(listener);
  }

  public void remove(T listener) {
    all.remove(listener);
  }

  public void clear() {
    all.clear();
  }

  @Override
  public Iterator<T> iterator() {
    Locks.checkNoneHeld("call a listener");
    return all.iterator();
  }
}
