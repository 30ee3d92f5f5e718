package io.github.serfhandler.service.registry;

import io.github.serfhandler.files.Checksum;
import io.github.serfhandler.files.FileAccess;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.JournaledFile;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Saves the registrations of the HTTP API in a configuration directory. Used under the lock of
 * {@link LocalServices}, except for the action that {@link #prepareWrite} returns.
 *
 * <p>A change in the journal is {@code {"remove": [IDs], "put": ENTRY}}, where the entry is
 * optional and has the format of the {@link RegistrationFile}. Older releases do not read the
 * journal, so it is used only while the daemon runs.
 */
final class RegistrationStore {
  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.health");
  private static final String NAME = "registrations";
  private static final String REMOVE = "remove";
  private static final String PUT = "put";

  /** The file in {@link StateFile#FOLDER} that stores the services registered through the API. */
  static final String FILE = NAME + ".json";

  static final String JOURNAL = NAME + ".journal";
  static final String NODE_FILE = "node-checks.json";

  /** While the disk is stalled, more changes than these are saved by replacing the file. */
  private static final int MAX_CHANGES = 1000;

  /** One line of the journal. */
  private record Change(List<String> removed, @Nullable Registration added) {
    JsonObject json() {
      JsonObject json = JsonObject.builder().put(REMOVE, JsonArray.ofTexts(removed)).build();
      return added == null ? json : json.with(PUT, JsonValue.parse(added.text()));
    }
  }

  private final RegistrationIndex services;
  private final JournaledFile file;

  /** Node checks have their own file because older releases would mistake them for a service. */
  private final StateFile nodeFile;

  /** Whether changes may be appended to the journal. */
  private boolean usesJournal;

  /** The changes since the last write; null if the next write has to replace the file. */
  private @Nullable List<Change> changes = new ArrayList<>();

  /** Whether the next write must leave the current registrations on disk, even without a change. */
  private boolean isRequired;

  private boolean isInvalid;
  private boolean hasNodeChanges;

  RegistrationStore(RegistrationIndex services, FileStore store, Path confDir) {
    this.services = services;
    this.file = new JournaledFile(store, confDir, NAME, LOG);
    // Registrations may contain secrets in URLs.
    this.nodeFile = new StateFile(store, confDir, NODE_FILE, FileAccess.mode(0600), LOG);
  }

  /** Returns the entries that a previous process saved, in the order of their registration. */
  List<JsonValue> read() {
    List<JsonValue> all =
        new ArrayList<>(file.read(RegistrationStore::recover, RegistrationStore::replay));
    all.addAll(
        nodeFile.read(List.of(), json -> json.asArray().elements(), RegistrationStore::recover));
    return all;
  }

  /** Returns the intact entries of a damaged file. Only their outer braces are not indented. */
  private static List<JsonValue> recover(String text) {
    List<JsonValue> entries = new ArrayList<>();
    boolean hasChecksums = Checksum.isIn(text);
    for (String part : text.split("(?<! )(?=\\{\n)", -1)) {
      String entry = part.replaceFirst("(?s)(\n}[ \t]*).*", "$1");
      try {
        if (!hasChecksums || Checksum.add(entry).equals(entry)) {
          entries.add(JsonValue.parse(entry).asObject());
        }
      } catch (JsonException e) {
        // The damage has been reported for the whole file.
      }
    }
    return entries;
  }

  private static List<JsonValue> replay(List<JsonValue> saved, List<JsonValue> changes) {
    Map<JsonValue, JsonValue> byId = new LinkedHashMap<>();
    // Entries of older releases may have no ID.
    saved.forEach(e -> byId.put(e instanceof JsonObject ? e.member("ID").orElse(e) : e, e));
    for (JsonValue change : changes) {
      change.required(REMOVE).asArray().forEach(byId::remove);
      change.member(PUT).ifPresent(entry -> byId.put(entry.required("ID"), entry));
    }
    return List.copyOf(byId.values());
  }

  /** Sets whether changes may be appended to the journal. If not, the next write merges it. */
  void useJournal(boolean isAllowed) {
    usesJournal = isAllowed;
  }

  /** Notes a registration before it is added to the index. */
  void add(Registration added, List<Registration> replaced) {
    List<String> removed =
        replaced.stream().map(Registration::id).filter(id -> !id.equals(added.id())).toList();
    Registration old = services.find(added.id());
    if (added.isNode) {
      hasNodeChanges = true;
    } else if (old != null && removed.isEmpty() && old.text().equals(added.text())) {
      isRequired = true;
    } else {
      note(new Change(removed, added));
    }
  }

  /** Notes the removal of a registration from the index. */
  void removed(Registration one) {
    if (one.isNode) {
      hasNodeChanges = true;
    } else {
      note(new Change(List.of(one.id()), null));
    }
  }

  private void note(Change change) {
    if (changes != null && changes.size() < MAX_CHANGES) {
      changes.add(change);
    } else {
      changes = null;
    }
  }

  /** Makes the next write replace the files. */
  void saveAll() {
    changes = null;
    hasNodeChanges = true;
  }

  /** Notes a change of the index that need not be saved before the next one. */
  void invalidate() {
    isInvalid = true;
  }

  /** Makes the next write ensure that the files hold the current registrations. */
  void requireSaved() {
    isRequired = true;
    hasNodeChanges = true;
  }

  /** Returns whether a service or a node check may have changed since the last write. */
  boolean hasChanges() {
    return changes == null || !changes.isEmpty() || hasNodeChanges;
  }

  /** See {@link RegistryWriter.Part#prepareWrite}. The action also retries failed writes. */
  Runnable prepareWrite() {
    Write write =
        new Write(
            services.services(),
            hasNodeChanges ? services.nodes() : null,
            changes,
            services.length(),
            usesJournal,
            isRequired,
            isInvalid);
    changes = new ArrayList<>();
    isRequired = false;
    isInvalid = false;
    hasNodeChanges = false;
    return () -> write(write);
  }

  /**
   * The state to save. Immutable.
   *
   * @param nodes the node checks; null if they are unchanged
   * @param length the total length of the entries
   */
  private record Write(
      List<Registration> all,
      @Nullable List<Registration> nodes,
      @Nullable List<Change> changes,
      long length,
      boolean usesJournal,
      boolean isRequired,
      boolean isInvalid) {}

  private void write(Write next) {
    if (next.isInvalid) {
      file.invalidate();
    }
    try {
      writeServices(next);
    } finally {
      writeNodes(next.nodes);
    }
  }

  private void writeServices(Write next) {
    List<Change> noted = next.changes;
    boolean isSaved =
        noted != null
            && (noted.isEmpty()
                ? !next.isRequired || file.isSaved()
                : next.usesJournal
                    && file.append(noted.stream().map(Change::json).toList(), next.length));
    if (!isSaved) {
      file.write(text(next.all));
    } else if (next.usesJournal) {
      file.retry(() -> text(next.all));
    } else {
      file.compact(() -> text(next.all));
    }
  }

  private void writeNodes(@Nullable List<Registration> nodes) {
    if (nodes == null) {
      nodeFile.retry();
    } else {
      nodeFile.writeOrThrow(text(nodes));
    }
  }

  private static String text(Collection<Registration> all) {
    return all.stream()
        .filter(one -> !one.service.configured())
        .map(one -> Checksum.add(one.text()))
        .collect(Collectors.joining(",\n", "[\n", "\n]\n"));
  }
}
