package io.github.serfhandler.service.registry;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.files.Directories;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.files.WriteResult;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonText;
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
import java.util.function.UnaryOperator;

/**
 * The files with the {@link DrainedServices}, which {@code agent}, {@code drain} and {@code
 * undrain} change. The reasons and owners are in files of their own, since earlier versions read
 * the first one. Not thread-safe, but safe beside other processes.
 */
final class DrainFile {
  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.health");
  private static final String NAME = "drained.json";
  private static final String REASONS = "drain-reasons.json";
  private static final String OWNERS = "drain-owners.json";

  /** To write the file takes a thousandth of it. */
  private static final Duration LOCK_TIMEOUT = Duration.ofSeconds(5);

  private final FileStore store;
  private final Path confDir;
  private final Path file;
  private final Path lock;
  private final Path reasons;
  private final Path owners;
  private FileFingerprint version = FileFingerprint.MISSING;

  /** Whether the file has existed. */
  private boolean isKnown;

  DrainFile(FileStore store, Path confDir) {
    this.store = store;
    this.confDir = confDir;
    Path folder = confDir.resolve(StateFile.FOLDER);
    this.file = folder.resolve(NAME);
    this.reasons = folder.resolve(REASONS);
    this.owners = folder.resolve(OWNERS);
    this.lock = folder.resolve("drained.lock");
  }

  /**
   * Returns whether somebody has removed the file, with the whole directory: no program does so.
   */
  boolean isLost() {
    return isKnown && !file.toFile().exists();
  }

  /** Returns what the file has, if it has changed since the last call. */
  Optional<DrainedServices> changed() {
    FileFingerprint found =
        file.toFile().exists() ? FileFingerprint.of(file) : FileFingerprint.MISSING;
    if (found.equals(version)) {
      return Optional.empty();
    }
    version = found;
    isKnown |= found.exists();
    Optional<Map<String, String>> times = read(NAME);
    if (found.exists() && times.isEmpty()) {
      return Optional.empty(); // It is damaged, which brings no service back.
    }
    Map<String, String> texts = read(REASONS).orElse(Map.of());
    Map<String, String> users = read(OWNERS).orElse(Map.of());
    Map<String, Drain> drains = new TreeMap<>();
    times
        .orElse(Map.of())
        .forEach(
            (entry, time) ->
                drains.put(
                    entry,
                    new Drain(
                        time(entry, time),
                        texts.getOrDefault(entry, ""),
                        Owner.parse(users.getOrDefault(entry, Owner.TRUSTED.text())))));
    return Optional.of(new DrainedServices(drains));
  }

  /** Returns the members of a file; empty if it is missing or damaged. */
  private Optional<Map<String, String>> read(String name) {
    return new StateFile(store, confDir, name, LOG)
        .read(
            Optional.empty(),
            json -> {
              Map<String, String> texts = new TreeMap<>();
              json.asObject()
                  .members()
                  .forEach(
                      (entry, one) ->
                          texts.put(entry, one instanceof JsonText text ? text.asText() : ""));
              return Optional.of(texts);
            });
  }

  private static Instant time(String entry, String text) {
    try {
      return Instant.parse(text);
    } catch (DateTimeException e) {
      // That it is drained matters more than since when.
      LOG.log(Level.WARNING, "%s: the time of %s is wrong".formatted(NAME, entry));
      return Instant.EPOCH;
    }
  }

  private WriteResult write(Path to, Map<String, String> texts) {
    JsonObject.Builder json = JsonObject.builder();
    texts.forEach(json::put);
    return store.write(to, (json.build().indented() + "\n").getBytes(UTF_8));
  }

  /**
   * Changes the file while no other process does, and returns what it has then.
   *
   * @param known what it had at the last call
   * @throws StoreException if it cannot be written, or another process keeps the lock for some
   *     seconds
   */
  @SuppressWarnings("try") // The lock is only held.
  DrainedServices change(DrainedServices known, UnaryOperator<DrainedServices> change) {
    try (FileLock held =
        FileLock.acquire(
                Directories.open(lock, "rw-------", Set.of(StandardOpenOption.WRITE)), LOCK_TIMEOUT)
            .orElseThrow(() -> new IOException("another process keeps it locked; try again"))) {
      DrainedServices present = changed().orElse(known);
      DrainedServices next = change.apply(present);
      Map<String, String> times = new TreeMap<>();
      Map<String, String> texts = new TreeMap<>();
      Map<String, String> users = new TreeMap<>();
      next.drains()
          .forEach(
              (entry, drain) -> {
                times.put(entry, drain.since().toString());
                texts.put(entry, drain.reason());
                users.put(entry, drain.owner().text());
              });
      texts.values().removeIf(String::isEmpty);
      if (!texts.isEmpty() || reasons.toFile().exists()) {
        var unused = write(reasons, texts);
      }
      users.values().removeIf(Owner.TRUSTED.text()::equals);
      if (!users.isEmpty() || owners.toFile().exists()) {
        var unused = write(owners, users);
      }
      if (write(file, times) == WriteResult.UNCHANGED) {
        // Tells agent that a service was restarted, or has another reason.
        Files.setLastModifiedTime(file, FileTime.from(Instant.now()));
      }
      version = FileFingerprint.of(file);
      isKnown = true;
      return next;
    } catch (IOException e) {
      throw new StoreException("cannot lock", lock, e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new StoreException("cannot lock", lock, new IOException("interrupted"));
    }
  }
}
