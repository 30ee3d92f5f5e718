package io.github.serfhandler.service.registry;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.files.Checksum;
import io.github.serfhandler.files.FileAccess;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.files.WriteResult;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.service.check.CheckResult;
import io.github.serfhandler.service.check.CheckState;
import io.github.serfhandler.service.check.CheckTracker;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.util.BootId;
import io.github.serfhandler.util.Sha256;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributeView;
import java.nio.file.attribute.FileTime;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the states of TTL checks on disk, so that a report which the API has acknowledged survives
 * a crash of this process. Used under the lock of {@link LocalServices}, except for the action that
 * {@link #prepareWrite} returns.
 *
 * <p>Each service with TTL checks has one small file, so the cost of a report does not depend on
 * the number of services. A report that changes nothing only sets the modification time of that
 * file, at most once a second. The next process restores a failure regardless of its age, and a
 * success if the last report is within the TTL.
 *
 * <p>The files are not synced, because no state applies after a reboot.
 */
final class SavedReports implements RegistryWriter.Part {
  /** The directory of the files, in {@link StateFile#FOLDER}. */
  static final String DIRECTORY = "ttl-checks";

  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.health");

  /** Maximum time by which the modification time of a file can lag behind the last report. */
  private static final Duration PRECISION = Duration.ofSeconds(1);

  /** The files are private because check output can contain secrets. */
  private static final FileAccess PRIVATE = FileAccess.mode(0600);

  private static final String CHECKS = "checks";
  private static final String STATUS = "status";
  private static final String OUTPUT = "output";
  private static final String SINCE = "since";
  private static final String UNREPORTED = "unreported";
  private static final String ADDED = "added";
  private static final String NEVER_HEALTHY = "never_healthy";

  private record Report(
      CheckState state, boolean isUnreported, boolean isAdded, boolean awaitsFirstPass) {}

  /** The content of a file, and when its modification time was set, as of {@link #nanoTime}. */
  private record Saved(List<Report> reports, long at) {}

  /**
   * A change of a file.
   *
   * @param reports the content; empty to delete the file
   * @param isSame whether the file should have this content already
   */
  private record Write(List<Report> reports, boolean isSame, Instant time) {}

  private final Registrations registrations;
  private final Clock clock;
  private final LongSupplier nanoTime;
  private final String boot = BootId.current();

  /** What this process has written or is about to write, by service ID. */
  private final Map<String, Saved> saved = new HashMap<>();

  /** Why the state of a service is not on disk, by service ID. */
  private final Map<String, String> failures = new ConcurrentHashMap<>();

  /** The next write of each service's file, by service ID. */
  private Map<String, Write> pending = new HashMap<>();

  /** The IDs of the services whose files are being written. */
  private volatile Set<String> writing = Set.of();

  private final LocalServices registry;

  /** The IDs of the services whose files an earlier process may have left. */
  private final Set<String> inherited = new HashSet<>();

  private @Nullable FileStore store;
  private Path confDir = Path.of("");

  /** Whether this process owns the files. A command that runs beside the daemon does not. */
  private boolean isStarted;

  SavedReports(
      Registrations registrations, Clock clock, LongSupplier nanoTime, LocalServices registry) {
    this.registry = registry;
    this.registrations = registrations;
    this.clock = clock;
    this.nanoTime = nanoTime;
  }

  /** Uses another configuration directory. The states of a running process move there. */
  void open(FileStore files, Path directory) {
    store = files;
    confDir = directory;
    saved.clear();
    if (isStarted) {
      deleteUnknown();
      registrations.checked().forEach(this::save);
    }
  }

  /**
   * Starts saving, and restores the states of an earlier process directly after the transaction.
   * Later calls do nothing.
   */
  void start() {
    FileStore files = store;
    if (!isStarted && files != null) {
      isStarted = true;
      deleteUnknown();
      for (Registration one : registrations.checked()) {
        inherited.add(one.id());
        if (!reports(one).isEmpty()) {
          StateFile file = new StateFile(files, confDir, DIRECTORY + "/" + name(one.id()), LOG);
          registry.effects.add(() -> {
            boolean unused = file.read(false, json -> registry.compute(() -> restore(one, json)));
          });
        }
      }
    }
  }

  private boolean restore(Registration service, JsonValue file) {
    if (!file.required(ServiceStatusFile.BOOT).asText().equals(boot)) {
      return false;
    }
    Instant reported = Instant.ofEpochMilli(path(service.id()).toFile().lastModified());
    Duration age = Duration.between(reported, clock.instant()).minus(PRECISION);
    for (CheckTracker check : service.checks.all()) {
      JsonValue json = file.required(CHECKS).member(check.spec.id()).orElse(null);
      if (json == null || !check.isTtl()) {
        continue;
      }
      if (Json.isTrue(json, NEVER_HEALTHY)) {
        service.checks.requireFirstPass();
      }
      HealthStatus status =
          HealthStatus.valueOf(json.required(STATUS).asText().toUpperCase(Locale.ROOT));
      if (status == HealthStatus.PENDING) {
        check.setAdded(json.required(ADDED).asBoolean());
      } else if (status == HealthStatus.CRITICAL || age.compareTo(check.spec.period()) < 0) {
        check.setUnreported(json.required(UNREPORTED).asBoolean());
        check.adopt(
            CheckResult.of(status, json.required(OUTPUT).asText()),
            Instant.parse(json.required(SINCE).asText()),
            nanoTime.getAsLong());
      }
    }
    return true;
  }

  /**
   * Schedules a write of the states of a service's TTL checks. A failure shows in {@link #problem}.
   */
  void save(Registration service) {
    String id = service.id();
    List<Report> reports = reports(service);
    // A repeated report must wait for the write of the first.
    boolean isUnsaved = pending.containsKey(id) || writing.contains(id) || failures.containsKey(id);
    Saved last = isUnsaved ? null : saved.get(id);
    long now = nanoTime.getAsLong();
    boolean isSame = last != null && last.reports().equals(reports);
    if (!isStarted || (last != null && isSame && now - last.at() < PRECISION.toNanos())) {
      return;
    } else if (reports.isEmpty()) {
      delete(id);
      return;
    }
    saved.put(id, new Saved(reports, now));
    pending.put(id, new Write(reports, isSame, clock.instant()));
    registry.writer.changed(this);
  }

  /** Schedules the failed writes again. */
  void retry() {
    for (String id : List.copyOf(failures.keySet())) {
      Registration service = registrations.find(id);
      if (service == null) {
        failures.remove(id);
      } else {
        save(service);
      }
    }
  }

  @Override
  public Runnable prepareWrite() {
    Map<String, Write> writes = pending;
    pending = new HashMap<>();
    writing = writes.keySet();
    FileStore files = Objects.requireNonNull(store);
    return () -> {
      StoreException failure = null;
      for (Map.Entry<String, Write> one : writes.entrySet()) {
        try {
          write(files, one.getKey(), one.getValue());
          failures.remove(one.getKey());
        } catch (StoreException e) {
          // An outdated state must not return, and deleting works on a full disk.
          delete(path(one.getKey()));
          failures.put(one.getKey(), String.valueOf(e.getMessage()));
          failure = e;
        }
      }
      writing = Set.of();
      if (failure != null) {
        throw failure;
      }
    };
  }

  private void write(FileStore files, String id, Write write) {
    Path file = path(id);
    if (write.reports.isEmpty()) {
      delete(file);
    } else if (!write.isSame || !touch(file, write.time)) {
      WriteResult unused = files.writeUnsynced(file, text(id, write.reports), PRIVATE);
      boolean ignored = touch(file, write.time); // The store does not write an unchanged file.
    }
  }

  /** Returns why a state is not on disk; empty if all are. */
  String problem() {
    return failures.values().stream().sorted().findFirst().orElse("");
  }

  /** Deletes the states of a service. */
  void delete(String id) {
    failures.remove(id);
    boolean isInherited = inherited.remove(id);
    if (saved.remove(id) != null || isInherited) {
      pending.put(id, new Write(List.of(), /* isSame= */ false, clock.instant()));
      registry.writer.changed(this);
    }
  }

  private static void delete(Path file) {
    try {
      Files.deleteIfExists(file);
    } catch (IOException e) {
      LOG.log(Level.DEBUG, "cannot delete " + file + ": " + e);
    }
  }

  private void deleteUnknown() {
    Set<Path> known =
        registrations.checked().stream().map(one -> path(one.id())).collect(Collectors.toSet());
    registry.effects.add(() -> deleteAllExcept(known));
  }

  private void deleteAllExcept(Set<Path> known) {
    if (!Files.isDirectory(directory(), LinkOption.NOFOLLOW_LINKS)) {
      return;
    }
    try (DirectoryStream<Path> files = Files.newDirectoryStream(directory(), "*.json")) {
      for (Path file : files) {
        if (!known.contains(file)) {
          delete(file);
        }
      }
    } catch (IOException | DirectoryIteratorException e) {
      LOG.log(Level.DEBUG, "cannot list " + directory() + ": " + e);
    }
  }

  /** Sets the modification time of a file. Returns false if that fails. */
  private static boolean touch(Path file, Instant time) {
    try {
      Files.getFileAttributeView(file, BasicFileAttributeView.class, LinkOption.NOFOLLOW_LINKS)
          .setTimes(FileTime.from(time), null, null);
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  private static List<Report> reports(Registration service) {
    return service.checks.all().stream()
        .filter(CheckTracker::isTtl)
        .map(check ->
            new Report(
                check.state(),
                check.isUnreported(),
                check.isAdded(),
                service.checks.awaitsFirstPass()))
        .toList();
  }

  private byte[] text(String id, List<Report> reports) {
    JsonObject.Builder checks = JsonObject.builder();
    for (Report report : reports) {
      CheckState state = report.state();
      checks.put(
          state.check().id(),
          JsonObject.builder()
              .put(STATUS, state.status().word())
              .put(OUTPUT, state.output())
              .put(SINCE, state.since().toString())
              .put(UNREPORTED, report.isUnreported())
              .put(ADDED, report.isAdded())
              .put(NEVER_HEALTHY, report.awaitsFirstPass())
              .build());
    }
    JsonObject.Builder json = JsonObject.builder().put("id", id).put(ServiceStatusFile.BOOT, boot);
    return Checksum.add(json.put(CHECKS, checks.build()).build().compact() + "\n").getBytes(UTF_8);
  }

  private Path directory() {
    return confDir.resolve(StateFile.FOLDER).resolve(DIRECTORY);
  }

  private Path path(String id) {
    return directory().resolve(name(id));
  }

  /**
   * Returns the file name for a service ID. It is a hash because an ID may contain any printable
   * characters.
   */
  private static String name(String id) {
    return HexFormat.of().formatHex(Sha256.of(id.getBytes(UTF_8))) + ".json";
  }
}
