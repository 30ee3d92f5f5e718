package io.github.serfhandler.files.managed;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.files.FileAccess;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.Originals;
import io.github.serfhandler.files.OverwriteJournal;
import io.github.serfhandler.files.StagedFile;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.files.WriteBatch;
import io.github.serfhandler.files.WriteResult;
import io.github.serfhandler.render.ManagedBlock;
import io.github.serfhandler.render.RenderException;
import io.github.serfhandler.util.FileFingerprint;
import io.github.serfhandler.util.Utf8Buffer;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Optional;
import java.util.OptionalInt;
import org.jspecify.annotations.Nullable;

/**
 * A file that shows the cluster: rendered, compared and replaced. Confined to one thread.
 *
 * <p>If neither the snapshot nor the file has changed, an update costs one look at the attributes
 * of the file. {@link GroupFile} adds the check and the reload.
 */
public class ManagedFile {
  /** Maximum size of a file that contains a block of ours, in bytes. */
  public static final int MAX_BYTES_AROUND_BLOCK = 16 * 1024 * 1024;

  private static final int SMALL_BYTES = 16 * 1024;
  private static final int MAX_MEMORY = 16 * 1024 * 1024;
  private static final byte[] EMPTY = {};

  private final FileSpec spec;
  private final FileStore store;
  private final Originals originals;

  /** The name of our block, if only that is ours. */
  private String block;

  /** The file after the last attempt; null before the first. */
  private @Nullable FileFingerprint known;

  private @Nullable Snapshot shown;

  /** What the renderer remembers beside the file; null before the first rendering. */
  private @Nullable String memory;

  /** Whether the file has shown no secrets so far; false while nothing is known about it. */
  private boolean wasPublic;

  /** Creates the file; nothing is read or written yet. */
  public ManagedFile(FileSpec spec, FileStore store, Originals originals) {
    this.spec = spec;
    this.store = store;
    this.originals = originals;
    this.block = spec.block().orElse("");
  }

  /** Returns where the file is. */
  public final Path path() {
    return spec.path();
  }

  /** Returns the file that another program has written since the last attempt; null if none has. */
  final @Nullable FileFingerprint edited() {
    FileFingerprint now = FileFingerprint.of(spec.path());
    return known == null || known.equals(now) ? null : now;
  }

  /** Returns whether the file was so small at the last attempt that a new buffer is cheap. */
  final boolean isSmall() {
    return known != null && known.size() <= SMALL_BYTES;
  }

  /** Returns whether what the file is made of has changed since the last attempt. */
  final boolean isStale() {
    return known != null && spec.renderer().isStale();
  }

  /**
   * Makes the file show the snapshot, or removes it if it is obsolete.
   *
   * @param buffer space to render into
   * @param batch makes the name of the file durable once it is synced
   * @throws RenderException if the file cannot be rendered
   * @throws StoreException if it cannot be written
   */
  public final WriteResult update(Snapshot snapshot, Utf8Buffer buffer, WriteBatch batch) {
    try {
      return updateChecked(snapshot, buffer, batch);
    } catch (InterruptedException e) {
      throw new IllegalStateException("only checks can be interrupted", e);
    }
  }

  /** Like {@link #update}, with a check that can be interrupted. */
  final WriteResult updateChecked(Snapshot snapshot, Utf8Buffer buffer, WriteBatch batch)
      throws InterruptedException {
    FileFingerprint last = known;
    if (last != null && last.exists() && snapshot.equals(shown) && edited() == null && !isStale()) {
      return WriteResult.UNCHANGED;
    }
    shown = null;
    restoreMemory();
    WriteResult result = replace(snapshot, buffer, batch);
    saveMemory();
    shown = snapshot;
    wasPublic = !spec.renderer().isSecret();
    return result;
  }

  private void restoreMemory() {
    if (memory == null && !spec.isPlain()) {
      memory = "";
      try {
        Optional<byte[]> saved = store.read(originals.memory(spec.path()), MAX_MEMORY);
        memory = saved.map(bytes -> new String(bytes, UTF_8)).orElse("");
      } catch (StoreException e) {
        // It then counts as lost.
      }
      spec.renderer().restore(memory);
    }
  }

  private void saveMemory() {
    String now = spec.renderer().memory();
    if (memory != null && !now.equals(memory)) {
      try {
        WriteResult unused = store.write(originals.memory(spec.path()), now.getBytes(UTF_8));
        memory = now;
      } catch (StoreException e) {
        // Others report a state folder that is read-only or full.
      }
    }
  }

