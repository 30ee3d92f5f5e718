package io.github.serfhandler.service.registry;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.files.Checksum;
import io.github.serfhandler.files.Directories;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.files.WriteResult;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.problem.legacy.LegacyReasons;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.registry.DrainedServices.Drain;
import io.github.serfhandler.util.FileFingerprint;
import io.github.serfhandler.util.FileLock;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.UnaryOperator;

/**
 * The files that store the {@link DrainedServices}. The commands {@code agent}, {@code drain} and
 * {@code undrain} all change them. Reasons and owners are in separate files because older releases
 * read the main file. Not thread-safe, but safe for concurrent use by several processes.
 */
final class DrainFile {
  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.health");
  static final String NAME = "drained.json";
  private static final String REASONS = "drain-reasons.json";
  private static final String OWNERS = "drain-owners.json";

  /** Maximum wait for the file lock; about a thousand times as long as a write takes. */
  private static final Duration LOCK_TIMEOUT = Duration.ofSeconds(5);

  private final FileStore store;
  private final Path confDir;
  private final Path file;
  private final Path lock;
  private FileFingerprint version = FileFingerprint.MISSING;

  /** Whether this process has ever seen the file. */
  private boolean isKnown;

  private boolean isDamaged;

  DrainFile(FileStore store, Path confDir) {
    this.store = store;
    this.confDir = confDir;
    Path folder = confDir.resolve(StateFile.FOLDER);
    this.file = folder.resolve(NAME);
    this.lock = folder.resolve("drained.lock");
  }

  /** Returns whether a file is damaged, or someone has removed the directory. */
  boolean isLost() {
    return (isDamaged && version.equals(FileFingerprint.of(file)))
        || (isKnown && !file.toFile().exists());
  }

  /** Returns the content of the file if it has changed since the last call. */
  Optional<DrainedServices> changed() {
    FileFingerprint found =
        file.toFile().exists() ? FileFingerprint.of(file) : FileFingerprint.MISSING;
    if (found.equals(version)) {
      return Optional.empty();
    }
    version = found;
    Reactions.resultChanged();
    isDamaged = false;
    boolean wasKnown = isKnown;
    isKnown |= found.exists();
    Optional<Map<String, String>> times = read(NAME);
    if (found.exists() && (times.isEmpty() || (isDamaged && wasKnown))) {
      return Optional.empty(); // A corrupt file must not undrain any service.
    }
    Map<String, String> texts = read(REASONS).orElse(Map.of());
    Map<String, String> users = read(OWNERS).orElse(Map.of());
    Map<String, Drain> drains = new TreeMap<>();
    for (Map.Entry<String, String> one : times.orElse(Map.of()).entrySet()) {
      String entry = one.getKey();
      Owner owner = Owner.parse(users.getOrDefault(entry, Owner.TRUSTED.text()));
      Instant since = time(entry, one.getValue());
      String reason = texts.getOrDefault(entry, "");
      // Up to 0.2.0, an ephemeral node stored its shutdown as a drain of the node.
      boolean isShutdown = entry.equals(LocalServices.ALL) && reason.equals(LegacyReasons.SHUTDOWN);
      String current = isShutdown ? LocalServices.SHUTDOWN : entry;
      drains.put(current, Drain.of(current, since, reason, owner));
    }
    return Optional.of(new DrainedServices(drains));
  }

  /** Returns the JSON fields of a file, or empty if the file is missing or unreadable. */
  private Optional<Map<String, String>> read(String name) {
    return new StateFile(store, confDir, name, LOG)
        .read(Optional.empty(), json -> Optional.of(texts(json)), this::recover);
  }

  private static Map<String, String> texts(JsonValue json) {
    return Json.toMap(json, one -> one instanceof JsonText ? one.asText() : "");
  }

  /** Returns the fields of a damaged file that can still be parsed. Each has its own line. */
  private Optional<Map<String, String>> recover(String text) {
    isDamaged = true;
    Reactions.dueIn(0); // The next refresh repairs the file.

    Map<String, String> texts = new TreeMap<>();
    for (String line : text.split(",?\n", -1)) {
      try {
        texts.putAll(texts(JsonValue.parse("{" + line + "}")));
      } catch (JsonException e) {
        // The damage has been reported for the whole file.
      }
    }
    return Optional.of(texts);
  }

  private static Instant time(String entry, String text) {
    try {
      return Instant.parse(text);
    } catch (DateTimeException e) {
      // Keep the drain even though its start time is invalid.
      LOG.log(Level.WARNING, "%s: the timestamp of %s is invalid".formatted(NAME, entry));
      return Instant.EPOCH;
    }
  }

  /** Writes one detail of each drain to its own file, omitting the default value. */
  private void writeDetail(
      String name, DrainedServices drains, Function<Drain, String> detail, String defaultValue) {
    Map<String, String> texts = new TreeMap<>();
    drains.drains().forEach((entry, drain) -> texts.put(entry, detail.apply(drain)));
    texts.values().removeIf(defaultValue::equals);
    Path to = file.resolveSibling(name);
    if (!texts.isEmpty() || to.toFile().exists()) {
      var unused = write(to, texts);
    }
  }

  private WriteResult write(Path to, Map<String, String> texts) {
    JsonObject json = Json.toObject(texts, JsonValue::of);
    return store.write(to, Checksum.add(json.indented() + "\n").getBytes(UTF_8));
  }

  /**
   * Changes the file under an inter-process lock, and returns its new content.
   *
   * @param known the content at the last call
   * @throws StoreException if the file cannot be written, or another process holds the lock for
   *     several seconds
   */
  @SuppressWarnings("try") // The body does not reference the lock.
  DrainedServices change(DrainedServices known, UnaryOperator<DrainedServices> change) {
    try (FileLock held =
        FileLock.acquire(
                Directories.open(lock, "rw-------", Set.of(StandardOpenOption.WRITE)), LOCK_TIMEOUT)
            .orElseThrow(() -> new IOException("another process holds the lock; try again"))) {
      FileFingerprint reported = version;
      DrainedServices present = changed().orElse(known);
      version = reported; // If the write fails, the caller has yet to learn of that content.
      DrainedServices next = change.apply(present);
      Map<String, String> times = new TreeMap<>();
      next.drains().forEach((entry, drain) -> times.put(entry, drain.since().toString()));
      // A drain keeps its reason and owner until it has left the main file.
      DrainedServices both = present.withChanges(DrainedServices.NONE, next);
      writeDetail(REASONS, both, Drain::reason, "");
      writeDetail(OWNERS, both, drain -> drain.owner().text(), Owner.TRUSTED.text());
      if (write(file, times) == WriteResult.UNCHANGED) {
        // Touch the file to tell the daemon that a service was restarted or that a reason has
        // changed.
        Files.setLastModifiedTime(file, FileTime.from(Instant.now()));
      }
      version = FileFingerprint.of(file);
      isKnown = true;
      isDamaged = false;
      return next;
    } catch (IOException e) {
      throw new StoreException("cannot lock", lock, e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new StoreException("cannot lock", lock, new IOException("interrupted"));
    }
  }
}
