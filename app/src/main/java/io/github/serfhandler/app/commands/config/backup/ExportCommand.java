package io.github.serfhandler.app.commands.config.backup;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.Rows;
import io.github.serfhandler.app.commands.config.ConfigCommands;
import io.github.serfhandler.app.publish.LocalCopy;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.VisibleFile;
import io.github.serfhandler.config.metadata.NodeMetadata;
import io.github.serfhandler.config.metadata.SharedMetadata;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonObject;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/**
 * The command {@code config export}, which prints the newest published version of each key as a
 * JSON array, see {@link BackupFormat}. Used once, by one thread.
 *
 * <p>Exit status 0 means that the output is complete and that {@code config import} accepts it. If
 * a key cannot be read, the command names it, exports the other keys, and fails.
 */
public final class ExportCommand {
  private final Invocation invocation;
  private final LocalCopy local;
  private int exported;
  private int failed;

  private ExportCommand(Invocation invocation) {
    this.invocation = invocation;
    this.local = new LocalCopy(invocation);
  }

  public static Command command() {
    return new Command(
            "config export",
            "prints all keys, for a backup or migration",
            invocation -> new ExportCommand(invocation).run())
        .settings("conf_dir config.history config.mode")
        .arguments("[PRODUCT]")
        .options(Rows.JSON_ONLY);
  }

  private int run() throws InterruptedException {
    Optional<String> selected =
        invocation.argument(0).map(name -> ConfigCommands.legal("product", name));
    for (String product :
        selected.isPresent() ? Set.of(selected.get()) : local.store().products()) {
      // The versions are chosen first, so that the backup has no part of a change set.
      for (Map.Entry<String, Optional<Version>> key :
          local.store().barrier().read(() -> versions(product)).entrySet()) {
        readOrReport(new Key(product, key.getKey()), key.getValue()).ifPresent(this::export);
      }
    }
    if (exported > 0) {
      write("\n]\n");
    }
    if (failed > 0) {
      throw new FailedException(
          "the export is incomplete: %d of %d keys failed; fix the errors above, or export on another node"
              .formatted(failed, failed + exported));
    }
    if (exported == 0) { // Fail, because an empty backup would look like a successful one.
      throw new FailedException(
          "nothing was exported: %s has no keys%s; %s"
              .formatted(
                  invocation.settings().text(SettingsTable.CONF_DIR),
                  selected.map(name -> " of " + name).orElse(""),
                  LocalCopy.SEE_LIST));
    }
    return ExitStatus.DONE;
  }

  private Map<String, Optional<Version>> versions(String product) throws InterruptedException {
    Map<String, Optional<Version>> versions = new TreeMap<>();
    for (String name : local.store().names(product)) {
      versions.put(name, local.store().published(new Key(product, name)));
    }
    return versions;
  }

  private Optional<Update> readOrReport(Key key, Optional<Version> chosen)
      throws InterruptedException {
    try {
      Optional<Update> newest = read(key);
      if (chosen.isEmpty() || chosen.equals(local.store().published(key))) {
        return newest;
      }
      Optional<JsonObject> content = local.store().content(key, chosen.get());
      return content.isEmpty() && !chosen.get().deleted()
          ? newest // The history has already dropped that version.
          : Optional.of(Update.of(key, chosen.get().number(), content))
              .filter(ExportCommand::isExported);
    } catch (FailedException | RejectedException | StoreException e) {
      invocation.report(key + " was not exported: " + e.getMessage());
      failed++;
      return Optional.empty();
    }
  }

  /** Returns the version to export; empty if the key does not belong in a backup. */
  private Optional<Update> read(Key key) throws InterruptedException {
    if (NodeMetadata.isKey(key.name())) {
      return Optional.empty();
    }
    boolean wasPublished = local.store().hasRecord(key);
    Update update = local.newest(key).orElse(null);
    if (update == null) {
      VisibleFile file = local.store().file(key);
      if (wasPublished) {
        throw new FailedException("its record is damaged, and its file is missing or invalid");
      }
      if (!file.problem().isEmpty()) {
        invocation.warn(
            "skipping %s, which is not published configuration: %s"
                .formatted(local.file(key), file.problem()));
      }
      return Optional.empty();
    }
    if (!isExported(update)) {
      return Optional.empty();
    }
    byte[] unused = update.fileBytes(); // A file that was never published may be too long.
    return Optional.of(update);
  }

  /**
   * Returns whether a version belongs in a backup. Nodes publish the metadata of their services.
   */
  static boolean isExported(Update update) {
    String name = update.key().name();
    return !update.isDeletion()
        && !NodeMetadata.isKey(name)
        && !(name.startsWith(SharedMetadata.KEY_PREFIX)
            && SharedMetadata.of(update.content().orElseThrow()).isRegistered());
  }

  private void export(Update update) {
    if (exported == BackupFormat.MAX_KEYS) {
      throw new FailedException(
          "the export is incomplete: config import accepts at most %d keys in one file; export each product separately"
              .formatted(BackupFormat.MAX_KEYS));
    }
    write((exported == 0 ? "[\n" : ",\n") + BackupFormat.write(update));
    exported++;
  }

  /**
   * Writes to standard output. Unlike other commands, an export also fails if the reader of a pipe
   * has closed it.
   */
  private void write(String text) {
    invocation.out().print(text);
    if (invocation.out().checkError()) {
      throw new FailedException(
          "the export is incomplete: cannot write to standard output; check for a full disk or a closed pipe");
    }
  }
}
