package io.github.serfhandler.app.commands.config.backup;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.commands.config.PublishCommands;
import io.github.serfhandler.app.publish.ImportedKey;
import io.github.serfhandler.app.publish.LocalCopy;
import io.github.serfhandler.app.publish.Publication;
import io.github.serfhandler.app.publish.SetPublication;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.text.ShellWord;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfCommandException;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.kv.PlainPair;
import io.github.serfhandler.config.publish.TooLongException;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The command {@code config import}, which publishes the output of {@code config export} or {@code
 * consul kv export}. Used once, by one thread.
 *
 * <p>A damaged file imports nothing. Otherwise the keys of each product become one change set. A
 * key that fails is reported by name and left out. A lost connection to the Serf agent ends the
 * import.
 */
public final class ImportCommand {
  private static final Setting<Boolean> DELETE =
      Setting.ofSwitch(
          "--delete", "also delete the keys of the backup's products that the backup lacks");

  private final Invocation invocation;
  private final String file;
  private final LocalCopy local;

  /** The first entry of each key, to detect entries that contradict each other. */
  private final Map<Key, FirstEntry> seen = new HashMap<>();

  private record FirstEntry(int line, String sha256) {}

  /** Created for the first entry from Consul. */
  private @Nullable ConsulKeyMapper mapper;

  private int failed;

  /** The publication of each product. */
  private final Map<String, SetPublication> sets = new TreeMap<>();

  private ImportCommand(Invocation invocation) {
    this.invocation = invocation;
    this.file = invocation.argument(0).orElse("-");
    this.local = new LocalCopy(invocation);
  }

  public static Command command() {
    return PublishCommands.command(
            "config import",
            "publishes the keys of an export",
            invocation -> new ImportCommand(invocation).run())
        .options(DELETE)
        .options(Publication.IMPORT_OPTIONS)
        .arguments("[FILE]");
  }

  private int run() throws IOException, InterruptedException {
    boolean unused = Publication.checkOptions(invocation);
    try (ImportFile input = ImportFile.open(file, invocation);
        SerfClient client = Factories.client(invocation.settings())) {
      int count = input.verify(/* needsBackup= */ invocation.value(DELETE));
      if (count == 0) {
        invocation.warn("nothing was imported: " + input.name() + " contains no keys");
      }
      input.forEach((entry, line) -> importOrReport(entry, line, client));
      boolean deletes = invocation.value(DELETE) && failed == 0;
      if (invocation.value(DELETE) && !deletes) {
        invocation.warn("no key is deleted, because some keys of the file cannot be imported");
      }
      int unfinished = 0;
      for (Map.Entry<String, SetPublication> set : sets.entrySet()) {
        if (deletes) {
          count += deleteOthers(set.getKey(), set.getValue());
        }
        unfinished += publish(set.getKey(), set.getValue()) ? 0 : 1;
      }
      if (failed > 0) {
        throw new FailedException(
            "%d of %d keys failed; fix the errors above, and run the import again"
                .formatted(failed, count));
      }
      return unfinished > 0 ? ExitStatus.FAILED : ExitStatus.DONE;
    } finally {
      sets.values().forEach(SetPublication::close);
    }
  }

  private void importOrReport(JsonObject entry, int line, SerfClient client)
      throws InterruptedException {
    boolean isConsul = ConsulExportFormat.matches(entry);
    String name = "the entry in line " + line;
    ImportedKey imported;
    try {
      String written = isConsul ? ConsulExportFormat.name(entry) : BackupFormat.name(entry);
      name = written.isEmpty() ? name : SafeText.shorten(written, PlainPair.MAX_NAME);
      imported = isConsul ? mapper().map(ConsulExportFormat.read(entry)) : BackupFormat.read(entry);
    } catch (JsonException
        | FailedException
        | RejectedException
        | StoreException
        | SerfCommandException e) {
      notImported(
          name, e.getMessage() + (e instanceof JsonException ? "; correct line " + line : ""));
      return;
    }
    attempt(imported.name(), () -> add(imported, line, client));
  }

  /** A step that can fail for one key without ending the import. */
  private interface Step {
    void run() throws InterruptedException;
  }

  private void attempt(String name, Step step) throws InterruptedException {
    try {
      step.run();
    } catch (Publication.UnconfirmedException e) {
      fail(name + " was published, but " + e.getMessage());
    } catch (FailedException
        | RejectedException
        | TooLongException
        | StoreException
        | SerfCommandException e) {
      notImported(name, String.valueOf(e.getMessage()));
    }
  }

  private void add(ImportedKey imported, int line, SerfClient client) throws InterruptedException {
    Key key = imported.key();
    String sha256 = imported.sha256();
    FirstEntry first = seen.putIfAbsent(key, new FirstEntry(line, sha256));
    if (first == null) {
      if (!PlainPair.isKey(key)) {
        Optional<String> reason = local.schemaViolation(key, imported.content().orElseThrow());
        if (reason.isPresent()) {
          throw new FailedException(reason.get());
        }
      }
      SetPublication set = sets.get(key.product());
      if (set == null) {
        String command = "serf-handler config import " + ShellWord.of(file);
        set = new SetPublication(invocation, client, command, key.product());
        sets.put(key.product(), set);
      }
      set.add(imported);
    } else if (!first.sha256().equals(sha256)) {
      throw new FailedException(
          "lines %d and %d have different values for this key, and the first takes precedence; remove one of them"
              .formatted(first.line(), line));
    }
  }

  /** Deletes the keys that an export would have now, but the file lacks. Returns their number. */
  private int deleteOthers(String product, SetPublication set) throws InterruptedException {
    if (!local.store().products().contains(product) && !set.isStoredHere()) {
      throw new FailedException(
          "cannot delete keys of %s: this node does not have them; %s"
              .formatted(product, LocalCopy.SEE_LIST));
    }
    int count = 0;
    for (String name : local.store().names(product)) {
      Key key = new Key(product, name);
      if (!seen.containsKey(key)
          && local.store().hasRecord(key)
          && local.newest(key).filter(ExportCommand::isExported).isPresent()) {
        String shown = PlainPair.name(local.store(), key).orElse(key.toString());
        attempt(shown, () -> set.add(ImportedKey.replacing(shown, key, Optional.empty())));
        count++;
      }
    }
    return count;
  }

  /** Returns false if the set was not published, or not confirmed. */
  private boolean publish(String product, SetPublication set) throws InterruptedException {
    try {
      set.publish(this::notImported);
      return true;
    } catch (FailedException | RejectedException | TooLongException | StoreException e) {
      invocation.out().flush();
      invocation.report("importing %s: %s".formatted(product, e.getMessage()));
      return false;
    }
  }

  private void notImported(String name, String reason) {
    fail(name + " was not imported: " + reason);
  }

  private ConsulKeyMapper mapper() {
    if (mapper == null) {
      mapper = new ConsulKeyMapper(invocation);
    }
    return mapper;
  }

  private void fail(String message) {
    invocation.out().flush();
    invocation.report(message);
    failed++;
  }
}
