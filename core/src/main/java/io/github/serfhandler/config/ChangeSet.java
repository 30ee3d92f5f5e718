package io.github.serfhandler.config;

import io.github.serfhandler.files.Directories;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Incident;
import io.github.serfhandler.problem.ProblemCode;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Updates of one product's keys that take effect together. Confined to one thread.
 *
 * <p>A set can have any size. Once its values exceed {@value #MEMORY_BYTES} bytes, further ones are
 * kept in a file that has no name, so that not even a crash leaves secrets behind.
 */
public final class ChangeSet implements Iterable<Update>, AutoCloseable {
  /** Parsed JSON can need 50 times the memory of its text. */
  private static final int MEMORY_BYTES = 256 * 1024;

  private final Path path;
  private final Map<Key, Supplier<Update>> updates = new LinkedHashMap<>();
  private long bytes;
  private @Nullable FileChannel file;

  /**
   * What a node has done with a set. Immutable.
   *
   * @param id the ID under which this node has published it; empty for a single key
   * @param keys the result for each key, in the order of the set
   */
  public record Result(Optional<ChangeSetId> id, Map<Key, UpdateResult> keys) {}

  /** Creates an empty set for a store. */
  public ChangeSet(LocalStore store) {
    this.path = store.folder().resolve(StateFile.FOLDER).resolve(ChangeSetId.random(0).name());
  }

  /** Returns the incident for a set that cannot take effect as a whole. */
  public static Incident split(Object set, String reason) {
    String text = "%s takes effect in parts, because %s".formatted(set, reason);
    return Incident.fallback(ProblemCode.CHANGE_SET_SPLIT, text, text);
  }

  /** Adds an update, which replaces an earlier one of its key. */
  public void add(Update update) {
    byte[] content = update.content().map(JsonObject::line).orElse(new byte[0]);
    bytes += content.length;
    boolean isKept = bytes <= MEMORY_BYTES || updates.isEmpty() || update.isDeletion();
    updates.put(update.key(), isKept ? () -> update : save(update, content));
  }

  private Supplier<Update> save(Update update, byte[] content) {
    try {
      if (file == null) {
        file =
            Directories.open(
                path, "rw-------", Set.of(StandardOpenOption.READ, StandardOpenOption.WRITE));
        Files.delete(path);
      }
      FileChannel open = file;
      long start = open.size();
      for (ByteBuffer rest = ByteBuffer.wrap(content); rest.hasRemaining(); ) {
        int unused = open.write(rest, start + rest.position());
      }
      int length = content.length;
      Update head = with(update, Optional.empty());
      return () -> with(head, Optional.of(load(open, start, length)));
    } catch (IOException e) {
      throw new StoreException("cannot keep a large change set in", path, e);
    }
  }

  private JsonObject load(FileChannel open, long start, int length) {
    try {
      return JsonValue.parse(Channels.newInputStream(open.position(start)).readNBytes(length))
          .asObject();
    } catch (IOException e) {
      throw StoreException.reading(path, e);
    }
  }

  private static Update with(Update update, Optional<JsonObject> content) {
    return new Update(
        update.key(), update.version(), content, update.signature(), update.authorship());
  }

  /** Returns a live view of the keys. Removing a key removes its update. */
  public Set<Key> keys() {
    return updates.keySet();
  }

  @Override
  public Iterator<Update> iterator() {
    Iterator<Supplier<Update>> all = updates.values().iterator();
    return new Iterator<>() {
      @Override
      public boolean hasNext() {
        return all.hasNext();
      }

      @Override
      public Update next() {
        return all.next().get();
      }
    };
  }

  @Override
  public void close() {
    try {
      if (file != null) {
        file.close();
      }
    } catch (IOException e) {
      throw new StoreException("cannot close", path, e);
    }
  }
}