  private WriteResult replace(Snapshot snapshot, Utf8Buffer buffer, WriteBatch batch)
      throws InterruptedException {
    boolean isShared = spec.isBlock() && edited() != null && WriteConflict.hasOthers();
    known = FileFingerprint.of(spec.path());
    Optional<String> obsolete = spec.renderer().obsolete(snapshot);
    if (obsolete.isPresent()) {
      String access = FileStore.access(spec.path());
      boolean removed = originals.remove(spec.path(), obsolete.get(), spec.inPlace(), batch);
      if (removed) {
        saveAccess(access);
      }
      known = FileFingerprint.of(spec.path());
      return removed ? WriteResult.REMOVED : WriteResult.UNCHANGED;
    }
    Optional<OverwriteJournal> journal =
        spec.isBlock() ? Optional.of(originals.journal(spec.path())) : Optional.empty();
    if (journal.isPresent()) {
      journal.get().repair();
    }
    FileFingerprint before = FileFingerprint.of(spec.path());
    known = before;
    ByteBuffer content = render(snapshot, buffer, isShared);
    Optional<StagedFile> staged = store.stage(spec.path(), content, options(before.exists()));
    if (staged.isEmpty()) {
      return WriteResult.UNCHANGED;
    }
    try (StagedFile next = staged.get()) {
      beforeReplace(next);
      if (!spec.isBlock()) {
        originals.keep(spec.path(), next.replaces());
      } else if (!FileFingerprint.of(spec.path()).equals(before)) {
        throw new RenderException(
            "cannot write " + spec.path() + ": another program has just changed it");
      }
      known = next.commit(journal, batch.unsynced);
      return WriteResult.UPDATED;
    }
  }

  /** Keeps mode and owner for the case that the file returns, as after a rollback. */
  private void saveAccess(String access) {
    try {
      WriteResult unused = store.write(originals.access(spec.path()), access.getBytes(UTF_8));
    } catch (StoreException e) {
      // Others report a state folder that is read-only or full.
    }
  }

  private String earlierAccess() {
    try {
      Optional<byte[]> saved = store.read(originals.access(spec.path()), 100);
      return saved.map(bytes -> new String(bytes, UTF_8)).orElse("");
    } catch (StoreException e) {
      return "";
    }
  }

  /**
   * A new file with secrets is for its owner alone, unless the settings name a mode, or it had one
   * before it was removed. If an existing one gets its first secret, other users may not read it
   * any more.
   */
  private StagedFile.Options options(boolean exists) {
    FileAccess access = spec.access();
    String earlier = exists ? "" : earlierAccess();
    if (spec.renderer().isSecret()
        && access.mode().isEmpty()
        && (exists ? wasPublic : earlier.isEmpty())) {
      int mode = exists ? FileAccess.withoutOthers(spec.path()) : 0600;
      access = new FileAccess(OptionalInt.of(mode), access.owner(), access.group());
    }
    return new StagedFile.Options(access, false, spec.check().isPresent(), spec.inPlace(), earlier);
  }

  /** Called before the new file replaces the old one; an exception keeps the old file. */
  void beforeReplace(StagedFile next) throws InterruptedException {}

  /**
   * Returns the bytes that the file must have; valid until the buffer changes.
   *
   * @param isShared whether another serf-handler may have written its block in place of ours
   */
  ByteBuffer render(Snapshot snapshot, Utf8Buffer buffer, boolean isShared)
      throws InterruptedException {
    ByteBuffer content = render(spec, block, store, snapshot, buffer);
    if (isShared
        && block.isEmpty()
        && ManagedBlock.isOfAnother(
            store.read(path(), MAX_BYTES_AROUND_BLOCK).orElse(EMPTY), buffer.bytes())) {
      // The other one sees its own lines there and stays, so only one of two leaves the block.
      block = originals.blockName();
      return render(spec, block, store, snapshot, buffer);
    }
    return content;
  }

  /** Returns the name of our block; empty for the one without a name. */
  final String block() {
    return block;
  }

  /** Returns what the file should be, with a block of this name if only that is ours. */
  static ByteBuffer render(
      FileSpec spec, String block, FileStore store, Snapshot snapshot, Utf8Buffer buffer) {
    buffer.clear();
    spec.renderer().render(snapshot, buffer);
    if (!spec.isBlock()) {
      return buffer.bytes();
    }
    byte[] existing = store.read(spec.path(), MAX_BYTES_AROUND_BLOCK).orElse(EMPTY);
    try {
      return ByteBuffer.wrap(ManagedBlock.merge(existing, buffer.bytes(), block));
    } catch (RenderException e) {
      throw new RenderException("cannot write " + spec.path() + ": " + e.getMessage(), e);
    }
  }

  @Override
  public String toString() {
    return String.valueOf(spec.path().getFileName());
  }
}
