package io.github.serfhandler.files.managed;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.SafePath;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.util.Utf8Buffer;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Optional;

/**
 * The result of a dry run for one file: its current content and the content after an update.
 * Immutable.
 *
 * @param before the current content; empty if the file does not exist
 * @param after the content after an update
 * @param accessChanges whether the mode or owner would change
 * @param obsolete why the file would be removed; empty if it would be kept
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
public record FilePreview(
    Path path,
    boolean exists,
    byte[] before,
    byte[] after,
    boolean accessChanges,
    Optional<String> obsolete) {
  private static final int MAX_BYTES = 64 * 1024 * 1024;

  /** Renders the file without writing it or running anything. */
  public static FilePreview of(FileSpec spec, Snapshot snapshot, FileStore store) {
    Path path = spec.path();
    Optional<String> obsolete = spec.renderer().obsolete(snapshot);
    if (obsolete.isPresent()) {
      return new FilePreview(path, Files.exists(path), new byte[0], new byte[0], false, obsolete);
    }
    ByteBuffer rendered =
        ManagedFile.render(spec, spec.block().orElse(""), store, snapshot, new Utf8Buffer())
            .toBuffer();
    byte[] after = new byte[rendered.remaining()];
    rendered.get(after);
    Optional<byte[]> before = store.read(path, MAX_BYTES);
    return new FilePreview(
        path,
        before.isPresent(),
        before.orElse(new byte[0]),
        after,
        before.isPresent() && !hasAccess(spec),
        obsolete);
  }

  private static boolean hasAccess(FileSpec spec) {
    try {
      return spec.access().isSet(SafePath.of(spec.path()).file());
    } catch (IOException e) {
      throw StoreException.reading(spec.path(), e);
    }
  }

  /** Returns whether an update would not change the file. */
  public boolean isCurrent() {
    return obsolete.isPresent() ? !exists : hasSameContent() && !accessChanges;
  }

  /** Returns whether an update would not change the bytes of the file. */
  public boolean hasSameContent() {
    return exists && Arrays.equals(before, after);
  }

  @Override
  public String toString() {
    return path.toString();
  }
}
