package io.github.serfhandler.service.registry;

import io.github.serfhandler.files.Checksum;
import io.github.serfhandler.files.FileAccess;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.JournaledFile;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.files.StoreException;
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

/**
 * Saves the registrations of the HTTP API in a configuration directory. Used under the lock of
 * {@link LocalServices}.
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

  private final RegistrationIndex services;
  private final JournaledFile file;

  /** Node checks have their own file because older releases would mistake them for a service. */
  private final StateFile nodeFile;

  private boolean usesJournal;

  RegistrationStore(RegistrationIndex services, FileStore store, Path confDir) {
    this.services = services;
    this.file = new JournaledFile(store, confDir, NAME, LOG);
    // Registrations may contain secrets in URLs.
    this.nodeFile = new StateFile(store, confDir, "node-checks.json", FileAccess.mode(0600), LOG);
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

  /** Sets whether changes may be appended to the journal. If not, the journal is merged now. */
  void useJournal(boolean isAllowed) {
    usesJournal = isAllowed;
    if (!isAllowed) {
      file.compact(this::text);
    }
  }

  /**
   * Saves a registration before it is added to the index.
   *
   * @param length the total length of the entries afterwards
   * @throws StoreException if it cannot be saved
   */
  void add(Registration added, List<Registration> replaced, long length) {
    List<String> removed =
        replaced.stream().map(Registration::id).filter(id -> !id.equals(added.id())).toList();
    if (added.isNode) {
      nodeFile.writeOrThrow(textWith(services.nodes(), added, removed));
      return;
    }
    Registration old = services.find(added.id());
    boolean isSame = old != null && removed.isEmpty() && old.text().equals(added.text());
    if (isSame && file.isSaved()) {
      return;
    }
    if (!append(removal(removed).with(PUT, JsonValue.parse(added.text())), length)) {
      file.write(textWith(services.services(), added, removed));
    }
  }

  /** Saves the removal of a registration from the index. A failed write is retried later. */
  void removed(Registration one) {
    if (one.isNode) {
      nodeFile.write(text(services.nodes()));
    } else if (!append(removal(List.of(one.id())), services.length())) {
      file.tryWrite(text());
    }
  }

  private boolean append(JsonObject change, long length) {
    return usesJournal && file.append(change, length);
  }

  private static JsonObject removal(List<String> ids) {
    return JsonObject.builder().put(REMOVE, JsonArray.ofTexts(ids)).build();
  }

  /** Saves all registrations. A failed write is retried later. */
  void saveAll() {
    file.tryWrite(text());
    nodeFile.write(text(services.nodes()));
  }

  /** Notes a change of the index that need not be saved before the next one. */
  void invalidate() {
    file.invalidate();
  }

  /**
   * Ensures that the files hold the current registrations.
   *
   * @throws StoreException if a file cannot be written
   */
  void requireSaved() {
    if (!file.isSaved()) {
      file.write(text());
    }
    nodeFile.writeOrThrow(text(services.nodes()));
  }

  /** Retries failed writes. */
  void retry() {
    file.retry(this::text);
    nodeFile.retry();
  }

  private String text() {
    return text(services.services());
  }

  private static String textWith(List<Registration> all, Registration added, List<String> removed) {
    Map<String, Registration> next = new LinkedHashMap<>();
    all.forEach(one -> next.put(one.id(), one));
    removed.forEach(next::remove);
    next.put(added.id(), added);
    return text(next.values());
  }

  private static String text(Collection<Registration> all) {
    return all.stream()
        .filter(one -> !one.service.configured())
        .map(one -> Checksum.add(one.text()))
        .collect(Collectors.joining(",\n", "[\n", "\n]\n"));
  }
}
