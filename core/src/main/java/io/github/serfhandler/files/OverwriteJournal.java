package io.github.serfhandler.files;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Optional;
import java.util.Set;

/**
 * Keeps the old and the new content of a file on disk while it is overwritten in place, so that the
 * next start can undo what a crash interrupted. Confined to one thread.
 */
public final class OverwriteJournal {
  private static final int MAX_BYTES = 16 * 1024 * 1024;

  private final FileStore store;
  private final Path target;
  private final Path file;

  OverwriteJournal(FileStore store, Path target, Path file) {
    this.store = store;
    this.target = target;
    this.file = file;
  }

  /**
   * Records an overwrite before it begins. If the journal cannot be written, the overwrite proceeds
   * without it.
   */
  void begin(ByteBuffer next) {
    try {
      byte[] old = store.read(target, MAX_BYTES).orElse(new byte[0]);
      ByteBuffer both = ByteBuffer.allocate(Integer.BYTES + old.length + next.remaining());
      both.putInt(old.length).put(old).put(next.duplicate()).flip();
      WriteBatch batch = store.batch();
      WriteResult unused = batch.writePrivate(file, both);
      batch.sync();
    } catch (StoreException e) {
      // A read-only or full state directory is reported elsewhere.
    }
  }

  void end() throws IOException {
    if (Directories.with(file, Files::deleteIfExists)) {
      store.syncEntry(file); // A journal that reappears would undo the completed overwrite.
    }
  }

  /** Restores the old content after an interrupted overwrite, unless the file was edited since. */
  public void repair() {
    if (!Files.exists(file, LinkOption.NOFOLLOW_LINKS)) {
      return;
    }
    try {
      if (SafePath.ofEntry(file).shared()) {
        return; // Another user could have forged the journal to modify the target.
      }
      Optional<byte[]> recorded = store.read(file, MAX_BYTES);
      Optional<byte[]> now = store.read(target, MAX_BYTES);
      if (recorded.isPresent() && now.isPresent() && recorded.get().length >= Integer.BYTES) {
        ByteBuffer next = ByteBuffer.wrap(recorded.get());
        int size = next.getInt();
        byte[] old = new byte[Math.max(0, Math.min(size, next.remaining()))];
        next.get(old);
        if (size != old.length) {
          DamagedFiles.keep(store, file);
        } else if (isTornWrite(now.get(), old, next.slice())) {
          try (FileChannel channel =
              Directories.open(SafePath.of(target), Set.of(StandardOpenOption.WRITE))) {
            FileContents.overwrite(channel, ByteBuffer.wrap(old));
          }
        }
      }
      end();
    } catch (IOException e) {
      throw new StoreException("cannot repair", target, e);
    }
  }

  /**
   * Returns whether the content looks like a torn write: every byte is the old byte, the new byte,
   * or zero because it never reached the disk.
   */
  private static boolean isTornWrite(byte[] now, byte[] old, ByteBuffer next) {
    if (now.length > Math.max(old.length, next.remaining())) {
      return false;
    }
    for (int i = 0; i < now.length; i++) {
      boolean isOld = i < old.length && now[i] == old[i];
      boolean isNew = i < next.remaining() && now[i] == next.get(i);
      if (!isOld && !isNew && now[i] != 0) {
        return false;
      }
    }
    return true;
  }
}
