package io.github.serfhandler.source.watch;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.files.Checksum;
import io.github.serfhandler.files.DamagedFiles;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.source.SourceListing;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The last known keys of a source, with what is known about their values. The keys are persisted,
 * so that deletions are detected after a restart.
 *
 * <p>Only the executor of the {@link SourceWatcher} changes and saves a snapshot. Any thread may
 * read it, and call {@link #forgetRetained}.
 *
 * <p>Adding or deleting a key rewrites only a small changes file. The main file with all keys is
 * rewritten after {@value #MAX_CHANGES} changes.
 */
final class SourceSnapshot {
  /** Maximum number of keys in the changes file. */
  static final int MAX_CHANGES = 256;

  /** Placeholder for an unknown data store identity. It matches any identity. */
  private static final String ANY_STORE = "any";

  private static final int MAX_BYTES = 16 * 1024 * 1024;

  private final String source;
  private final FileStore store;
  private final Path file;
  private final Path changesFile;
  private final int maxKeys;
  private final Map<Key, SourceValue> values = new ConcurrentHashMap<>();

  /** Missing keys that the nodes keep; none of them is in {@link #values}. */
  private final Set<Key> retained = ConcurrentHashMap.newKeySet();

  /** The retained keys in the main file. */
  private Set<Key> savedRetained = Set.of();

  /** The last listing, with its revision advanced to the newest change since. */
  private volatile SourceListing last = SourceListing.INCOMPLETE;

  /** Keys that were added or removed since the main file was written. */
  private final Set<Key> changes = new HashSet<>();

  /**
   * The generation of the main file, a timestamp in milliseconds to which the changes file refers;
   * 0 if there is no main file.
   */
  private long generation;

  /** Whether there are unsaved changes. */
  private boolean isChanged;

  /** Whether the main file has to be rewritten. */
  private boolean isFileStale = true;

  SourceSnapshot(String source, FileStore store, Path file, int maxKeys) {
    this.source = source;
    this.store = store;
    this.file = file;
    this.changesFile = file.resolveSibling(file.getFileName() + ".changes");
    this.maxKeys = maxKeys;
  }

  /**
   * Loads the saved keys if they belong to this source.
   *
   * @return why the file cannot be used, in which case deletions since it was saved go undetected;
   *     otherwise empty
   */
  Optional<String> load() {
    Path reading = file;
    try {
      Optional<byte[]> bytes = store.read(file, MAX_BYTES);
      if (bytes.isPresent()) {
        JsonObject saved = JsonValue.parse(Checksum.verify(bytes.get())).asObject();
        boolean isFirstFormat = saved.member("retained").isEmpty();
        JsonObject object = isFirstFormat ? fromFirstFormat(saved) : saved;
        if (object.required("source").asText().equals(source)) {
          for (JsonValue name : object.required("keys").asArray()) {
            values.put(Key.parse(name.asText()), SourceValue.UNKNOWN);
          }
          for (JsonValue name : object.required("retained").asArray()) {
            retained.add(Key.parse(name.asText()));
          }
          savedRetained = retained();
          long revision = object.required("revision").asLong();
          last = new SourceListing(object.required("lineage").asText(), revision, true);
          generation = Json.number(object, "generation");
          isFileStale = generation == 0; // The file is from a release that had no changes file.
          reading = changesFile;
          loadChanges();
          isChanged |= isFirstFormat;
        }
      }
      return Optional.empty();
    } catch (JsonException | StoreException | RejectedException | IllegalArgumentException e) {
      DamagedFiles.keep(store, reading);
      values.clear();
      retained.clear();
      changes.clear();
      isFileStale = true;
      return Optional.of(
          "the earlier keys of "
              + source
              + " are unknown: "
              + file.getFileName()
              + ": "
              + e.getMessage());
    }
  }

  /**
   * Converts a file in the first format, of commit 67d2ff01. That format identified the selected
   * etcd keys by a hash of the settings, and the data store by a marker key in etcd, which is not
   * read any more. After the conversion, only a lower revision reveals a different data store.
   */
  private JsonObject fromFirstFormat(JsonObject saved) {
    JsonObject converted = saved.with("retained", JsonArray.of(List.of()));
    boolean isEtcd = saved.required("source").asText().startsWith("etcd ");
    return isEtcd && source.startsWith("etcd ")
        ? converted.with("source", JsonValue.of(source)).with("lineage", JsonValue.of(ANY_STORE))
        : converted;
  }

  private void loadChanges() {
    Optional<byte[]> bytes = store.read(changesFile, MAX_BYTES);
    JsonValue saved = bytes.map(Checksum::verify).map(JsonValue::parse).orElse(JsonObject.EMPTY);
    if (saved.member("generation").map(JsonValue::asLong).equals(Optional.of(generation))) {
      for (JsonValue name : saved.required("added").asArray()) {
        put(Key.parse(name.asText()), SourceValue.UNKNOWN);
      }
      for (JsonValue name : saved.required("removed").asArray()) {
        remove(Key.parse(name.asText()));
      }
      isChanged = false;
    }
  }

  /**
   * Saves the keys if some were added or removed.
   *
   * @throws StoreException if a file cannot be written
   */
  void save() {
    if (!retained.equals(savedRetained)) {
      markFileStale();
    }
    if (!isChanged) {
      return;
    }
    if (isFileStale || changes.size() > MAX_CHANGES) {
      generation = Math.max(generation + 1, System.currentTimeMillis());
      savedRetained = retained();
      JsonObject all =
          JsonObject.builder()
              .put("source", source)
              .put("generation", generation)
              .put("lineage", last.store())
              .put("revision", last.revision())
              .put("keys", names(values.keySet()))
              .put("retained", names(savedRetained))
              .build();
      write(file, all);
      changes.clear();
      isFileStale = false;
    } else {
      write(
          changesFile,
          JsonObject.builder()
              .put("generation", generation)
              .put("added", names(changed(true)))
              .put("removed", names(changed(false)))
              .build());
    }
    isChanged = false;
  }

  private Set<Key> changed(boolean added) {
    return changes.stream()
        .filter(key -> values.containsKey(key) == added)
        .collect(Collectors.toSet());
  }

  private void write(Path to, JsonObject saved) {
    String text = Checksum.add(saved.compact() + "\n");
    var unused = store.write(to, text.getBytes(StandardCharsets.UTF_8));
  }

  private static JsonArray names(Set<Key> keys) {
    return JsonArray.ofTexts(keys.stream().map(Key::toString).sorted().toList());
  }

  /** Returns whether the source has ever been listed completely. */
  boolean isListed() {
    return last.complete();
  }

  /**
   * Returns whether a listing comes from a different data store than the last one, or has a lower
   * revision.
   */
  boolean isDifferentStore(SourceListing listing) {
    boolean isSame = last.store().equals(ANY_STORE) || last.store().equals(listing.store());
    return last.complete() && !(isSame && listing.revision() >= last.revision());
  }

  /** Records a complete listing. */
  void listed(SourceListing listing) {
    if (!last.complete() || !listing.store().equals(last.store())) {
      markFileStale();
    }
    last = listing;
  }

  /** Records the revision of a change after the listing. */
  void reached(long revision) {
    if (revision > last.revision()) {
      last = new SourceListing(last.store(), revision, last.complete());
    }
  }

  long revision() {
    return last.revision();
  }

  int size() {
    return values.size();
  }

  Set<Key> keys() {
    return Set.copyOf(values.keySet());
  }

  /** Returns the value in the source; null if the source does not have the key. */
  @Nullable SourceValue value(Key key) {
    return values.get(key);
  }

  /** Returns whether a key is already known, or the key limit allows another one. */
  boolean hasRoom(Key key) {
    return values.size() < maxKeys || values.containsKey(key);
  }

  void put(Key key, SourceValue value) {
    if (values.put(key, value) == null) {
      changed(key);
    }
    forgetRetained(key);
  }

  /** Adds a key whose value is unknown, unless it is known already. */
  void addIfMissing(Key key) {
    if (!values.containsKey(key)) {
      put(key, SourceValue.UNKNOWN);
    }
  }

  void remove(Key key) {
    if (values.remove(key) != null) {
      changed(key);
    }
    forgetRetained(key);
  }

  /** Records that the nodes keep a missing key, until the source has it again. */
  void retain(Key key) {
    remove(key);
    retained.add(key);
  }

  /** Forgets that the nodes keep a key, and returns whether they did. */
  @CanIgnoreReturnValue
  boolean forgetRetained(Key key) {
    return retained.remove(key);
  }

  private void changed(Key key) {
    changes.add(key);
    isChanged = true;
  }

  private void markFileStale() {
    isFileStale = true;
    isChanged = true;
  }

  /** Returns the missing keys that the nodes keep. */
  Set<Key> retained() {
    return Set.copyOf(retained);
  }
}
