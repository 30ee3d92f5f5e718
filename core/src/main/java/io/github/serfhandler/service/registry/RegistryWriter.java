package io.github.serfhandler.service.registry;

import io.github.serfhandler.files.BackgroundWriter;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Trigger;
import java.lang.System.Logger.Level;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Saves the state of {@link LocalServices} outside its lock, so that a stalled disk delays no check
 * result, drain or registration. Thread-safe.
 *
 * <p>A change applies in memory first, and marks its {@link Part} as changed. A write takes an
 * immutable copy of each changed part under the lock, and then saves the copies. A request whose
 * response promises that the change is saved uses {@link #saving}.
 */
final class RegistryWriter {
  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.health");

  /** A part of the registry that has its own files. */
  interface Part {
    /**
     * Called under the registry's lock. Returns the action that saves the current state, which runs
     * without that lock and throws a {@link StoreException} if it fails.
     */
    Runnable prepareWrite();
  }

  /** A request that waits until the parts that it has changed are saved. */
  private record Waiter(Set<Part> parts, CompletableFuture<@Nullable Void> saved) {}

  /** The mutable fields are used only in its transactions. */
  private final LocalServices registry;

  /** Runs the writes, one at a time. */
  final BackgroundWriter background;

  /** Fires after a failed write, which {@link LocalServices#refresh} then retries. */
  final Trigger failedWrites = new Trigger();

  private final Set<Part> changed = new LinkedHashSet<>();
  private final List<Waiter> waiters = new ArrayList<>();

  /** The parts that the change in {@link #saving} has touched so far; null outside that call. */
  private @Nullable Set<Part> touched;

  RegistryWriter(Scheduler scheduler, LocalServices registry) {
    this.background = new BackgroundWriter(scheduler.worker(Activity.SERVICES), this::write, LOG);
    this.registry = registry;
  }

  /** Saves later changes in the background. Until then, only the methods that wait save them. */
  void start() {
    background.start();
    background.request();
  }

  /** Marks a part as changed. Call it in a transaction of the registry. */
  void changed(Part part) {
    if (touched != null) {
      touched.add(part);
    }
    if (changed.add(part) && touched == null) {
      registry.effects.add(this::requestIfStarted);
    }
  }

  private void requestIfStarted() {
    if (background.isStarted()) {
      background.request();
    }
  }

  /**
   * Applies a change under the registry's lock, which the caller must not hold.
   *
   * @return completes when the change is saved, or fails with a {@link StoreException}. A caller
   *     that stops waiting must complete it
   */
  CompletableFuture<@Nullable Void> saving(Runnable change) {
    Waiter waiter = new Waiter(new LinkedHashSet<>(), new CompletableFuture<>());
    registry.update(() -> apply(change, waiter));
    if (waiter.parts.isEmpty()) {
      return CompletableFuture.completedFuture(null);
    }
    if (!background.isStarted()) {
      background.flush();
    }
    return waiter.saved;
  }

  private void apply(Runnable change, Waiter waiter) {
    touched = waiter.parts;
    try {
      change.run();
    } finally {
      touched = null;
      if (!waiter.parts.isEmpty()) {
        registry.effects.add(this::requestIfStarted);
      }
    }
    if (!waiter.parts.isEmpty()) {
      waiters.removeIf(one -> one.saved.isDone());
      waiters.add(waiter);
    }
  }

  /** Saves these parts and all changed ones, and waits for that. Failures are only logged. */
  void flush(Part... parts) {
    background.exclusively(() -> {
      registry.update(() -> changed.addAll(List.of(parts)));
      write();
    });
  }

  private void write() {
    Map<Part, Runnable> writes = new LinkedHashMap<>();
    List<Waiter> waiting = new ArrayList<>();
    registry.update(() -> {
      changed.forEach(part -> writes.put(part, part.prepareWrite()));
      changed.clear();
      waiting.addAll(waiters);
      waiters.clear();
    });
    Map<Part, RuntimeException> failures = new HashMap<>();
    writes.forEach((part, write) -> {
      try {
        write.run();
      } catch (StoreException e) {
        failures.put(part, e);
      } catch (RuntimeException e) {
        LOG.log(Level.ERROR, "internal error while saving the services", e);
        failures.put(part, e);
      }
    });
    if (!failures.isEmpty()) {
      failedWrites.fire();
    }
    for (Waiter waiter : waiting) {
      waiter.parts.stream()
          .filter(failures::containsKey)
          .findFirst()
          .map(failures::get)
          .ifPresentOrElse(waiter.saved::completeExceptionally, () -> waiter.saved.complete(null));
    }
  }
}
