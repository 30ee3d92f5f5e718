package io.github.serfhandler.config;

import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.FileStore.Part;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Optional;

/**
 * A snapshot of a key's value file {@code KEY.json}, which may be missing, valid or invalid.
 * Immutable.
 *
 * @param start the first bytes of the file, at most {@link Update#MAX_FILE_BYTES}
 * @param update the configuration in the file
 * @param problem why the file is invalid; empty if it is valid or missing
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
public record VisibleFile(
    boolean isPresent, byte[] start, Optional<Update> update, String problem) {
  private static final byte[] NOTHING = {};
  private static final VisibleFile MISSING = new VisibleFile(false, NOTHING, Optional.empty(), "");

  /**
   * Reads the file.
   *
   * @throws io.github.serfhandler.files.StoreException if it exists and cannot be read
   */
  public static VisibleFile read(FileStore store, Path file, Key key) {
    // Only regular files are opened, because opening a named pipe would block.
    if (!Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)) {
      return Files.exists(file, LinkOption.NOFOLLOW_LINKS)
          ? new VisibleFile(
              true, NOTHING, Optional.empty(), "it is not a regular file (move it elsewhere)")
          : MISSING;
    }
    Optional<Part> part = store.readStart(file, Update.MAX_FILE_BYTES);
    if (part.isEmpty()) {
      return MISSING;
    }
    byte[] bytes = part.get().bytes();
    if (!part.get().isWhole()) {
      return new VisibleFile(
          true, bytes, Optional.empty(), "it is " + part.get().size() + " bytes long");
    }
    try {
      return new VisibleFile(true, bytes, Optional.of(Update.ofFile(key, bytes)), "");
    } catch (RejectedException e) {
      return new VisibleFile(true, bytes, Optional.empty(), e.reason());
    }
  }

  /**
   * Returns the order of the JSON fields (see {@link Update#order}); empty if the file is missing
   * or invalid.
   */
  String order() {
    return update.isPresent() ? update.get().order() : "";
  }

  /** Returns whether the bytes are exactly those that serf-handler would write. */
  boolean isOriginal() {
    try {
      return update.isPresent() && Arrays.equals(update.get().fileBytes(), start);
    } catch (RejectedException e) {
      return false; // With our indentation it would be too long.
    }
  }

  /**
   * Returns the message that this file was replaced or removed and that a copy was kept.
   *
   * @param reason why a copy was kept; used if the file is valid
   */
  String replaced(String name, String reason, Version next, String copy) {
    return name
        + (problem.isEmpty() ? reason : " was not valid configuration (" + problem + ")")
        + (next.deleted() ? "; removed by " : "; replaced by ")
        + next
        + ", the old file is kept as "
        + copy;
  }
}
