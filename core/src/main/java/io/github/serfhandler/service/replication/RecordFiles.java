package io.github.serfhandler.service.replication;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.discovery.ChangeLogger;
import io.github.serfhandler.files.Checksum;
import io.github.serfhandler.files.FileAccess;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.files.WriteResult;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.util.BootId;
import io.github.serfhandler.util.FileFingerprint;
import io.github.serfhandler.util.Sha256;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Persists service records in the configuration directory: this node's record with its secret, and
 * one file for each copy. A restarted daemon therefore needs no requests, and commands see the same
 * services as the daemon. Not thread-safe.
 */
class RecordFiles {
  private static final String FOLDER = "records";
  private static final String PREDECESSORS = "after";
  private static final String BOOT = "boot";
  private static final String STOPPED = "stopped";
  private static final String CONFIRMED = "confirmed";

  /** After a longer pause of the daemon, other nodes may have rebooted unnoticed. */
  private static final Duration MAX_PAUSE = Duration.ofMinutes(1);

  private static final int MAX_BYTES = 2 * NodeRecord.MAX_SIZE;
  private static final int MAX_STATUS_BYTES = 64 << 20;

  /**
   * How long the record of a node that vanished without being removed is kept in case the node
   * returns.
   */
  private static final Duration MAX_AGE = Duration.ofDays(30);

  /**
   * The content of a copy's file.
   *
   * @param predecessors null if an earlier release has written the file
   */
  private record Saved(NodeRecord record, @Nullable List<String> predecessors) {
    static Saved parse(JsonValue json) {
      return new Saved(
          NodeRecord.parse(json.asObject()),
          json.member(PREDECESSORS).map(Json::texts).orElse(null));
    }

    String version() {
      return record.hash() + Objects.requireNonNullElse(predecessors, List.of());
    }
  }

  private final FileStore store;
  private final Path folder;
  private final Path status;
  private final StateFile own;
  private final System.Logger log;

  private final String boot;

  /** The hash of each record in the files, followed by those of its predecessors. */
  private final Map<String, String> written = new HashMap<>();

  /** The fingerprint of each file when it was last read. */
  private final Map<Path, FileFingerprint> read = new HashMap<>();

  RecordFiles(FileStore store, Path confDir, System.Logger log) {
    this(store, confDir, BootId.current(), log);
  }

  RecordFiles(FileStore store, Path confDir, String boot, System.Logger log) {
    this.boot = boot;
    this.store = store;
    this.folder = folder(confDir);
    this.status = folder.resolveSibling(ChangeLogger.STATUS_FILE);
    this.own = new StateFile(store, confDir, "record.json", FileAccess.mode(0600), log);
    this.log = log;
  }

  /** Returns the folder of the copies. */
  static Path folder(Path confDir) {
    return confDir.resolve(StateFile.FOLDER).resolve(FOLDER);
  }

  /** Returns whether a daemon has ever saved a copy in a configuration directory. */
  static boolean exist(Path confDir) {
    return folder(confDir).toFile().exists();
  }

  /** Loads all copies, and returns this node's record as a previous process saved it. */
  LocalRecord restore(NodeRecords into, RandomGenerator random) {
    read(into);
    return own.read(
        new LocalRecord(JsonObject.EMPTY, into, random),
        saved -> restore(saved.asObject(), into, random));
  }

  private LocalRecord restore(JsonObject saved, NodeRecords into, RandomGenerator random) {
    LocalRecord record = new LocalRecord(saved, into, random);
    boolean hasRebooted = saved.member(BOOT).filter(id -> !id.asText().equals(boot)).isPresent();
    if (hasRebooted) {
      record.forgetServices();
      into.doubtAll();
    }
    record.record().ifPresent(into::restoreOwn);
    // Without that time, the daemon was killed, and its service manager has restarted it at once.
    long pause =
        saved.member(STOPPED).map(at -> System.currentTimeMillis() - at.asLong()).orElse(0L);
    if (!hasRebooted && Math.abs(pause) < MAX_PAUSE.toMillis()) {
      into.confirm(Json.texts(Json.array(saved, CONFIRMED)));
      record.record().ifPresent(one -> into.confirm(List.of(one.node())));
    }
    return record;
  }

  /**
   * Saves this node's record.
   *
   * @param isUrgent true to skip syncing to disk, which a later call does
   */
  void keep(LocalRecord record, boolean isUrgent) {
    String text = withFields(JsonObject.builder().put(BOOT, boot), record.text());
    if (isUrgent) {
      own.writeUnsynced(text);
    } else {
      own.write(text);
    }
  }

