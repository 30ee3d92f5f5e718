package io.github.serfhandler.service.registry;

import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.internal.Json;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Saves the registrations and the drains together, although they have separate files. Only {@link
 * #prepareWrite} runs under the lock of {@link LocalServices}.
 *
 * <p>A request for either is acknowledged only when both are saved, because it may depend on an
 * earlier change that is not. A change that cannot be saved stays in effect, and the next write
 * includes it.
 *
 * <p>One request can change both. For example, a drained service that moves from port 80 to 81
 * takes its drain along. The steps are then:
 *
 * <ol>
 *   <li>List the drains of both ports as provisional, and save both.
 *   <li>Save the registrations. This step decides whether the change has happened.
 *   <li>Remove the drain of port 80, and empty the list.
 * </ol>
 *
 * <p>After a crash, {@link #recover} ends the provisional drains that have no registration.
 */
final class RegistryCommit implements RegistryWriter.Part {
  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.health");

  private final LocalServices registry;
  private final Registrations registrations;
  private final Drains drains;

  // Confined to the writes and to RegistryWriter.exclusively.
  private final Set<String> provisional = new TreeSet<>();
  private @Nullable StateFile file;
  private Runnable requireSynced = () -> {};
  private boolean isRecovered;

  RegistryCommit(LocalServices registry, Registrations registrations, Drains drains) {
    this.registry = registry;
    this.registrations = registrations;
    this.drains = drains;
  }

  void open(FileStore store, Path confDir) {
    file = new StateFile(store, confDir, "drain-provisional.json", LOG);
    requireSynced = () -> store.requireSynced(confDir.resolve(StateFile.FOLDER));
  }

  /** Completes a write that a crash has interrupted. Only the daemon may call this. */
  void recover() {
    if (file == null || isRecovered) {
      return;
    }
    isRecovered = true;
    provisional.addAll(file.read(List.<String>of(), json -> Json.texts(json)));
    if (!provisional.isEmpty()) {
      registry.update(() ->
          drains.change(
              now -> now.without(one -> provisional.contains(one) && !isRegistered(one))));
    }
  }

  /** Ignores the product of a service until that is known, which it is not during recovery. */
  private boolean isRegistered(String entry) {
    return Drains.isOfId(entry)
        ? registrations.find(Drains.idOf(entry)) != null
        : Stream.of(entry, entry.substring(entry.indexOf('/') + 1))
            .anyMatch(one -> !registrations.index().at(one).isEmpty());
  }

  @Override
  public Runnable prepareWrite() {
    Drains.Write drained = drains.prepareWrite();
    boolean hasChanges = registrations.hasUnsavedChanges();
    if (hasChanges && isRecovered) {
      drained.added().filter(this::isRegistered).forEach(provisional::add);
      drained.removed().filter(entry -> !isRegistered(entry)).forEach(provisional::add);
    }
    Runnable registered = registrations.prepareWrite();
    return () -> {
      try {
        write(registered, drained);
      } catch (RuntimeException e) {
        if (hasChanges) {
          registry.update(registrations::writeFailed);
        }
        throw e;
      }
    };
  }

  private void write(Runnable registered, Drains.Write drained) {
    if (file == null || provisional.isEmpty()) {
      try {
        registered.run();
      } finally {
        drained.saveAll();
      }
    } else {
      file.writeOrThrow(JsonArray.ofTexts(List.copyOf(provisional)).compact() + "\n");
      drained.saveAdditions();
      registered.run();
      drained.saveAll();
      file.writeOrThrow("[]\n");
      provisional.clear();
    }
    requireSynced.run();
  }
}
