package io.github.serfhandler.service.replication;

import static java.nio.charset.StandardCharsets.UTF_8;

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
 * What a node keeps of records in its configuration directory: its own one with the secret, and a
 * file for the copy of each. So a restart asks nobody, and commands see what the agent sees. Used
 * by one thread.
 */
class RecordFiles {
  private static final String FOLDER = "records";
  private static final int MAX_BYTES = 2 * NodeRecord.MAX_SIZE;

  /** How long the record of a node that is gone is kept: it may return. */
  private static final Duration MAX_AGE = Duration.ofDays(30);

  private final FileStore store;
  private final Path folder;
  private final StateFile own;
  private final System.Logger log;

  /** The hashes of the records in the files. */
  private final Map<String, String> written = new HashMap<>();

  /** The files as they were when they were read. */
  private final Map<Path, FileFingerprint> read = new HashMap<>();

  RecordFiles(FileStore store, Path confDir, System.Logger log) {
    this.store = store;
    this.folder = folder(confDir);
    this.own = new StateFile(store, confDir, "record.json", FileAccess.mode(0600), log);
    this.log = log;
  }

  /** Returns the folder of the copies. */
  static Path folder(Path confDir) {
    return confDir.resolve(StateFile.FOLDER).resolve(FOLDER);
  }

  /** Returns the own record as an earlier process has kept it. */
  OwnRecord own(RandomGenerator random) {
    return own.read(
        new OwnRecord(JsonObject.EMPTY, random), saved -> new OwnRecord(saved.asObject(), random));
  }

  /**
   * Keeps the own record.
   *
   * @param isUrgent whether not to wait for the disk, until the next call
   */
  void keep(OwnRecord record, boolean isUrgent) {
    if (isUrgent) {
      own.writeUnsynced(record.text());
    } else {
      own.write(record.text());
    }
  }

  /** Reads all copies; the next time, those that have changed. */
  void read(NodeRecords into) {
    try (DirectoryStream<Path> files = Files.newDirectoryStream(folder, "*.json")) {
      for (Path file : files) {
        read(file, into);
      }
    } catch (NoSuchFileException e) {
      // No node has a record yet.
    } catch (IOException e) {
      log.log(Level.DEBUG, "cannot read the copies of records: " + e);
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
      if (bytes.isPresent()) {
        NodeRecord record = NodeRecord.parse(JsonValue.parse(bytes.get()).asObject());
        written.put(record.node(), record.hash());
        into.restore(record, modified);
      }
    } catch (IOException | StoreException | JsonException | IllegalArgumentException e) {
      log.log(Level.DEBUG, "cannot read " + file + ", so its node is asked again: " + e);
    }
  }

  /**
   * Writes the copies that have changed, and removes the others, and those of nodes that are gone
   * for long. Does not wait for the disk: after a crash of the machine, their nodes are asked
   * again.
   *
   * @param present the members of the cluster now
   */
  void write(NodeRecords records, Set<String> present) {
    Set<String> removed = new HashSet<>(written.keySet());
    try {
      for (NodeRecord record : records.all()) {
        String node = record.node();
        if (!record.hash().equals(written.get(node))) {
          WriteResult unused =
              store.writeUnsynced(
                  file(node), record.jsonText().getBytes(UTF_8), FileAccess.AS_IT_IS);
          written.put(node, record.hash());
        }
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
      log.log(Level.DEBUG, "cannot write the copies of records: " + e);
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
