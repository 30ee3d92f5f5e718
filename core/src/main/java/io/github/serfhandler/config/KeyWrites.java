package io.github.serfhandler.config;

import io.github.serfhandler.files.FileTransaction;
import io.github.serfhandler.files.StoreException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Writes the files of one or more keys, so that a crash leaves all keys changed or none. The caller
 * must hold the {@link ConfigLock}. Used once.
 *
 * <p>A key is written in two steps: first its history or staging file, and then its value file. For
 * a single key that order suffices, because {@link KeyRecovery} can repeat the second step. Several
 * keys are written in a {@link FileTransaction}.
 */
final class KeyWrites implements AutoCloseable {
  private record Steps(Key key, Consumer<ConfigFiles> first, Consumer<ConfigFiles> second) {}

  private final LocalStore store;
  private final ConfigFiles files;
  private final FileTransaction transaction;
  private final ConfigFiles deferred;
  private final Set<Key> keys = new HashSet<>();

  /** The steps of the first key, while it is the only one. */
  private @Nullable Steps only;

  /** Why a file could not be prepared, which fails all keys. */
  private @Nullable StoreException failure;

  KeyWrites(LocalStore store) {
    this.store = store;
    this.files = store.files();
    this.transaction = files.transaction();
    this.deferred = files.within(transaction);
  }

  /** Adds the two steps of a key, which must differ from the earlier keys. */
  void add(Key key, Consumer<ConfigFiles> first, Consumer<ConfigFiles> second) {
    Steps steps = new Steps(key, first, second);
    if (keys.isEmpty()) {
      only = steps;
    } else {
      prepare(only);
      only = null;
      prepare(steps);
    }
    keys.add(key);
  }

  private void prepare(@Nullable Steps steps) {
    try {
      if (steps != null && failure == null) {
        steps.first.accept(deferred);
        steps.second.accept(deferred);
      }
    } catch (StoreException e) {
      failure = e;
    }
  }

  /** Writes the files, and returns the keys for which that has failed, with the reasons. */
  Map<Key, StoreException> commit() {
    Map<Key, StoreException> failures = new HashMap<>();
    try {
      if (failure != null) {
        throw failure;
      } else if (only != null) {
        write(only);
      } else if (!keys.isEmpty()) {
        transaction.commit();
        store.announce(null);
        files
            .completeTransaction()
            .forEach((file, e) -> ConfigFiles.keyAt(file).ifPresent(key -> failures.put(key, e)));
      }
      keys.stream().map(Key::product).distinct().forEach(files::requireSynced);
    } catch (StoreException e) {
      keys.forEach(key -> failures.put(key, e));
    }
    return failures;
  }

  private void write(Steps steps) {
    try {
      steps.first.accept(files);
    } finally {
      store.announce(steps.key);
    }
    files.sync();
    // An interrupt would close the value file, so it is deferred.
    boolean interrupted = Thread.interrupted();
    try {
      steps.second.accept(files);
      files.sync();
    } finally {
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  @Override
  public void close() {
    transaction.close();
  }
}
