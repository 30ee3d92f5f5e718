package io.github.serfhandler.app.commands.config.backup;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.commands.config.PublishCommands;
import io.github.serfhandler.app.publish.ImportedKey;
import io.github.serfhandler.app.publish.LocalCopy;
import io.github.serfhandler.app.publish.Publication;
import io.github.serfhandler.app.text.ShellWord;
import io.github.serfhandler.client.SafeText;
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
import org.jspecify.annotations.Nullable;

/**
 * The command {@code config import}, which publishes the output of {@code config export} or {@code
 * consul kv export}. Used once, by one thread.
 *
 * <p>A damaged file imports nothing. Otherwise the keys are independent: a key that fails is
 * reported by name, and the import continues. A lost connection to the Serf agent ends the import.
 */
public final class ImportCommand {
  private final Invocation invocation;
  private final String file;
  private final LocalCopy local;

  /** The first entry of each key, to detect entries that contradict each other. */
  private final Map<Key, FirstEntry> seen = new HashMap<>();

  private record FirstEntry(int line, String sha256) {}

  /** Created for the first entry from Consul. */
  private @Nullable ConsulKeyMapper mapper;

  private int failed;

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
        .options(Publication.IMPORT_OPTIONS)
        .arguments("[FILE]");
  }

  private int run() throws IOException, InterruptedException {
    try (ImportFile input = ImportFile.open(file, invocation)) {
      int count = input.verify();
      if (count == 0) {
        invocation.warn("nothing was imported: " + input.name() + " contains no keys");
      }
      input.forEach(this::importOrReport);
      if (failed > 0) {
        throw new FailedException(
            "%d of %d keys failed; fix the errors above, and run the import again"
                .formatted(failed, count));
      }
    }
    return ExitStatus.DONE;
  }

  private void importOrReport(JsonObject entry, int line) throws InterruptedException {
    boolean isConsul = ConsulExportFormat.matches(entry);
    String name = "the entry in line " + line;
    try {
      String written = isConsul ? ConsulExportFormat.name(entry) : BackupFormat.name(entry);
      name = written.isEmpty() ? name : SafeText.shorten(written, PlainPair.MAX_NAME);
      ImportedKey imported =
          isConsul ? mapper().map(ConsulExportFormat.read(entry)) : BackupFormat.read(entry);
      name = imported.name();
      publish(imported, line);
    } catch (Publication.UnconfirmedException e) {
      fail(name + " was published, but " + e.getMessage());
    } catch (JsonException e) {
      fail("%s was not imported: %s; correct line %d".formatted(name, e.getMessage(), line));
    } catch (FailedException
        | RejectedException
        | TooLongException
        | StoreException
        | SerfCommandException e) {
      fail(name + " was not imported: " + e.getMessage());
    }
    invocation.out().flush();
  }

  private void publish(ImportedKey imported, int line) throws InterruptedException {
    Key key = imported.key();
    String sha256 = imported.content().sha256();
    FirstEntry first = seen.putIfAbsent(key, new FirstEntry(line, sha256));
    if (first == null) {
      if (!PlainPair.isKey(key)) {
        local.checkSchemas(key, imported.content());
      }
      int unused =
          Publication.runImport(
              invocation, "serf-handler config import " + ShellWord.of(file), imported);
    } else if (!first.sha256().equals(sha256)) {
      throw new FailedException(
          "lines %d and %d have different values for this key, and the first takes precedence; remove one of them"
              .formatted(first.line(), line));
    }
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
