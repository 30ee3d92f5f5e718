package io.github.serfhandler.config;

import io.github.serfhandler.config.ConfigStore.Drift;
import io.github.serfhandler.config.ConfigStore.KeyState;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A snapshot of a key's history file and value file. Immutable.
 *
 * @param record the history file; empty if no update has arrived yet
 * @param staging a staged or rolled-back version
 */
record StoredKey(Optional<KeyHistoryFile> record, VisibleFile file, Optional<StagingFile> staging) {
  /**
   * Returns the version that an update must exceed; null if neither the history file nor the value
   * file provides one.
   */
  @Nullable Version version() {
    if (record.isPresent()) {
      return record.get().newest().version();
    }
    return staging.isEmpty() && file.update().isPresent() ? file.update().get().version() : null;
  }

  /** Returns the mode and owner for a missing file; empty for the default. */
  String access() {
    return record.map(KeyHistoryFile::access).orElse("");
  }

  /** Returns the state; {@code BEHIND} if the file is missing or older, as after a crash. */
  KeyState state() {
    Drift drift = drift();
    return new KeyState(
        record.isPresent() ? Optional.of(record.get().newest()) : Optional.empty(),
        Optional.ofNullable(drift),
        drift == Drift.TRYING ? staging.map(StagingFile::shown) : Optional.empty());
  }

  /** Returns whether the value file should contain a staged version. */
  boolean isStaged() {
    return staging.isPresent() && !staging.get().staged().isReturned();
  }

  /** Returns the version that the value file should contain; null if the file should not exist. */
  @Nullable Version shown() {
    return isStaged()
        ? staging.orElseThrow().shown()
        : record.isPresent() ? record.get().newest().version() : null;
  }

  private @Nullable Drift drift() {
    if (staging.isPresent()) {
      Version version = file.update().map(Update::version).orElse(null);
      boolean isShown =
          staging.get().isDeletion()
              ? isStaged() && !file.isPresent()
              : staging.get().shown().equals(version);
      if (isShown || (isStaged() && isPublished(version))) {
        return isShown && isStaged() ? Drift.TRYING : Drift.BEHIND;
      } else if (isStaged()) {
        return file.update().isPresent() ? Drift.EDITED : Drift.BROKEN;
      }
    }
    if (record.isEmpty()) {
      return file.isPresent() ? Drift.UNMANAGED : null;
    }
    if (!file.isPresent()) {
      return record.get().newest().version().deleted() ? null : Drift.BEHIND;
    }
    if (file.update().isEmpty()) {
      return Drift.BROKEN;
    }
    int index = record.get().indexOf(file.update().get().version());
    return index == 0 ? orderDrift() : index > 0 ? Drift.BEHIND : Drift.EDITED;
  }

  /**
   * Returns the drift caused by a different order of the JSON fields. If the history file has
   * sorted fields, the order is unknown, because an earlier release may have written it.
   */
  private @Nullable Drift orderDrift() {
    String published = record.orElseThrow().newest().order();
    if (published.isEmpty() || published.equals(file.order())) {
      return null;
    }
    return file.order().isEmpty() ? Drift.BEHIND : Drift.EDITED;
  }

  /**
   * Returns whether an update replaces the stored version. A value file without a history file
   * adopts the update's field order, as on the other nodes.
   */
  boolean isReplacedBy(Update update, Version version) {
    return record.isPresent()
        ? update.replaces(record.get().newest())
        : update.version().isNewerThan(version)
            || (update.version().equals(version)
                && !update.order().isEmpty()
                && !update.order().equals(file.order()));
  }

  /** Returns whether the value file contains a published version or is missing. */
  private boolean isPublished(@Nullable Version version) {
    return !file.isPresent()
        || (version != null && record.isPresent() && record.get().indexOf(version) >= 0);
  }

  /** Returns whether the value file was edited since its last update. */
  boolean isEdited() {
    Drift drift = drift();
    return drift == Drift.EDITED || drift == Drift.BROKEN;
  }
}
