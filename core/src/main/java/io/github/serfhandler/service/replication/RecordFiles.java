package io.github.serfhandler.service.replication;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.discovery.ChangeLogger;
import io.github.serfhandler.files.Checksum;
import io.github.serfhandler.files.FileAccess;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.files.WriteResult;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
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
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.random.RandomGenerator;

/**
 * Persists service records in the configuration directory: this node's record with its secret, and
 * one file for each copy. A restarted daemon therefore needs no requests, and commands see the same
 * services as the daemon. Confined to one thread, except for {@link #writeCopy}.
 */
class RecordFiles {
  private static final String FOLDER = "records";
  private static final int MAX_BYTES = 2 * NodeRecord.MAX_SIZE;
  private static final int MAX_STATUS_BYTES = 64 << 20;

  /** How long the record of a departed node is kept in case the node returns. */
  private static final Duration MAX_AGE = Duration.ofDays(30);

  private final FileStore store;
  private final Path folder;
  private final Path status;
  private final StateFile own;
  private final System.Logger log;

  /** The hashes of the records in the files. */
  private final Map<String, String> written = new HashMap<>();

  /** The fingerprint of each file when it was last read. */
  private final Map<Path, FileFingerprint> read = new HashMap<>();

  RecordFiles(FileStore store, Path confDir, System.Logger log) {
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

  /** Loads this node's record as a previous process saved it. */
  LocalRecord own(RandomGenerator random) {
    return own.read(
        new LocalRecord(JsonObject.EMPTY, random),
        saved -> new LocalRecord(saved.asObject(), random));
  }

  /**
   * Saves this node's record.
   *
   * @param isUrgent true to skip syncing to disk, which a later call does
   */
  void keep(LocalRecord record, boolean isUrgent) {
    if (isUrgent) {
      own.writeUnsynced(record.text());
    } else {
      own.write(record.text());
    }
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
      Optional<NodeRecord> record =
          bytes.flatMap(b -> StateFile.parse(store, file, b, j -> NodeRecord.parse(j.asObject())));
      record.ifPresent(one -> written.put(one.node(), one.hash()));
      record.ifPresent(one -> into.restore(one, modified));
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
  synchronized void write(NodeRecords records, Set<String> present) {
    Set<String> removed = new HashSet<>(written.keySet());
    try {
      for (NodeRecord record : records.all()) {
        String node = record.node();
        writeIfChanged(record);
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
  synchronized void writeCopy(NodeRecords records, String node) {
    try {
      records.get(node).ifPresent(this::writeIfChanged);
    } catch (StoreException e) {
      log.log(Level.DEBUG, "cannot write the cached service record of " + node + ": " + e);
    }
  }

  private void writeIfChanged(NodeRecord record) {
    if (!record.hash().equals(written.get(record.node()))) {
      byte[] json = Checksum.add(record.jsonText() + "\n").getBytes(UTF_8);
      WriteResult unused = store.writeUnsynced(file(record.node()), json, FileAccess.AS_IT_IS);
      written.put(record.node(), record.hash());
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