  /** Saves this node's record when the daemon stops, with what the next one needs to resume. */
  void keepAtStop(LocalRecord record, NodeRecords records) {
    JsonObject.Builder fields =
        JsonObject.builder()
            .put(BOOT, boot)
            .put(STOPPED, System.currentTimeMillis())
            .put(CONFIRMED, JsonArray.ofTexts(records.confirmed()));
    own.write(withFields(fields, record.text()));
  }

  /** Adds fields to the text of a JSON object that has some. Earlier releases ignore them. */
  private static String withFields(JsonObject.Builder fields, String object) {
    String added = fields.build().compact();
    return added.substring(0, added.length() - 1) + "," + object.substring(1);
  }

  /** Returns whether a daemon is running with this configuration directory. */
  boolean hasDaemon() {
    try {
      return store
          .read(status, MAX_STATUS_BYTES)
          .map(JsonValue::parse)
          .filter(ChangeLogger::isOfRunningProcess)
          .isPresent();
    } catch (StoreException | JsonException e) {
      log.log(Level.DEBUG, "cannot tell whether the daemon is running: " + e);
      return false;
    }
  }

  /** Loads all copies on the first call, and the changed ones on later calls. */
  void read(NodeRecords into) {
    try (DirectoryStream<Path> files = Files.newDirectoryStream(folder, "*.json")) {
      for (Path file : files) {
        read(file, into);
      }
    } catch (NoSuchFileException e) {
      // No node has a record yet.
    } catch (IOException e) {
      log.log(Level.DEBUG, "cannot read the cached service records: " + e);
    }
  }

  private void read(Path file, NodeRecords into) {
    try {
      FileFingerprint now = FileFingerprint.of(file);
      if (now.equals(read.put(file, now))) {
        return;
      }
      Instant modified = Files.getLastModifiedTime(file).toInstant();
      Optional<byte[]> bytes = store.read(file, MAX_BYTES);
      Optional<Saved> saved = bytes.flatMap(b -> StateFile.parse(store, file, b, Saved::parse));
      saved.ifPresent(one -> written.put(one.record.node(), one.version()));
      saved.ifPresent(one -> into.restore(one.record, one.predecessors, modified));
    } catch (IOException | StoreException e) {
      log.log(Level.DEBUG, "cannot read " + file + ", so the record is requested again: " + e);
    }
  }

  /**
   * Writes the changed copies, and deletes the files of removed copies and of nodes that have been
   * gone for a long time. The files are not synced to disk; after a machine crash, the records are
   * requested again.
   *
   * @param present the current members of the cluster
   */
  void write(NodeRecords records, Set<String> present) {
    Set<String> removed = new HashSet<>(written.keySet());
    try {
      for (NodeRecord record : records.all()) {
        String node = record.node();
        writeIfChanged(record, records);
        if (present.contains(node) || !isOld(file(node))) {
          removed.remove(node);
        }
      }
      for (String node : removed) {
        boolean unused = Files.deleteIfExists(file(node));
        written.remove(node);
        records.remove(node);
      }
    } catch (IOException | StoreException e) {
      log.log(Level.DEBUG, "cannot write the cached service records: " + e);
    }
  }

  /** Writes the copy of one node's record if it has changed. */
  void writeCopy(NodeRecords records, String node) {
    try {
      records.get(node).ifPresent(record -> writeIfChanged(record, records));
    } catch (StoreException e) {
      log.log(Level.DEBUG, "cannot write the cached service record of " + node + ": " + e);
    }
  }

  private void writeIfChanged(NodeRecord record, NodeRecords records) {
    List<String> predecessors = records.predecessors(record);
    String version = new Saved(record, predecessors).version();
    if (!version.equals(written.get(record.node()))) {
      JsonObject.Builder fields =
          JsonObject.builder().put(PREDECESSORS, JsonArray.ofTexts(predecessors));
      byte[] json = Checksum.add(withFields(fields, record.jsonText()) + "\n").getBytes(UTF_8);
      WriteResult unused = store.writeUnsynced(file(record.node()), json, FileAccess.AS_IT_IS);
      written.put(record.node(), version);
    }
  }

  private static boolean isOld(Path file) {
    return Instant.ofEpochMilli(file.toFile().lastModified())
        .isBefore(Instant.now().minus(MAX_AGE));
  }

  private Path file(String node) {
    return folder.resolve(
        HexFormat.of().formatHex(Sha256.of(node.getBytes(UTF_8)), 0, 8) + ".json");
  }
}
