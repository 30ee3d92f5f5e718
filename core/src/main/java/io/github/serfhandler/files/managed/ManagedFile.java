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
import io.github.serfhandler.schedule.FileEvents;
import io.github.serfhandler.util.Content;
import io.github.serfhandler.util.FileFingerprint;
import io.github.serfhandler.util.Utf8Buffer;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Optional;
import java.util.OptionalInt;
import org.jspecify.annotations.Nullable;

/**
 * A generated file that is rendered from a snapshot, compared with its current content and replaced
 * if it differs. Confined to one thread.
 *
 * <p>If neither the snapshot nor the file has changed, an update only reads the file's attributes.
 * {@link GroupFile} adds the check and the reload.
 */
public class ManagedFile {
  /** The maximum size in bytes of a file that contains a managed block. */
  public static final int MAX_BYTES_AROUND_BLOCK = 16 * 1024 * 1024;

  private static final int SMALL_BYTES = 16 * 1024;
  private static final int MAX_MEMORY = 16 * 1024 * 1024;
  private static final byte[] EMPTY = {};

  private final FileSpec spec;
  private final FileStore store;
  private final Originals originals;

  /** The name of the managed block, if serf-handler manages only a block of the file. */
  private String block;

  /** The file's fingerprint after the last update attempt; null before the first. */
  private volatile @Nullable FileFingerprint known;

  private @Nullable Snapshot renderedSnapshot;

  /**
   * The renderer's persistent state, which is stored separately from the file; null before the
   * first rendering.
   */
  private @Nullable String memory;

  /** Whether the last rendering contained no secrets; false before the first. */
  private boolean wasPublic;

  /** Creates the instance without reading or writing the file. */
  public ManagedFile(FileSpec spec, FileStore store, Originals originals) {
    this.spec = spec;
    this.store = store;
    this.originals = originals;
    this.block = spec.block().orElse("");
  }

  public final Path path() {
    return spec.path();
  }

  /**
   * Returns the file's fingerprint if another program has modified it since the last update
   * attempt; otherwise null.
   */
  final @Nullable FileFingerprint externalEdit() {
    FileFingerprint now = FileFingerprint.of(spec.path());
    return known == null || known.equals(now) ? null : now;
  }

  /**
   * Returns whether the file was small enough at the last update attempt that allocating a new
   * buffer is cheap.
   */
  final boolean isSmall() {
    return known != null && known.size() <= SMALL_BYTES;
  }

  /** Returns whether an input of the renderer has changed since the last update attempt. */
  final boolean isStale() {
    return known != null && spec.renderer().isStale();
  }

  /** Returns whether the file or its renderer's input has changed, and tracks both. Thread-safe. */
  public final boolean needsRepair() {
    FileEvents.track(path());
    return isStale() || externalEdit() != null;
  }

  /**
   * Updates the file from a snapshot, or removes it if it is obsolete.
   *
   * @param buffer scratch space for rendering
   * @param batch makes the change durable when the caller syncs it
   * @throws RenderException if the file cannot be rendered
   * @throws StoreException if the file cannot be written
   */
  public final WriteResult update(Snapshot snapshot, Utf8Buffer buffer, WriteBatch batch) {
    try {
      return updateChecked(snapshot, buffer, batch);
    } catch (InterruptedException e) {
      throw new IllegalStateException("only checks can be interrupted", e);
    }
  }

  /** Like {@link #update}, for subclasses whose check command can be interrupted. */
  final WriteResult updateChecked(Snapshot snapshot, Utf8Buffer buffer, WriteBatch batch)
      throws InterruptedException {
    FileFingerprint last = known;
    if (last != null
        && last.exists()
        && snapshot.equals(renderedSnapshot)
        && externalEdit() == null
        && !isStale()) {
      return WriteResult.UNCHANGED;
    }
    renderedSnapshot = null;
    restoreRendererState();
    WriteResult result = replace(snapshot, buffer, batch);
    saveRendererState();
    renderedSnapshot = snapshot;
    wasPublic = !spec.renderer().isSecret();
    return result;
  }

