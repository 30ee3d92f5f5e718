package io.github.serfhandler.config.sync;

import static io.github.serfhandler.config.ConfigStore.Drift.UNMANAGED;

import io.github.serfhandler.config.ConfigIndex;
import io.github.serfhandler.config.ConfigStore.Drift;
import io.github.serfhandler.config.ConfigStore.KeyState;
import io.github.serfhandler.config.Entry;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.KeyChange;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.Version;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.Optional;

/**
 * Passes the changes that the {@link ConfigIndex} finds on disk to the replica's listeners, and
 * logs files that differ from the published version. Stateless.
 */
record ChangeNotifier(LocalReplica replica, ConfigIndex index, Logger log) {
  /**
   * Reports an edit to the listeners, and returns any other change, which the caller must report. A
   * version that is read for the first time is not a change.
   */
  Optional<KeyChange> changed(ConfigIndex.Change change, boolean isInitial) {
    Optional<Version> before = written(change.before());
    Optional<Version> written = written(change.now());
    boolean isEdited = isEdited(change.now());
    boolean isOther =
        !order(change.before()).equals(order(change.now()))
            || (isEdited(change.before()) && !isEdited);
    if (isEdited) {
      replica.edited(change.key());
    } else if (written.isPresent() && (isOther || !written.equals(before)) && !isInitial) {
      return Optional.of(
          new KeyChange(
              change.key(),
              written.get(),
              order(change.now()),
              before.isPresent() && !isOther && written.get().hasContentOf(before.get()),
              change.now().flatMap(KeyState::newest).orElseThrow().authorship()));
    }
    return Optional.empty();
  }

  /** Logs that a file has begun or ceased to differ from the published version. */
  void logDrift(ConfigIndex.Change change) {
    Optional<Drift> drift = change.now().flatMap(KeyState::drift);
    Optional<Drift> earlier = change.before().flatMap(KeyState::drift);
    boolean wasStaged = earlier.equals(Optional.of(Drift.TRYING)) && drift.isEmpty();
    if (change.now().isPresent() && !drift.equals(earlier) && !wasStaged) {
      logDrift(change.key(), drift);
    }
  }

  /**
   * Handles an edit that was reverted before it was detected. A program may have read the edited
   * file.
   */
  void rewritten(Key key) {
    KeyState state = index.keys(key.product()).get(key.name());
    if (state != null && state.newest().isPresent() && state.drift().isEmpty()) {
      Optional<KeyState> now = Optional.of(state);
      logDrift(key, Optional.empty());
      replica.edited(key);
      replica.changed(key, state.newest().get().version(), order(now));
    }
  }

  private static boolean isEdited(Optional<KeyState> state) {
    Optional<Drift> drift = state.flatMap(KeyState::drift);
    return drift.equals(Optional.of(Drift.EDITED)) || drift.equals(Optional.of(Drift.BROKEN));
  }

  static String order(Optional<KeyState> state) {
    return state.flatMap(KeyState::newest).map(Entry::order).orElse("");
  }

  /** Returns the newest version, unless the file could not be written yet. */
  private static Optional<Version> written(Optional<KeyState> state) {
    return state
        .filter(s -> !s.drift().equals(Optional.of(Drift.BEHIND)))
        .flatMap(KeyState::version);
  }

  private void logDrift(Key key, Optional<Drift> drift) {
    String file = key + ".json";
    if (drift.isEmpty()) {
      log.log(Level.INFO, file + " matches the published version again");
      return;
    }
    String fix =
        "; the file is left as it is. To revert it: serf-handler config restore %1$s. To publish it: serf-handler config publish %1$s FILE"
            .formatted(key.product() + " " + key.name());
    switch (drift.get()) {
      case EDITED -> log.log(Level.WARNING, file + " was edited by hand" + fix);
      case BROKEN -> log.log(Level.WARNING, file + " is no longer valid configuration" + fix);
      case UNMANAGED ->
          log.log(
              Level.INFO, file + " was not published; the file is kept until the key is published");
      case UNREADABLE -> log.log(Level.DEBUG, "cannot read " + file); // The store logs the remedy.
      case BEHIND -> log.log(Level.WARNING, "cannot write " + file + "; retrying soon");
      case TRYING -> log.log(Level.DEBUG, file + " holds a staged version");
    }
  }
}
