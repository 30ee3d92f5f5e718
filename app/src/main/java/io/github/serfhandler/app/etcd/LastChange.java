package io.github.serfhandler.app.etcd;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.files.Directories;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The locked file that records the last etcd change of a key: its {@link EtcdWatcher}, its index,
 * and the offset between the key's indices and version numbers. Not thread-safe. An unusable file
 * does not prevent the publication.
 */
final class LastChange implements AutoCloseable {
  private static final int MAX_BYTES = 128;

  private final Consumer<IOException> errors;
  private @Nullable FileChannel channel;
  private String watcher = "";
  private long index;
  private long offset;

  /** Reads the file, after waiting for any other command that is publishing the same key. */
  LastChange(Path file, Consumer<IOException> errors) {
    this.errors = errors;
    try {
      channel = Directories.open(file, "rw-------", Set.of(READ, WRITE));
      PacedQueries.awaitLock(channel, 1);
      ByteBuffer bytes = ByteBuffer.allocate(MAX_BYTES);
      int length = Math.max(0, channel.read(bytes, 0));
      String[] fields = new String(bytes.array(), 0, length, US_ASCII).split("[ \n]", -1);
      if (fields.length > 2) {
        watcher = fields[0];
        index = Version.parseNumber(fields[1]);
        offset = Math.max(0, Version.parseNumber(fields[2])); // Earlier releases have none.
      }
    } catch (IOException e) {
      errors.accept(e);
    }
  }

  long offset() {
    return offset;
  }

  /** Throws a {@link RejectedException} if this watcher has already reported a later change. */
  void requireNotSuperseded(String watcherId, long changeIndex) {
    if (!watcherId.isEmpty() && watcherId.equals(watcher) && index > changeIndex) {
      throw new RejectedException("a newer change to this key arrived first");
    }
  }

  /** Records a change for the next command. */
  void save(String watcherId, long changeIndex, long newOffset) {
    byte[] line = (watcherId + " " + changeIndex + " " + newOffset + "\n").getBytes(US_ASCII);
    try {
      if (channel != null) {
        channel.truncate(channel.write(ByteBuffer.wrap(line), 0));
      }
    } catch (IOException e) {
      errors.accept(e);
    }
  }

  @Override
  public void close() throws IOException {
    if (channel != null) {
      channel.close();
    }
  }
}