  private void restoreRendererState() {
    if (memory == null && !spec.isPlain()) {
      memory = readState(originals.memory(spec.path()), MAX_MEMORY);
      spec.renderer().restore(memory);
    }
  }

  private void saveRendererState() {
    String now = spec.renderer().memory();
    if (memory != null && !now.equals(memory) && saveState(originals.memory(spec.path()), now)) {
      memory = now;
    }
  }

  private String readState(Path file, int maxBytes) {
    try {
      return new String(store.read(file, maxBytes).orElse(EMPTY), UTF_8);
    } catch (StoreException e) {
      return ""; // Unreadable state is treated as lost.
    }
  }

  private boolean saveState(Path file, String text) {
    try {
      WriteResult unused = store.write(file, text.getBytes(UTF_8));
      return true;
    } catch (StoreException e) {
      return false; // A read-only or full state directory is reported elsewhere.
    }
  }

  private WriteResult replace(Snapshot snapshot, Utf8Buffer buffer, WriteBatch batch)
      throws InterruptedException {
    boolean isShared = spec.isBlock() && externalEdit() != null && WriteConflict.hasOthers();
    known = FileFingerprint.of(spec.path());
    Optional<String> obsolete = spec.renderer().obsolete(snapshot);
    if (obsolete.isPresent()) {
      String access = FileStore.access(spec.path());
      boolean removed = originals.remove(spec.path(), obsolete.get(), spec.inPlace(), batch);
      if (removed) {
        // The file gets this mode and owner if it is recreated, for example after a rollback.
        boolean unused = saveState(originals.access(spec.path()), access);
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
    Content content = render(snapshot, buffer, isShared);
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

  /**
   * Returns the write options. A new file with secrets gets mode 0600, unless the settings specify
   * a mode or a mode was saved when the file was removed. An existing file loses its permissions
   * for others when it first contains a secret.
   */
  private StagedFile.Options options(boolean exists) {
    FileAccess access = spec.access();
    String earlier = exists ? "" : readState(originals.access(spec.path()), 100);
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
   * Returns the desired content of the file, which is valid until the buffer changes.
   *
   * @param isShared whether another serf-handler process may have overwritten this process's block
   *     with its own
   */
  Content render(Snapshot snapshot, Utf8Buffer buffer, boolean isShared)
      throws InterruptedException {
    Content content = render(spec, block, store, snapshot, buffer);
    if (isShared
        && block.isEmpty()
        && ManagedBlock.belongsToAnotherProcess(
            store.read(path(), MAX_BYTES_AROUND_BLOCK).orElse(EMPTY), buffer.bytes())) {
      // The other process finds its own lines in the unnamed block and keeps it, so only one of the
      // two switches to a named block.
      block = originals.blockName();
      return render(spec, block, store, snapshot, buffer);
    }
    return content;
  }

  /** Returns the name of the managed block; empty for the unnamed block. */
  final String block() {
    return block;
  }

  /**
   * Renders the desired content of a file. For a file with a managed block, the output is merged
   * into the existing content under the given block name.
   */
  static Content render(
      FileSpec spec, String block, FileStore store, Snapshot snapshot, Utf8Buffer buffer) {
    buffer.clear();
    spec.renderer().render(snapshot, buffer);
    if (!spec.isBlock()) {
      return buffer.content();
    }
    byte[] existing = store.read(spec.path(), MAX_BYTES_AROUND_BLOCK).orElse(EMPTY);
    try {
      return Content.of(ByteBuffer.wrap(ManagedBlock.merge(existing, buffer.bytes(), block)));
    } catch (RenderException e) {
      throw new RenderException("cannot write " + spec.path() + ": " + e.getMessage(), e);
    }
  }

  @Override
  public String toString() {
    return String.valueOf(spec.path().getFileName());
  }
}
