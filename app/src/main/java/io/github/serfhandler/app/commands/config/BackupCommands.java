package io.github.serfhandler.app.commands.config;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.text.ShellWord;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.NodeMetadata;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.SharedMetadata;
import io.github.serfhandler.config.TooLongException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonValue;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * The commands {@code config export} and {@code config import}. Stateless. The file is a JSON array
 * with the newest published version of each key:
 *
 * <pre>{@code
 * [{"product": "shop", "key": "db", "version": 12, "content": {"port": 5432}}]
 * }</pre>
 */
final class BackupCommands {
  private static final int MAX_BYTES = 64 << 20;

  private BackupCommands() {}

  static Command exportCommand() {
    return new Command(
            "config export", "prints all keys, for a backup or a move", BackupCommands::export)
        .settings("conf_dir config.history config.mode")
        .arguments("[PRODUCT]");
  }

  private static int export(Invocation invocation) throws InterruptedException {
    LocalCopy local = new LocalCopy(invocation);
    Optional<String> selected =
        invocation.argument(0).map(name -> ConfigCommands.legal("product", name));
    String before = "[\n";
    for (String product :
        selected.isPresent() ? Set.of(selected.get()) : local.store().products()) {
      for (String name : local.store().names(product)) {
        Update update = local.newest(new Key(product, name), invocation).orElse(null);
        if (update != null && !update.isDeletion() && !isOfRegistration(update)) {
          invocation.out().print(before + line(update));
          before = ",\n";
        }
      }
    }
    if (before.startsWith("[")) { // An empty backup would look like a good one.
      throw new FailedException(
          "nothing was exported: %s has no keys%s; %s"
              .formatted(
                  invocation.settings().text(SettingsTable.CONF_DIR),
                  selected.map(name -> " of " + name).orElse(""),
                  LocalCopy.SEE_LIST));
    }
    invocation.printData("\n]");
    return ExitStatus.DONE;
  }

  /** Returns whether nodes publish this by themselves, for the services that they run. */
  private static boolean isOfRegistration(Update update) {
    String name = update.key().name();
    return NodeMetadata.isKey(name)
        || (name.startsWith(SharedMetadata.KEY_PREFIX)
            && SharedMetadata.of(update.content().orElseThrow()).isRegistered());
  }

  private static String line(Update update) {
    return "{\"product\":\"%s\",\"key\":\"%s\",\"version\":%d,\"content\":%s}"
        .formatted(
            update.key().product(),
            update.key().name(),
            update.version().number(),
            new String(update.content().orElseThrow().line(), UTF_8));
  }

  static Command importCommand() {
    return PublishCommands.command(
            "config import", "publishes the keys of an export", BackupCommands::importAll)
        .options(Publication.IMPORT_OPTIONS.toArray(new Setting<?>[0]))
        .arguments("[FILE]");
  }

  private static int importAll(Invocation invocation) throws InterruptedException {
    String file = invocation.argument(0).orElse("-");
    List<Update> updates = read(file, invocation);
    LocalCopy local = new LocalCopy(invocation);
    int failed = 0;
    for (Update update : updates) {
      try {
        local.checkSchemas(update.key(), update.content().orElseThrow());
        int unused =
            Publication.runImport(
                invocation, "serf-handler config import " + ShellWord.of(file), update);
      } catch (FailedException | TooLongException e) { // The other keys do not depend on it.
        invocation.out().flush();
        invocation.report(String.valueOf(e.getMessage()));
        failed++;
      }
      invocation.out().flush();
    }
    if (failed > 0) {
      throw new FailedException(
          "%d of %d keys failed; fix what the lines above say, and run it again"
              .formatted(failed, updates.size()));
    }
    return ExitStatus.DONE;
  }

  /** Reads all of the file first: nothing is published from one that is damaged. */
  private static List<Update> read(String file, Invocation invocation) {
    byte[] bytes = PublishCommands.bytes(file, MAX_BYTES, invocation);
    String start = "nothing was imported: " + (file.equals("-") ? "standard input" : file);
    if (bytes.length > MAX_BYTES) {
      throw new FailedException(start + " has more than 64 MiB; export each product by itself");
    }
    Map<Key, Update> updates = new LinkedHashMap<>();
    try {
      for (JsonValue one : JsonValue.parseWritten(bytes).asArray()) {
        Key key = new Key(one.required("product").asText(), one.required("key").asText());
        Update update =
            Update.of(
                key,
                Update.number("version", one.asObject()),
                Update.readObject(one.required("content").asObject().line()));
        if (updates.put(key, update) != null) {
          throw new RejectedException(key + " is there twice");
        }
      }
    } catch (JsonException | RejectedException e) {
      throw new FailedException(
          "%s is not as config export writes it: %s".formatted(start, e.getMessage()), e);
    }
    return List.copyOf(updates.values());
  }
}
