package io.github.serfhandler.app.commands.config.backup;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.commands.config.PublishCommands;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.json.JsonArrayReader;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The input of {@code config import}. Not thread-safe.
 *
 * <p>The input is read twice: first to verify it, so that nothing is published from a truncated
 * file, and then to import it. Only one entry is parsed at a time, so a regular file can have any
 * size. Standard input and pipes cannot be read twice; their bytes are kept in memory, because a
 * temporary file would expose the secrets in them.
 */
final class ImportFile implements AutoCloseable {
  /** The maximum size of an input that is not a regular file. */
  static final int MAX_PIPED_BYTES = 64 << 20;

  /** The largest content, plus the other fields of its entry. */
  private static final int MAX_ENTRY_LENGTH = Update.MAX_FILE_BYTES + 1024;

  /** Receives the entries of a file. */
  interface EntryConsumer {
    void accept(JsonObject entry, int line) throws InterruptedException;
  }

  private final String name;
  private final @Nullable FileChannel channel;
  private final byte[] piped;

  private ImportFile(String name, @Nullable FileChannel channel, byte[] piped) {
    this.name = name;
    this.channel = channel;
    this.piped = piped;
  }

  /** Opens a file, or reads standard input for {@code -}. */
  static ImportFile open(String file, Invocation invocation) {
    try {
      if (!file.equals("-") && Files.isRegularFile(Path.of(file))) {
        return new ImportFile(file, FileChannel.open(Path.of(file)), new byte[0]);
      }
    } catch (IOException | InvalidPathException e) {
      throw new FailedException("cannot read " + FailedException.describe(e), e);
    }
    String name = file.equals("-") ? "standard input" : file;
    byte[] bytes = PublishCommands.bytes(file, MAX_PIPED_BYTES, invocation);
    if (bytes.length > MAX_PIPED_BYTES) {
      throw new FailedException(
          "nothing was imported: %s has more than %d MiB; save it to a regular file, which can have any size, and run: serf-handler config import FILE"
              .formatted(name, MAX_PIPED_BYTES >> 20));
    }
    return new ImportFile(name, null, bytes);
  }

  /** Returns the name of the input for messages. */
  String name() {
    return name;
  }

  /**
   * Fails unless the input is a complete export, and returns the number of its entries.
   *
   * @param needsBackup whether to reject an export of Consul, which may cover only a prefix
   */
  int verify(boolean needsBackup) throws IOException {
    String invalid =
        "nothing was imported: %s is not in the format of config export or consul kv export: %s; export it again";
    int count = 0;
    try {
      JsonArrayReader reader = reader();
      for (Optional<JsonObject> entry = reader.next(); entry.isPresent(); entry = reader.next()) {
        if (!BackupFormat.matches(entry.get()) && !ConsulExportFormat.matches(entry.get())) {
          String problem =
              "line %d: expected the fields product, key, version and content, or key, flags and value"
                  .formatted(reader.line());
          throw new FailedException(invalid.formatted(name, problem));
        }
        if (needsBackup && !BackupFormat.matches(entry.get())) {
          throw new FailedException(
              "nothing was imported: --delete needs a file of config export, because an export of Consul may cover only some keys of a product; omit --delete");
        }
        if (++count > BackupFormat.MAX_KEYS) {
          throw new FailedException(
              "nothing was imported: %s has more than %d keys; export each product or key prefix separately"
                  .formatted(name, BackupFormat.MAX_KEYS));
        }
      }
    } catch (JsonException e) {
      throw new FailedException(invalid.formatted(name, e.getMessage()), e);
    }
    return count;
  }

  /** Passes each entry of the verified input to a consumer. */
  void forEach(EntryConsumer consumer) throws IOException, InterruptedException {
    try {
      JsonArrayReader reader = reader();
      for (Optional<JsonObject> entry = reader.next(); entry.isPresent(); entry = reader.next()) {
        consumer.accept(entry.get(), reader.line());
      }
    } catch (JsonException e) {
      throw new FailedException(
          "the import is incomplete: %s was modified during the import (%s); run it again"
              .formatted(name, e.getMessage()),
          e);
    }
  }

  private JsonArrayReader reader() throws IOException {
    return new JsonArrayReader(
        channel == null
            ? new ByteArrayInputStream(piped)
            : Channels.newInputStream(channel.position(0)),
        MAX_ENTRY_LENGTH);
  }

  @Override
  public void close() throws IOException {
    if (channel != null) {
      channel.close();
    }
  }
}
